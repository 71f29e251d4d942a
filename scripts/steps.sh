# shellcheck shell=bash
# The table of test steps, which scripts/test.sh sources. The weekly workflow follows from it too.
#
#   step NAME TIER PHASE SECONDS NEEDS COMMAND…
#
# TIER says when the step runs:
#   first    in a plain `scripts/test.sh`, and with --all
#   preview  only in a plain `scripts/test.sh`, because the step `rust` contains these tests
#   second   with --all
#   long     with --all; with --turns, these steps take turns if there is no time for all of them
#   turns    with --all; with --turns, only when it is this step's turn
#   weekly   with --weekly, and as a job of the weekly workflow
#   soak     only as a job of the weekly workflow, because it takes very long or needs the internet
#   named    only if it is named, or another step needs it
# With --release, all tiers but `preview` and `named` run.
#
# PHASE says what runs beside it. Within a phase, steps start in the order of this table.
#   build    uses cargo's build directory, while the steps of `install` run in a second lane
#   alone    has tight time limits, so nothing runs beside it
#   shared   runs in whichever of two lanes is free. Steps that write to the same directory have the
#            same suffix, as in `shared:go`, and run in one lane.
#
# SECONDS is the rough time with a warm cache on two virtual processors of a 2 GHz Xeon. It is an
# estimate for the steps that do not run for every commit.
#
# NEEDS lists the steps that prepare this one, and these words:
#   +TOOL    the run does not start without this tool of scripts/prerequisites.sh
#   ~TOOL    the step is skipped without this tool; see `lacks`
#   retry    the step runs once more after a failure. The client suites on clusters lack this word
#            because they check safety properties throughout, and nextest retries by itself.
#
# shellcheck disable=SC2154 # scripts/test.sh sets `target`, `tiers` and `log`

clients='build clients-install'
projects="$clients projects-install"
peers="$projects peers-install"
guards="$peers ganache-install browser proxy ~chromium"

step tab-release             weekly  build           1000 '+rust tabs npm'                  embed_release_tab
step build                   named   build            900 '+rust'                           cargo test --locked --workspace --no-run
step old                     named   build              1 '+rust'                           build_last_release
step check                   second  build            180 '+rust +clippy'                   as_one_test scripts/check.sh --lints
step js-tracer               weekly  build            160 '+rust'                           as_one_test scripts/check.sh --js-tracer

step tab                     named   install          450 '+rust'                           build_tab
step clients-install         named   install           10 ''                                install_clients
step pip                     named   install            1 '+python'                         install_python_clients
step pytest                  named   install            1 'pip'                             install_python_packages requirements-pytest.txt
step sockets-install         named   install            1 'pip'                             install_python_packages requirements-sockets.txt
step vyper                   named   install            1 'pip'                             install_python_packages requirements-vyper.txt
step recipes-install         named   install            1 ''                                scripts/npm_install.sh tests/recipes
step npm-install             named   install            1 ''                                scripts/npm_install.sh tests/npm
step ganache-install         named   install            1 ''                                scripts/npm_install.sh tests/npm/ganache
step projects-install        named   install           10 ''                                node tests/projects/install.mjs
step mocked-install          named   install            1 'projects-install'                node tests/projects/install.mjs mocked
step peers-install           named   install            1 ''                                install_peers
step lints                   second  install           30 '+python'                         run_lints
step licences                second  install            5 '+rust'                           as_one_test scripts/deny.sh
step site                    weekly  install           60 ''                                as_one_test scripts/site.sh
step proxy                   named   install            1 ''                                install_proxies
step promtool                named   install            1 ''                                install_tool promtool prometheus
step browser                 named   install            1 ''                                install_browser

