#!/usr/bin/env bash
# Runs the tests, in two tiers.
#
#   scripts/test.sh                 the short first tier: unit tests, clusters with kills, some simulator seeds, client libraries
#   scripts/test.sh --all           also the other Rust tests, the lints, the page, tabs, projects, Go, Java, the packages and the upgrade
#   scripts/test.sh --rest          only what --all adds
#   scripts/test.sh STEP…           these steps, after the builds and installs that they need
#   scripts/test.sh --only STEP…    these steps alone, with whatever is built and installed; PRALINE names another program
#
#   --weekly    adds the steps of the scheduled workflow: the JavaScript tracers, the site, all of coverage's accuracy, three
#               more topologies for the clients, older Hardhats, the newest clients, the programs for arm64 and Windows under qemu and Wine,
#               random pauses of nodes, instruction counts beside the last release, long chains for geth to import, geth's answers, and forks of geth
#   --short     leaves out the long steps and most simulator seeds, for a machine with two slow cores
#   --anvil     adds a run of the clients against anvil, which checks the tests
#   --list      prints the selected steps instead of running them
#
# Needs Rust, a C compiler, Perl, Node 20.19 with npm, and Python 3.10 with venv, and checks that first. With cargo-nextest the Rust
# tests take less time. Packages and tools go to ignored directories. Only root and CI install a missing Chromium; CHROMIUM names one.
# Servers use free ports and temporary directories. The last line has the numbers of
# passed, failed and skipped tests; the exit code is 1 if any failed. Tests that cannot run here are listed with their reasons.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
source scripts/tools.sh

# The schedule. A group's steps run in order; `side_by_side` runs two groups at a time. Steps in two groups must not write to the
# same directory. The tests in `timed` have tight time limits, so nothing runs beside them.
installs='clients-install pip recipes-install npm-install projects-install peers-install lints site proxy promtool browser'
builds='tab build old check js-tracer'
timed='unit kills seeds rust upgrade machines page tabs web3-own arm64 windows pauses instructions'
shared=('projects-on-one projects-on-three drop-in' clients-on-three clients-on-one clients-on-two-of-three clients-on-anvil npm
    'go geth-blocks geth-answers geth-forks' java
    clients-on-branch clients-on-three-in-one offline recipes wheel plugin stand-ins hardhats newest like measured accuracy month alerts)
# The step `rust` runs all Rust tests, including these selections, so a new test is always in a tier.
rust_selections='unit kills seeds'
first_tier="$rust_selections clients-on-three"
weekly='js-tracer site accuracy hardhats newest clients-on-one clients-on-two-of-three clients-on-three-in-one offline arm64 windows pauses instructions'
weekly+=' geth-blocks geth-answers geth-forks'
long='tab tabs wheel go java machines web3-own projects-on-one clients-on-branch recipes measured month'
# These run once more after a failure. The client suites on clusters check safety properties throughout, and nextest retries by itself.
retried='page tabs web3-own projects-on-one drop-in clients-on-one npm recipes wheel plugin stand-ins hardhats like measured alerts'
known="$builds $installs $timed ${shared[*]}"

# Prints the steps that prepare a step.
needs() {
    local program='build clients-install'
    case $1 in
    rust | pauses) echo "$program proxy" ;;
    kills) echo "$program" ;;
    upgrade) echo build old ;;
    machines) echo "$program pip proxy" ;;
    page) echo "$program browser proxy projects-install" ;;
    tabs) echo "tab $program browser" ;;
    clients-on-* | web3-own | offline | geth-forks) echo "$program pip" ;;
    recipes) echo "$program pip recipes-install" ;;
    unit | seeds | month) echo build ;;
    alerts) echo build promtool ;;
    wheel | go | geth-* | java) echo "$program" ;;
    plugin | stand-ins | hardhats | like) echo "$program projects-install peers-install" ;;
    npm) echo tab build npm-install ;;
    drop-in) echo "$program projects-install recipes-install" ;;
    projects-on-* | accuracy | newest) echo "$program projects-install" ;;
    measured | arm64 | windows) echo "$program projects-install pip" ;;
    esac
}

# Prints the arguments of scripts/prerequisites.sh for a step. All steps get `node`.
prerequisites() {
    case $1 in
    check) echo rust clippy ;;
    npm | wheel) echo rust python ;;
    pip | lints | newest) echo python ;;
    tab | tabs | build | old | js-tracer | unit | kills | seeds | rust | upgrade | pauses | instructions | arm64 | windows) echo rust ;;
    esac
}

