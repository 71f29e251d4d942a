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
target_dir=${CARGO_TARGET_DIR:-$PWD/target}

# Builds the binaries, and sets `built` to their directory.
build() {
    local profile=${PRALINE_PROFILE:-dist} host
    local flags=(--locked --profile "$profile" --package praline --package simulator --bins --features praline/js-tracer)
    [[ -n "${PRALINE_EMBED_TAB+set}" ]] || PRALINE_EMBED_TAB=$(scripts/browser.sh --build-tab)
    export PRALINE_EMBED_TAB
    host=$(rustc -vV | sed -n 's/^host: //p')
    built="$target_dir/$host/${profile/#dev/debug}"
    if [[ $host == *-windows-* ]]; then
        # Without this, the binaries need Visual C++'s runtime library.
        RUSTFLAGS="-C target-feature=+crt-static" cargo build "${flags[@]}" --target "$host"
    elif [[ $host == *-linux-gnu ]]; then
        # Zig's linker has the symbols of every glibc, so the machine's own may be newer.
        local zig="$target_dir/zigbuild" newest
        [[ -x $zig/bin/cargo-zigbuild ]] || python3 -m venv "$zig"
        "$zig/bin/pip" install --quiet --disable-pip-version-check cargo-zigbuild==0.24.1 ziglang==0.15.2
        PATH="$zig/bin:$PATH" cargo zigbuild "${flags[@]}" --target "$host.$glibc"
        newest=$(objdump -T "$built/praline" "$built/simulator" | grep -o 'GLIBC_[0-9.]*' | sort -V | tail -1)
        if [[ $(printf '%s\n' "$newest" "GLIBC_$glibc" | sort -V | tail -1) != "GLIBC_$glibc" ]]; then
            echo "the binaries need $newest" >&2
            exit 1
        fi
    else
        cargo build "${flags[@]}" --target "$host"
    fi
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
