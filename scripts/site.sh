#!/usr/bin/env bash
# Builds the manual as a site with search, and checks its links.
#
#   scripts/site.sh [DIR]     to DIR, which must be new or empty; by default to `site` in the target directory
#
# Needs Node 26. Without mdBook 0.5 on the path, it installs one to the target directory, with micromamba or else with cargo.
# scripts/site/stage.mjs has the rule for links that leave docs/.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
target=${CARGO_TARGET_DIR:-$root/target}
version=0.5.2
out=${1:-$target/site}
[[ $# -gt 0 ]] || rm -rf "$out"
if [[ -e $out && -n $(ls -A "$out") ]]; then
    echo "$out is not empty" >&2
    exit 2
fi

PATH="$target/mdbook/bin:$PATH"
if [[ $(mdbook --version 2>/dev/null) != "mdbook v${version%.*}."* ]]; then
    micromamba create --yes --quiet --prefix "$target/mdbook" -c conda-forge "mdbook=$version" 2>/dev/null ||
        cargo install --locked --root "$target/mdbook" --version "$version" mdbook
    hash -r
fi

book=$(mktemp -d)
trap 'rm -rf "$book"' EXIT
cp "$root"/scripts/site/{book.toml,site.css} "$book"
node "$root/scripts/site/stage.mjs" "$book"
mdbook build "$book"
node "$root/scripts/site/links.mjs" "$book/book"
mkdir -p "$out"
cp -R "$book/book/." "$out"
echo "The site is in $out"