step unit                    preview alone            120 'build +rust'                     rust_tests --exclude simulator --lib --
step kills                   preview alone             60 "$clients +rust"                  test_kills
step seeds                   preview alone             30 'build +rust'                     test_first_seeds
step rust                    second  alone           1650 "$clients proxy +rust"            test_rust
step upgrade                 second  alone             20 'build old +rust'                 test_upgrade
step page                    long    alone            420 "$projects browser proxy ~chromium retry" node tests/clients/page/run.mjs
step tabs                    second  alone            220 "$clients tab browser ~chromium retry" test_tabs
step gateway                 second  alone            280 "$projects pip proxy ~go"         test_gateway
step secrets                 second  alone             60 "$guards"                         test_files ../clients/guards/secrets.test.mjs
step apps                    long    alone            100 "$projects browser ~chromium retry" test_apps
step everyday                long    alone            110 "$peers recipes-install pytest browser ~chromium retry" test_everyday_failures
step gateway-faults          weekly  alone           1400 "$projects pip ~go"               test_gateway_for_long
step machines                turns   alone             45 "$clients pip proxy"              node tests/clients/machines/run.mjs
step web3-own                turns   alone             50 "$clients pytest retry"           test_clients three web3_integration
step arm64                   weekly  alone           2000 "$projects pip +rust"             scripts/test_system.sh arm64
step windows                 weekly  alone            800 "$projects pip arm64 +rust"       test_windows
step pauses                  weekly  alone            550 "$clients proxy +rust ~linux"     test_with_pauses
step instructions            weekly  alone           3600 "+rust ~valgrind $projects"       env PRALINE= scripts/bench.sh --instructions
step largest-requests        weekly  alone            900 'build +rust ~linux'              test_largest_requests
step state-kills             weekly  alone            400 'build +rust'                     test_state_kills
step sweeps                  weekly  alone            300 'build +rust'                     test_whole_sweeps

step fork-seeds              weekly  shared           700 'build +rust'                     test_fork_seeds
step go                      second  shared:go        150 "$clients ~go"                    tests/go/run.sh
step projects-on-three       second  shared:projects   30 "$projects"                       node tests/projects/run.mjs three
step debugger                second  shared:projects  220 "$projects retry"                 test_debugger
step protocols               turns   shared:projects  200 "$projects retry"                 test_protocols
step drop-in                 long    shared:projects  450 "$projects recipes-install retry" test_drop_in
step projects-on-one         turns   shared:projects   30 "$projects retry"                 node tests/projects/run.mjs one
step clients-on-three        first   shared           170 "$clients pip"                    test_clients three
step wheel                   second  shared           300 "$clients +python retry"          tests/python/run.sh
step plugin                  long    shared           300 "$peers retry"                    test_files plugin/{test,{failures,node,guards}.test}.mjs
step like                    long    shared           250 "$peers retry"                    test_files like/{test,{options,habits,answers,combinations}.test}.mjs commands/test.mjs
step npm                     second  shared           200 'build tab npm-install +python retry' test_npm
step exit-codes              second  shared            60 "$peers mocked-install retry"     test_files mocked/{exits,vitest}.test.mjs
step mocked                  long    shared           200 "$peers mocked-install retry"     test_files mocked/table.test.mjs
step stand-ins               long    shared           140 "$peers retry"                    test_stand_ins
step service-names           second  shared:go         70 "$guards recipes-install sockets-install ~go ~java ~linux retry" tests/clients/guards/run.sh
step java                    second  shared            60 "$clients ~java"                  tests/java/run.sh
step alerts                  second  shared             5 'build promtool ~promtool retry'  test_folder tests/clients/machines
step script                  second  shared             5 ''                                test_folder tests/scripts
step rustdoc                 turns   shared:cargo     200 '+rust'                           as_one_test scripts/check.sh --docs
step features                turns   shared:cargo     200 '+rust'                           as_one_test scripts/check.sh --features
step clients-on-branch       turns   shared           170 "$clients pip"                    test_clients branch
step recipes                 turns   shared           120 "$clients pytest recipes-install retry" test_folder tests/recipes
step measured                turns   shared           150 "$projects vyper retry"           test_files measured/{test,builds.test}.mjs
step month                   turns   shared            25 'build'                           scripts/bench.sh --month --short
step month-loops             weekly  shared           800 'build'                           as_one_test scripts/bench.sh --month --loops
step clients-on-one          weekly  shared           200 "$clients pip retry"              test_clients one
step clients-on-two-of-three weekly  shared           200 "$clients pip"                    test_clients two-of-three
step clients-on-three-in-one weekly  shared            60 "$clients pip"                    test_clients three-in-one ethers
step clients-on-gateway      weekly  shared           200 "$clients pip"                    test_clients gateway
step clients-on-anvil        named   shared           200 "$clients pip"                    test_clients anvil
step geth-blocks             weekly  shared:go        900 "$clients ~go"                    tests/go/run.sh ./blocks -long
step geth-answers            weekly  shared:go        300 "$clients ~go"                    tests/go/run.sh ./answers
step geth-forks              weekly  shared:go        350 "$clients pip ~go"                test_geth_forks
step amsterdam               weekly  shared:go        600 "$projects pip ~go ~java"         test_amsterdam
step newest-geth             weekly  shared:go        300 "$clients ~go"                    tests/go/newest.sh
step commands                weekly  shared           700 "$peers"                          test_command_lines
step notices                 weekly  shared           500 '+rust'                           test_files ../npm/notices/test.mjs
step metamask                weekly  shared           120 "$projects"                       test_metamask
step bundler                 weekly  shared           120 "$projects"                       test_bundler
step offline                 weekly  shared           140 "$clients pip"                    as_one_test node tests/clients/offline.mjs
step anvils                  weekly  shared           120 "$projects"                       test_anvils
step hardhats                weekly  shared           120 "$peers retry"                    test_older_hardhats
step newest                  weekly  shared           350 "$projects +python"               scripts/test_newest.sh
step accuracy                weekly  shared          3000 "$projects"                       test_accuracy