# Prints what this machine lacks for a step, which is then skipped.
lacks() {
    case $1 in
    page | tabs) has_browser || echo 'Chromium or Chrome; CHROMIUM can name its path' ;;
    alerts) command -v promtool >/dev/null || echo 'promtool, which comes with Prometheus' ;;
    pauses) [[ $(uname) == Linux ]] || echo Linux ;;
    instructions) command -v valgrind >/dev/null || echo valgrind ;;
    go | geth-*) scripts/prerequisites.sh go 2>/dev/null || echo 'Go 1.25 or later' ;;
    java) scripts/prerequisites.sh java 2>/dev/null || echo 'JDK 17 or later, and Maven' ;;
    esac
}

perform() {
    local lacking
    lacking=$(lacks "$1")
    if [[ -n $lacking ]]; then
        skip "$1" "needs $lacking"
        may_skip
        return
    fi
    case $1 in
    # The program then contains the node for browser tabs, as released ones do.
    tab) scripts/browser.sh --build-tab && export PRALINE_EMBED_TAB="$target/tab/web" ;;
    # Format, lints and docs count as one test.
    check) scripts/check.sh && echo "check 1 0 0" >>"$counts" ;;
    js-tracer) scripts/check.sh --js-tracer && echo "js-tracer 1 0 0" >>"$counts" ;;
    old) [[ -n "${PRALINE_OLD:-}" ]] || scripts/old.sh --last >"$log/old" ;;
    build) cargo test --locked --workspace --no-run ;;
    lints) scripts/lint.sh ;;
    site) scripts/site.sh && echo "site 1 0 0" >>"$counts" ;;
    # The contracts are compiled here, so that suites that run side by side only read them.
    clients-install) scripts/npm_install.sh tests/clients && node tests/clients/lib/contracts.mjs >/dev/null ;;
    recipes-install | npm-install) scripts/npm_install.sh "tests/${1%-install}" ;;
    projects-install) node tests/projects/install.mjs ;;
    peers-install) scripts/npm_install.sh tests/projects/plugin && scripts/npm_install.sh tests/projects/like ;;
    pip) python_environment ;;
    proxy) proxy_tools ;;
    promtool) tool promtool prometheus ;;
    browser) has_browser || ! may_install || install_packages chromium || may_skip ;;
    unit) rust_tests unit ;;
    kills) rust_tests kills replication::{crashes,majority,writes,membership}:: the_five_minutes_go_as_printed ;;
    seeds) PRALINE_SIM_SEEDS=${PRALINE_SIM_SEEDS:-0-20} rust_tests seeds no_seed_violates ;;
    rust) rust_tests rust --skip upgraded ;;
    upgrade) PRALINE_OLD="${PRALINE_OLD:-$(cat "$log/old")}" rust_tests upgrade upgraded ;;
    # The tests that are left out bound a time, expect a particular leader, or run under job control, which takes a pause for Ctrl-Z.
    pauses)
        rust_tests pauses --skip upgraded --skip replication::heartbeats:: --skip the_largest_write_keeps_the_leader \
            --skip others_do_not_wait_for_a_slow_network --skip names_the_missing_members_at_once --skip cli::terminal:: --skip manual::readme::
        ;;
    instructions) PRALINE='' scripts/bench.sh --instructions ;;
    alerts)
        node -e "import('./tests/clients/lib/runner.mjs').then(({ runFolder }) => runFolder('tests/clients/machines', 'alerts')).then(process.exit)"
        ;;
    offline) node tests/clients/offline.mjs && echo "offline 1 0 0" >>"$counts" ;;
    machines) node tests/clients/machines/run.mjs ;;
    page) node tests/clients/page/run.mjs ;;
    tabs) scripts/browser.sh --test ;;
    web3-own) node tests/clients/run.mjs three web3_integration ;;
    clients-on-three-in-one) node tests/clients/run.mjs three-in-one ethers ;;
    clients-on-*) node tests/clients/run.mjs "${1#clients-on-}" ;;
    projects-on-*) node tests/projects/run.mjs "${1#projects-on-}" ;;
    drop-in)
        node tests/projects/alone.mjs drop-in.test.mjs stacks/test.mjs stacks/lines.test.mjs stacks/profile.test.mjs \
            stacks/remembered.test.mjs stacks/sourcify.test.mjs stacks/failures.test.mjs stacks/vitest.test.mjs \
            coverage/accuracy.test.mjs coverage/values.test.mjs guides/test.mjs
        ;;
    accuracy)
        PRALINE_COVERAGE_SETS=tokens,governance,uniswap,accounts,solady,morpho,drawn-1,drawn-26,drawn-30,drawn-89 \
            PRALINE_COVERAGE_BUILDS=plain,optimizer,viaIR PRALINE_COVERAGE_ROUNDS=4 node tests/projects/alone.mjs coverage/{accuracy,values}.test.mjs &&
            PRALINE_COVERAGE_SETS=pools,misleading,variables-2,variables-9,variables-11,flow-1142 \
                PRALINE_COVERAGE_BUILDS=plain,optimizer,viaIR node tests/projects/alone.mjs coverage/values.test.mjs
        ;;
    measured) node tests/projects/alone.mjs measured/test.mjs measured/builds.test.mjs ;;
    plugin) node tests/projects/alone.mjs plugin/test.mjs plugin/failures.test.mjs ;;
    stand-ins) scripts/npm_install.sh tests/npm/ganache && node tests/projects/alone.mjs ../npm/ganache/{api,install}.test.mjs ;;
    like) node tests/projects/alone.mjs like/test.mjs like/options.test.mjs like/habits.test.mjs like/answers.test.mjs ;;
    hardhats) node tests/projects/install.mjs plugin/versions && node tests/projects/alone.mjs plugin/versions/test.mjs ;;
    newest) scripts/test_newest.sh ;;
    recipes) node --test tests/recipes/recipes.test.mjs ;;
    month) scripts/bench.sh --month --short ;;
    npm) node tests/npm/run.mjs ;;
    wheel) tests/python/run.sh ;;
    go | java) "tests/$1/run.sh" ;;
    geth-blocks) tests/go/run.sh ./blocks -long ;;
    geth-answers) tests/go/run.sh ./answers ;;
    geth-forks)
        local -x PRALINE_GETH="$target/gethnode"
        CGO_ENABLED=0 go build -C tests/go -o "$PRALINE_GETH" ./cmd/gethnode &&
            node -e "import('./tests/clients/lib/runner.mjs').then(({ runFolder }) => runFolder('tests/clients/geth', 'geth-forks')).then(process.exit)" &&
            node tests/clients/run.mjs archive-geth && node tests/clients/run.mjs pruned-geth
        ;;
    arm64) scripts/test_system.sh arm64 ;;
    # With both steps, the two systems also exchange a directory.
    windows) if has "$selected" arm64; then scripts/test_system.sh windows arm64; else scripts/test_system.sh windows; fi ;;
    *) false ;;
    esac
}

