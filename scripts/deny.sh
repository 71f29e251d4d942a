#!/usr/bin/env bash
# Checks licences, sources and banned crates of all dependencies by .deny.toml. Installs cargo-deny if it is missing.
#
#   scripts/deny.sh [CHECK…]        `advisories` fetches the database of known vulnerabilities
set -euo pipefail
cd "$(dirname "$0")/.."

tools="${CARGO_TARGET_DIR:-$PWD/target}/deny"
PATH="$PATH:$tools/bin"
if ! cargo deny --version >/dev/null 2>&1 && ! micromamba create --yes --quiet --prefix "$tools" -c conda-forge cargo-deny 2>/dev/null; then
    echo "cargo-deny is not installed; installing it, which takes some minutes"
    # A debug build takes a fifth of the time, and is fast enough for reading a lock file.
    cargo install --locked --debug --root "$tools" cargo-deny
fi
[[ $# -gt 0 ]] || set -- bans licenses sources
cargo deny --locked check --hide-inclusion-graph "$@"
