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

# The tests of each member share their dependencies with those of the workspace: see src/test_features.
builds() { cargo tree --locked "$@" --prefix none --format '{p} {f}' | sed -e 's/ (\*)$//' -e '/^$/d' | grep -vF " ($PWD" | sort -u; }
if ! diff <(builds --workspace) <(builds --package praline-test-features) >&2; then
    echo "src/test_features/Cargo.toml lacks the dependencies or features above" >&2
    exit 1
fi

# The program is built without failpoints: only the simulator's tests enable them.
if cargo tree --locked --package praline --edges features,no-dev --invert praline-types | grep failpoints; then
    echo "the program is built with failpoints" >&2
    exit 1
fi