# Runs a step, and once more if it fails, unless a failed test has "(safety)" in its name. Only the last attempt is counted.
with_retry() {
    local attempt code
    local -x PRALINE_COUNTS="$log/$1.counts" PRALINE_SKIPS="$log/$1.skips"
    for attempt in 1 2; do
        : >"$PRALINE_COUNTS"
        : >"$PRALINE_SKIPS"
        perform "$1" 2>&1 | tee "$log/$1.$attempt"
        code=$?
        if [[ $code == 0 || $attempt == 2 ]] || failed_tests "$log/$1.1" | grep -F '(safety)'; then break; fi
        echo "=== $1 has failed, and runs once more"
    done
    [[ $code != 0 || $attempt == 1 ]] || { echo "FLAKY $1" && failed_tests "$log/$1.1"; } >>"$log/flaky"
    cat "$PRALINE_COUNTS" >>"$counts"
    cat "$PRALINE_SKIPS" >>"$log/skips"
    return $code
}

# Prints the tests that Node's runner or pytest reports as failed in the file $1.
failed_tests() { sed -nE '/failing tests:/d; s/^(.*✖| *not ok [0-9]+ -|FAILED) /    /p' "$1" | sort -u; }

# Runs the Rust tests that the arguments after $1 select, and counts them under the name $1.
rust_tests() {
    local name=$1 code=0 skipped cargo=(cargo) targets=(--locked --workspace)
    local -x PRALINE_SKIPS="$log/$name-skips"
    shift
    case $name in
    unit) targets+=(--exclude simulator --lib) ;;
    kills) targets+=(--test cluster) ;;
    seeds) targets+=(--test seeds) ;;
    pauses) cargo=(node scripts/pauses.mjs cargo) targets+=(--test cluster) ;;
    esac
    : >"$PRALINE_SKIPS"
    {
        if cargo nextest --version >/dev/null 2>&1; then
            # The first tier has run these unit tests.
            [[ $name != rust || -z $rest ]] || targets+=(--filterset 'not kind(lib) or package(simulator)')
            "${cargo[@]}" nextest run "${targets[@]}" --hide-progress-bar --color never -- "$@" || code=1
            [[ $name != rust ]] || cargo test --locked --workspace --no-fail-fast --doc || code=1
        else
            # Most tests of clusters wait for elections and processes, so two cores can run four of them.
            RUST_TEST_THREADS=${RUST_TEST_THREADS:-4} "${cargo[@]}" test "${targets[@]}" --no-fail-fast -- "$@" || code=1
        fi
        exit $code
    } 2>&1 | tee "$log/$name.cargo"
    code=$?
    # For their runner these tests have passed.
    skipped=$(sed 's/: .*//' "$PRALINE_SKIPS" | sort -u | wc -l)
    sort -u "$PRALINE_SKIPS" >>"$log/skips"
    # cargo prints a line for each binary, `test result: ok. 12 passed; 0 failed; …`, and nextest a summary. That repeats
    # cargo's lines of failed tests, with an indent.
    awk -v name="$name" -v skipped="$skipped" '/^test result: |^ +Summary / { for (i = 2; i <= NF; i++) {
            if ($i ~ /^passed/) passed += $(i - 1); if ($i ~ /^(failed|timed)/) failed += $(i - 1) } }
         END { print name, passed - skipped, failed + 0, skipped }' "$log/$name.cargo" >>"$counts"
    return $code
}

