// Package clients uses Praline through go-ethereum's client libraries.
//
// Most tests run on three nodes, on three nodes that fork geth, and on geth itself. The run on geth
// shows that the tests expect the right thing.
package clients

import (
	"context"
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/accounts/abi/bind/v2"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"

	v1 "praline/tests/generated/v1"
	v2 "praline/tests/generated/v2"
	"praline/tests/internal/accounts"
	"praline/tests/internal/check"
	"praline/tests/internal/geth"
	"praline/tests/internal/praline"
)

const supply = 1_000_000

var (
	chainID    = big.NewInt(31337)
	alice, bob = accounts.Alice.Address, accounts.Bob.Address
	tokenABI   = v2.NewToken()
)

// chain has a token whose supply belongs to Alice. On a fork, the token is older than the fork.
type chain struct {
	// In a cluster, each of these clients talks to another node.
	writer, reader, socket *ethclient.Client
	token                  common.Address
	isGeth                 bool
}

func onEachChain(t *testing.T, test func(*testing.T, chain)) {
	t.Run("geth", func(t *testing.T) {
		chain, _ := startGeth(t)
		test(t, chain)
	})
	onPraline(t, test)
}

func onPraline(t *testing.T, test func(*testing.T, chain)) {
	t.Run("three nodes", func(t *testing.T) {
		chain := startPraline(t)
		chain.deployToken(t)
		test(t, chain)
	})
	t.Run("fork", func(t *testing.T) {
		upstream, url := startGeth(t)
		fork := startPraline(t, "--fork-url", url, "--no-storage-caching")
		fork.token = upstream.token
		test(t, fork)
	})
}

func startPraline(t *testing.T, flags ...string) chain {
	nodes := praline.Start(t, 3, flags...).Nodes
	return chain{writer: nodes[1].Client, reader: nodes[2].Client, socket: nodes[0].Socket(t)}
}

func startGeth(t *testing.T) (c chain, url string) {
	node := geth.StartFor(t, geth.Options{Genesis: geth.Genesis(geth.DefaultHardfork), Mining: true})
	client := ethclient.NewClient(node.Attach())
	check.NoError(t, client.Client().Call(nil, "dev_mine", 1))
	c = chain{writer: client, reader: client, socket: client, isGeth: true}
	c.deployToken(t)
	return c, node.HTTPEndpoint()
}

func asAlice() *bind.TransactOpts { return bind.NewKeyedTransactor(accounts.Alice.Key, chainID) }

func (c *chain) deployToken(t *testing.T) {
	_, tx, _, err := v1.DeployToken(asAlice(), c.writer, big.NewInt(supply))
	check.NoError(t, err)
	c.token = c.receipt(t, tx).ContractAddress
}

// receipt waits for a transaction that must succeed. bind.WaitMined polls only once a second.
func (c chain) receipt(t *testing.T, tx *types.Transaction) (receipt *types.Receipt) {
	t.Helper()
	check.Eventually(t, "a receipt", func() bool {
		receipt, _ = c.reader.TransactionReceipt(t.Context(), tx.Hash())
		return receipt != nil
	})
	if c.isGeth {
		// geth serves a receipt before it has announced the block, so wait until its miner is idle.
		check.NoError(t, c.writer.Client().Call(nil, "dev_mine", 0))
	}
	// A follower that is behind would announce this block to a later subscription. A read makes it
	// catch up.
	check.Must(c.socket.BlockNumber(t.Context()))(t)
	check.Equal(t, receipt.Status, types.ReceiptStatusSuccessful)
	return receipt
}

// payBob mines a transfer of tokens.
func (c chain) payBob(t *testing.T, amount int64) *types.Receipt {
	t.Helper()
	token := check.Must(v1.NewToken(c.token, c.writer))(t)
	return c.receipt(t, check.Must(token.Transfer(asAlice(), bob, big.NewInt(amount)))(t))
}

// transferCall describes the transfer that payBob mines.
func (c chain) transferCall(amount int64) ethereum.CallMsg {
	data := tokenABI.PackTransfer(bob, big.NewInt(amount))
	return ethereum.CallMsg{From: alice, To: &c.token, Data: data}
}

// patient returns a context for calls that would otherwise wait forever.
func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), check.Patience)
	t.Cleanup(cancel)
	return ctx
}

func integer(word []byte) int64 { return new(big.Int).SetBytes(word).Int64() }
