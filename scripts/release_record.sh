# shellcheck shell=bash
# Remembers the commit at which each step of `scripts/test.sh --release` has passed, so that a run
# can be stopped and continued. scripts/test.sh sources this file.
#
# The record is the directory `passed` in cargo's target directory. It has a file for each step,
# with one line: the commit, and any remarks that a person who releases should know.
#
# shellcheck disable=SC2154 # scripts/test.sh sets `log` and `selected`

record="${CARGO_TARGET_DIR:-target}/passed"
release_tiers='first second long turns weekly soak'
# A variable can shorten a step or give it another program, so the record names those that were set.
given_variables=$(env | grep -E '^PRALINE_' | grep -v '^PRALINE_CACHE=' | sort | paste -sd' ' -)

# Chooses the commit to check. Earlier passes count from the commit $1 on, if one is given.
begin_release() {
    release_commit=$(git rev-parse --quiet --verify HEAD) || refuse '--release needs a clone'
    oldest_commit=$(git rev-parse --quiet --verify "${1:-HEAD}^{commit}")
    if [[ -z $oldest_commit ]] || ! is_ancestor "$oldest_commit" "$release_commit"; then
        refuse "--since needs this commit or one of its ancestors, and \`$1\` is neither"
    fi
    if [[ -n $(git status --porcelain) ]]; then
        git status --short >&2
        refuse '--release checks a commit, so commit or stash these changes first'
    fi
}

is_ancestor() { git merge-base --is-ancestor "$1" "$2" 2>/dev/null; }

# Returns whether the step $1 has passed at a commit that counts for this release.
has_passed() {
    local commit
    [[ -f $record/$1 ]] && read -r commit _ <"$record/$1" &&
        is_ancestor "$oldest_commit" "$commit" && is_ancestor "$commit" "$release_commit"
}

# Prints the steps that a release needs and that have not passed.
missing_steps() {
    local step
    for step in $(steps_with tier "$release_tiers"); do has_passed "$step" || echo "$step"; done
}

# A step that runs again has not passed until it ends well.
forget_pass() { rm -f "$record/$1"; }

# Returns whether the step $1 has ended well in this run. It has not if it skipped all its tests.
has_ended_well() {
    grep -qs '^ok ' "$log/$1.result" &&
        awk '{ passed += $2; failed += $3; skipped += $4 }
             END { exit failed > 0 || (skipped > 0 && passed == 0) }' "$log/$1.counts"
}

# Records each step that has ended well together with all steps that it needs. Some of those run
# later, as the tests of the build that `tab-release` makes.
record_passes() {
    local step needed skipped remarks
    if [[ $(git rev-parse HEAD) != "$release_commit" ]] || ! git diff --quiet HEAD; then
        echo "=== the files have changed during this run, so nothing more is recorded"
        return
    fi

    mkdir -p "$record"
    for step in $selected; do
        [[ -f $log/$step.result && ! -f $record/$step ]] || continue
        has "$release_tiers" "$(cell tier "$step")" || continue
        for needed in $(with_needs "$step"); do has_ended_well "$needed" || continue 2; done

        remarks=''
        skipped=$(awk '{ skipped += $4 } END { print skipped + 0 }' "$log/$step.counts")
        [[ $skipped -eq 0 ]] || remarks+=", $skipped skipped"
        [[ ! -f $log/$step.2 ]] || remarks+=', at the second attempt'
        [[ -z $given_variables ]] || remarks+=", with $given_variables"
        echo "$release_commit ${remarks#, }" >"$record/$step"
    done
}

# Prints where each step has passed, and returns whether the commit can be released.
report_release() {
    local step commit remarks missing
    echo "=== the steps of a release"
    for step in $(steps_with tier "$release_tiers"); do
        commit='' remarks=''
        [[ ! -f $record/$step ]] || read -r commit remarks <"$record/$step"
        if has_passed "$step"; then
            printf '%-24s passed at %s%s\n' "$step" "${commit:0:8}" "${remarks:+ ($remarks)}"
        else
            printf '%-24s MISSING%s\n' "$step" "${commit:+ (last passed at ${commit:0:8})}"
        fi
    done

    echo
    missing=$(missing_steps | paste -sd' ' -)
    if [[ -n $missing ]]; then
        echo "${release_commit:0:8} cannot be released, because these steps have not passed: $missing"
        return 1
    fi
    echo "${release_commit:0:8} can be released"
}
