#!/usr/bin/env bash
# Fuzzes the parsers of untrusted bytes.
#
#   scripts/fuzz.sh [SECONDS [TARGET…]]        by default ten minutes for each target
#
# Needs cargo-fuzz (`cargo install cargo-fuzz`). New inputs go to an ignored folder, not into the corpus. The input of a crash
# is in tests/fuzz/artifacts, and the exit code is then 1.
set -euo pipefail
cd "$(dirname "$0")/../tests/fuzz"

cp ../../Cargo.lock .
seconds=${1:-600}
shift || true
[[ $# -gt 0 ]] || set -- corpus/*
# The targets have no unsafe code, so no sanitizer is needed, and a stable compiler is enough.
for target in "${@#corpus/}"; do
    echo "=== $target"
    mkdir -p "target/found/$target"
    RUSTC_BOOTSTRAP=1 cargo fuzz run --fuzz-dir . --sanitizer none "$target" "target/found/$target" "corpus/$target" -- \
        -max_total_time="$seconds" -max_len=65536 -timeout=20 -rss_limit_mb=4096 -print_final_stats=1 -verbosity=0
done