step advisories              soak    alone             60 '+rust'                           as_one_test scripts/deny.sh advisories
step endurance               soak    alone           5400 '+rust'                           as_one_test test_endurance
step new-seeds               soak    alone           3600 '+rust'                           as_one_test test_new_seeds
step many-chains             soak    alone            600 'build +rust'                     as_one_test test_many_chains
step noise                   soak    alone            900 'build +rust'                     as_one_test test_random_requests
step fuzz                    soak    alone           5400 '+rust'                           as_one_test fuzz
step js-tracer-tests         soak    alone           1200 '+rust'                           as_one_test test_js_tracers
step tools                   soak    alone           1200 'build +python'                   as_one_test scripts/test_tools.sh
step install                 soak    alone           3000 '+rust +python'                   as_one_test scripts/test_install.sh
step packages                soak    alone           6000 "clients-install browser proxy +rust +python" test_packages

# Prints what this machine lacks of the optional tool $1.
lacks() {
    case $1 in
    chromium) has_browser || echo 'Chromium or Chrome; CHROMIUM can name its path' ;;
    promtool) command -v promtool >/dev/null || echo 'promtool, which comes with Prometheus' ;;
    linux) [[ $(uname) == Linux ]] || echo Linux ;;
    valgrind) command -v valgrind >/dev/null || echo valgrind ;;
    go) scripts/prerequisites.sh go 2>/dev/null || echo 'Go 1.27 or later' ;;
    java) scripts/prerequisites.sh java 2>/dev/null || echo 'JDK 25 or later, and Maven 3.10' ;;
    esac
}

has_browser() { node -e "import('./tests/clients/lib/chromium.mjs').then(({ chromiumPath }) => chromiumPath())" 2>/dev/null; }

# The lints run early, so their output is kept for the end of the log.
run_lints() { scripts/lint.sh 2>&1 | tee "$log/lints.output"; }

# The binary then contains the node for tabs, as a released one does, and `tabs` checks its size.
embed_release_tab() {
    export PRALINE_TAB_PROFILE=tab
    scripts/browser.sh --build-tab && export PRALINE_EMBED_TAB="$target/tab/web"
}

build_tab() { is_selected tab-release || PRALINE_TAB_PROFILE=tab-dev scripts/browser.sh --build-tab; }

build_last_release() { [[ -n "${PRALINE_OLD:-}" ]] || scripts/old.sh >"$log/old"; }

# PRALINE_PACKAGES names a directory that scripts/package.sh has filled, to take instead of a build.
test_packages() {
    [[ -n ${PRALINE_PACKAGES:-} ]] || PRALINE_PGO=required scripts/package.sh "$log/packages" || return
    PRALINE_PACKAGES=${PRALINE_PACKAGES:-$log/packages} test_folder tests/packages
}

# The contracts are compiled here, so that suites that run side by side only read them.
install_clients() {
    # The dev dependencies are for browsers, which the short run does not use.
    local omitted=''
    ! has "$tiers" preview || is_selected browser || omitted=--omit=dev
    scripts/npm_install.sh tests/clients $omitted && node tests/clients/lib/contracts.mjs >/dev/null
}

install_peers() { scripts/npm_install.sh tests/projects/plugin && scripts/npm_install.sh tests/projects/like; }

install_python_clients() {
    local environment="$target/python" wanted=tests/clients/python/requirements.txt
    if ! cmp -s "$wanted" "$environment/installed.txt"; then
        rm -rf "$environment"
        python3 -m venv "$environment" && install_python_packages requirements.txt && cp "$wanted" "$environment/installed.txt"
    fi
}

install_python_packages() {
    "$target/python/bin/pip" install --quiet --disable-pip-version-check -r "tests/clients/python/$1" && return
    echo "If a package has no wheel for $(python3 --version) yet, pip needs Python's C headers (on Debian, python3-dev)." >&2
    return 1
}

