// Package workload fills a chain with seeded transactions that any Ethereum client must accept.
package workload

import (
	"math/big"
	"math/rand"
	"strconv"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"praline/tests/internal/accounts"
	"praline/tests/internal/check"
	"praline/tests/internal/praline"
)

// BlockTime is the number of seconds between blocks.
const BlockTime = 12

// Flags are those that the cluster of a workload needs.
var Flags = []string{"--timestamp-increment", strconv.Itoa(BlockTime)}

// Only the delegators get code (EIP-7702). Other transactions can change their nonces and balances,
// so they only send when nothing else waits in the pool.
var senders, delegators = accounts.Dev[:7], accounts.Dev[7:]

// Workload sends transactions to random nodes of a cluster.
type Workload struct {
	// Sent lists each transaction that the cluster has acknowledged.
	Sent    []common.Hash
	Uniswap Uniswap

	t        testing.TB
	random   *rand.Rand
	cluster  *praline.Cluster
	config   *params.ChainConfig
	head     *types.Header
	programs []common.Address
}

// New deploys the contracts of a workload, and turns automatic mining off.
func New(t testing.TB, cluster *praline.Cluster, config *params.ChainConfig, seed int64) *Workload {
	w := &Workload{t: t, random: rand.New(rand.NewSource(seed)), cluster: cluster, config: config}
	w.readHead()
	w.deployUniswap()
	for range 8 {
		w.send(accounts.Alice, w.programCreation())
	}
	w.Mine()
	return w
}

// RunTo mines until the chain has at least the given height.
func (w *Workload) RunTo(height uint64) {
	for w.head.Number.Uint64() < height {
		switch {
		case w.rules().IsCancun && w.head.Number.Uint64()%100 == 20:
			w.fillWithBlobs()
			w.Mine()
		case w.oneIn(8):
			w.automineOne()
		default:
			w.Submit(w.random.Intn(14))
			w.Mine()
		}
	}
}

// Submit leaves a number of transactions in the pool.
func (w *Workload) Submit(count int) {
	for range count {
		w.send(pick(w, senders...), w.action())
	}
}

// Mine empties the pool, which may take more than one block.
func (w *Workload) Mine() {
	for range 10 {
		w.node().Do(w.t, "evm_mine")
		if praline.Ask[map[string]string](w.t, w.node(), "txpool_status")["pending"] == "0x0" {
			w.readHead()
			return
		}
	}
	w.t.Fatal("transactions are stuck in the pool")
}

func (w *Workload) automineOne() {
	w.node().Do(w.t, "evm_setAutomine", true)
	sender, ether := pick(w, delegators...), big.NewInt(params.Ether)
	if check.Must(w.node().BalanceAt(w.t.Context(), sender.Address, nil))(w.t).Cmp(ether) < 0 {
		// The delegated code has given the balance away.
		refill := action{to: &sender.Address, value: 5 * params.Ether, gas: ampleGas}
		w.send(accounts.Alice, refill)
	} else {
		w.send(sender, w.action())
	}
	w.node().Do(w.t, "evm_setAutomine", false)
	w.readHead()
}

func (w *Workload) readHead() {
	w.head = check.Must(w.node().HeaderByNumber(w.t.Context(), nil))(w.t)
}

// rules returns those of the next block.
func (w *Workload) rules() params.Rules {
	return w.config.Rules(w.head.Number, true, w.head.Time+BlockTime)
}

func (w *Workload) node() *praline.Node { return pick(w, w.cluster.Nodes...) }

func (w *Workload) oneIn(n int) bool { return w.random.Intn(n) == 0 }

func (w *Workload) bytes(length int) []byte {
	data := make([]byte, length)
	w.random.Read(data)
	return data
}

func pick[T any](w *Workload, choices ...T) T { return choices[w.random.Intn(len(choices))] }
