// Package geth runs go-ethereum inside the process: in memory, on loopback, and without peers.
package geth

import (
	"errors"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/eth"
	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/eth/filters"
	"github.com/ethereum/go-ethereum/eth/tracers"
	_ "github.com/ethereum/go-ethereum/eth/tracers/native" // The import registers the tracers.
	"github.com/ethereum/go-ethereum/node"
	"github.com/ethereum/go-ethereum/p2p"
	"github.com/ethereum/go-ethereum/rpc"
)

// Options describes a node. Everything that a client can observe otherwise has geth's default.
type Options struct {
	Genesis *core.Genesis
	// Port serves HTTP and WebSocket. Zero picks a free port.
	Port int
	// Pruned keeps only the states of the last 128 blocks, as geth does by default.
	Pruned bool
	// Mining seals a block for each transaction, and adds the method dev_mine(count).
	Mining bool
}

// Node is a running geth. The caller must close it.
type Node struct {
	*node.Node
	chain *core.BlockChain
	pool  *txpool.TxPool
}

// Start runs a node.
func Start(options Options) (*Node, error) {
	modules := []string{"eth", "net", "web3", "debug", "txpool", "dev"}
	stack, err := node.New(&node.Config{
		Name:     "Geth",
		P2P:      p2p.Config{NoDiscovery: true, NoDial: true},
		HTTPHost: "127.0.0.1", HTTPPort: options.Port, HTTPModules: modules,
		WSHost: "127.0.0.1", WSPort: options.Port, WSModules: modules,
		HTTPVirtualHosts:     node.DefaultConfig.HTTPVirtualHosts,
		BatchRequestLimit:    node.DefaultConfig.BatchRequestLimit,
		BatchResponseMaxSize: node.DefaultConfig.BatchResponseMaxSize,
	})
	if err != nil {
		return nil, err
	}
	service, err := register(stack, options)
	if err == nil {
		err = stack.Start()
	}
	if err != nil {
		return nil, errors.Join(err, stack.Close())
	}
	return &Node{stack, service.BlockChain(), service.TxPool()}, nil
}

func register(stack *node.Node, options Options) (*eth.Ethereum, error) {
	config := ethconfig.Defaults
	config.Genesis = options.Genesis
	config.SyncMode = ethconfig.FullSync
	config.TrieCleanCache, config.TrieDirtyCache, config.SnapshotCache = 16, 16, 16
	config.StateScheme = rawdb.PathScheme
	if !options.Pruned {
		config.StateScheme, config.NoPruning, config.Preimages = rawdb.HashScheme, true, true
	}
	service, err := eth.New(stack, &config)
	if err != nil {
		return nil, err
	}
	backend := service.APIBackend
	logs := filters.NewFilterSystem(backend, filters.Config{LogQueryLimit: config.LogQueryLimit})
	stack.RegisterAPIs([]rpc.API{{Namespace: "eth", Service: filters.NewFilterAPI(logs)}})
	stack.RegisterAPIs(tracers.APIs(backend))
	if options.Mining {
		return service, registerMiner(stack, service)
	}
	return service, nil
}

// Import validates and executes blocks as geth does those of a peer, and makes the last one final.
func (n *Node) Import(blocks types.Blocks) error {
	if index, err := n.chain.InsertChain(blocks); err != nil {
		return fmt.Errorf("geth rejects block %d: %w", blocks[0].NumberU64()+uint64(index), err)
	}
	n.chain.SetSafe(n.Head())
	n.chain.SetFinalized(n.Head())
	return awaitIndex(n.chain)
}

// SettlePool waits until the pool has sorted its transactions, which it does in the background.
func (n *Node) SettlePool() error { return n.pool.Sync() }

// Head returns the header of the latest block.
func (n *Node) Head() *types.Header { return n.chain.CurrentBlock() }

// Receipts returns the receipts that geth has computed for a block.
func (n *Node) Receipts(block *types.Block) types.Receipts {
	return n.chain.GetReceiptsByHash(block.Hash())
}

// Until its index is complete, geth answers a question about an unknown transaction with an error.
// No event announces the end.
func awaitIndex(chain *core.BlockChain) error {
	for start := time.Now(); !chain.TxIndexDone(); time.Sleep(10 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			return errors.New("geth has not indexed its transactions")
		}
	}
	return nil
}
