#!/usr/bin/env bash
# Builds the last release that wrote tests/cluster/golden, and prints its path. With it the tests
# upgrade clusters node by node, under load:
#
#   PRALINE_OLD=$(scripts/old.sh) cargo test --workspace --test cluster golden::
#
# An argument names another directory in tests/cluster/golden. The binary is kept in target/VERSION.
# It is built with its own lock file, so that the tests notice when a library such as revm changes
# its behaviour.
# PRALINE_PROFILE names another profile than `dev`, such as `dist`. PRALINE_SKIPS: see scripts/test.sh.
set -euo pipefail
cd "$(dirname "$0")/.."
mkdir -p "${CARGO_TARGET_DIR:-target}"
target=$(cd "${CARGO_TARGET_DIR:-target}" && pwd)
profile=${PRALINE_PROFILE:-dev}
golden=tests/cluster/golden
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

skip() { echo "$1; \`git fetch --unshallow\` fetches the history" | tee -a "${PRALINE_SKIPS:-/dev/null}" >&2; }

# Builds the commit $1 to the path $2.
build() {
    local source="$work/$1" flags=(--locked --profile "$profile" --bin praline)
    mkdir -p "$source" "$(dirname "$2")"
    # With the commit's file times, the sources would look older than the build of another version.
    git archive "$1" | tar -xm -C "$source"
    if [[ $profile == dev ]]; then
        # With the present profile, only the libraries whose versions differ from those of the tests are compiled again.
        {
            sed -e '/^\[profile\./,$d' "$source/Cargo.toml"
            sed -n -e '/^\[patch\./,$p' "$source/Cargo.toml"
            sed -e '/^\[profile\.dev\]/,/^\[profile\.release\]/!d' -e '/^\[profile\.release\]/d' Cargo.toml
            echo '[profile.dev.package.praline-chain]'$'\n''opt-level = 1'
        } >"$work/manifest"
        cp "$work/manifest" "$source/Cargo.toml"
        # An example activates the dev-dependencies, so the features are those of `cargo test --workspace`.
        flags+=(--workspace)
        [[ ! -f $source/src/praline/examples/reorg.rs ]] || flags+=(--example reorg)
    else
        # Benchmarks count the calls of some functions by name. Like the program that it is compared
        # with, this one gets no features from the other default members.
        flags+=(--package praline --config "profile.$profile.package.praline.strip='none'")
    fi
    # The dependencies are shared through the build directory, while the binary goes elsewhere and leaves debug/praline alone.
    # A wrapper gives the workspace's own crates other hashes, so cargo never takes them for those of the present sources.
    CARGO_BUILD_BUILD_DIR="$target" CARGO_TARGET_DIR="$work/target" RUSTC_WORKSPACE_WRAPPER="$(command -v env)" \
        CARGO_INCREMENTAL=0 PRALINE_EMBED_TAB='' cargo build --manifest-path "$source/Cargo.toml" "${flags[@]}" >&2
    cp "$work/target/${profile/#dev/debug}/praline" "$2.$$"
    mv "$2.$$" "$2"
}

if [[ $# -eq 0 ]]; then
    # Commits are listed newest first.
    last=$(cat "$golden"/*/commit | git rev-list --no-walk --ignore-missing --stdin 2>/dev/null | sed -n 1p) || true
    if [[ -z $last ]]; then
        skip "the last release: this clone has no commit of an earlier version"
        exit
    fi
    set -- "$(dirname "$(grep -l "^${last:0:7}" "$golden"/*/commit)")"
fi
version=$(basename "$1")
program="$target/$version/praline"
[[ $profile == dev ]] || program="$target/$version/$profile/praline"
[[ -x $program ]] || build "$(cat "$golden/$version/commit")" "$program"
echo "$program"