install_tool() { unpack_tool "$@" || { echo "$1 is missing, so its tests cannot run" && may_skip; }; }

install_proxies() {
    install_tool curl && install_tool openssl && install_tool haproxy && install_tool nginx && install_tool ip iproute2
}

install_browser() { has_browser || ! may_install || install_packages chromium || may_skip; }

test_kills() { rust_tests --test cluster -- replication::{crashes,majority,writes,membership}:: manual::readme::; }

test_first_seeds() { rust_tests --test seeds -- no_seed_violates; }

test_rust() {
    local code=0
    rust_tests -- --skip upgraded || code=1
    # nextest does not run the examples in the documentation.
    ! has_nextest || count_rust_tests cargo test --locked --workspace --no-fail-fast --doc || code=1
    return $code
}

test_upgrade() { PRALINE_OLD="${PRALINE_OLD:-$(cat "$log/old")}" rust_tests -- upgraded; }

# The tests that are left out bound a time, expect a particular leader, or run under job control,
# which takes a pause for Ctrl-Z.
test_with_pauses() {
    cargo_wrapper='node scripts/pauses.mjs' rust_tests --test cluster -- --skip upgraded --skip replication::heartbeats:: \
        --skip the_largest_write_keeps_the_leader --skip others_do_not_wait_for_a_slow_network \
        --skip names_the_missing_members_at_once --skip cli::terminal:: --skip manual::readme::
}

test_whole_sweeps() {
    local -x PRALINE_SIM_SAMPLE=all PRALINE_SIM_SEEDS=0-300
    count_rust_tests cargo test --locked --no-fail-fast -p simulator &&
        rust_tests --test cluster -- archive_nodes_give_right_answers forks_dumps_and_restarts &&
        PRALINE_MODEL_UNSHARED=1 rust_tests --test cluster -- forks_dumps_and_restarts
}

# There are about 300 methods, and each run of the workflow sends other requests.
test_largest_requests() {
    local -x PRALINE_LARGEST_ROUNDS=320 PRALINE_LARGEST_SEED=${GITHUB_RUN_NUMBER:-0}
    count_rust_tests cargo test --locked --no-fail-fast --test cluster -- security::largest --test-threads 2 &&
        count_rust_tests cargo test --locked --no-fail-fast --test cluster -- security::largest --ignored --test-threads 1
}

test_state_kills() { PRALINE_STATE_KILLS=200 rust_tests --test cluster -- no_kill_of_a_busy_node; }

test_fork_seeds() { PRALINE_FORK_SEEDS=2000 count_rust_tests cargo test --locked --workspace --lib -- completeness moving_keys; }

# With both steps, the two systems also exchange a directory.
test_windows() { if is_selected arm64; then scripts/test_system.sh windows arm64; else scripts/test_system.sh windows; fi; }

test_tabs() { PRALINE_TAB="$target/tab/web" node tests/clients/tab/run.mjs; }

# The packed binary gets the node for tabs from a directory, unless it contains one.
test_npm() {
    [[ -n ${PRALINE_EMBED_TAB:-} ]] || local -x PRALINE_TAB="$target/tab/web"
    node tests/npm/run.mjs
}

test_clients() { node tests/clients/run.mjs "$@"; }

# Runs test files below tests/projects that start their own nodes.
test_files() { node tests/projects/alone.mjs "$@"; }

# Runs the files `*.test.mjs` of the directory $1.
test_folder() {
    node -e "import('./tests/clients/lib/runner.mjs').then(({ runFolder }) => runFolder('$1', '$step')).then(process.exit)"
}

# This selection runs for every commit, however slow the machine is.
test_debugger() {
    test_files stacks/{lines,why,agreement,unsourced,helpers,bursts}.test.mjs coverage/{checks,namesakes,undecided}.test.mjs &&
        PRALINE_COVERAGE_SETS=misleading,variables-5 test_files coverage/values.test.mjs
}

test_drop_in() {
    test_files drop-in.test.mjs stacks/test.mjs stacks/{profile,remembered,sourcify,failures,vitest}.test.mjs \
        coverage/{accuracy,values}.test.mjs guides/test.mjs
}

test_stand_ins() { scripts/npm_install.sh tests/npm/ganache && test_files ../npm/ganache/{api,install,members,runners}.test.mjs; }

