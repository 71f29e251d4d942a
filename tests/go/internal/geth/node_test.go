package geth

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"

	"praline/tests/internal/accounts"
	"praline/tests/internal/check"
)

func TestOnlyAPrunedNodeForgetsOldStates(t *testing.T) {
	for _, pruned := range []bool{false, true} {
		node := StartFor(t, Options{Genesis: Genesis(DefaultHardfork), Pruned: pruned, Mining: true})
		client := ethclient.NewClient(node.Attach())
		check.NoError(t, client.Client().Call(nil, "dev_mine", 140))
		check.Must(client.BalanceAt(t.Context(), accounts.Alice.Address, common.Big32))(t)
		_, err := client.BalanceAt(t.Context(), accounts.Alice.Address, common.Big1)
		if (err != nil) != pruned {
			t.Errorf("with pruned=%v, reading block 1 gives the error %v", pruned, err)
		}
	}
}
