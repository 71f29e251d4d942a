# shellcheck shell=bash
# To be sourced: `wasm_cargo COMMAND…` runs cargo for wasm32-unknown-unknown.
#
# Uses rustup's wasm32 target if it is installed or can be added. Otherwise it unpacks Debian's packages beside the build,
# without installing them.

wasm=wasm32-unknown-unknown
wasm_tools="${PRALINE_WASM_TOOLS:-$HOME/.cache/praline-wasm}"

has_wasm_target() {
    [[ -d "$(rustc --print sysroot)/lib/rustlib/$wasm/lib" ]]
}

# Debian's compiler for wasm32, driven by rustup's cargo: the standard library is built from its source.
private_wasm_tools() {
    local root="$wasm_tools/root/usr" host
    host=$(rustc -vV | sed -n 's/^host: //p')
    if [[ ! -x $root/bin/rustc ]]; then
        mkdir -p "$wasm_tools/packages" || return 1
        (
            cd "$wasm_tools/packages" || exit 1
            packages=(rustc-web rust-web-src)
            apt-cache show rustc-web >/dev/null 2>&1 || apt-get update -qq || exit 1
            # The libraries of the compiler itself, at the required versions.
            mapfile -t linked < <(apt-cache depends --recurse --no-recommends --no-suggests --no-conflicts \
                --no-breaks --no-replaces --no-enhances rustc-web | grep -E '^(libstd-rust-web|libllvm)' | sort -u)
            apt-get download -qq "${packages[@]}" "${linked[@]}" || exit 1
            for package in *.deb; do dpkg-deb -x "$package" "$wasm_tools/root" || exit 1; done
        ) || return 1
    fi
    mkdir -p "$root/lib/rustlib/$host/bin"
    ln -sfn "$(rustc --print sysroot)/lib/rustlib/$host/bin/rust-lld" "$root/lib/rustlib/$host/bin/rust-lld"
    cat >"$wasm_tools/rustc" <<SCRIPT
#!/bin/sh
export LD_LIBRARY_PATH=$root/lib/$(uname -m)-linux-gnu\${LD_LIBRARY_PATH:+:\$LD_LIBRARY_PATH}
exec $root/bin/rustc "\$@"
SCRIPT
    chmod +x "$wasm_tools/rustc"
}

wasm_cargo() {
    local command=$1
    shift
    # macOS has no `timeout`.
    local limit=()
    ! command -v timeout >/dev/null || limit=(timeout 120)
    if has_wasm_target || { ${limit[@]+"${limit[@]}"} rustup target add $wasm >&2 && has_wasm_target; }; then
        cargo "$command" --target $wasm "$@"
    elif private_wasm_tools; then
        RUSTC="$wasm_tools/rustc" RUSTC_BOOTSTRAP=1 cargo "$command" --target $wasm -Z build-std=std,panic_abort "$@"
    else
        echo "there is no way to $wasm here: neither rustup nor apt can bring it" >&2
        return 1
    fi
}