python_environment() {
    local environment="$target/python" wanted=tests/clients/python/requirements.txt
    if ! cmp -s "$wanted" "$environment/installed.txt"; then
        rm -rf "$environment"
        python3 -m venv "$environment" && "$environment/bin/pip" install --quiet --disable-pip-version-check -r "$wanted" &&
            cp "$wanted" "$environment/installed.txt"
    fi
}

# CI must not lose tests unnoticed, so a missing tool is a failure there.
may_skip() { [[ -z ${CI:-} ]]; }

has_browser() { node -e "import('./tests/clients/lib/chromium.mjs').then(({ chromiumPath }) => chromiumPath())" 2>/dev/null; }

tool() { unpack_tool "$@" || { echo "$1 is missing, so its tests cannot run" && may_skip; }; }

# The tools for the tests of the manual's proxies.
proxy_tools() { tool curl && tool openssl && tool haproxy && tool nginx && tool ip iproute2; }

# Returns whether the list of words $1 has the word $2.
has() { [[ " $1 " == *" $2 "* ]]; }

# Runs the selected steps of a group, and records the result and the time of each.
in_order() {
    local step start result
    for step in $1; do
        has "$selected" "$step" || continue
        echo "=== $step (after $SECONDS s)"
        start=$SECONDS result=ok
        if has "$retried" "$step"; then with_retry "$step"; else perform "$step"; fi || result=FAILED
        echo "$result $((SECONDS - start))" >"$log/$step.result"
        echo "=== $step: $result in $((SECONDS - start)) s"
    done
}

# Runs each group that the other lane has not claimed.
lane() {
    local group
    for group; do
        if mkdir "$log/$group.claim" 2>/dev/null; then in_order "$group"; fi
    done
}

# Runs groups in two lanes, each with its own ports. The second lane's output is printed after that of the first.
side_by_side() {
    set -m # a process group, so that an interrupt can end all of the lane's processes
    PRALINE_TEST_PORTS=21000-30000 lane "${@:2}" </dev/null >"$log/second-lane" 2>&1 &
    second_lane=$!
    set +m
    PRALINE_TEST_PORTS=11000-20000 lane "$@"
    wait "$second_lane"
    second_lane=
    cat "$log/second-lane"
}

second_tier=''
for step in $known; do has "$first_tier $weekly clients-on-anvil" "$step" || second_tier+=" $step"; done

