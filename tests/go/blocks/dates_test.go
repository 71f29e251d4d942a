package blocks

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/params"

	"praline/tests/internal/check"
	"praline/tests/internal/geth"
	"praline/tests/internal/praline"
)

func TestForksFollowGethsHardforkDates(t *testing.T) {
	for name, network := range map[string]*params.ChainConfig{
		"mainnet": params.MainnetChainConfig,
		"sepolia": params.SepoliaChainConfig,
		"hoodi":   params.HoodiChainConfig,
	} {
		for previous, hardfork := range geth.Hardforks[1:] {
			date := *geth.Activation(network, hardfork)
			if date == nil || *date == 0 {
				continue
			}
			t.Run(fmt.Sprint(hardfork, " on ", name), func(t *testing.T) {
				check.Equal(t, hardforkOfFork(t, network, *date-1), geth.Hardforks[previous])
				check.Equal(t, hardforkOfFork(t, network, *date), hardfork)
			})
		}
	}
}

// hardforkOfFork forks a local geth that has a network's chain id and a block at the given time.
// That block has the fields of Paris, so only Praline's own dates can reveal a later hardfork.
func hardforkOfFork(t *testing.T, network *params.ChainConfig, time uint64) string {
	genesis := geth.Genesis("paris")
	genesis.Config.ChainID, genesis.Timestamp = network.ChainID, time
	upstream := geth.StartFor(t, geth.Options{Genesis: genesis})
	fork := praline.Start(t, 1, "--fork-url", upstream.HTTPEndpoint(), "--no-storage-caching")
	info := praline.Ask[struct{ HardFork string }](t, fork.Nodes[0], "anvil_nodeInfo")
	return strings.ToLower(info.HardFork)
}
