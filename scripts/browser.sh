#!/usr/bin/env bash
# Starts a cluster whose nodes live in browser tabs: builds what is missing, serves page and relay, prints the addresses.
#
#   scripts/browser.sh [--build-only] [ARGUMENTS OF praline browser]
#   scripts/browser.sh --build-tab      builds the node for tabs alone, and prints its folder: PRALINE_EMBED_TAB puts it into a program
#   scripts/browser.sh --test [NAME…]   the tests in tests/clients/tab, which need Node and Chromium
#   scripts/browser.sh --bench          measures speed and size of three tabs
#   scripts/browser.sh --pictures       takes the pictures for README.md
#
# Needs Rust. The page is served by the binary of `cargo run`, or by the one that PRALINE names.
# --build-tab and --bench build the small, fast node of a release, and the other modes a node that
# compiles sooner. PRALINE_TAB_PROFILE overrides that with `tab` or `tab-dev`.
# docs/performance.md has the build times.
set -euo pipefail
from="$PWD"
[[ -z "${PRALINE:-}" ]] || PRALINE="$(realpath "$PRALINE")"
cd "$(dirname "$0")/.."
source scripts/wasm_tools.sh

mode=run
case "${1:-}" in
-h | --help)
    sed -n '2,/^set/s/^# \{0,1\}//p' scripts/browser.sh
    exit
    ;;
--build-only | --build-tab | --test | --bench | --pictures)
    mode=$1
    shift
    ;;
esac
command -v cargo >/dev/null || {
    echo "this needs Rust: https://rustup.rs" >&2
    exit 1
}
target_folder="${CARGO_TARGET_DIR:-$PWD/target}"
mkdir -p "$target_folder"
target_folder="$(cd "$target_folder" && pwd)"
# A folder of its own: the programs for both machines would throw each other out.
tab="$target_folder/tab"
web="$tab/web"

step() { echo "$1" >&2; }

case $mode in
--build-tab | --bench) profile=${PRALINE_TAB_PROFILE:-tab} ;;
*) profile=${PRALINE_TAB_PROFILE:-tab-dev} ;;
esac

step "Building the node for tabs"
CARGO_TARGET_DIR="$tab" wasm_cargo build --locked -p praline-tab --bins --profile "$profile"
built=("$tab/$wasm/$profile/"{praline-tab-node,praline-simulation}.wasm)
# Checkouts that share the directory take turns, so the times of the files say nothing.
if [[ ! -d $web ]] || ! cat "${built[@]}" | cmp -s - "$tab/bound"; then
    step "Generating its JavaScript"
    # A node that is only served to this machine needs no compression.
    bindgen_flags=(--locked --release --manifest-path scripts/bindgen/Cargo.toml)
    [[ $profile != tab ]] || bindgen_flags+=(--features brotli)
    CARGO_TARGET_DIR="$tab" cargo build "${bindgen_flags[@]}"
    # The folder appears complete, also if this is interrupted or runs twice.
    new="$web.$$"
    mkdir -p "$new"
    "$tab/release/praline-bindgen" "${built[0]}" "$new" praline
    "$tab/release/praline-bindgen" "${built[1]}" "$new" simulator
    [[ $profile != tab ]] || gzip -k9 "$new"/*.wasm
    rm -rf "$web"
    mv "$new" "$web"
    cat "${built[@]}" >"$tab/bound"
fi
cp -p src/tab/web/* "$web"
if [[ $mode == --build-tab ]]; then
    echo "$web"
    exit
fi
if [[ -z "${PRALINE:-}" ]]; then
    step "Building the server for the tabs"
    programs=(--bin praline)
    # A test compares a run of the simulator in a tab with the same one here.
    [[ $mode != --test ]] || programs+=(--bin simulator)
    PRALINE="$target_folder/debug/praline"
    # The benchmark also measures the relay.
    [[ $mode != --bench ]] || programs=(--release --package praline) PRALINE="$target_folder/release/praline"
    cargo build --locked "${programs[@]}"
fi
export PRALINE PRALINE_TAB="$web"
if [[ $mode == --test || $mode == --bench || $mode == --pictures ]]; then
    scripts/npm_install.sh tests/clients
fi
case $mode in
--build-only) ;;
--test) exec node tests/clients/tab/run.mjs "$@" ;;
--bench) exec node tests/clients/tab/bench.mjs ;;
--pictures) exec node tests/clients/tab/pictures.mjs "$@" ;;
*) cd "$from" && exec "$PRALINE" browser "$@" ;;
esac