named='' added='' only='' list='' short='' rest=''
for argument; do
    case $argument in
    --all) named+=" ${first_tier#"$rust_selections"} $second_tier" ;;
    --rest) named+=" $second_tier" rest=1 ;;
    --short) short=1 ;;
    --weekly) added+=" $weekly" ;;
    --anvil) added+=" clients-on-anvil" ;;
    --only) only=1 ;;
    --list) list=1 ;;
    -h | --help) exec sed -n '2,/^set/s/^# \{0,1\}//p' scripts/test.sh ;;
    *)
        if [[ $argument == *' '* ]] || ! has "$known" "$argument"; then
            echo "unknown step or flag \`$argument\`; the steps are: $known" >&2
            exit 2
        fi
        named+=" $argument"
        ;;
    esac
done
named=${named:-$first_tier}
selected="$named$added"
if [[ -z $only ]]; then
    for step in $named $added; do selected+=" $(needs "$step")"; done
fi
if [[ -n $short ]]; then
    selected=$(for step in $selected; do has "$long" "$step" || printf '%s ' "$step"; done)
    export PRALINE_SIM_SEEDS=${PRALINE_SIM_SEEDS:-20-50} PRALINE_WITHOUT_TAB=1
fi
if [[ -n $list ]]; then
    for step in $known; do ! has "$selected" "$step" || echo "$step"; done
    exit
fi

for step in $selected; do echo node && prerequisites "$step"; done | tr ' ' '\n' | sort -u | xargs scripts/prerequisites.sh || exit 2
if [[ $(uname) == Darwin ]]; then
    # The default temporary directory is behind a link and too long for the paths of sockets, and 256 open files are too few.
    export TMPDIR=/private/tmp
    ulimit -Sn 10240
fi

mkdir -p "${CARGO_TARGET_DIR:-target}"
target=$(cd "${CARGO_TARGET_DIR:-target}" && pwd)
log=$(mktemp -d)
second_lane=
trap '[[ -z $second_lane ]] || kill -- "-$second_lane" 2>/dev/null; rm -rf "$log"' EXIT
counts="$log/counts"                                       # a line for each runner: NAME PASSED FAILED SKIPPED
export PRALINE_COUNTS="$counts" PRALINE_SKIPS="$log/skips" # a line for each test that cannot run: NAME: REASON
touch "$counts" "$PRALINE_SKIPS" "$log/old"

side_by_side "$builds" "$installs"
# After a failed build the tests would run an older program.
if ! grep -qs FAILED "$log/build.result"; then
    # The clients use the program that the Rust tests are built with.
    ! has "$selected" build || unset PRALINE
    export PRALINE="${PRALINE:-$target/debug/praline}" PYTHONDONTWRITEBYTECODE=1
    [[ ! -f $target/python/installed.txt ]] || export PRALINE_PYTHON="$target/python/bin/python"
    in_order "$timed"
    side_by_side "${shared[@]}"
fi

# The reasons come last, because viewers of long logs show the end.
if grep -qs 'panicked at' "$log"/*.cargo; then
    echo
    echo "=== why Rust tests failed"
    grep -h -A8 'panicked at' "$log"/*.cargo | cut -c1-300 | head -80
fi
grep -hs '^ *FLAKY ' "$log"/*.cargo >>"$log/flaky"
if [[ -s $log/flaky ]]; then
    echo
    echo "=== flaky tests, which passed at the second attempt"
    cat "$log/flaky"
fi
if [[ -s $PRALINE_SKIPS ]]; then
    echo
    echo "=== why tests were skipped"
    cat "$PRALINE_SKIPS"
fi
echo
echo "=== steps, $SECONDS s in all"
for step in $known; do
    has "$selected" "$step" || continue
    result='NOT-RUN' seconds=0
    [[ ! -f $log/$step.result ]] || read -r result seconds <"$log/$step.result"
    printf '%-24s %5d s  %s\n' "$step" "$seconds" "$result"
    # A step that failed or never ended counts as one failed test. A success counts nothing: the step counts its own tests.
    [[ $result == ok ]] || echo "$step 0 1 0" >>"$counts"
done
echo
echo "=== passed, failed, skipped"
column -t "$counts" 2>/dev/null || cat "$counts"
awk '{ passed += $2; failed += $3; skipped += $4 }
     END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped; exit failed > 0 }' "$counts"
