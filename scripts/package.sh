#!/usr/bin/env bash
# Builds the packages of a release. The release workflow runs the steps on different machines.
# To use Praline in your own project, scripts/pack.sh is much quicker.
#
#   scripts/package.sh OUT                   all steps, for this machine
#   scripts/package.sh notices OUT           writes the libraries' licence notices to OUT/LICENSE-THIRD-PARTY, for the last two steps
#   scripts/package.sh binaries OUT          builds the binaries into OUT/SYSTEM, and tries them
#   scripts/package.sh archives OUT          packs each OUT/SYSTEM: archives, SHA256SUMS, and npm tarballs in OUT/npm
#   scripts/package.sh wheels OUT            packs each OUT/SYSTEM as a wheel for Python, in OUT/python
#
# SYSTEM is Node's name, such as linux-x64. PRALINE_BUILT names a directory with `praline` and `simulator`, such as target/debug,
# to take instead of a build. PRALINE_PROFILE replaces the profile `dist`, and PRALINE_EMBED_TAB a build of the node for tabs.
#
# `dist` is optimized with the profile of a training run, if this machine can make one. That needs
# `llvm-profdata` from `rustup component add llvm-tools`, or its path in LLVM_PROFDATA.
# PRALINE_PGO=required fails without a profile, and PRALINE_PGO=off skips the training.
#
# Needs Rust, Node, Perl, and Python with pip and venv. Nothing is published.
set -euo pipefail

