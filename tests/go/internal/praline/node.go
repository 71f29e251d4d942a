package praline

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/rpc"

	"praline/tests/internal/check"
)

// Node is an HTTP client of one member of a cluster.
type Node struct {
	*ethclient.Client
	RPC           *rpc.Client
	name, address string
}

func dial(t testing.TB, name, address string) *Node {
	client := check.Must(ethclient.Dial("http://" + address))(t)
	return &Node{client, client.Client(), name, address}
}

// Socket opens a WebSocket, which closes when the test ends.
func (n *Node) Socket(t testing.TB) *ethclient.Client {
	t.Helper()
	client := check.Must(ethclient.Dial("ws://" + n.address))(t)
	t.Cleanup(client.Close)
	return client
}

// Ask returns the result of a request that must succeed.
func Ask[T any](t testing.TB, node *Node, method string, params ...any) (result T) {
	t.Helper()
	if err := node.RPC.Call(&result, method, params...); err != nil {
		t.Fatalf("%s at %s: %v", method, node.name, err)
	}
	return result
}

// Do sends a request that must succeed, and whose result does not matter.
func (n *Node) Do(t testing.TB, method string, params ...any) {
	t.Helper()
	Ask[any](t, n, method, params...)
}

// Blocks downloads all blocks after the genesis block, in their consensus encoding.
func (n *Node) Blocks(t testing.TB) types.Blocks {
	t.Helper()
	blocks := make(types.Blocks, check.Must(n.BlockNumber(t.Context()))(t))
	for i := range blocks {
		raw := Ask[hexutil.Bytes](t, n, "debug_getRawBlock", hexutil.Uint(i+1))
		check.NoError(t, rlp.DecodeBytes(raw, &blocks[i]))
	}
	return blocks
}

// Genesis describes a chain that has no blocks yet to geth. The rules come from the caller, so that
// geth takes only the initial state from Praline.
func (n *Node) Genesis(t testing.TB, rules *params.ChainConfig) *core.Genesis {
	t.Helper()
	var dump struct{ Accounts types.GenesisAlloc }
	zipped := bytes.NewReader(Ask[hexutil.Bytes](t, n, "anvil_dumpState"))
	check.NoError(t, json.NewDecoder(check.Must(gzip.NewReader(zipped))(t)).Decode(&dump))
	header := check.Must(n.HeaderByNumber(t.Context(), common.Big0))(t)
	genesis := &core.Genesis{
		Config:     rules,
		Alloc:      dump.Accounts,
		Timestamp:  header.Time,
		GasLimit:   header.GasLimit,
		BaseFee:    header.BaseFee,
		Difficulty: header.Difficulty,
		Mixhash:    header.MixDigest,
	}
	check.Equal(t, header.Hash(), genesis.ToBlock().Hash())
	return genesis
}
