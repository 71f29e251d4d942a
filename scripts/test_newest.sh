#!/usr/bin/env bash
# Runs the client suites and the Hardhat 3 project with the newest viem, ethers, web3.py and Hardhat, so that we notice when a client
# begins to use a node differently. The packages go into a temporary copy of the tests, and the lock files stay as they are.
#
#   scripts/test.sh newest
set -euo pipefail
cd "$(dirname "$0")/.."
export PRALINE=${PRALINE:?names the program to test}
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
git ls-files -z | tar -c --null -T - | tar -x -C "$copy"

cd "$copy"
install() { npm install --prefix "$@" --ignore-scripts --legacy-peer-deps --no-audit --no-fund --loglevel=error; }
install tests/clients viem@latest ethers@latest
install tests/projects hardhat@latest ethers@latest
python3 -m venv python
python/bin/pip install --quiet -r tests/clients/python/requirements.txt
python/bin/pip install --quiet --upgrade web3
grep -hE '"(viem|ethers|hardhat)":' tests/{clients,projects}/package.json
python/bin/pip freeze | grep '^web3='

code=0
PRALINE_PYTHON="$copy/python/bin/python" node tests/clients/run.mjs three || code=1
node tests/projects/run.mjs one hardhat3 || code=1
exit $code
