package clients

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"praline/tests/internal/accounts"
	"praline/tests/internal/check"
	"praline/tests/internal/geth"
	"praline/tests/internal/praline"
	"praline/tests/internal/workload"
)

var poolSeeds = flag.Uint64("pool-seeds", 2, "the number of seeds for the comparison of the pools")

func TestGethLimitsAdmitsWhatGethsPoolAdmits(t *testing.T) {
	verdicts := map[string]int{}
	for seed := range *poolSeeds {
		genesis := geth.Genesis([]string{geth.DefaultHardfork, "amsterdam"}[seed%2])
		node := geth.StartFor(t, geth.Options{Genesis: genesis})
		judge := ethclient.NewClient(node.Attach())
		ours := praline.Start(t, 1, praline.GenesisFlag(t, genesis), "--geth-limits", "--no-mining")
		dice := rand.New(rand.NewPCG(seed, 0))
		for i := range 200 {
			tx := drawOffer(t, dice)
			want := verdict(judge.SendTransaction(t.Context(), tx))
			check.NoError(t, node.SettlePool())
			got := verdict(ours.Nodes[0].SendTransaction(t.Context(), tx))
			// If a transaction has both of these faults, the nodes name different ones.
			hasTwoFaults := want == "nonce too high" && strings.HasPrefix(got, "insufficient funds")
			if got != want && !hasTwoFaults {
				t.Fatalf("seed %d, transaction %d of type %d: %s, but geth %s", seed, i, tx.Type(), got, want)
			}
			verdicts[want]++
		}
	}
	for _, phrase := range []string{
		"admitted", "below minimum", "insufficient funds", "already reserved", "nonce too high", "underpriced",
	} {
		check.Contains(t, verdicts, phrase)
	}
	t.Log(verdicts)
}

// verdict returns an error's phrase without its details.
func verdict(err error) string {
	if err == nil {
		return "admitted"
	}
	phrase, _, _ := strings.Cut(fmt.Sprint(err), ":")
	return phrase
}

// drawOffer draws from few nonces and large values, so that transactions compete with each other.
func drawOffer(t *testing.T, dice *rand.Rand) *types.Transaction {
	pick := func(values ...uint64) uint64 { return values[dice.IntN(len(values))] }
	times := func(count, unit uint64) *uint256.Int {
		return new(uint256.Int).Mul(uint256.NewInt(count), uint256.NewInt(unit))
	}
	sender, nonce := dice.IntN(len(accounts.Dev)), pick(0, 0, 1, 1, 2, 3, 4)
	tip, feeCap := times(pick(0, 1, 10, 11, 20, 40), 1e8), times(pick(5, 40, 43, 44, 80, 900), 1e8)
	gas := pick(50_000, 50_000, 50_000, 50_000, 50_000, 50_000, 11_000, params.MaxTxGas+1, 61e6)
	value := times(pick(0, 0, 0, 3_000, 6_000, 6_000, 10_000), params.Ether)
	var data types.TxData = &types.DynamicFeeTx{
		Nonce: nonce, To: &bob, Gas: gas, Value: value.ToBig(),
		GasTipCap: tip.ToBig(), GasFeeCap: feeCap.ToBig(),
	}
	switch kind := dice.IntN(20); {
	// Two senders prefer blobs. They are otherwise rare, because their proofs are slow to verify.
	case kind == 0 || (sender < 2 && kind < 16):
		sidecar := workload.Sidecar(t, 1, true)
		data = &types.BlobTx{
			Nonce: nonce, To: bob, Gas: gas, Value: value, GasTipCap: tip, GasFeeCap: feeCap,
			BlobFeeCap: times(pick(0, 1, 2, 2, 4, 4), 1), BlobHashes: sidecar.BlobHashes(), Sidecar: sidecar,
		}
	case kind < 5:
		data = &types.LegacyTx{Nonce: nonce, To: &bob, Gas: gas, Value: value.ToBig(), GasPrice: tip.ToBig()}
	case kind < 8:
		data = &types.SetCodeTx{
			Nonce: nonce, To: bob, Gas: gas, Value: value, GasTipCap: tip, GasFeeCap: feeCap,
			AuthList: make([]types.SetCodeAuthorization, 1),
		}
	}
	return types.MustSignNewTx(accounts.Dev[sender].Key, types.LatestSignerForChainID(chainID), data)
}
