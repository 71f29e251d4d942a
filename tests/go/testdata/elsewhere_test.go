// run.sh copies this file to the guide's examples.
package app

import (
	"testing"

	"github.com/ethereum/go-ethereum/accounts/abi/bind/v2"

	"praline/tests/internal/check"
	"praline/tests/internal/geth"
)

func TestTheTransactionsWorkOnGethAndUnderAmsterdam(t *testing.T) {
	for _, hardfork := range []string{geth.DefaultHardfork, "amsterdam"} {
		urls, stop, err := startPraline(1, "--geth-limits", "--hardfork", hardfork)
		must(t, err)
		t.Cleanup(stop)
		node := geth.StartFor(t, geth.Options{Genesis: geth.Genesis(hardfork), Mining: true})
		for _, url := range []string{urls["node1"], node.HTTPEndpoint()} {
			client, shop := dial(t, url), check.Must(deployShop(url))(t)
			check.Must(bind.WaitMined(t.Context(), client, pay(t, client, shop, 7)))(t)
			expectTotal(t, client, shop, 7)
		}
	}
}
