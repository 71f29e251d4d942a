#!/usr/bin/env bash
# Runs web3j and the guide's Java examples against the binary that PRALINE names.
#
# Needs Java 25, Maven and the npm packages of tests/clients. PRALINE_COUNTS: see scripts/test.sh.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
binary=$(realpath "${PRALINE:-${CARGO_TARGET_DIR:-$root/target}/debug/praline}")
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
cd "$build"
tests=$root/tests/java
# These programs end before the optimizing compiler would pay off.
quick=-XX:TieredStopAtLevel=1

MAVEN_OPTS="${MAVEN_OPTS:-} $quick" mvn --batch-mode --quiet --file "$tests/pom.xml" \
    dependency:build-classpath -Dmdep.outputFile="$build/libraries"
CLASSPATH=classes:guide:$(cat libraries)
export CLASSPATH

mkdir classes guide
node "$root/tests/clients/lib/contracts.mjs" | java $quick "$tests/Wrappers.java"
awk -v languages='java|properties' -v directory=guide -f "$root/tests/go/examples.awk" \
    "$root/docs/go-java.md"
javac -J$quick -d classes -nowarn contracts/*.java
javac -J$quick -d classes -Xlint:all -Werror guide/*.java "$tests"/*.java

# The guide's helper, which all tests use, looks for `praline` on the path.
ln -s "$binary" praline
code=0
PATH=$build:$PATH java $quick org.junit.platform.console.ConsoleLauncher execute \
    --scan-classpath classes --fail-if-no-tests --disable-banner --disable-ansi-colors \
    --config junit.jupiter.execution.timeout.default=2m | tee report || code=$?
awk '/ tests successful / { passed += $2 }
     / (tests|containers) failed / { failed += $2 }
     / tests (skipped|aborted) / { skipped += $2 }
     END { print "java", passed + 0, failed + 0, skipped + 0 }' report |
    tee -a "${PRALINE_COUNTS:-/dev/null}"
exit $code
