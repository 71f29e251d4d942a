#!/usr/bin/env bash
# Follows README's walk-through as printed, in the current directory and on the default ports. The
# first argument is README's path, and `praline` and `cast` come from the PATH.
set -euo pipefail
readme=$1

# Prints the shell block with the number $2 below the heading $1.
block() {
    awk -v heading="## $1" -v wanted="$2" '
        /^## / { is_below = $0 == heading }
        /^```$/ { is_inside = 0 }
        is_inside { print; has_printed = 1 }
        is_below && /^```sh$/ && ++count == wanted { is_inside = 1 }
        END { exit !has_printed }' "$readme"
}

# Runs a block in this shell, and checks its last line against the balance that README names.
pay() {
    commands=$(block 'Five minutes with cast' "$1")
    eval "$commands" >printed
    ether=$(grep -Eo '^Bob has .[0-9]+' "$readme" | tr -cd '0-9\n' | sed -n "$1p")
    [[ $(tail -n 1 printed) == "$ether.000000000000000000" ]] || { cat printed && return 1; }
}

trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
commands=$(block 'Three nodes from a config' 1)
eval "$commands"

commands=$(block 'Three nodes from a config' 2)
terminals=()
for terminal in 0 1 2; do
    eval "exec $commands" >"terminal$terminal" 2>&1 &
    terminals+=($!)
done
pay 1

leader=$(cast rpc cluster_leader | tr -d '"')
killed=$(grep -l "^Nodes: *$leader " terminal?)
kill -9 "${terminals[${killed#terminal}]}"
pay 2

grep -h "^    Mined by: node[123] (leader)$" terminal?
test -d .praline-lab
echo 'The walk-through has survived the kill of its leader.'
