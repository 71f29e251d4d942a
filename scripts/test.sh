#!/usr/bin/env bash
# Runs the tests. scripts/steps.sh has the table of their steps.
#
#   scripts/test.sh                 the short first tier: unit tests, clusters with kills, some simulator seeds, client libraries
#   scripts/test.sh --all           also the other Rust tests, lints, licences, the page, tabs, projects, Go, Java, the packages and the upgrade
#   scripts/test.sh --rest          only the steps that --all adds
#   scripts/test.sh STEP…           these steps, after the builds and installs that they need
#   scripts/test.sh --only STEP…    these steps alone, with whatever is built and installed; PRALINE names another binary
#   scripts/test.sh --release       every step that a release needs and that has not passed at this commit yet
#
#   --turns     lets the commit's hash choose among the tier `turns`, the simulator's seeds and a
#               sample of its sweeps; PRALINE_COMMIT names another hash
#   --short     is like --turns, but leaves out the whole tier `turns`
#   --weekly    adds the weekly steps
#   --anvil     adds a run of the clients against anvil, which checks the tests
#   --list      prints the selected steps instead of running them
#   --jobs      prints the jobs of the weekly workflow, as JSON
#
# With --release, the exit code is 1 until all steps have passed. These arguments go with it:
#
#   STEP…                runs only these steps, even if they have passed
#   --since=COMMIT       also accepts the steps that passed at this earlier commit, or after it
#   --without=STEP,…     leaves these steps for a later run
#   --status             prints the commit at which each step passed, and runs nothing
#
# Needs Rust, a C compiler, Perl, Node 26 with npm, and Python 3.15 with venv, and checks that first. With cargo-nextest the Rust
# tests take less time. Packages and tools go to ignored directories. Only root and CI install a missing Chromium; CHROMIUM names one.
# Servers use free ports and temporary directories. The last line has the numbers of
# passed, failed and skipped tests; the exit code is 1 if any failed. Tests that cannot run here are listed with their reasons.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
source scripts/tools.sh
source scripts/release_record.sh

refuse() { echo "$1" >&2 && exit 2; }

# The steps whose turn it is take about this many seconds together.
turn_seconds=300
# These steps, and after them those of the tier `long`, are left out to end within this time.
run_seconds_max=${PRALINE_RUN_SECONDS:-4680}

