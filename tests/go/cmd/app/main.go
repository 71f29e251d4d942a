// Command app sends transactions and listens to a Counter over one WebSocket, for the tests in
// tests/clients/gateway. It stops sending when its input closes, and keeps listening.
//
//	app URL KEY CONTRACT
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"math/big"
	"os"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	client := must(ethclient.Dial(os.Args[1]))
	contract := common.HexToAddress(os.Args[3])
	logs := make(chan types.Log)
	query := ethereum.FilterQuery{Addresses: []common.Address{contract}}
	subscription := must(client.SubscribeFilterLogs(ctx, query, logs))
	fmt.Println("listening")

	go send(ctx, client, contract)
	for {
		select {
		case entry := <-logs:
			fmt.Println("heard", new(big.Int).SetBytes(entry.Data))
		case err := <-subscription.Err():
			log.Fatal(err)
		}
	}
}

func send(ctx context.Context, client *ethclient.Client, contract common.Address) {
	sending, stop := context.WithCancel(ctx)
	go func() {
		must(io.ReadAll(os.Stdin))
		stop()
	}()

	key := must(crypto.ToECDSA(common.FromHex(os.Args[2])))
	signer := types.LatestSignerForChainID(must(client.ChainID(ctx)))
	for sending.Err() == nil {
		transaction := types.MustSignNewTx(key, signer, &types.LegacyTx{
			Nonce:    must(client.PendingNonceAt(ctx, crypto.PubkeyToAddress(key.PublicKey))),
			GasPrice: must(client.SuggestGasPrice(ctx)),
			Gas:      100_000,
			To:       &contract,
			Data:     crypto.Keccak256([]byte("increment()"))[:4],
		})
		if err := client.SendTransaction(ctx, transaction); err != nil {
			log.Fatal(err)
		}
		fmt.Println("sent")
		time.Sleep(100 * time.Millisecond)
	}
	fmt.Println("finished")
}
