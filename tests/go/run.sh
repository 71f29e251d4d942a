#!/usr/bin/env bash
# Checks the Go code, and runs suites of it against the binary that PRALINE names.
#
#   tests/go/run.sh                                 all suites but ./answers, with short chains
#   tests/go/run.sh ./answers                       compares Praline's answers with geth's
#   tests/go/run.sh ./blocks -long -seed 7          the arguments go to `go test`
#
# Needs Go and the npm packages of tests/clients.
# PRALINE_COUNTS and PRALINE_SKIPS: see scripts/test.sh.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
PRALINE=$(realpath "${PRALINE:-${CARGO_TARGET_DIR:-$root/target}/debug/praline}")
# geth also works without its C libraries, which take minutes to compile.
export PRALINE CGO_ENABLED=0
"$root/scripts/npm_install.sh" "$root/tests/go"
cd "$root/tests/go"

rm -rf generated
mkdir -p generated/{guide,bin}
node ../clients/lib/contracts.mjs | go run ./cmd/bindings
awk -v languages=go -v directory=generated/guide -f examples.awk "$root/docs/go-java.md"
cp testdata/elsewhere_test.go generated/guide
# The guide's helper looks for `praline` on the path.
ln -s "$PRALINE" generated/bin/praline
PATH=$PWD/generated/bin:$PATH

unformatted=$(gofmt -l .)
[[ -z $unformatted ]] || { echo "error: gofmt would change $unformatted" >&2 && exit 1; }
go vet ./...

name=go${1:+-${1##*/}}
[[ $# -gt 0 ]] || set -- ./blocks ./clients ./internal/geth ./generated/guide
go test -json -vet=off -count=1 -p=1 -timeout=1h "$@" | go run ./cmd/tally "$name"
