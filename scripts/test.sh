#!/usr/bin/env bash
# Runs all tests:
#   - format, lints and documentation, also of JavaScript, shell scripts, Python and workflows
#   - the Rust tests: units, properties, clusters; nginx is fetched for the manual's proxy if it is missing
#   - client libraries (ethers, viem, web3, cast, web3.py with its own tests) against one node and against three
#   - the page, in Chromium, which is installed if it is missing
#   - clusters of browser tabs, whose node is built as WebAssembly
#   - the npm package, installed from its tarballs
#   - Hardhat and Foundry projects against one node, and against three of which one is killed
#
#   scripts/test.sh [--anvil]        --anvil: runs the clients against anvil, too, to check the tests
#
# Needs Rust, Node 20 with npm, and Python 3.10 with pip and venv. Packages are installed to ignored folders
# (tests/clients/node_modules, target/python). Servers use free ports and temporary folders. The last line has the numbers of
# passed, failed and skipped tests; the exit code is 1 if any failed. Tests that cannot run here are listed with their reasons.
set -uo pipefail
cd "$(dirname "$0")/.."

targets=(one three)
[[ "${1:-}" == --anvil ]] && targets+=(anvil)
target_folder="${CARGO_TARGET_DIR:-target}"
mkdir -p "$target_folder"
log=$(mktemp -d)
trap 'rm -rf "$log"; for job in $(jobs -p); do kill "$job" 2>/dev/null; done' EXIT
counts="$log/counts" # a line for each runner: NAME PASSED FAILED SKIPPED
export PRALINE_COUNTS="$counts" PRALINE_SKIPS="$log/skips" # a line for each test that cannot run: NAME: REASON
: >"$counts"
: >"$PRALINE_SKIPS"

# Runs a command. A failure counts as one failed test; a success counts nothing, because the command counts its own tests.
step() {
    local name=$1
    shift
    echo "=== $name (after $SECONDS s)"
    "$@" || {
        echo "$name 0 1 0" >>"$counts"
        return 1
    }
}

# Format, lints and docs count as one test.
check() {
    scripts/check.sh && echo "check 1 0 0" >>"$counts"
}

rust_tests() {
    : >"$log/rust-skips"
    PRALINE_SKIPS="$log/rust-skips" cargo test --locked --workspace --no-fail-fast 2>&1 | tee "$log/cargo"
    local code=$? skipped
    # For cargo these tests have passed.
    skipped=$(sed 's/: .*//' "$log/rust-skips" | sort -u | wc -l)
    sort -u "$log/rust-skips" >>"$PRALINE_SKIPS"
    # One line for each binary: test result: ok. 12 passed; 0 failed; 1 ignored; …
    awk -v skipped="$skipped" '/^test result: / { for (i = 2; i <= NF; i++) {
            if ($i ~ /^passed/) passed += $(i - 1); if ($i ~ /^failed/) failed += $(i - 1); if ($i ~ /^ignored/) ignored += $(i - 1) } }
         END { print "rust", passed - skipped, failed + 0, ignored + skipped }' "$log/cargo" >>"$counts"
    return $code
}

python_environment() {
    local environment="$target_folder/python" wanted=tests/clients/python/requirements.txt
    if ! cmp -s "$wanted" "$environment/installed.txt"; then
        rm -rf "$environment"
        python3 -m venv "$environment" && "$environment/bin/pip" install --quiet --disable-pip-version-check -r "$wanted" &&
            cp "$wanted" "$environment/installed.txt"
    fi
}

apt() {
    local root=()
    [[ $(id -u) -eq 0 ]] || root=(sudo -n)
    "${root[@]}" apt-get update -qq && "${root[@]}" apt-get -qq "$@" >/dev/null
}

# A browser for the tests of the page. Without one, and without the right to install it, they fail and say so.
browser() {
    [[ -n "${CHROMIUM:-}" || -x /usr/bin/chromium || -x /usr/bin/chromium-browser || -x /usr/bin/google-chrome ]] && return
    apt install --yes --no-install-recommends chromium
}

# The tools for the test of the manual's proxy, which is skipped without them. nginx is only unpacked, because its
# installation would start a server on port 80.
proxy() {
    local unpacked
    unpacked="$(cd "$target_folder" && pwd)/nginx"
    PATH="$PATH:/usr/sbin:$unpacked/usr/sbin"
    hash curl openssl 2>/dev/null || apt install --yes --no-install-recommends curl openssl
    hash nginx 2>/dev/null || (cd "$log" && apt download nginx && dpkg -x nginx_*.deb "$unpacked")
}

# The program contains the node for browser tabs, as released ones do.
PRALINE_EMBED_TAB="$(scripts/browser.sh --build-tab)" || echo "node-for-tabs 0 1 0" >>"$counts"
export PRALINE_EMBED_TAB
step check check
step lints scripts/lint.sh
# Before the Rust tests: some of them use cast and anvil.
step npm npm ci --prefix tests/clients --ignore-scripts --no-audit --no-fund
proxy
step rust-runs rust_tests
# The clients use the program that the Rust tests were built with.
if [[ -x "$target_folder/debug/praline" && -d tests/clients/node_modules ]]; then
    PRALINE="$(cd "$target_folder" && pwd)/debug/praline"
    export PRALINE
    step pip python_environment && PRALINE_PYTHON="$(cd "$target_folder" && pwd)/python/bin/python" && export PRALINE_PYTHON
    for target in "${targets[@]}"; do
        step "clients-on-$target" node tests/clients/run.mjs "$target"
    done
    if step browser browser; then
        step page node tests/clients/page/run.mjs
        step tabs scripts/browser.sh --test
    fi
    step clients-on-two-of-three node tests/clients/run.mjs two-of-three
    step clients-on-three-in-one node tests/clients/run.mjs three-in-one ethers
    step clients-on-branch node tests/clients/run.mjs branch
    step recipes-install npm ci --prefix tests/recipes --ignore-scripts --no-audit --no-fund && step recipes node --test tests/recipes/recipes.test.mjs
    step web3.py-own-on-three node tests/clients/run.mjs three web3_integration
    step npm-package npm ci --prefix tests/npm --ignore-scripts --no-audit --no-fund && step npm-runs node tests/npm/run.mjs
    if step projects-install node tests/projects/install.mjs; then
        step projects-on-one node tests/projects/run.mjs one
        step projects-on-three node tests/projects/run.mjs three
        step drop-in node tests/projects/alone.mjs drop-in.test.mjs stacks/test.mjs
    fi
fi

# The reasons come last, because viewers of long logs show the end.
if grep -qs 'panicked at' "$log/cargo"; then
    echo
    echo "=== why Rust tests failed"
    grep -A8 'panicked at' "$log/cargo" | cut -c1-300 | head -80
fi
if [[ -s $PRALINE_SKIPS ]]; then
    echo
    echo "=== why tests were skipped"
    cat "$PRALINE_SKIPS"
fi
echo
echo "=== passed, failed, skipped"
column -t "$counts" 2>/dev/null || cat "$counts"
awk '{ passed += $2; failed += $3; skipped += $4 }
     END { print passed " passed, " failed " failed, " skipped " skipped"; exit failed > 0 || passed == 0 }' "$counts"
