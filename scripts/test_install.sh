#!/usr/bin/env bash
# Installs the committed state of this repository as a user does, with `cargo install --git`, and tries the result.
#
#   scripts/test_install.sh [FLAGS OF cargo install]        --debug saves most of the time
set -euo pipefail
cd "$(dirname "$0")/.."

root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
cargo install --locked --git "file://$PWD" --rev "$(git rev-parse HEAD)" --root "$root" "$@" praline
node scripts/smoke.mjs --no-simulator "$root/bin/praline"
