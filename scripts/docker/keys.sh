#!/bin/sh
# Copies a config into the volume of each node, with key pairs that only this cluster has:
#
#   keys.sh CONFIG VOLUME…
#
# The pairs are made once, and every volume keeps all of them. Volumes that hold a chain and no pairs
# began with the config's own keys, so they get the config unchanged.
set -eu
umask 077
config=$1
shift

pairs='' has_chain=''
for volume; do
    [ ! -s "$volume/member-keys" ] || pairs=$(cat "$volume/member-keys")
    for identity in "$volume"/*/cluster.json; do [ ! -e "$identity" ] || has_chain=1; done
done
[ -n "$pairs$has_chain" ] || pairs=$(praline keys --count $# | grep .)

for volume; do
    if [ -n "$pairs" ] && [ ! -s "$volume/member-keys" ]; then
        echo "$pairs" >"$volume/member-keys.new"
        mv "$volume/member-keys.new" "$volume/member-keys"
    fi
    # Each line with a key is replaced by the next line of the pairs.
    PAIRS=$pairs awk 'BEGIN { count = split(ENVIRON["PAIRS"], lines, "\n") }
        /^(public|secret)_key/ && used < count { $0 = lines[++used] }
        { print }' "$config" >"$volume/cluster.toml.new"
    mv "$volume/cluster.toml.new" "$volume/cluster.toml"
done
