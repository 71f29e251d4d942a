name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # scripts/old.sh builds earlier versions
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: rustup toolchain install 1.95 --profile minimal --component clippy,rustfmt && rustup default 1.95
      - name: Install actionlint
        run: GOBIN="$HOME/.cargo/bin" go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
      - uses: actions/cache@v5
        with:
          path: target/*/praline
          key: earlier-versions-${{ hashFiles('tests/cluster/golden/*/commit') }}
      - name: Build the earlier versions
        run: |
          programs=$(scripts/old.sh)
          echo "PRALINE_OLD=$programs" >>"$GITHUB_ENV"
      - run: .ci/run
  systems:
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, windows-2025]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      - run: rustup toolchain install 1.95 --profile minimal && rustup default 1.95
      - name: Build and try the binaries
        run: scripts/package.sh binaries packages
        env:
          PRALINE_PROFILE: dev
          PRALINE_EMBED_TAB: ""
