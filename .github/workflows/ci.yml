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
    timeout-minutes: 180
    env: # as in .ci/run, so that the earlier versions share its compiled libraries
      CARGO_TARGET_DIR: ${{ github.workspace }}/target
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # scripts/old.sh builds the last release
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache-dependency-path: tests/go/go.sum
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
          cache: maven
      - run: rustup toolchain install 1.100 --profile minimal --component clippy,rustfmt && rustup default 1.100
      - name: Install actionlint
        run: GOBIN="$HOME/.cargo/bin" go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny@0.19.0,cargo-nextest
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cargo/registry
            target/debug/.fingerprint
            target/debug/build
            target/debug/deps
            target/tab
          key: rust-1.100-${{ hashFiles('Cargo.lock', 'Cargo.toml', 'src/build/test_features/Cargo.toml') }}
      - uses: actions/cache@v5
        with:
          path: |
            target/*/praline
            !target/debug/praline
            !target/doc/praline
          key: last-release-${{ hashFiles('tests/cluster/golden/*/commit', 'scripts/old.sh') }}
      - name: Build the last release
        run: |
          program=$(scripts/old.sh)
          echo "PRALINE_OLD=$program" >>"$GITHUB_ENV"
      - run: .ci/run --long
  systems:
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, windows-2025]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cargo/registry
            target
          key: rust-1.100-${{ matrix.runner }}-${{ hashFiles('Cargo.lock', 'Cargo.toml') }}
      - name: Build and try the binaries
        run: scripts/package.sh binaries packages
        env:
          PRALINE_PROFILE: dev
          PRALINE_EMBED_TAB: ""
      - uses: actions/setup-python@v6
        if: runner.os == 'macOS'
        with:
          python-version: "3.15"
      - name: Run README's test command
        if: runner.os == 'macOS'
        run: scripts/test.sh
