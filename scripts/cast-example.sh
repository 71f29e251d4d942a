#!/bin/sh
# An integration test against three Praline nodes, with only a shell and cast. Copy it, and put your
# own contract and checks in its place.
#
# It needs `praline` and `cast` on the PATH. The nodes serve clients on three ports from PORT on,
# and reach each other on three ports from PEER_PORT on.
set -eu

PORT=${PORT:-8545}
PEER_PORT=${PEER_PORT:-30545}
# The first of the funded dev accounts.
KEY=0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80
# contract Counter { uint256 public count; function increment() external { count += 1; } }
COUNTER_CODE=0x60808060405234601357607c908160188239f35b5f80fdfe60808060405260043610156011575f80fd5b5f3560e01c90816306661abd146065575063d09de08a14602f575f80fd5b346061575f3660031901126061575f5460018101809111604d575f55005b634e487b7160e01b5f52601160045260245ffd5b5f80fd5b346061575f3660031901126061576020905f548152f3

fail() {
    echo "FAILED: $1" >&2
    exit 1
}

# check DESCRIPTION EXPECTED ACTUAL
check() {
    if [ -z "$2" ] || [ "$2" != "$3" ]; then
        fail "$1: expected '$2', got '$3'"
    fi
    echo "ok: $1"
}

url_of() { echo "http://127.0.0.1:$((PORT + ${1#node} - 1))"; }
leader_at() { cast rpc -r "$(url_of "$1")" cluster_leader | tr -d '"'; }
count_at() { cast call -r "$(url_of "$1")" "$counter" 'count()(uint256)'; }
head_at() { cast block -r "$(url_of "$1")" --field hash; }

send_at() {
    url=$(url_of "$1")
    shift
    cast send -r "$url" --private-key $KEY --async "$@"
}

start_node() {
    : >"$dir/$1.log"
    praline node --config "$dir/cluster.toml" --node "$1" >>"$dir/$1.log" 2>&1 &
    echo $! >"$dir/$1.pid"
}

# Waits for the node's own word, because another program could answer at its port.
wait_for_node() {
    until grep -q '^Listening on' "$dir/$1.log"; do
        kill -0 "$(cat "$dir/$1.pid")" 2>/dev/null ||
            fail "$1 did not start; PORT and PEER_PORT choose other ports. $(cat "$dir/$1.log")"
        sleep 0.1
    done
    praline status --url "$(url_of "$1")" >/dev/null
}

clean_up() {
    for file in "$dir"/*.pid; do
        kill "$(cat "$file" 2>/dev/null)" 2>/dev/null || true
    done
    wait
    rm -rf "$dir"
}

for program in praline cast; do
    command -v $program >/dev/null || fail "$program is not on the PATH"
done
dir=$(mktemp -d)
trap clean_up EXIT
trap 'exit 130' INT TERM

# Start three nodes from a new config.
praline init "$dir/cluster.toml" --port "$PORT" --peer-port "$PEER_PORT" --quiet
for node in node1 node2 node3; do start_node $node; done
for node in node1 node2 node3; do wait_for_node $node; done

leader=$(leader_at node1)
case $leader in
node1) follower=node2 other=node3 ;;
node2) follower=node3 other=node1 ;;
node3) follower=node1 other=node2 ;;
*) fail "the cluster has no leader" ;;
esac
echo "$leader leads, and $follower and $other follow"

# Deploy once, and save the result as the baseline, from which each scenario starts.
deployment=$(send_at $follower --create $COUNTER_CODE)
counter=$(cast receipt -r "$(url_of $other)" "$deployment" contractAddress)
cast rpc -r "$(url_of $follower)" baseline_save >/dev/null

# First scenario: a follower forwards each write to the leader. Once it has answered, every node
# shows the result.
send_at $follower "$counter" 'increment()' >/dev/null
for node in node1 node2 node3; do
    check "$node counts 1" 1 "$(count_at $node)"
done
check "$leader has the same block as $follower" "$(head_at $follower)" "$(head_at "$leader")"
check "$other has the same block as $follower" "$(head_at $follower)" "$(head_at $other)"

cast rpc -r "$(url_of $other)" baseline_restore >/dev/null
check "$follower counts 0 after the restore" 0 "$(count_at $follower)"

# Second scenario: the leader dies. The two other nodes are a majority, so they elect a new leader
# and carry on.
kill -9 "$(cat "$dir/$leader.pid")"
wait "$(cat "$dir/$leader.pid")" 2>/dev/null || true
rm "$dir/$leader.pid"
send_at $follower "$counter" 'increment()' >/dev/null
check "$other counts 1 after $leader was killed" 1 "$(count_at $other)"

# The killed node catches up when it returns.
start_node "$leader"
wait_for_node "$leader"
check "$leader counts 1 after its restart" 1 "$(count_at "$leader")"
check "$leader has the same block as $other" "$(head_at $other)" "$(head_at "$leader")"
