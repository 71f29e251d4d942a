package answers

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"

	"praline/tests/internal/check"
	"praline/tests/internal/geth"
	"praline/tests/internal/praline"
	"praline/tests/internal/workload"
)

// The seed is fixed, because the chain must show each known difference.
const seed = 1

// twins are a cluster and a geth that has imported the cluster's chain.
type twins struct {
	cluster *praline.Cluster
	geth    *rpc.Client
	blocks  types.Blocks
	signer  types.Signer
	uniswap workload.Uniswap
}

func startTwins(t *testing.T, hardfork string) *twins {
	genesis := geth.Genesis(hardfork)
	flags := append(workload.Flags, praline.GenesisFlag(t, genesis))
	if hardfork != "amsterdam" {
		// Before Amsterdam, only a fork has geth's gas for calls by default.
		flags = append(flags, "--call-gas-limit=200000000")
	}
	cluster := praline.Start(t, 3, flags...)
	load := workload.New(t, cluster, genesis.Config, seed)
	load.RunTo(40)
	blocks, node := cluster.Nodes[0].Blocks(t), geth.StartFor(t, geth.Options{Genesis: genesis})
	check.NoError(t, node.Import(blocks))
	return &twins{cluster, node.Attach(), blocks, types.LatestSigner(genesis.Config), load.Uniswap}
}

// survey lists the questions for each method, and the methods in the order of asking.
type survey struct {
	*twins
	t         *testing.T
	methods   []string
	questions map[string][]question
}

func (twins *twins) survey(t *testing.T) *survey {
	s := &survey{twins: twins, t: t, questions: map[string][]question{}}
	s.aboutTheNode()
	s.aboutBlocks()
	s.aboutTransactions()
	s.aboutState()
	s.aboutLogs()
	s.aboutFees()
	s.aboutCalls()
	s.aboutSimulations()
	s.aboutTraces()
	// These come last, because they fill the pools.
	s.aboutThePool()
	return s
}

// pendingSurvey asks about the pending block, once the first survey has filled the pools.
func (twins *twins) pendingSurvey(t *testing.T) *survey {
	s := &survey{twins: twins, t: t, questions: map[string][]question{}}
	for _, account := range (list{alice, bob, nobody}) {
		for _, method := range []string{"eth_getBalance", "eth_getTransactionCount", "eth_getCode"} {
			s.ask(method, "pending", account, "pending")
		}
	}
	s.ask("eth_getStorageAt", "pending", s.uniswap.Pair.Address, "0x8", "pending")
	s.ask("eth_getBlockByNumber", "pending", "pending", true)
	s.ask("eth_getBlockTransactionCountByNumber", "pending", "pending")
	s.ask("eth_getRawTransactionByBlockNumberAndIndex", "pending", "pending", "0x0")
	for _, method := range []string{
		"eth_call", "eth_estimateGas", "eth_createAccessList", "debug_traceCall",
	} {
		s.ask(method, "pending", s.tokenTransfer(alice), "pending")
		s.ask(method, "pending", s.tokenTransfer(nobody), "pending")
	}
	return s
}

func (s *survey) ask(method, topic string, params ...any) {
	if s.questions[method] == nil {
		s.methods = append(s.methods, method)
	}
	s.questions[method] = append(s.questions[method], question{topic, params})
}

type question struct {
	topic  string
	params list
}

// newFilter is a parameter that stands for the id of a filter, which each node chooses itself.
type newFilter struct{ Criteria object }

// putTo returns an object with either "result" or "error".
func (q question) putTo(t *testing.T, client *rpc.Client, method string) object {
	params := append(list{}, q.params...)
	for i, param := range params {
		if filter, ok := param.(newFilter); ok {
			check.NoError(t, client.Call(&params[i], "eth_newFilter", filter.Criteria))
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), check.Patience)
	defer cancel()
	var raw json.RawMessage
	var refusal rpc.Error
	key := "result"
	if err := client.CallContext(ctx, &raw, method, params...); errors.As(err, &refusal) {
		key, raw = "error", check.Must(json.Marshal(refusal))(t)
	} else {
		check.NoError(t, err)
	}
	var value any
	check.NoError(t, json.Unmarshal(raw, &value))
	return object{key: value}
}
