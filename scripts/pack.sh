#!/usr/bin/env bash
# Makes the npm and Python packages for this machine, and prints the commands that install them.
#
#   scripts/pack.sh              both packages, around the binary of `cargo run`
#   scripts/pack.sh npm          only the npm package, which needs Node
#   scripts/pack.sh python       only the Python package, which needs Python with pip
#
#   --release     packs the fast binary, which takes longer to build
#   --out DIR     writes to DIR instead of target/packages
#
# PRALINE_BUILT names a directory with `praline` to take instead of a build. The packages are marked as private, because they lack
# the licence notices of Praline's libraries. scripts/package.sh builds those of a release.
set -euo pipefail

usage() { sed -n '2,/^set/s/^# \{0,1\}//p' "$0"; }

profile=${PRALINE_PROFILE:-dev} kinds=() out=
while [[ $# -gt 0 ]]; do
    case $1 in
    npm | python) kinds+=("$1") ;;
    --release) profile=release ;;
    --out) out=$(mkdir -p "${2:?--out needs a directory}" && cd "$2" && pwd) && shift || exit 2 ;;
    -h | --help) usage && exit ;;
    *) { echo "unknown argument \`$1\`" && usage; } >&2 && exit 2 ;;
    esac
    shift
done
[[ ${#kinds[@]} -gt 0 ]] || kinds=(npm python)
program=${PRALINE_BUILT:+$(cd "$PRALINE_BUILT" && pwd)/praline}
cd "$(dirname "$0")/.."

# A missing tool is reported before the build, which can take minutes.
for kind in "${kinds[@]}"; do
    if [[ $kind == npm ]]; then tool=(npm); else tool=(python3 -m pip); fi
    if ! "${tool[@]}" --version >/dev/null 2>&1; then
        echo "the $kind package needs \`${tool[*]}\`; to make only one package, add the argument \`npm\` or \`python\`" >&2
        exit 2
    fi
done
if [[ -z $program ]]; then
    scripts/prerequisites.sh rust
    program=$(cargo build --locked --bin praline --profile "$profile" --message-format json-render-diagnostics |
        sed -n 's/.*"executable":"\([^"]*\)".*/\1/p')
fi
[[ -n $out ]] || out=$(mkdir -p "${CARGO_TARGET_DIR:-target}/packages" && cd "$_" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# Without its symbols, the binary is half as large.
cp "$program" "$work"
binary=("$work"/praline*)
strip "${binary[0]}" 2>/dev/null || true

pack_npm() {
    local tarballs file
    tarballs=$(node scripts/npm/build.mjs --private "$out" "$(node -p 'process.platform + "-" + process.arch')=${binary[0]}")
    commands+=$'\n  npm install --save-dev'
    while IFS= read -r file; do
        file=${file//\\//}
        case ${file##*/} in
        praline-ganache-6-*) aliases+=$(printf '\n  "%s": "file:%s"' ganache-cli "$file" ganache-core "$file") ;;
        praline-ganache-*) aliases+=$(printf '\n  "ganache": "file:%s"' "$file") ;;
        *) commands+=$(printf ' %q' "$out/${file##*/}") ;;
        esac
    done <<<"$tarballs"
}

pack_python() {
    PRALINE_BUILT=$work python3 -m pip wheel --quiet --disable-pip-version-check --no-deps --wheel-dir "$work/python" ./src/python
    local wheel=("$work"/python/*)
    mv "${wheel[0]}" "$out"
    commands+=$(printf '\n  pip install %q' "$out/${wheel[0]##*/}")
}

commands='' aliases=''
for kind in "${kinds[@]}"; do
    echo "Packing the $kind package" >&2
    "pack_$kind"
done
printf '\nTo install Praline, run this in your project:\n%s\n' "$commands"
[[ -z $aliases ]] || printf '\nOr replace ganache with one of these lines in package.json:\n%s\n' "$aliases"
if [[ $profile == dev && -z ${PRALINE_BUILT:-} ]]; then
    echo
    echo "This build is for trying Praline. For a fast one, run \`scripts/pack.sh --release\`."
fi
