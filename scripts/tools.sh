# shellcheck shell=bash
# To be sourced at the repository's root: finds the tools that tests need, and gets missing ones on Debian and Ubuntu.

unpacked=${CARGO_TARGET_DIR:-target}/tools
[[ $unpacked == /* ]] || unpacked=$PWD/$unpacked
export PATH="$PATH:/usr/sbin:$unpacked/bin"

# Counts the test $1 as skipped for the reason $2. PRALINE_COUNTS and PRALINE_SKIPS: see scripts/test.sh.
skip() {
    echo "$1: $2" | tee -a "${PRALINE_SKIPS:-/dev/null}"
    echo "$1 0 0 1" >>"${PRALINE_COUNTS:-/dev/null}"
}

# Puts the command $1 on the path if it is missing, by unpacking its package ($2, or else $1) into the target directory. Unlike
# an installation, this needs no root and starts no service.
unpack_tool() (
    command -v "$1" >/dev/null && exit
    command -v apt-get >/dev/null || exit 1
    package=${2:-$1} root=$unpacked/$1
    # Only root can update the system's lists of packages, so apt gets lists of its own.
    apt=(apt-get -qq -o "Dir::State::Lists=$unpacked/lists" -o "Dir::Cache=$root/cache" -o "APT::Sandbox::User=$(id -un 2>/dev/null)")
    rm -rf "$root"
    mkdir -p "$unpacked"/{bin,lists/partial} "$root/cache" && cd "$root/cache" && "${apt[@]}" update || exit 1
    "${apt[@]}" install --simulate --reinstall --no-install-recommends "$package" | awk '/^Inst / { print $2 }' |
        xargs "${apt[@]}" download || exit 1
    for archive in *.deb; do dpkg-deb -x "$archive" "$root" && rm "$archive" || exit 1; done
    libraries=lib/$(uname -m)-linux-gnu
    for program in "$root"/{usr/,}{bin,sbin}/"$1"; do
        [[ -x $program ]] || continue
        printf '#!/usr/bin/env bash\nLD_LIBRARY_PATH=%q exec %q "$@"\n' "$root/usr/$libraries:$root/$libraries" "$program" >wrapper
        install wrapper "$unpacked/bin/$1" && exit
    done
    exit 1
)

# Returns whether the tests may install packages on this machine: as root, or on a CI runner. They never use a contributor's sudo.
may_install() { command -v apt-get >/dev/null && [[ $(id -u) -eq 0 || -n ${CI:-} ]]; }

# Installs packages that do not work when they are only unpacked.
install_packages() {
    local root=(env DEBIAN_FRONTEND=noninteractive)
    [[ $(id -u) -eq 0 ]] || root=(sudo -n "${root[@]}")
    "${root[@]}" apt-get update -qq && "${root[@]}" apt-get install --yes -qq --no-install-recommends "$@" >/dev/null
}
