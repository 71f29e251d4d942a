#!/usr/bin/env bash
# Builds the program for another system, and tests it on this one: `windows` under Wine, `arm64` under qemu.
#
#   scripts/test_system.sh SYSTEM [OTHER…]
#
# Data directories are exchanged with this machine's program (PRALINE) and with those of the OTHER systems. The script needs
# Debian or Ubuntu on x64, and gets its tools from rustup and, as root or in CI, from apt-get.
# `scripts/test.sh SYSTEM` also prepares the rest.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
source scripts/tools.sh
system=${1:-}
[[ $* =~ ^(windows|arm64)( windows| arm64)*$ ]] || { echo "usage: scripts/test_system.sh windows|arm64 [OTHER…]" >&2 && exit 2; }
counts=${PRALINE_COUNTS:-/dev/null}
if [[ $(uname -sm) != 'Linux x86_64' ]] || ! command -v apt-get >/dev/null; then
    skip "$system" 'needs Linux on x64 with apt-get'
    exit
fi

mkdir -p "${CARGO_TARGET_DIR:-target}"
target=$(cd "${CARGO_TARGET_DIR:-target}" && pwd)
work=$(mktemp -d)
# Without these libraries, Wine neither offers downloads nor writes entries to the user's menus.
export WINEPREFIX="$work/wine" WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe='
# Wine's own errors are shown, except that it has no NTLM.
export WINEDEBUG=-all,err+all,err-ntlm,err-winediag
# Wine decodes arguments and names of files by the locale.
export LC_ALL=C.UTF-8
# Wine's server is that of this prefix alone, and ends its programs.
trap '[[ ! -d $WINEPREFIX ]] || { wineserver -k; wineserver -w; }; rm -rf "$work"' EXIT

packages() {
    [[ $(dpkg-query --show --showformat '${db:Status-Status}\n' "$@" 2>&1 | sort -u) != installed ]] || return 0
    may_install || { skip "$system" "needs the packages $*" && exit; }
    install_packages "$@"
}

# Builds for the target $1, and copies its program $2, which another checkout's build could replace.
build() {
    [[ -d $(rustc --print sysroot)/lib/rustlib/$1 ]] || rustup target add "$1" || return 1
    CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false cargo build --locked --target "$1" --bin praline &&
        mkdir -p "$work/$1" && cp "$target/$1/debug/$2" "$work/$1/"
}

# Writes a `praline` for the system $1, which runs the other arguments. With `exec`, the tests' signals reach the program.
wrapper() {
    mkdir "$work/$1" && printf '#!/usr/bin/env bash\nexec %s"$@"\n' "$(printf '%q ' "${@:2}")" >"$work/$1/praline" &&
        chmod +x "$work/$1/praline"
}

windows() {
    local triple=x86_64-pc-windows-gnu random="$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll"
    packages wine wine64 gcc-mingw-w64-x86-64-posix && build $triple praline.exe || return 1
    # Wine's services start here, or they would hold the pipes of a test's first program open.
    mkdir "$WINEPREFIX" && { wineserver -p && wine wineboot --init; } </dev/null >/dev/null 2>&1 || return 1
    # Wine 8 lacks the library from which Rust takes random bytes.
    [[ -f $random ]] || x86_64-w64-mingw32-gcc -shared -o "$random" -x c - -ladvapi32 <<'SOURCE' || return 1
#include <windows.h>
#include <ntsecapi.h>
__declspec(dllexport) BOOL WINAPI ProcessPrng(PBYTE bytes, SIZE_T count) { return RtlGenRandom(bytes, count); }
SOURCE
    wrapper windows wine "$work/$triple/praline.exe"
}

arm64() {
    local triple=aarch64-unknown-linux-gnu
    packages qemu-user gcc-aarch64-linux-gnu libc6-dev-arm64-cross &&
        CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc build $triple praline || return 1
    # `--detach` starts the program again, which this machine can only do through the wrapper. So that is given as its path.
    aarch64-linux-gnu-gcc -shared -fPIC -DWRAPPER="\"$work/arm64/praline\"" -o "$work/self.so" -x c - <<'SOURCE' || return 1
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
__attribute__((constructor)) static void hide(void) { unsetenv("LD_PRELOAD"); }
ssize_t readlink(const char *path, char *to, size_t room) {
    return strcmp(path, "/proc/self/exe") ? readlinkat(AT_FDCWD, path, to, room) : snprintf(to, room, "%s", WRAPPER);
}
SOURCE
    # A common processor of servers. The default one also has extensions that are slow to emulate.
    wrapper arm64 qemu-aarch64 -cpu neoverse-n1 -L /usr/aarch64-linux-gnu -E LD_PRELOAD="$work/self.so" "$work/$triple/praline"
}

others=${PRALINE:-$target/debug/praline}
for name; do
    case $name in
    windows) windows ;;
    arm64) arm64 ;;
    esac || { echo "cannot prepare $name" >&2 && exit 1; }
    [[ $name == "$system" ]] || others+=":$work/$name/praline"
done

export PRALINE="$work/$system/praline" PRALINE_TEST_OTHERS="$others" PRALINE_TEST_SYSTEM="$system" PRALINE_COUNTS="$work/counts"
# Under qemu, the proofs of a blob take longer than cast waits.
export ETH_RPC_TIMEOUT=600
code=0

# Runs a suite, and counts its tests under the name $1.
suite() {
    local start=$SECONDS
    : >"$PRALINE_COUNTS"
    "${@:2}" || code=1
    awk -v name="$system:$1" '{ passed += $2; failed += $3; skipped += $4 } END { print name, passed + 0, failed + 0, skipped + 0 }' \
        "$PRALINE_COUNTS" | tee -a "$counts"
    echo "--- $1 took $((SECONDS - start)) s"
}

# The smoke test counts as one test.
# shellcheck disable=SC2317,SC2329 # `suite` calls it
smoke() {
    node scripts/smoke.mjs --no-simulator "$PRALINE" && echo "smoke 1 0 0" >"$PRALINE_COUNTS"
}

suite smoke smoke
suite commands node tests/projects/alone.mjs ../systems/test.mjs
suite clients node tests/clients/run.mjs three
suite coverage node tests/projects/alone.mjs measured/test.mjs measured/builds.test.mjs
exit $code