# Records a row of the table in variables, because the bash of macOS has no associative arrays.
known=''
step() {
    local key=${1//-/_} column
    known+=" $1"
    for column in tier phase seconds needs; do
        shift
        printf -v "${column}_of_$key" %s "$1"
    done
    printf -v "command_of_$key" '%q ' "${@:2}"
}
source scripts/steps.sh

# Prints the column $1 of the step $2.
cell() {
    local variable=$1_of_${2//-/_}
    echo "${!variable}"
}

# Prints the steps whose column $1 has one of the values in $2.
steps_with() {
    local step variable
    for step in $known; do
        variable=$1_of_${step//-/_}
        ! has "$2" "${!variable}" || printf '%s ' "$step"
    done
}

# Prints the tools that have the mark $1 in the needs of the step $2.
tools_of() {
    local word
    for word in $(cell needs "$2"); do [[ $word != "$1"* ]] || echo "${word#?}"; done
}

# Prints the given steps, and all steps that prepare them.
with_needs() {
    local step
    for step in $1; do
        ! has "$known" "$step" || { printf '%s ' "$step" && with_needs "$(cell needs "$step")"; }
    done
}

# Prints the seconds that the given steps add to a run. Two shared steps run at a time.
seconds_of() {
    local step sum=0 lanes
    for step in $1; do
        lanes=1
        [[ $(cell phase "$step") != shared* ]] || lanes=2
        sum=$((sum + $(cell seconds "$step") / lanes))
    done
    echo $sum
}

# Prints the steps of the tier $1 in a circle. The number $2 chooses the first of them.
rotated_steps() {
    local steps index
    read -ra steps <<<"$(steps_with tier "$1")"
    for index in "${!steps[@]}"; do echo "${steps[($2 + index) % ${#steps[@]}]}"; done
}

# Prints the steps whose turn it is for the number $1.
steps_in_turn() {
    local chosen='' step
    for step in $(rotated_steps turns "$1"); do
        [[ -n $chosen && $(seconds_of "$chosen $step") -gt $turn_seconds ]] || chosen+=" $step"
    done
    echo "$chosen"
}

# Returns whether the run has time for the step $1. The time that the obligatory steps leave goes
# to the others in the order of `in_turn`, whichever of them starts first.
has_time_for() {
    local step seconds spare=$((run_seconds_max - SECONDS))
    for step in $selected; do
        has "$in_turn" "$step" || ! is_waiting "$step" || spare=$((spare - $(seconds_of "$step")))
    done
    for step in $in_turn; do
        seconds=$(seconds_of "$step")
        if is_waiting "$step" && [[ $seconds -le $spare ]]; then
            [[ $step != "$1" ]] || return 0
            spare=$((spare - seconds))
        fi
    done
    return 1
}

is_waiting() { [[ ! -f $log/$1.started && ! -f $log/$1.result ]]; }

perform() {
    local lacking tool
    lacking=$(for tool in $(tools_of '~' "$1"); do lacks "$tool"; done)
    if [[ -n $lacking ]]; then
        skip "$1" "needs $lacking"
        may_skip
        return
    fi
    eval "$(cell command "$1")"
}

# Runs a command that counts no tests itself.
as_one_test() { "$@" && echo "$step 1 0 0" >>"$PRALINE_COUNTS"; }

# Runs a step, and once more if it fails, unless a failed test has "(safety)" in its name. Only the last attempt is counted.
with_retry() {
    local attempt code
    local -x PRALINE_SKIPS="$log/$1.skips"
    for attempt in 1 2; do
        : >"$PRALINE_COUNTS"
        : >"$PRALINE_SKIPS"
        perform "$1" 2>&1 | tee "$log/$1.$attempt"
        code=$?
        if [[ $code == 0 || $attempt == 2 ]] || failed_tests "$log/$1.1" | grep -F '(safety)'; then break; fi
        echo "=== $1 has failed, and runs once more"
    done
    [[ $code != 0 || $attempt == 1 ]] || { echo "FLAKY $1" && failed_tests "$log/$1.1"; } >>"$log/flaky"
    cat "$PRALINE_SKIPS" >>"$log/skips"
    return $code
}

# Prints the tests that Node's runner or pytest reports as failed in the file $1.
failed_tests() { sed -nE '/failing tests:/d; s/^(.*✖| *not ok [0-9]+ -|FAILED) /    /p' "$1" | sort -u; }

has_nextest() { cargo nextest --version >/dev/null 2>&1; }

# Runs the Rust tests that the arguments select: cargo's targets, `--`, and the filters.
rust_tests() {
    local cargo
    read -ra cargo <<<"${cargo_wrapper:-} cargo"
    if has_nextest; then
        count_rust_tests "${cargo[@]}" nextest run --locked --workspace --hide-progress-bar --color never "$@"
    else
        # Most tests of clusters wait for elections and processes, so two cores can run four.
        RUST_TEST_THREADS=${RUST_TEST_THREADS:-4} count_rust_tests "${cargo[@]}" test --locked --workspace --no-fail-fast "$@"
    fi
}

# Runs a command, and counts the Rust tests in its output.
count_rust_tests() {
    local code skipped output="$log/$step.output"
    local -x PRALINE_SKIPS="$log/$step.skips"
    : >"$PRALINE_SKIPS"
    "$@" 2>&1 | tee "$output"
    code=$?
    cat "$output" >>"$log/$step.cargo"
    # For their runner these tests have passed.
    skipped=$(sed 's/: .*//' "$PRALINE_SKIPS" | sort -u | wc -l)
    sort -u "$PRALINE_SKIPS" >>"$log/skips"
    # cargo prints a line for each binary, `test result: ok. 12 passed; 0 failed; …`, and nextest a summary. That repeats
    # cargo's lines of failed tests, with an indent.
    awk -v name="$step" -v skipped="$skipped" '/^test result: |^ +Summary / { for (i = 2; i <= NF; i++) {
            if ($i ~ /^passed/) passed += $(i - 1); if ($i ~ /^(failed|timed)/) failed += $(i - 1) } }
         END { print name, passed - skipped, failed + 0, skipped }' "$output" >>"$PRALINE_COUNTS"
    return $code
}

# CI and releases must not lose tests unnoticed, so a missing tool is a failure there.
may_skip() { [[ -z ${CI:-}$release ]]; }

# Returns whether the list of words $1 has the word $2.
has() { [[ " $1 " == *" $2 "* ]]; }

is_selected() { has "$selected" "$1"; }

# Runs the selected steps of a group, and records the result and the time of each.
in_order() {
    local step start result runner
    local -x PRALINE_COUNTS # a line for each runner: NAME PASSED FAILED SKIPPED
    for step in $1; do
        is_selected "$step" || continue
        if has "$in_turn" "$step" && ! has_time_for "$step"; then
            echo "=== $step is left out, because the run would take more than $run_seconds_max s"
            echo 'left-out 0' >"$log/$step.result"
            continue
        fi
        echo "=== $step (after $SECONDS s)" | tee "$log/$step.started"
        [[ -z $release ]] || forget_pass "$step"
        PRALINE_COUNTS="$log/$step.counts"
        : >"$PRALINE_COUNTS"

        start=$SECONDS result=ok runner=perform
        ! has "$(cell needs "$step")" retry || runner=with_retry
        $runner "$step" || result=FAILED

        cat "$PRALINE_COUNTS" >>"$counts"
        echo "$result $((SECONDS - start))" >"$log/$step.result"
        echo "=== $step: $result in $((SECONDS - start)) s"
        [[ -z $release ]] || record_passes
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

# Prints the weekly steps that no other one includes, as a JSON array.
print_jobs() {
    local step weekly included='' jobs=''
    weekly=$(steps_with tier 'weekly soak')
    for step in $weekly; do included+=" $(cell needs "$step")"; done
    for step in $weekly; do has "$included" "$step" || jobs+=",\"$step\""; done
    echo "[${jobs#,}]"
}

require_known() {
    if [[ $1 == *' '* ]] || ! has "$known" "$1"; then
        refuse "unknown step or flag \`$1\`; the steps are:$known"
    fi
}

named='' tiers='' added='' only='' list='' sampling='' release='' since='' without='' status=''
for argument; do
    case $argument in
    --all) tiers+=' first second long turns' ;;
    --rest) tiers+=' second long turns' ;;
    --turns | --short) sampling=$argument ;;
    --weekly) added+=" $(steps_with tier weekly)" ;;
    --anvil) added+=" clients-on-anvil" ;;
    --only) only=1 ;;
    --list) list=1 ;;
    --release) release=1 ;;
    --since=?*) since=${argument#*=} ;;
    --without=?*) without+=" $(tr , ' ' <<<"${argument#*=}")" ;;
    --since | --since= | --without | --without=) refuse "write the value as in ${argument%=}=VALUE" ;;
    --status) status=1 ;;
    --jobs) print_jobs && exit ;;
    -h | --help) exec sed -n '2,/^set/s/^# \{0,1\}//p' scripts/test.sh ;;
    *) require_known "$argument" && named+=" $argument" ;;
    esac