# The oldest glibc that the Linux binaries run on: that of RHEL 8 and Debian 10. src/python/hatch_build.py names it, too.
glibc=2.28
steps=(notices binaries archives wheels)
case "${1:-}" in notices | binaries | archives | wheels) steps=("$1") && shift ;; esac
if [[ $# -ne 1 || $1 == -* ]]; then
    sed -n '2,/^set/s/^# \{0,1\}//p' "$0" >&2
    exit 2
fi
mkdir -p "$1"
out=$(cd "$1" && pwd)
built=${PRALINE_BUILT:+$(cd "$PRALINE_BUILT" && pwd)}
cd "$(dirname "$0")/.."
target_dir=$(mkdir -p "${CARGO_TARGET_DIR:-target}" && cd "$_" && pwd)

pgo=${PRALINE_PGO:-auto}
if [[ ! $pgo =~ ^(auto|off|required)$ ]]; then
    echo "PRALINE_PGO is \`$pgo\`, and must be auto, off or required" >&2
    exit 2
fi

# Runs a command with the further flag $1 for rustc. In this form, a path may contain spaces.
with_rustc_flag() {
    local rustc_flags
    read -ra rustc_flags <<<"${RUSTFLAGS:-}"
    rustc_flags+=("$1")
    CARGO_ENCODED_RUSTFLAGS=$(IFS=$'\x1f' && echo "${rustc_flags[*]}") "${@:2}"
}

# Writes the profile $1 for the target $2. The other arguments are cargo's, and must equal those of
# the final build, because they decide the names by which the profile knows the functions.
train() {
    local counters=$1.counters
    local profdata=${LLVM_PROFDATA:-$(rustc --print sysroot)/lib/rustlib/$2/bin/llvm-profdata}
    if [[ $2 == *-windows-* ]]; then
        echo "on Windows, the training cannot stop a node so that it writes its profile" >&2
        return 1
    elif ! "$profdata" merge --help >/dev/null 2>&1; then
        echo "the training needs $profdata; run \`rustup component add llvm-tools\`" >&2
        return 1
    fi

    rm -rf "$counters"
    with_rustc_flag "-Cprofile-generate=$counters" cargo build "${@:3}" --bin praline --target "$2" &&
        env -u LLVM_PROFILE_FILE -u PRALINE_COUNTS scripts/pgo/train.sh "$built/praline" &&
        "$profdata" merge --output "$1" "$counters"
}

# Returns whether the profile $1 knows a crate of the build that has followed it. rustc silently
# ignores a profile whose crates have other ids.
fits_build() {
    local id
    id=$(find "$built" -name 'libpraline_rpc-*.rlib' -newer "$1" \
        -exec grep -aohm1 'praline_rpc\.[0-9a-f]*-cgu' {} +)
    [[ -n $id ]] && grep -aqF "$id" "$1" && return
    echo "the profile does not fit the final build" >&2
    return 1
}

do_without_profile() {
    echo "warning: the binaries lack profile-guided optimization" >&2
    [[ $pgo != required ]] || exit 1
}

# Builds the binaries, and sets `built` to their directory.
build() {
    local profile=${PRALINE_PROFILE:-dist} host
    local flags=(--locked --profile "$profile" --package praline --package simulator --features praline/js-tracer)
    [[ -n "${PRALINE_EMBED_TAB+set}" ]] || PRALINE_EMBED_TAB=$(scripts/browser.sh --build-tab)
    export PRALINE_EMBED_TAB
    host=$(rustc -vV | sed -n 's/^host: //p')
    built="$target_dir/$host/${profile/#dev/debug}"

    local cargo=(cargo) trained="$target_dir/praline.profdata"
    if [[ $profile == dist && $pgo != off ]]; then
        if train "$trained" "$host" "${flags[@]}"; then
            cargo=(with_rustc_flag "-Cprofile-use=$trained" cargo)
        else
            do_without_profile
        fi
    fi

    flags+=(--bins)
    if [[ $host == *-windows-* ]]; then
        # Without this, the binaries need Visual C++'s runtime library.
        RUSTFLAGS="-C target-feature=+crt-static" cargo build "${flags[@]}" --target "$host"
    elif [[ $host == *-linux-gnu ]]; then
        # Zig's linker has the symbols of every glibc, so the machine's own may be newer.
        local zig="$target_dir/zigbuild" newest
        [[ -x $zig/bin/cargo-zigbuild ]] || python3 -m venv "$zig"
        "$zig/bin/pip" install --quiet --disable-pip-version-check cargo-zigbuild==0.24.1 ziglang==0.15.2
        # zigbuild turns this setting off, which gives all functions other names than in training.
        flags+=(--config target-applies-to-host=true)
        PATH="$zig/bin:$PATH" "${cargo[@]}" zigbuild "${flags[@]}" --target "$host.$glibc"
        newest=$(objdump -T "$built/praline" "$built/simulator" | grep -o 'GLIBC_[0-9.]*' | sort -V | tail -1)
        if [[ $(printf '%s\n' "$newest" "GLIBC_$glibc" | sort -V | tail -1) != "GLIBC_$glibc" ]]; then
            echo "the binaries need $newest" >&2
            exit 1
        fi
    else
        "${cargo[@]}" build "${flags[@]}" --target "$host"
    fi

    [[ ${cargo[0]} == cargo ]] || fits_build "$trained" || do_without_profile
}

notices() {
    local version=0.9.3 log kept
    local about="$target_dir/about-$version"
    # Reading all licence files takes long, and their versions are locked.
    kept="$about/notices-$(find Cargo.* scripts/notices src -name 'Cargo.*' -o -path 'scripts/notices/*' | sort | xargs cat | cksum | cut -d' ' -f1)"
    ! cp "$kept" "$out/LICENSE-THIRD-PARTY" 2>/dev/null || return 0
    if [[ ! -x $about/bin/cargo-about ]]; then
        echo "building cargo-about, which takes a few minutes" >&2
        CARGO_PROFILE_RELEASE_OPT_LEVEL=1 CARGO_PROFILE_RELEASE_LTO=off \
            cargo install --quiet --locked --features cli --root "$about" --target-dir "$about/build" "cargo-about@$version"
    fi
    cargo fetch --quiet --locked
    log=$("$about/bin/cargo-about" generate --frozen --fail --workspace --features praline/js-tracer --config scripts/notices/about.toml \
        --output-file "$out/notices.part" scripts/notices/template.hbs 2>&1) || { echo "$log" >&2 && exit 1; }
    # cargo-about only warns when it leaves out a file whose checksum differs. Its settings cannot tell a crate's versions apart.
    if grep -E 'WARN|ERROR' <<<"$log" | grep -v 'curve25519-dalek 5\.' >&2; then
        echo "the licence notices are incomplete; update scripts/notices/about.toml" >&2
        exit 1
    fi
    cp "$out/notices.part" "$kept.$$" && mv "$kept.$$" "$kept"
    mv "$out/notices.part" "$out/LICENSE-THIRD-PARTY"
}

# Makes the directory of a system ready for packing.
prepare() {
    [[ -f $out/LICENSE-THIRD-PARTY ]] || notices
    cp LICENSE-* "$out/LICENSE-THIRD-PARTY" "$1"
    # Artifacts of workflows lose their modes.
    chmod +x "$1"/praline*
}

binaries() {
    local system suffix=
    system=$(node -p 'process.platform + "-" + process.arch')
    [[ $system != win32-* ]] || suffix=.exe
    [[ -n $built ]] || build
    mkdir -p "$out/$system"
    cp "$built/praline$suffix" "$out/$system/praline$suffix"
    cp "$built/simulator$suffix" "$out/$system/praline-simulator$suffix"
    node scripts/smoke.mjs "$out/$system/praline$suffix"
}

archives() {
    local dir system programs=()
    for dir in "$out"/*-*64; do
        system=${dir##*/}
        prepare "$dir"
        # An entry for `.` would set the mode and the owner of the directory in which the archive is unpacked.
        (cd "$dir" && tar -czf "$out/praline-$system.tar.gz" praline* LICENSE-*)
        if [[ $system == win32-* ]]; then programs+=("$system=$dir/praline.exe"); else programs+=("$system=$dir/praline"); fi
    done
    (cd "$out" && shasum -a 256 praline-*.tar.gz >SHA256SUMS)
    # The order is that of publishing: the main package depends on those of the systems.
    node scripts/npm/build.mjs "$out/npm" "${programs[@]}" >"$out/npm-tarballs.txt"
}

wheels() {
    local dir
    tools=$(mktemp -d)
    trap 'rm -rf "$tools"' EXIT
    PIP_ROOT_USER_ACTION=ignore python3 -m pip install --quiet --disable-pip-version-check --no-compile --target "$tools" hatchling==1.33.0
    for dir in "$out"/*-*64; do
        prepare "$dir"
        (cd src/python && PRALINE_WHEEL_OF=$dir PYTHONPATH=$tools python3 -B -m hatchling build --target wheel --directory "$out/python")
    done
}

for step in "${steps[@]}"; do "$step"; done
