#!/usr/bin/env bash
# Checks format, lints and documentation; every change must pass.
#
#   scripts/check.sh [--js-tracer]        --js-tracer: checks instead that the JavaScript tracers compile
set -euo pipefail
cd "$(dirname "$0")/.."

if [[ ${1:-} == --js-tracer ]]; then
    exec cargo check --locked --package praline --features js-tracer
fi

cargo fmt --all --check
cargo clippy --locked --workspace --all-targets -- -D warnings
RUSTDOCFLAGS="-D warnings" cargo doc --locked --workspace --no-deps --document-private-items
# The program as users and the fuzz targets build it, without the features of tests.
cargo check --locked --package praline --features fuzzing