done
for step in $without; do
    require_known "$step"
    if has "$named" "$step"; then refuse "\`$step\` is both named and left out"; fi
done

if [[ -n $release ]]; then
    [[ -z $tiers$added$only$sampling ]] || refuse '--release chooses the steps itself; see --help'
    [[ -z $status || -z $named ]] || refuse '--status runs nothing, so it takes no steps'
    begin_release "$since"
    for step in ${named:-$(missing_steps)}; do has "$without" "$step" || added+=" $step"; done
    named=''
    if [[ -n $status || -z $added$list ]]; then
        report_release
        exit
    fi
elif [[ -n $since$without$status ]]; then
    refuse '--since, --without and --status need --release'
elif [[ -z $named$tiers ]]; then
    tiers='preview first'
fi

in_turn='' choices=''
if [[ -n $sampling ]]; then
    commit=${PRALINE_COMMIT:-$(git rev-parse HEAD 2>/dev/null)}
    if [[ ! $commit =~ ^[0-9a-f]{7,}$ ]]; then
        refuse "$sampling needs a commit: run it in a clone, or set PRALINE_COMMIT to at least 7 hex digits"
    fi
    drawn=$((16#${commit:0:7}))
    # The first 20 seeds stay the same. Seeds from 1,000,000 have named chains.
    seed=$((1000 + drawn % 990000))
    export PRALINE_SIM_SEEDS=${PRALINE_SIM_SEEDS:-0-20,$seed-$((seed + 25)),$((1000000 + seed))-$((1000005 + seed))}
    export PRALINE_SIM_SAMPLE=${PRALINE_SIM_SAMPLE:-$seed}
    choices="To repeat the seeded tests: PRALINE_SIM_SEEDS=$PRALINE_SIM_SEEDS PRALINE_SIM_SAMPLE=$PRALINE_SIM_SAMPLE cargo test"
    if has "$tiers" turns; then
        tiers=${tiers// turns/}
        if [[ $sampling == --turns ]]; then
            for step in $(rotated_steps long $drawn) $(steps_in_turn $drawn); do
                has "$named" "$step" || in_turn+=" $step"
            done
        fi
        choices+=$'\n'"To run the steps that are left out at ${commit:0:7}: scripts/test.sh"
        for step in $(steps_with tier turns); do has "$named $in_turn" "$step" || choices+=" $step"; done
    fi
    echo "$choices" >&2
elif [[ -n $release ]] || has "$tiers" second; then
    export PRALINE_SIM_SEEDS=${PRALINE_SIM_SEEDS:-0-300} PRALINE_SIM_SAMPLE=${PRALINE_SIM_SAMPLE:-all}
fi
selected="$named $(steps_with tier "$tiers") $in_turn $added"
[[ -n $only ]] || selected=$(with_needs "$selected")
selected=$(for step in $known; do ! is_selected "$step" || printf '%s ' "$step"; done)
if [[ -n $list ]]; then
    for step in $selected; do echo "$step"; done
    exit
fi

for step in $selected; do echo node && tools_of + "$step"; done | sort -u | xargs scripts/prerequisites.sh || exit 2

# The suites compare paths, and create sockets, whose paths may have only about 100 bytes.
TMPDIR=$(cd "${TMPDIR:-/tmp}" && pwd -P) || exit 2
[[ ${#TMPDIR} -le 30 ]] || TMPDIR=$(cd /tmp && pwd -P)
export TMPDIR
# Some systems allow only 256 open files unless a program asks for more.
[[ $(ulimit -Sn) == unlimited || $(ulimit -Sn) -ge 10240 ]] || ulimit -Sn 10240 2>/dev/null || ulimit -Sn hard

mkdir -p "${CARGO_TARGET_DIR:-target}"
target=$(cd "${CARGO_TARGET_DIR:-target}" && pwd)
log=$(mktemp -d)
second_lane=
trap '[[ -z $second_lane ]] || kill -- "-$second_lane" 2>/dev/null; rm -rf "$log"' EXIT
counts="$log/counts"
export PRALINE_SKIPS="$log/skips" # a line for each test that cannot run: NAME: REASON
touch "$counts" "$PRALINE_SKIPS" "$log/old"

shared=()
for step in $selected; do
    phase=$(cell phase "$step")
    case $phase in
    shared) shared+=("$step") ;;
    shared:*) shared+=("$(steps_with phase "$phase")") ;;
    esac
done

side_by_side "$(steps_with phase build)" "$(steps_with phase install)"
# After a failed build the tests would run an older program.
if ! grep -qs FAILED "$log/build.result"; then
    # The clients use the program that the Rust tests are built with.
    ! is_selected build || unset PRALINE
    export PRALINE="${PRALINE:-$target/debug/praline}" PYTHONDONTWRITEBYTECODE=1
    [[ ! -f $target/python/installed.txt ]] || export PRALINE_PYTHON="$target/python/bin/python"
    in_order "$(steps_with phase alone)"
    [[ ${#shared[@]} -eq 0 ]] || side_by_side "${shared[@]}"
fi

# The reasons come last, because viewers of long logs show the end.
if grep -qs 'panicked at' "$log"/*.cargo; then
    echo
    echo "=== why Rust tests failed"
    grep -h -A8 'panicked at' "$log"/*.cargo | cut -c1-300 | head -80
fi
if grep -qs FAILED "$log/lints.result"; then
    echo
    echo "=== why the lints failed"
    tail -n 80 "$log/lints.output" | cut -c1-300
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
for step in $selected; do
    result='NOT-RUN' seconds=0
    [[ ! -f $log/$step.result ]] || read -r result seconds <"$log/$step.result"
    printf '%-24s %5d s  %s\n' "$step" "$seconds" "$result"
    # A step counts its own tests. If it failed or never ended, it also counts as one failed test.
    case $result in
    ok) ;;
    left-out) echo "$step 0 0 1" >>"$counts" && choices+=" $step" ;;
    *) echo "$step 0 1 0" >>"$counts" ;;
    esac
done
[[ -z $choices ]] || echo "$choices"
echo
echo "=== passed, failed, skipped"
column -t "$counts" 2>/dev/null || cat "$counts"
awk '{ passed += $2; failed += $3; skipped += $4 }
     END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped; exit failed > 0 }' "$counts"
code=$?
[[ -z $release ]] || { echo && report_release; } && [[ $code -eq 0 ]]
