// Command connect prints the signature of "hi" that each server makes, for the tests in
// tests/clients/guards.
//
//	connect URL ACCOUNT...
package main

import (
	"fmt"
	"log"
	"os"
	"slices"

	"github.com/ethereum/go-ethereum/ethclient"
)

func main() {
	for pair := range slices.Chunk(os.Args[1:], 2) {
		url, account := pair[0], pair[1]
		client, err := ethclient.Dial(url)
		if err != nil {
			log.Fatalf("%s: %v", url, err)
		}
		var signature string
		if err := client.Client().Call(&signature, "eth_sign", account, "0x6869"); err != nil {
			log.Fatalf("%s: %v", url, err)
		}
		fmt.Println(signature)
		client.Close()
	}
}
