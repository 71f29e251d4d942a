package clients

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/eth/tracers"
	"github.com/ethereum/go-ethereum/eth/tracers/logger"
	"github.com/ethereum/go-ethereum/ethclient/gethclient"
	"github.com/ethereum/go-ethereum/ethdb/memorydb"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/ethereum/go-ethereum/trie"

	"praline/tests/internal/check"
)

const overriddenTime = 4_000_000_000

// A call to Bob returns the overridden time only if both kinds of overrides apply.
var (
	clockCode      = program.New().Op(vm.TIMESTAMP, vm.PUSH0, vm.MSTORE).Return(0, 32).Bytes()
	clockCall      = ethereum.CallMsg{From: alice, To: &bob}
	stateOverrides = map[common.Address]gethclient.OverrideAccount{bob: {Code: clockCode}}
	blockOverrides = gethclient.BlockOverrides{Time: overriddenTime}
)

func (c chain) gethclient() *gethclient.Client { return gethclient.New(c.socket.Client()) }

func TestGethclientCallsWithOverrides(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		output := check.Must(c.gethclient().CallContractWithBlockOverrides(
			t.Context(), clockCall, nil, &stateOverrides, blockOverrides))(t)
		check.Equal(t, integer(output), overriddenTime)
	})
}

func TestGethclientCreatesAnAccessList(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		list, _, failure, err := c.gethclient().CreateAccessList(t.Context(), c.transferCall(1))
		check.NoError(t, err)
		check.Equal(t, failure, "")
		check.Equal(t, list.StorageKeys(), 2)
	})
}

func TestGethclientGetsValidProofs(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		ctx, slot := t.Context(), common.Hash{}
		header := check.Must(c.reader.HeaderByHash(ctx, c.payBob(t, 1).BlockHash))(t)
		parent := check.Must(c.reader.HeaderByHash(ctx, header.ParentHash))(t)
		keys := []string{slot.Hex()}
		proof := check.Must(c.gethclient().GetProof(ctx, c.token, keys, parent.Number))(t)

		account := proven[types.StateAccount](t, parent.Root, c.token[:], proof.AccountProof)
		value := proven[*big.Int](t, account.Root, slot[:], proof.StorageProof[0].Proof)
		check.Equal(t, value.Int64(), supply)
	})
}

func proven[T any](t *testing.T, root common.Hash, key []byte, proof []string) (value T) {
	t.Helper()
	nodes := memorydb.New()
	for _, hex := range proof {
		node := common.FromHex(hex)
		check.NoError(t, nodes.Put(crypto.Keccak256(node), node))
	}
	encoded := check.Must(trie.VerifyProof(root, crypto.Keccak256(key), nodes))(t)
	check.NoError(t, rlp.DecodeBytes(encoded, &value))
	return value
}

func TestGethclientSeesPendingTransactions(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		ctx, client := t.Context(), c.gethclient()
		hashes, bodies := make(chan common.Hash), make(chan *types.Transaction)
		defer check.Must(client.SubscribePendingTransactions(ctx, hashes))(t).Unsubscribe()
		defer check.Must(client.SubscribeFullPendingTransactions(ctx, bodies))(t).Unsubscribe()

		hash := c.payBob(t, 1).TxHash
		check.Equal(t, check.Receive(t, hashes), hash)
		check.Equal(t, check.Receive(t, bodies).Hash(), hash)
	})
}

func TestGethclientSetsTheHead(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		kept := c.payBob(t, 1)
		c.payBob(t, 2)
		check.NoError(t, c.gethclient().SetHead(t.Context(), kept.BlockNumber))
		head := check.Must(c.reader.HeaderByNumber(t.Context(), nil))(t)
		check.Equal(t, head.Hash(), kept.BlockHash)
	})
}

func TestGethclientTraces(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		ctx, client, receipt := t.Context(), c.gethclient(), c.payBob(t, 1)
		t.Run("calls of a transaction", func(t *testing.T) {
			config := &gethclient.CallTracerConfig{WithLog: true, Timeout: check.Patience}
			frame := check.Must(client.TraceTransactionWithCallTracer(ctx, receipt.TxHash, config))(t)
			check.Equal(t, frame.GasUsed, receipt.GasUsed)
			check.Equal(t, len(frame.Logs), 1)
		})
		t.Run("call with overrides", func(t *testing.T) {
			latest := rpc.BlockNumberOrHashWithNumber(rpc.LatestBlockNumber)
			frame := check.Must(client.TraceCallWithCallTracer(
				ctx, clockCall, latest, stateOverrides, &blockOverrides, nil))(t)
			check.Equal(t, integer(frame.Output), overriddenTime)
		})
		t.Run("steps with memory", func(t *testing.T) {
			config := &tracers.TraceConfig{Config: &logger.Config{EnableMemory: true}}
			trace := check.Must(client.TraceTransaction(ctx, receipt.TxHash, config))(t)
			check.Contains(t, trace, "memory:[")
		})
		t.Run("block", func(t *testing.T) {
			name := "4byteTracer"
			config := &tracers.TraceConfig{Tracer: &name}
			trace := check.Must(client.TraceBlock(ctx, receipt.BlockHash, config))(t)
			check.Contains(t, trace, "0xa9059cbb-64:1")
		})
	})
}
