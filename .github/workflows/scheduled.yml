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
  plan:
    runs-on: ubuntu-24.04
    outputs:
      steps: ${{ steps.table.outputs.steps }}
    steps:
      - uses: actions/checkout@v6
      - name: Read the weekly steps from scripts/steps.sh
        id: table
        run: |
          steps=$(scripts/test.sh --jobs)
          echo "steps=$steps" >>"$GITHUB_OUTPUT"
  long:
    needs: plan
    name: ${{ matrix.step }}
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.plan.outputs.steps) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # `cargo install --git` cannot fetch from a shallow clone, and scripts/old.sh needs the last release
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache-dependency-path: tests/go/go.sum
      - run: rustup toolchain install 1.100 --profile minimal --component llvm-tools && rustup default 1.100
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny@0.19.0,cargo-nextest
      - run: sudo apt-get update && sudo apt-get install --yes valgrind
      - run: scripts/test.sh ${{ matrix.step }}
  newcomer:
    name: README's commands with the newest tools
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-latest, macos-latest]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: latest
      - uses: actions/setup-python@v6
        with:
          python-version: "3.x"
          check-latest: true
      - run: rustup toolchain install stable --profile minimal && rustup default stable
      - name: Serve three nodes with cargo run
        run: |
          cargo run -- --version
          cargo run &
          trap 'kill $!' EXIT
          for port in 8545 8546 8547; do
            curl --fail --silent --show-error --retry 30 --retry-delay 1 --retry-all-errors "http://127.0.0.1:$port/readyz"
          done
      - run: scripts/test.sh
