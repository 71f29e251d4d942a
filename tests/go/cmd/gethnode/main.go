// Gethnode serves a real geth on loopback, for tests in other languages to fork.
//
// It prints its URL, which also serves WebSocket, and runs until its standard input closes.
// Praline's ten dev accounts have ether, but the node does not sign for them. It mines each
// transaction at once, and dev_mine(count) adds empty blocks. dev_wait(seconds) adds one that
// many seconds after the last.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/ethereum/go-ethereum/log"

	"praline/tests/internal/geth"
)

var (
	port      = flag.Int("port", 0, "the port, or 0 for a free one")
	pruned    = flag.Bool("pruned", false, "keep only the states of the last 128 blocks")
	chainID   = flag.Uint64("chain-id", 31337, "the chain id")
	hardfork  = flag.String("hardfork", geth.DefaultHardfork, "the hardfork")
	amsterdam = flag.Uint64("amsterdam", 0, "the Unix time at which Amsterdam begins, if not 0")
	blocks    = flag.Uint("blocks", 1, "the number of empty blocks to begin with")
)

func main() {
	flag.Parse()
	log.SetDefault(log.NewLogger(log.NewTerminalHandlerWithLevel(os.Stderr, log.LevelError, false)))
	if err := serve(); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func serve() error {
	if !slices.Contains(geth.Hardforks, *hardfork) {
		return fmt.Errorf("the hardfork must be one of %v", geth.Hardforks)
	}
	if *blocks == 0 {
		return errors.New("geth needs at least one block to finish its index of transactions")
	}
	genesis := geth.Genesis(*hardfork)
	genesis.Config.ChainID.SetUint64(*chainID)
	if *amsterdam != 0 {
		genesis.Config.AmsterdamTime = amsterdam
	}
	options := geth.Options{Genesis: genesis, Port: *port, Pruned: *pruned, Mining: true}
	node, err := geth.Start(options)
	if err != nil {
		return err
	}
	defer node.Close()
	if err := node.Attach().Call(nil, "dev_mine", *blocks); err != nil {
		return err
	}
	fmt.Println(node.HTTPEndpoint())
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}
