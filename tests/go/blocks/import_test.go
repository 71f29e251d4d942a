// Package blocks lets geth validate the chains that Praline builds. geth executes each block, and
// checks its roots, gas, fees, requests and access list.
//
// The flag -long builds chains of 200 and 2,000 blocks, and -seed draws other transactions.
package blocks

import (
	"flag"
	"slices"
	"strconv"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"praline/tests/internal/accounts"
	"praline/tests/internal/check"
	"praline/tests/internal/geth"
	"praline/tests/internal/praline"
	"praline/tests/internal/workload"
)

var (
	long = flag.Bool("long", false, "build long chains")
	seed = flag.Int64("seed", 1, "the seed of the transactions")
)

func height(inShortRun, inLongRun uint64) uint64 {
	if *long {
		return inLongRun
	}
	return inShortRun
}

func TestGethImportsEachHardfork(t *testing.T) {
	for _, hardfork := range slices.Backward(geth.Hardforks) {
		t.Run(hardfork, func(t *testing.T) {
			blocks := height(30, 200)
			if hardfork == "amsterdam" || hardfork == geth.DefaultHardfork {
				blocks = height(60, 2_000)
			}
			cluster, genesis := startDevChain(t, hardfork)
			buildAndImport(t, cluster, genesis, blocks)
		})
	}
}

func TestGethImportsActivationsInMidChain(t *testing.T) {
	for _, first := range []string{"bpo2", "paris"} {
		t.Run(first+" to amsterdam", func(t *testing.T) {
			genesis, blocks := geth.Genesis(first), height(64, 400)
			hardforks := geth.Hardforks[slices.Index(geth.Hardforks, first):]
			era := blocks / uint64(len(hardforks)) * workload.BlockTime
			for i, hardfork := range hardforks[1:] {
				time := genesis.Timestamp + uint64(i+1)*era
				*geth.Activation(genesis.Config, hardfork) = &time
			}
			cluster := praline.Start(t, 3, append(workload.Flags, praline.GenesisFlag(t, genesis))...)
			chain := buildAndImport(t, cluster, genesis, blocks)
			if chain[0].SlotNumber() != nil || chain[len(chain)-1].SlotNumber() == nil {
				t.Fatal("Amsterdam did not begin in mid-chain")
			}
		})
	}
}

// This is the control, which shows that geth really executes what it imports.
func TestGethRejectsTheBlockAfterAStateCheat(t *testing.T) {
	for _, hardfork := range []string{"amsterdam", geth.DefaultHardfork} {
		t.Run(hardfork, func(t *testing.T) {
			cluster, genesis := startDevChain(t, hardfork)
			node := cluster.Nodes[0]
			node.Do(t, "evm_mine")
			node.Do(t, "anvil_setBalance", accounts.Bob.Address, "0x1")
			node.Do(t, "evm_mine")
			err := geth.StartFor(t, geth.Options{Genesis: genesis}).Import(node.Blocks(t))
			check.Contains(t, err, "block 2: invalid merkle root")
		})
	}
}

// The imports take the initial state from Praline, so they would not notice a wrong contract in it.
func TestSystemContractsHaveGethsCode(t *testing.T) {
	// With `--timestamp`, one contract keeps two bytes of padding, so that released hashes stay.
	node := praline.Start(t, 1, "--hardfork", "amsterdam").Nodes[0]
	genesis := node.Genesis(t, geth.Rules("amsterdam"))
	contracts := core.SystemContractAllocs()
	// These belong to Bogota, the hardfork after Amsterdam (EIP-8483).
	delete(contracts, params.ValidatorPQRegistrationAddress)
	delete(contracts, params.BuilderPQRegistrationAddress)
	for address, want := range contracts {
		if got := genesis.Alloc[address].Code; !slices.Equal(got, want.Code) {
			t.Errorf("%v has the code %x, want %x", address, got, want.Code)
		}
	}
}

// startDevChain starts three nodes without a genesis file, as most users do.
func startDevChain(t *testing.T, hardfork string) (*praline.Cluster, *core.Genesis) {
	flags := append(workload.Flags, "--timestamp", strconv.Itoa(geth.GenesisTime))
	if hardfork != geth.DefaultHardfork {
		flags = append(flags, "--hardfork", hardfork)
	}
	cluster := praline.Start(t, 3, flags...)
	return cluster, cluster.Nodes[0].Genesis(t, geth.Rules(hardfork))
}

// buildAndImport kills the leader while transactions wait in the pool. geth gets its blocks from
// that node, after it has caught up.
func buildAndImport(
	t *testing.T, cluster *praline.Cluster, genesis *core.Genesis, height uint64,
) types.Blocks {
	load := workload.New(t, cluster, genesis.Config, *seed)
	load.RunTo(height / 2)
	load.Submit(5)
	killed := cluster.KillLeader(t)
	load.Mine()
	load.RunTo(height * 3 / 4)
	cluster.Restart(t, killed)
	load.RunTo(height)

	blocks, judge := killed.Blocks(t), geth.StartFor(t, geth.Options{Genesis: genesis})
	check.NoError(t, judge.Import(blocks))
	for _, node := range cluster.Nodes {
		head := check.Must(node.HeaderByNumber(t.Context(), nil))(t)
		check.Equal(t, head.Hash(), judge.Head().Hash())
	}
	checkTransactions(t, judge, blocks, load.Sent)
	return blocks
}

// checkTransactions requires that nothing was lost, and that the chain was worth importing.
func checkTransactions(t *testing.T, judge *geth.Node, blocks types.Blocks, sent []common.Hash) {
	mined, byType, failed := map[common.Hash]bool{}, map[uint8]int{}, 0
	for _, block := range blocks {
		for _, receipt := range judge.Receipts(block) {
			mined[receipt.TxHash] = true
			byType[receipt.Type]++
			if receipt.Status == types.ReceiptStatusFailed {
				failed++
			}
		}
	}
	t.Logf("geth accepts %d blocks with %d transactions, of which %d fail; by type: %v",
		len(blocks), len(mined), failed, byType)
	for _, hash := range sent {
		if !mined[hash] {
			t.Errorf("the acknowledged transaction %v is not in the chain", hash)
		}
	}
	newestType := types.DynamicFeeTxType
	if head := judge.Head(); head.RequestsHash != nil {
		newestType = types.SetCodeTxType
	} else if head.BlobGasUsed != nil {
		newestType = types.BlobTxType
	}
	check.Equal(t, len(byType), newestType+1)
	if failed == 0 || failed > len(mined)*2/3 || len(blocks) >= 2_000 && len(mined) < 10_000 {
		t.Error("the workload is too small, or lacks a mix of successes and failures")
	}
}
