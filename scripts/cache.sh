# shellcheck shell=bash
# To be sourced in a checkout: cargo and the scripts then use one directory that all checkouts and `.ci/run` share. It has
# the compiled dependencies, the earlier releases, and the packages of npm and Python. PRALINE_CACHE names another one.

export CARGO_TARGET_DIR="${PRALINE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/praline-target}"

# Cargo compares the times of files, so it could take our own crates from the build of another checkout. It hashes the path
# of this wrapper, which changes nothing else, and so keeps them apart. Clippy replaces the wrapper, and compares the path of
# its config instead.
CLIPPY_CONF_DIR=$(git rev-parse --show-toplevel)
RUSTC_WORKSPACE_WRAPPER="$CARGO_TARGET_DIR/checkouts/$(echo "$CLIPPY_CONF_DIR" | cksum | cut -d' ' -f1)/env"
export CLIPPY_CONF_DIR RUSTC_WORKSPACE_WRAPPER
# With `&&` between these two, bash 5.2 would end a subshell that sources this file.
mkdir -p "${RUSTC_WORKSPACE_WRAPPER%/*}"
ln -sf "$(command -v env)" "$RUSTC_WORKSPACE_WRAPPER"
