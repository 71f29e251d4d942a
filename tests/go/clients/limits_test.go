package clients

import (
	"fmt"
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"

	"praline/tests/internal/accounts"
	"praline/tests/internal/check"
	"praline/tests/internal/geth"
	"praline/tests/internal/praline"
)

func TestGethLimitsRefusesWhatGethRefuses(t *testing.T) {
	for _, hardfork := range []string{"prague", geth.DefaultHardfork, "amsterdam"} {
		t.Run(hardfork, func(t *testing.T) {
			node := geth.StartFor(t, geth.Options{Genesis: geth.Genesis(hardfork)})
			judge := ethclient.NewClient(node.Attach())
			lenient := praline.Start(t, 1, "--hardfork", hardfork).Nodes[0]
			verdicts := map[string]error{}
			for _, edge := range edges(hardfork) {
				verdicts[edge.name] = judge.SendTransaction(t.Context(), edge.tx)
				if (verdicts[edge.name] != nil) != edge.refused {
					t.Fatalf("%s: geth's limit has moved: %v", edge.name, verdicts[edge.name])
				}
				check.NoError(t, lenient.SendTransaction(t.Context(), edge.tx))
			}

			strict := praline.Start(t, 3, "--hardfork", hardfork, "--geth-limits").Nodes
			for i, edge := range edges(hardfork) {
				t.Run(edge.name, func(t *testing.T) {
					err := strict[i%len(strict)].SendTransaction(t.Context(), edge.tx)
					check.Equal(t, fmt.Sprint(err), fmt.Sprint(verdicts[edge.name]))
				})
			}
		})
	}
}

type edge struct {
	name    string
	tx      *types.Transaction
	refused bool
}

// edges returns a transaction on either side of each limit. Each has its own sender.
func edges(hardfork string) []edge {
	const gas, price, maxSize = 10_000_000, 2 * params.GWei, 128 * 1024
	const gasCap = int64(params.MaxTxGas)
	protected := types.LatestSignerForChainID(chainID)
	sign := func(from int, signer types.Signer, gas, price, size int64) *types.Transaction {
		return types.MustSignNewTx(accounts.Dev[from].Key, signer, &types.LegacyTx{
			To: &bob, Gas: uint64(gas), GasPrice: big.NewInt(price), Data: make([]byte, size),
		})
	}
	maxData := 2*maxSize - int64(sign(0, protected, gas, price, maxSize).Size())
	hasGasCap := hardfork == geth.DefaultHardfork
	return []edge{
		{"unprotected", sign(0, types.HomesteadSigner{}, gas, price, 0), true},
		{"at the size limit", sign(1, protected, gas, price, maxData), false},
		{"above the size limit", sign(2, protected, gas, price, maxData+1), true},
		{"at the fee cap", sign(3, protected, gas, params.Ether/gas, 0), false},
		{"above the fee cap", sign(4, protected, gas, params.Ether/gas+1, 0), true},
		{"at the gas cap", sign(5, protected, gasCap, price, 0), false},
		{"above the gas cap", sign(6, protected, gasCap+1, price, 0), hasGasCap},
	}
}

func TestDevFlagNamesTheMatchingFlags(t *testing.T) {
	output, err := praline.Command(t, "--dev", "--port", "0", "--exit-with-stdin").CombinedOutput()
	check.Contains(t, err, "exit status")
	for _, flag := range []string{"--nodes 1", "--chain-id 1337", "--geth-limits"} {
		check.Contains(t, string(output), flag)
	}
}
