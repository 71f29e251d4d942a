#!/usr/bin/env bash
# Installs the committed state of this repository as a user does, with cargo and pip from a git URL, and tries the results.
#
#   scripts/test_install.sh [FLAGS OF cargo install]        --debug saves most of the time
set -euo pipefail
cd "$(dirname "$0")/.."

# cargo and pip build clones of the last commit. With this checkout's wrapper (see cache.sh), cargo
# would later take their crates for those of the checkout, and ignore its uncommitted changes.
RUSTC_WORKSPACE_WRAPPER=$(command -v env)
export RUSTC_WORKSPACE_WRAPPER

root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
cargo install --locked --git "file://$PWD" --rev "$(git rev-parse HEAD)" --root "$root" "$@" praline
node scripts/smoke.mjs --no-simulator "$root/bin/praline"

python3 -m venv "$root/python"
"$root/python/bin/pip" install --quiet "git+file://$PWD@$(git rev-parse HEAD)#subdirectory=src/python"
node scripts/smoke.mjs --no-simulator "$root/python/bin/praline"
"$root/python/bin/python" -c 'import praline_node, web3; assert web3.Web3(praline_node.PralineProvider()).eth.accounts'
