#!/usr/bin/env bash
# Type-checks the binaries for Windows and macOS on any machine.
#
#   scripts/check_systems.sh [TARGET…]
#
# Needs the standard library of each target: `rustup target add TARGET`, or conda-forge's `rust` with `rust-std-TARGET` in PATH.
set -euo pipefail
cd "$(dirname "$0")/.."

# Nothing is linked, so the C libraries of dependencies may be empty: one stand-in is compiler, assembler and archiver.
tools="${CARGO_TARGET_DIR:-$PWD/target}/stand-ins"
mkdir -p "$tools"
cat >"$tools/ml64.exe" <<'SCRIPT'
#!/bin/sh
for word; do
    case $word in *.o | *.a | *.lib) file=${word#-Fo} && touch "${file#-out:}" ;; esac
done
SCRIPT
chmod +x "$tools/ml64.exe"
tools=$(cd "$tools" && pwd)

[[ $# -gt 0 ]] || set -- x86_64-pc-windows-msvc aarch64-apple-darwin
for target; do
    env "CC_${target//-/_}=$tools/ml64.exe" "AR_${target//-/_}=$tools/ml64.exe" PATH="$tools:$PATH" \
        cargo check --locked --target "$target" --package praline --package simulator --bins
done
