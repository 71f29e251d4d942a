#!/usr/bin/env bash
# Checks that this machine has what the tests cannot install themselves, and names everything that is missing.
#
#   scripts/prerequisites.sh [rust] [clippy] [node] [python] [go] [java]        by default, the first four
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
code=0

# Reports $1 as missing unless the command in the other arguments succeeds.
need() {
    "${@:2}" >/dev/null 2>&1 && return
    echo "error: the tests need $1" >&2
    code=1
}

# Checks that the command $1 has at least the version $2. $3 replaces the argument `--version`.
need_version() {
    local found oldest
    found=$("$1" "${3:---version}" 2>/dev/null | grep -Eo '[0-9]+(\.[0-9]+|$)' | head -1)
    oldest=$(printf '%s\n' "${found:-0}" "$2" | sort -t. -k1,1n -k2,2n | head -1)
    need "$1 $2 or later, and found ${found:-none}" test "$oldest" = "$2"
}

[[ $# -gt 0 ]] || set -- rust clippy node python
for name; do
    case $name in
    rust)
        need_version cargo "$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)"
        need 'a C compiler (cc)' cc --version
        need Perl perl -v
        ;;
    clippy)
        need 'clippy: rustup component add clippy' cargo clippy --version
        need 'rustfmt: rustup component add rustfmt' cargo fmt --version
        ;;
    node)
        need_version node 26.0
        need npm npm --version
        need 'ps (on Debian, the package procps)' ps -p $$
        ;;
    python)
        need_version python3 3.15
        need "Python's venv (on Debian, the package python3-venv)" python3 -c 'import ensurepip, venv'
        ;;
    go) need_version go 1.27 version ;;
    java)
        need_version javac 25
        need_version mvn 3.10
        ;;
    *) echo "unknown prerequisite \`$name\`" >&2 && exit 2 ;;
    esac
done
exit $code
