#!/usr/bin/env bash
# Runs the Go suites with the newest release of geth, in a temporary copy of the repository, so that
# we notice when geth changes an answer, a limit or the date of a hardfork.
set -euo pipefail
cd "$(dirname "$0")/../.."
export PRALINE=${PRALINE:?names the program to test}
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
git ls-files -z | tar -c --null -T - | tar -x -C "$copy"
ln -s "$PWD/tests/clients/node_modules" "$copy/tests/clients"

cd "$copy/tests/go"
go get github.com/ethereum/go-ethereum@latest
# The generated packages do not exist yet.
go mod tidy -e 2>/dev/null
go list -m github.com/ethereum/go-ethereum
./run.sh ./answers ./blocks ./clients ./generated/guide
