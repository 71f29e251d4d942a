#!/usr/bin/env bash
# Installs the packages of a directory's lock file, unless they are there. The target directory keeps a copy of each
# installation, which other checkouts take instead of installing again.
#
#   scripts/npm_install.sh DIRECTORY [--omit=dev]
set -euo pipefail
kept="${CARGO_TARGET_DIR:-$(dirname "$0")/../target}/npm"
mkdir -p "$kept"
kept=$(cd "$kept" && pwd)
cd "$1"

# npm leaves out optional packages that are not for the Node that it runs on.
key=$({ cat package.json package-lock.json && node --version; } | cksum | cut -d' ' -f1)
[[ ! -f node_modules/.installed-$key && ! -f node_modules/.installed-$key${2:-} ]] || exit 0
key+=${2:-}

# Hard links take neither time nor room, but do not reach another file system.
copy() { cp -al "$1" "$2" 2>/dev/null || { rm -rf "$2" && cp -a "$1" "$2"; }; }

if [[ -d $kept/$key ]]; then
    rm -rf node_modules
    copy "$kept/$key" node_modules
else
    npm ci "${@:2}" --ignore-scripts --no-audit --no-fund --loglevel=error
    # npm 10 deletes a command from .bin if a package for another system has one of the same name, as Foundry's do.
    npm rebuild --ignore-scripts --loglevel=error >/dev/null
    copy node_modules "$kept/$key.$$"
    mv "$kept/$key.$$" "$kept/$key"
fi
touch "node_modules/.installed-$key"
