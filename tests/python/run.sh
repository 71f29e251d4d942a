#!/usr/bin/env bash
# Builds the wheel around the program under test, installs it into an empty environment outside the checkout, and runs the
# suites here with it.
#
#   tests/python/run.sh [ARGUMENTS OF pytest]
#
# PRALINE: the program (default: target/debug/praline). WEB3: what pip installs beside the wheel (default: web3[tester]==8.0.0).
# PYTHON: the interpreter. PRALINE_COUNTS and PRALINE_SKIPS: see scripts/test.sh.
set -euo pipefail
program=$(realpath "${PRALINE:-$(dirname "$0")/../../target/debug/praline}")
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The other systems get stand-ins, which show what pip picks for each.
system=$(node -p 'process.platform + "-" + process.arch')
for other in linux-x64 linux-arm64 darwin-x64 darwin-arm64 win32-x64; do
    mkdir -p "$work/packages/$other"
    suffix=
    [[ $other != win32-* ]] || suffix=.exe
    for name in praline praline-simulator; do echo "$name for $other" >"$work/packages/$other/$name$suffix"; done
done
# Without its symbols, the program is packed twice as fast.
strip -o "$work/packages/$system/praline" "$program" || cp "$program" "$work/packages/$system/praline"
echo "The weekly steps test the real notices." >"$work/packages/LICENSE-THIRD-PARTY"
GITHUB_REPOSITORY=example/praline scripts/package.sh wheels "$work/packages"

# The compiler of the tests' contracts.
scripts/npm_install.sh tests/clients
# From its cache, uv installs the other packages much faster than pip.
tools="${CARGO_TARGET_DIR:-$PWD/target}/uv-0.13.8"
[[ -x $tools/bin/uv ]] || python3 -m pip install --quiet --disable-pip-version-check --target "$tools" uv==0.13.8
"${PYTHON:-python3}" -m venv --without-pip "$work/environment"
"$tools/bin/uv" pip install --quiet --cache-dir "$tools/cache" --python "$work/environment" \
    -r tests/python/requirements.txt "${WEB3:-web3[tester]==8.0.0}"

# The suites start Python many times, so it may keep what it has compiled.
unset PRALINE_BINARY PYTHONDONTWRITEBYTECODE
export WHEELS="$work/packages/python" SYSTEM=$system
tests=$PWD/tests/python
cd "$work"
environment/bin/pip install --quiet --disable-pip-version-check --no-index --find-links "$WHEELS" praline-node
environment/bin/pytest "$tests" --basetemp "$work/tests" --timeout 120 "$@"
