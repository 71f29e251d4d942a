#!/usr/bin/env bash
# Runs programs.test.mjs in namespaces of its own, where the name `chain` has an address that is not
# loopback. Its servers listen on 0.0.0.0, and no other machine can reach them there.
#
# Needs Linux, Go, Java and Maven, and the installs of the step `service-names` in scripts/steps.sh.
set -euo pipefail
cd "$(dirname "$0")/../../.."
source scripts/tools.sh
if ! unshare --map-root-user --net --mount ip link set lo up 2>/dev/null; then
    skip service-names 'needs the right to make network namespaces'
    exit
fi

build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
export SERVICE_NAME=chain SERVICE_ADDRESS=192.0.2.1 PRALINE_GO_CLIENT=$build/connect
export PRALINE_PYTHON=${PRALINE_PYTHON:-${CARGO_TARGET_DIR:-$PWD/target}/python/bin/python}
CGO_ENABLED=0 go build -C tests/go -o "$PRALINE_GO_CLIENT" ./cmd/connect
mvn --batch-mode --quiet --file tests/java/pom.xml dependency:build-classpath -Dmdep.outputFile="$build/libraries"
CLASSPATH=$(cat "$build/libraries")
export CLASSPATH
printf '127.0.0.1 localhost\n%s %s\n' $SERVICE_ADDRESS $SERVICE_NAME >"$build/hosts"

unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
unshare --map-root-user --net --mount sh -ec "
    mount --bind '$build/hosts' /etc/hosts
    ip link set lo up
    ip address add $SERVICE_ADDRESS/32 dev lo
    exec node tests/projects/alone.mjs ../clients/guards/programs.test.mjs"
