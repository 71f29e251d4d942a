#!/usr/bin/env bash
# Builds the versions that wrote tests/cluster/golden, and prints their paths as a list like PATH. With them the tests upgrade
# clusters node by node, under load:
#
#   PRALINE_OLD=$(scripts/old.sh) cargo test --test cluster golden::
#
# Arguments name some of the directories in tests/cluster/golden. Needs the repository's history.
set -euo pipefail
cd "$(dirname "$0")/.."
target_folder="${CARGO_TARGET_DIR:-$PWD/target}"
source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT

[[ $# -gt 0 ]] || set -- tests/cluster/golden/*/
programs=()
for version; do
    version=$(basename "$version")
    program="$target_folder/$version/praline"
    if [[ ! -x "$program" ]]; then
        # Each version has a source directory of its own; they share the compiled dependencies.
        mkdir "$source/$version"
        git archive "$(cat "tests/cluster/golden/$version/commit")" | tar -xm -C "$source/$version"
        CARGO_TARGET_DIR="$source/target" cargo build --locked --manifest-path "$source/$version/Cargo.toml" --bin praline >&2
        mkdir -p "$(dirname "$program")"
        cp "$source/target/debug/praline" "$program"
    fi
    programs+=("$program")
done
(IFS=: && echo "${programs[*]}")
