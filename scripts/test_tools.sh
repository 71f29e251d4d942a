#!/usr/bin/env bash
# Installs Truffle, Hardhat Ignition, Ponder and Brownie, and runs them against target/debug/praline, or against PRALINE.

set -euo pipefail
cd "$(dirname "$0")/.."
python="${CARGO_TARGET_DIR:-$PWD/target}/brownie"

node tests/projects/install.mjs
npm ci --prefix tests/projects/tools --ignore-scripts --no-audit --no-fund
python3 -m venv "$python"
"$python/bin/pip" install --quiet -r tests/projects/tools/requirements.txt
BROWNIE_PYTHON="$python/bin/python" node tests/projects/alone.mjs tools/test.mjs
