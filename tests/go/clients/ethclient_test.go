package clients

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/ethereum/go-ethereum/trie"

	"praline/tests/internal/accounts"
	"praline/tests/internal/check"
)

func TestEthclientRecomputesHashesAndRoots(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		ctx, client := t.Context(), c.reader
		// On a fork, this walk continues into the upstream's blocks.
		for hash := c.payBob(t, 1).BlockHash; hash != (common.Hash{}); {
			block := check.Must(client.BlockByHash(ctx, hash))(t)
			id := rpc.BlockNumberOrHashWithHash(hash, false)
			receipts := types.Receipts(check.Must(client.BlockReceipts(ctx, id))(t))
			check.Equal(t, block.Hash(), hash)
			check.Equal(t, check.Must(client.HeaderByNumber(ctx, block.Number()))(t).Hash(), hash)
			check.Equal(t, rootOf(block.Transactions()), block.TxHash())
			check.Equal(t, rootOf(receipts), block.ReceiptHash())
			hash = block.ParentHash()
		}
	})
}

func rootOf(list types.DerivableList) common.Hash {
	return types.DeriveSha(list, trie.NewStackTrie(nil))
}

func TestEthclientFindsTransactions(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		ctx, client, receipt := t.Context(), c.reader, c.payBob(t, 1)
		tx, isPending, err := client.TransactionByHash(ctx, receipt.TxHash)
		check.NoError(t, err)
		check.Equal(t, isPending, false)
		block := receipt.BlockHash
		check.Equal(t, check.Must(client.TransactionSender(ctx, tx, block, 0))(t), alice)
		check.Equal(t, check.Must(client.TransactionInBlock(ctx, block, 0))(t).Hash(), tx.Hash())
		check.Equal(t, check.Must(client.TransactionCount(ctx, block))(t), 1)

		_, err = client.TransactionReceipt(ctx, common.Hash{1})
		check.Equal(t, err, ethereum.NotFound)
		_, err = client.BlockByNumber(ctx, big.NewInt(1_000))
		check.Equal(t, err, ethereum.NotFound)
	})
}

func TestEthclientReadsEarlierStates(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		ctx, client := t.Context(), c.reader
		before := check.Must(client.HeaderByNumber(ctx, nil))(t).Hash()
		c.payBob(t, 7)
		balance := ethereum.CallMsg{To: &c.token, Data: tokenABI.PackBalanceOf(bob)}
		check.Equal(t, integer(check.Must(client.CallContractAtHash(ctx, balance, before))(t)), 0)
		check.Equal(t, integer(check.Must(client.CallContract(ctx, balance, nil))(t)), 7)
		check.Equal(t, integer(check.Must(client.PendingCallContract(ctx, balance))(t)), 7)
		check.Equal(t, check.Must(client.NonceAtHash(ctx, alice, before))(t), 1)
		check.Equal(t, check.Must(client.PendingNonceAt(ctx, alice))(t), 2)
		slot := check.Must(client.StorageAtHash(ctx, c.token, common.Hash{}, before))(t)
		check.Equal(t, integer(slot), supply)
	})
}

func TestEthclientPredictsATransaction(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		ctx, client, call := t.Context(), c.writer, c.transferCall(1)
		history := check.Must(client.FeeHistory(ctx, 1, nil, []float64{50}))(t)
		simulated := check.Must(client.SimulateV1(ctx, ethclient.SimulateOptions{
			BlockStateCalls: []ethclient.SimulateBlock{{Calls: []ethereum.CallMsg{call}}},
		}, nil))(t)
		signer := types.LatestSignerForChainID(check.Must(client.ChainID(ctx))(t))
		tx := types.MustSignNewTx(accounts.Alice.Key, signer, &types.LegacyTx{
			To: call.To, Data: call.Data,
			Nonce:    check.Must(client.PendingNonceAt(ctx, alice))(t),
			Gas:      check.Must(client.EstimateGas(ctx, call))(t),
			GasPrice: check.Must(client.SuggestGasPrice(ctx))(t),
		})
		timeout := check.Patience
		receipt := check.Must(client.SendTransactionSync(ctx, tx, &timeout))(t)

		check.Equal(t, receipt.Status, types.ReceiptStatusSuccessful)
		check.Equal(t, receipt.GasUsed, simulated[0].Calls[0].GasUsed)
		header := check.Must(c.reader.HeaderByHash(ctx, receipt.BlockHash))(t)
		check.Equal(t, header.BaseFee.Uint64(), history.BaseFee[1].Uint64())
	})
}

func TestEthclientSubscribes(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		ctx, query := t.Context(), ethereum.FilterQuery{Addresses: []common.Address{c.token}}
		heads, logs := make(chan *types.Header), make(chan types.Log)
		receipts := make(chan []*types.Receipt)
		defer check.Must(c.socket.SubscribeNewHead(ctx, heads))(t).Unsubscribe()
		defer check.Must(c.socket.SubscribeFilterLogs(ctx, query, logs))(t).Unsubscribe()
		defer check.Must(c.socket.SubscribeTransactionReceipts(ctx, nil, receipts))(t).Unsubscribe()

		receipt := c.payBob(t, 1)
		check.Equal(t, check.Receive(t, heads).Hash(), receipt.BlockHash)
		check.Equal(t, check.Receive(t, logs).TxHash, receipt.TxHash)
		check.Equal(t, check.Receive(t, receipts)[0].TxHash, receipt.TxHash)
	})
}

func TestEthclientDecodesImpersonatedTransactions(t *testing.T) {
	onPraline(t, func(t *testing.T, c chain) {
		for _, sender := range []common.Address{{0xaa}, {}} {
			var hash common.Hash
			node, request := c.writer.Client(), map[string]any{"from": sender, "to": bob}
			check.NoError(t, node.Call(nil, "anvil_setBalance", sender, "0xde0b6b3a7640000"))
			check.NoError(t, node.Call(nil, "anvil_impersonateAccount", sender))
			check.NoError(t, node.Call(&hash, "eth_sendTransaction", request))

			block := check.Must(c.reader.BlockByNumber(t.Context(), nil))(t)
			tx := block.Transactions()[0]
			check.Equal(t, tx.Hash(), hash)
			from := check.Must(c.reader.TransactionSender(t.Context(), tx, block.Hash(), 0))(t)
			check.Equal(t, from, sender)
		}
	})
}
