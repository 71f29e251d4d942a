#!/usr/bin/env bash
# Lints what is not Rust: JavaScript (oxlint, and tsc outside tests/), shell scripts, Python (ruff, and mypy for the package) and
# the workflows. The files in scripts/lint/exempt.txt are older than these checks, and only have to pass oxlint's rules against
# mistakes; no file joins that list.
#
# Gets its tools into ignored directories: from npm and PyPI, shellcheck from apt, actionlint with micromamba. Without one of
# the last two, its check is skipped. PRALINE_COUNTS and PRALINE_SKIPS: see scripts/test.sh.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
source scripts/tools.sh
tools="${CARGO_TARGET_DIR:-$PWD/target}/lint"
PATH="$PWD/scripts/lint/node_modules/.bin:$PATH:$tools/python/bin:$tools/conda/bin"
passed=0 failed=0 skipped=0

# Lists the files that match a pattern and are not exempt.
matching() { git ls-files --cached --others --exclude-standard | grep -E "$1" | grep -vxFf scripts/lint/exempt.txt; }

# Runs the check $1 on the files in the lines of $2, if there are any.
check() {
    local name=$1 files=() file
    while IFS= read -r file; do
        [[ ! -f $file ]] || files+=("$file")
    done <<<"$2"
    [[ ${#files[@]} -gt 0 ]] || return 0
    echo "--- $name: ${#files[@]} files"
    "$name" "${files[@]}"
    case $? in
    0) passed=$((passed + 1)) ;;
    77) skipped=$((skipped + 1)) ;;
    *) failed=$((failed + 1)) && echo "--- $name has failed" ;;
    esac
}

npm_tools() {
    scripts/npm_install.sh scripts/lint
}

javascript() {
    npm_tools && oxlint --deny-warnings --deny correctness --deny no-shadow --deny eqeqeq "$@"
}

exempt_javascript() {
    npm_tools && oxlint --deny-warnings --deny correctness --disable-unicorn-plugin --allow no-unused-vars \
        --allow no-unused-expressions --allow no-unused-private-class-members "$@"
}

# tsc also reports on the files that these import, which may be exempt or libraries. Hardhat is an optional peer of the npm
# package, and is not installed here. Nor is `praline-node` for the stand-ins, whose types tests/npm/ganache checks.
types() {
    npm_tools || return 1
    local report
    report=$(tsc --noEmit --allowJs --checkJs --strict --pretty false --target es2025 --module nodenext \
        --typeRoots scripts/lint/node_modules/@types --types node "$@") && return 0
    [[ $report == *"error TS"* ]] && ! grep 'error TS' <<<"$report" |
        grep -vE "^[^(]*node_modules/|\.d\.m?ts\(.*Cannot find module .*'hardhat/|/stand-ins/.*Cannot find module 'praline-node" |
        grep -vFf <(sed 's/$/(/' scripts/lint/exempt.txt)
}

shell() {
    if ! unpack_tool shellcheck; then
        echo "lint of the shell scripts: needs shellcheck" | tee -a "${PRALINE_SKIPS:-/dev/null}"
        [[ -z ${CI:-} ]] || return 1
        return 77
    fi
    shellcheck --external-sources "$@"
}

python() {
    command -v ruff >/dev/null || { python3 -m venv "$tools/python" && "$tools/python/bin/pip" install --quiet ruff==0.17.8; }
    ruff check --no-cache "$@"
}

# Checks the package also for Windows, which lacks parts of the standard library.
python_types() {
    local environment="$tools/mypy" wanted=scripts/lint/requirements.txt system
    if ! cmp -s "$wanted" "$environment/installed.txt"; then
        python3 -m venv --clear "$environment" && "$environment/bin/pip" install --quiet --no-compile -r "$wanted" &&
            cp "$wanted" "$environment/installed.txt" || return 1
    fi
    for system in linux win32; do
        "$environment/bin/mypy" --config-file src/python/pyproject.toml --platform $system --cache-dir "$environment/$system" "$@" || return 1
    done
}

workflows() {
    if ! command -v actionlint >/dev/null && ! micromamba create --yes --quiet --prefix "$tools/conda" -c conda-forge actionlint; then
        echo "lint of the workflows: needs actionlint, or micromamba to install it" | tee -a "${PRALINE_SKIPS:-/dev/null}"
        return 77
    fi
    actionlint "$@"
}

check javascript "$(matching '\.[cm]?[jt]s$')"
check exempt_javascript "$(grep 'js$' scripts/lint/exempt.txt)"
check types "$(matching '^(src|scripts|benches)/.*\.[cm]?[jt]s$')"
check shell "$({ matching '\.sh$'; git grep --untracked -InE '^#!.*[/ ](ba)?sh$' | sed -n 's/:1:#!.*//p'; } | sort -u)"
check python "$(matching '\.pyi?$')"
check python_types "$(matching '^src/python/.*\.pyi?$')"
check workflows "$(matching '^\.github/workflows/')"
echo "lint $passed $failed $skipped" | tee -a "${PRALINE_COUNTS:-/dev/null}"
[[ $failed -eq 0 ]]
