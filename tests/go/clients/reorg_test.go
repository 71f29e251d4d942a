package clients

import (
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/rpc"

	"praline/tests/internal/check"
	"praline/tests/internal/geth"
	"praline/tests/internal/praline"
)

func TestAnIndexerReadsReplacedBlocks(t *testing.T) {
	onPraline(t, func(t *testing.T, c chain) {
		replaced := types.Receipts{c.payBob(t, 1), c.payBob(t, 2), c.payBob(t, 3)}
		check.NoError(t, c.writer.Client().Call(nil, "anvil_reorg", len(replaced)))
		for _, client := range []*ethclient.Client{c.writer, c.reader, c.socket} {
			checkReplaced(t, client, replaced)
		}
	})

	// geth has no cheat for a reorg, so it imports both versions of a chain from Praline.
	t.Run("geth", func(t *testing.T) {
		genesis := geth.Genesis(geth.DefaultHardfork)
		source := praline.Start(t, 1, praline.GenesisFlag(t, genesis)).Nodes[0]
		node := geth.StartFor(t, geth.Options{Genesis: genesis})
		c := chain{writer: source.Client, reader: source.Client, socket: source.Client}
		c.deployToken(t)
		replaced := types.Receipts{c.payBob(t, 1), c.payBob(t, 2), c.payBob(t, 3)}
		check.NoError(t, node.Import(source.Blocks(t)))
		source.Do(t, "anvil_reorg", len(replaced))
		check.NoError(t, node.Import(source.Blocks(t)))
		checkReplaced(t, ethclient.NewClient(node.Attach()), replaced)
	})
}

// checkReplaced fetches what an indexer needs to undo blocks that each held one transfer.
func checkReplaced(t *testing.T, client *ethclient.Client, replaced types.Receipts) {
	for _, receipt := range replaced {
		ctx, hash := t.Context(), receipt.BlockHash
		if check.Must(client.HeaderByNumber(ctx, receipt.BlockNumber))(t).Hash() == hash {
			t.Fatalf("block %v was not replaced", receipt.BlockNumber)
		}
		_, err := client.TransactionReceipt(ctx, receipt.TxHash)
		check.Equal(t, err, ethereum.NotFound)

		block := check.Must(client.BlockByHash(ctx, hash))(t)
		check.Equal(t, block.Hash(), hash)
		check.Equal(t, rootOf(block.Transactions()), block.TxHash())
		logs := check.Must(client.FilterLogs(ctx, ethereum.FilterQuery{BlockHash: &hash}))(t)
		check.Equal(t, len(logs), 1)
		check.Equal(t, logs[0].TxHash, receipt.TxHash)
		id := rpc.BlockNumberOrHashWithHash(hash, false)
		receipts := types.Receipts(check.Must(client.BlockReceipts(ctx, id))(t))
		check.Equal(t, rootOf(receipts), block.ReceiptHash())
	}
}

func TestASubscriberSeesRemovedLogs(t *testing.T) {
	onPraline(t, func(t *testing.T, c chain) {
		logs, all := make(chan types.Log), ethereum.FilterQuery{}
		defer check.Must(c.socket.SubscribeFilterLogs(t.Context(), all, logs))(t).Unsubscribe()
		receipt := c.payBob(t, 1)
		check.Equal(t, check.Receive(t, logs).Removed, false)
		check.NoError(t, c.writer.Client().Call(nil, "anvil_reorg", 1))
		log := check.Receive(t, logs)
		check.Equal(t, log.Removed, true)
		check.Equal(t, log.BlockHash, receipt.BlockHash)
	})
}
