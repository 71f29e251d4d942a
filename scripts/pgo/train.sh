#!/usr/bin/env bash
# Exercises an instrumented binary for the profile-guided optimization of scripts/package.sh.
#
#   scripts/pgo/train.sh PROGRAM
#
# The compiler optimizes code that never runs here for size, so the suites provide the breadth, and
# workloads.mjs repeats what users repeat. Nothing from benches/ runs, because it judges the result.
set -euo pipefail
PRALINE=$(realpath "$1")
export PRALINE
cd "$(dirname "$0")/../.."

scripts/npm_install.sh tests/clients
node tests/projects/install.mjs

node scripts/pgo/workloads.mjs
node tests/clients/run.mjs three
node tests/clients/run.mjs fork viem cheats
node tests/projects/run.mjs one
node tests/projects/alone.mjs stacks/{lines,profile}.test.mjs coverage/checks.test.mjs
PRALINE_COVERAGE_SETS=tokens node tests/projects/alone.mjs coverage/accuracy.test.mjs
