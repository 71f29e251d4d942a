package geth

import (
	"errors"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/eth"
	"github.com/ethereum/go-ethereum/eth/catalyst"
	"github.com/ethereum/go-ethereum/event"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/node"
	"github.com/ethereum/go-ethereum/rpc"
)

// sealer serves dev_mine. The miner of `geth --dev` cannot be asked for empty blocks, which a test
// needs to move a state out of a pruned node's reach.
type sealer struct {
	mutex  sync.Mutex
	beacon *catalyst.SimulatedBeacon
	chain  *core.BlockChain
}

// Mine seals a number of blocks.
func (s *sealer) Mine(count uint) error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for range count {
		if parent := s.chain.CurrentBlock().Hash(); s.beacon.Commit() == parent {
			return errors.New("geth could not seal a block")
		}
	}
	return awaitIndex(s.chain)
}

// Wait seals an empty block some seconds after the last one.
func (s *sealer) Wait(seconds uint) error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.beacon.AdjustTime(time.Duration(seconds) * time.Second)
}

// miner seals a block whenever transactions arrive.
type miner struct {
	sealer       *sealer
	service      *eth.Ethereum
	subscription event.Subscription
	running      sync.WaitGroup
}

func registerMiner(stack *node.Node, service *eth.Ethereum) error {
	beacon, err := catalyst.NewSimulatedBeacon(0, common.Address{}, service)
	if err != nil {
		return err
	}
	sealer := &sealer{beacon: beacon, chain: service.BlockChain()}
	stack.RegisterAPIs([]rpc.API{{Namespace: "dev", Service: sealer}})
	stack.RegisterLifecycle(&miner{sealer: sealer, service: service})
	return nil
}

func (m *miner) Start() error {
	// Sealing waits for the pool, which waits for its subscribers, so the channel must never fill.
	arrivals := make(chan core.NewTxsEvent, 1<<16)
	m.subscription = m.service.TxPool().SubscribeTransactions(arrivals, true)
	m.running.Go(func() {
		for {
			select {
			case <-arrivals:
				if err := m.sealer.Mine(1); err != nil {
					log.Error("Mining failed", "err", err)
				}
			case <-m.subscription.Err():
				return
			}
		}
	})
	return nil
}

func (m *miner) Stop() error {
	m.subscription.Unsubscribe()
	m.running.Wait()
	return nil
}
