# What takes too long for each change, or fails without one.
name: scheduled
on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  long:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: advisories
            run: scripts/deny.sh advisories
          - name: endurance
            run: PRALINE_LOAD_SECONDS=1800 cargo test --locked --release --test cluster -- --ignored --test-threads 1 endurance fifty_leaders away_for_ten
          - name: simulator
            run: PRALINE_SIM_SEEDS=$((GITHUB_RUN_NUMBER * 5000))-$((GITHUB_RUN_NUMBER * 5000 + 4999)) cargo test --locked --release -p simulator --test seeds
          - name: simulator with named chains
            run: PRALINE_SIM_SEEDS=$((1000000 + GITHUB_RUN_NUMBER * 1000))-$((1000999 + GITHUB_RUN_NUMBER * 1000)) cargo test --locked --release -p simulator --test seeds
          - name: many chains
            run: 'PRALINE_MANY_CHAINS=1 cargo test --locked --test cluster chains::durability'
          - name: random requests
            run: PRALINE_NOISE_SECONDS=900 cargo test --locked -p praline-rpc noise_for_long -- --ignored
          - name: fuzzing
            run: cargo install --locked cargo-fuzz && scripts/fuzz.sh 300
          - name: JavaScript tracers
            run: cargo test --locked -p praline-chain -p praline-chain-runs -p praline-rpc --features praline-chain/js-tracer,praline-rpc/js-tracer
          - name: weekly steps
            run: scripts/test.sh js-tracer site accuracy hardhats newest clients-on-one clients-on-two-of-three clients-on-three-in-one
          - name: geth
            run: scripts/test.sh geth-blocks geth-answers geth-forks
          - name: random pauses
            run: scripts/test.sh pauses
          - name: instruction counts
            run: sudo apt-get update && sudo apt-get install --yes valgrind && scripts/test.sh instructions
          - name: arm64 and Windows
            run: scripts/test.sh arm64 windows
          - name: real tools
            run: cargo build --locked && scripts/test_tools.sh
          - name: cargo install and pip install
            run: scripts/test_install.sh
          - name: packages
            run: scripts/package.sh packages
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # `cargo install --git` cannot fetch from a shallow clone, and scripts/old.sh needs the last release
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      - uses: actions/setup-go@v6
        if: matrix.name == 'geth'
        with:
          go-version: "1.26"
          cache-dependency-path: tests/go/go.sum
      - run: rustup toolchain install 1.95 --profile minimal && rustup default 1.95
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny@0.19.0,cargo-nextest
      - run: ${{ matrix.run }}