test_gateway() {
    local -x PRALINE_GO_APP="$target/go-app"
    scripts/npm_install.sh tests/npm/ganache && CGO_ENABLED=0 go build -C tests/go -o "$PRALINE_GO_APP" ./cmd/app &&
        test_files ../clients/gateway/{apps,cuts,sockets,requests,recipes,stalls}.test.mjs
}

test_gateway_for_long() { PRALINE_FAULTS=60 PRALINE_STALLS=50 test_gateway; }

test_apps() { scripts/npm_install.sh tests/projects/apps && test_files apps/{test,wallets.test}.mjs; }

test_metamask() { node tests/projects/install.mjs apps/metamask && test_files apps/metamask/test.mjs; }

test_bundler() { scripts/npm_install.sh tests/projects/apps/bundler && test_files apps/bundler/test.mjs; }

test_everyday_failures() { scripts/npm_install.sh tests/projects/stacks/everyday && test_files stacks/everyday/test.mjs; }

test_protocols() { scripts/npm_install.sh tests/projects/stacks/everyday && test_files stacks/protocols/test.mjs; }

test_anvils() { scripts/npm_install.sh tests/projects/anvils && test_files anvils/test.mjs; }

test_older_hardhats() { node tests/projects/install.mjs plugin/versions && test_files plugin/versions/test.mjs; }

build_geth() { CGO_ENABLED=0 go build -C tests/go -o "$PRALINE_GETH" ./cmd/gethnode; }

test_geth_forks() {
    local -x PRALINE_GETH="$target/gethnode"
    build_geth && test_folder tests/clients/geth && test_clients archive-geth && test_clients pruned-geth
}

test_amsterdam() {
    local -x PRALINE_GETH="$target/gethnode"
    local moment
    build_geth && tests/java/run.sh || return
    for moment in before after across; do
        test_clients $moment-amsterdam && node tests/projects/run.mjs $moment-amsterdam || return
    done
}

test_command_lines() { PRALINE_COMMAND_LINES=all test_files commands/test.mjs; }

# Each large set runs by itself, because all of them would reach the time limit of a test file.
test_accuracy() {
    local -x PRALINE_COVERAGE_BUILDS=plain,optimizer,viaIR
    local set code=0
    for set in tokens governance uniswap accounts solady morpho drawn-{1,26,30,89}; do
        PRALINE_COVERAGE_SETS=$set PRALINE_COVERAGE_ROUNDS=4 test_files coverage/{accuracy,values}.test.mjs || code=1
    done
    PRALINE_COVERAGE_SETS=pools,misleading,variables-2,variables-9,variables-11,flow-1142 test_files coverage/values.test.mjs || code=1
    PRALINE_COVERAGE_SETS=tokens,uniswap,morpho,solady,pools,governance,accounts test_files coverage/checks.test.mjs || code=1
    return $code
}

test_endurance() {
    # Only the nodes need an optimized build, and PRALINE_TEST_PROGRAM may name one.
    local profile=release
    [[ -z ${PRALINE_TEST_PROGRAM:-} ]] || profile='test'
    local -x PRALINE_LOAD_SECONDS=${PRALINE_LOAD_SECONDS:-1800}
    cargo test --locked --profile $profile --test cluster -- --ignored --test-threads 1 \
        endurance fifty_leaders away_for_ten a_thousand_reverts
}

# Each run of the workflow has other seeds. Those from 1,000,000 have named chains.
test_new_seeds() {
    local run=${GITHUB_RUN_NUMBER:-1}
    local count=${PRALINE_NEW_SEEDS:-5000}
    local plain=$((run * 5000))
    local named=$((1000000 + run * 1000))
    if [[ -n ${PRALINE_TEST_PROGRAM:-} ]]; then
        "$PRALINE_TEST_PROGRAM" sim --seed $plain --count "$count" &&
            "$PRALINE_TEST_PROGRAM" sim --seed $named --count $((count / 5))
        return
    fi
    PRALINE_SIM_SEEDS=$plain-$((plain + count)),$named-$((named + count / 5)) \
        cargo test --locked --release -p simulator --test seeds
}

test_many_chains() { PRALINE_MANY_CHAINS=1 cargo test --locked --test cluster chains::durability; }

test_random_requests() { PRALINE_NOISE_SECONDS=900 cargo test --locked -p praline-rpc noise_for_long -- --ignored; }

test_js_tracers() {
    cargo test --locked -p praline-chain -p praline-chain-runs -p praline-rpc --features praline-chain/js-tracer,praline-rpc/js-tracer
}

fuzz() { cargo install --locked cargo-fuzz && scripts/fuzz.sh 300; }
