#!/usr/bin/env bash
# Checks format, lints and documentation; every change must pass.
#
#   scripts/check.sh                  all of the next three
#   scripts/check.sh --lints          format and Clippy
#   scripts/check.sh --docs           rustdoc
#   scripts/check.sh --features       that the program compiles without the features of the tests
#   scripts/check.sh --js-tracer      that the JavaScript tracers compile
set -euo pipefail
cd "$(dirname "$0")/.."

[[ $# -gt 0 ]] || set -- --lints --docs --features
for part; do
    case $part in
    --lints)
        cargo fmt --all --check
        cargo clippy --locked --workspace --all-targets -- -D warnings
        ;;
    --docs) RUSTDOCFLAGS="-D warnings" cargo doc --locked --workspace --no-deps --document-private-items ;;
    # This is how users and the fuzz targets build it.
    --features) cargo check --locked --package praline --features fuzzing ;;
    --js-tracer) cargo check --locked --package praline --features js-tracer ;;
    *) echo "unknown flag \`$part\`" >&2 && exit 2 ;;
    esac
done
