package geth

import (
	"math/big"

	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"praline/tests/internal/accounts"
)

// Hardforks lists the hardforks since the merge in order, by the names that Praline gives them.
var Hardforks = []string{
	"paris", "shanghai", "cancun", "prague", "osaka", "bpo1", "bpo2", "amsterdam",
}

const (
	// DefaultHardfork is what Praline runs without `--hardfork`.
	DefaultHardfork = "bpo2"
	// GenesisTime is fixed, so that a seed always gives the same chain.
	GenesisTime = 1_700_000_000
)

// Activation returns the field that holds the time of a hardfork after Paris.
func Activation(config *params.ChainConfig, hardfork string) **uint64 {
	return map[string]**uint64{
		"shanghai":  &config.ShanghaiTime,
		"cancun":    &config.CancunTime,
		"prague":    &config.PragueTime,
		"osaka":     &config.OsakaTime,
		"bpo1":      &config.BPO1Time,
		"bpo2":      &config.BPO2Time,
		"amsterdam": &config.AmsterdamTime,
	}[hardfork]
}

// Rules returns the config of a dev chain that has a hardfork from the start, with the parameters
// that geth knows for mainnet.
func Rules(hardfork string) *params.ChainConfig {
	config := *params.AllDevChainProtocolChanges
	config.ChainID = big.NewInt(31337)
	config.BlobScheduleConfig = params.MainnetChainConfig.BlobScheduleConfig
	config.DepositContractAddress = params.MainnetChainConfig.DepositContractAddress
	config.BogotaTime = nil
	start := new(uint64)
	for previous, name := range Hardforks[1:] {
		if Hardforks[previous] == hardfork {
			start = nil
		}
		*Activation(&config, name) = start
	}
	return &config
}

// Genesis returns the genesis of `geth --dev` under a hardfork, with Praline's dev accounts.
func Genesis(hardfork string) *core.Genesis {
	genesis := core.DeveloperGenesisBlock(60_000_000, nil)
	genesis.Config = Rules(hardfork)
	genesis.Timestamp = GenesisTime
	balance := new(big.Int).Mul(big.NewInt(10_000), big.NewInt(params.Ether))
	for _, account := range accounts.Dev {
		genesis.Alloc[account.Address] = types.Account{Balance: balance}
	}
	return genesis
}
