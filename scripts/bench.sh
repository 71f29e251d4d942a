#!/usr/bin/env bash
# Compares Praline with anvil 1.7.1, ganache 7.9.2 and Hardhat's node on this machine, and prints a Markdown table with ratios.
#
#   scripts/bench.sh [--quick] [--rounds N] [--targets anvil,single,three,…] [--data FOLDER]
#   scripts/bench.sh --baseline PROGRAM                   also measures another version by turns, and prints ratios to it
#   scripts/bench.sh --fork [--target 'NAME=COMMAND']…    forks of a live network that is 50 ms away
#   scripts/bench.sh --fork-contracts                     round trips of forks for real contracts; fails above its floors
#   scripts/bench.sh --branches [ROUNDS]                  a vitest suite with a clean chain for each test
#   scripts/bench.sh --coverage [ROUNDS]                  a real Hardhat suite with coverage, beside solidity-coverage
#   scripts/bench.sh --pytest [ROUNDS]                    the CPU of a pytest suite, beside eth-tester
#   scripts/bench.sh --costs [SCENE…]                     the default command, idle nodes, many artifacts and chains; fails above its floors
#   scripts/bench.sh --everyday [--quick] [--rounds N] [--baseline PROGRAM] [WORKLOAD…]
#                                                         the CPU of cheats, traces, loads, snapshots and reads, beside anvil
#   scripts/bench.sh --instructions [--quick] [WORKLOAD…] their instructions, polls and allocations by valgrind, beside the last release
#                                                         or the program in PRALINE_BASELINE; fails at 10 % more
#   scripts/bench.sh --failures                           the wait for a failing call, and the CPU of a burst of them, beside anvil
#   scripts/bench.sh --restores                           the wait for the restore of a baseline, beside a revert on anvil
#   scripts/bench.sh --gateway                            the pauses, the latency and the subscribers of a gateway, beside HAProxy
#   scripts/bench.sh --growth [--quick] [SCENE…]          the cost of requests at ten times the size; fails above its floors
#   scripts/bench.sh --month [--days N] [--blocks N] [--no-anvil] [--short]
#                                                         a team's chain for 30 days of 86,400 blocks; fails above its floors
#
# With PRALINE=PROGRAM, all but --fork measure that program instead of building one.
#
# Needs Rust, Node and npm; the other nodes come from npm, pinned by lock files. With strace it also measures a slow disk. No
# other load should run on the machine meanwhile. All traffic stays on the loopback interface.
set -euo pipefail
cd "$(dirname "$0")/.."

# Builds the program as `cargo install` does, unless PRALINE names one.
program() {
    if [[ -z "${PRALINE:-}" ]]; then
        cargo build --locked --release --package praline "$@"
        export PRALINE="${CARGO_TARGET_DIR:-$PWD/target}/release/praline"
    fi
}

if [[ "${1:-}" == --failures || "${1:-}" == --restores ]]; then
    scripts/npm_install.sh tests/clients >&2
    program
    exec node "benches/everyday/${1#--}.mjs"
fi
if [[ "${1:-}" == --everyday ]]; then
    shift
    scripts/npm_install.sh tests/clients >&2
    program
    exec node benches/everyday/main.mjs "$@"
fi
if [[ "${1:-}" == --instructions ]]; then
    shift
    command -v valgrind >/dev/null || { echo "--instructions needs valgrind" >&2 && exit 2; }
    baseline=${PRALINE_BASELINE:-$(PRALINE_PROFILE=release scripts/old.sh)}
    [[ -n $baseline ]] || exit 1
    program --config "profile.release.package.praline.strip='none'"
    exec node benches/everyday/instructions.mjs "$baseline" "$@"
fi
if [[ "${1:-}" == --gateway ]]; then
    source scripts/tools.sh
    unpack_tool haproxy || { echo "--gateway needs HAProxy" >&2 && exit 2; }
    scripts/npm_install.sh tests/clients >&2
    program
    exec node tests/clients/gateway/bench.mjs
fi
if [[ "${1:-}" == --growth ]]; then
    shift
    program
    exec node benches/growth/main.mjs "$@"
fi
if [[ "${1:-}" == --coverage ]]; then
    shift
    program
    exec node benches/coverage/main.mjs "${CARGO_TARGET_DIR:-target}/coverage-suite" "$@"
fi
if [[ "${1:-}" == --pytest ]]; then
    shift
    scripts/npm_install.sh tests/clients >&2
    program
    environment="${CARGO_TARGET_DIR:-target}/pytest-suite"
    python3 -m venv "$environment"
    "$environment/bin/pip" install --quiet --disable-pip-version-check pytest==9.2.0 'web3[tester]==8.0.0'
    PRALINE_BINARY=$(realpath "$PRALINE") PYTHONPATH="$PWD/src/python" \
        exec "$environment/bin/python" benches/pytest/main.py "$@"
fi
if [[ "${1:-}" == --month ]]; then
    shift
    if [[ ! " $* " =~ \ --(short|no-anvil)\  && ! -d tests/clients/node_modules ]]; then
        scripts/npm_install.sh tests/clients >&2
    fi
    program
    exec node benches/month/main.mjs "$@"
fi
for project in tests/clients tests/go tests/projects/hardhat2 tests/projects/like; do
  scripts/npm_install.sh "$project" >&2
done
if [[ "${1:-}" == --fork-contracts ]]; then
    program
    node tests/projects/install.mjs >&2
    exec node benches/fork/contracts.mjs "${CARGO_TARGET_DIR:-target}/fork-contracts"
fi
if [[ "${1:-}" == --costs ]]; then
    shift
    program
    exec node benches/costs/main.mjs "$@"
fi
if [[ "${1:-}" == --branches ]]; then
    shift
    npm ci --prefix tests/recipes --ignore-scripts --no-audit --no-fund >&2
    program
    node tests/recipes/bench/cost.mjs
    exec node tests/recipes/bench/run.mjs "$@"
fi
if [[ "${1:-}" == --fork ]]; then
    shift
    anvil=$(cd tests/clients && node -e "import('./lib/serve.mjs').then((serve) => console.log(serve.foundry('anvil')))")
    hardhat="$PWD/tests/projects/hardhat2"
    export HARDHAT_DISABLE_TELEMETRY_PROMPT=true
    exec cargo bench --locked --bench fork -- \
        --anvil "$anvil" \
        --target "ganache=node $PWD/tests/projects/like/node_modules/ganache/dist/node/cli.js --server.port {port} --fork.url {url}" \
        --target "Hardhat=env -C $hardhat node node_modules/hardhat/internal/cli/bootstrap.js node --port {port} --fork {url}" "$@"
fi
[[ " $* " == *" --praline "* || -n "${PRALINE_TEST_PROGRAM:-}" ]] || program
exec cargo run --locked --release --package versus-anvil -- "$@"
