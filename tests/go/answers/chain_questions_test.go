package answers

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"

	"praline/tests/internal/accounts"
)

const futureBlock = "0xffff"

var (
	unknownHash = common.Hash{0xde, 0xad}
	nobody      = common.Address{0xbe, 0xef}
	alice, bob  = accounts.Alice.Address, accounts.Bob.Address
)

func number(block *types.Block) string { return hexutil.EncodeBig(block.Number()) }

func (s *survey) head() *types.Block { return s.blocks[len(s.blocks)-1] }

func (s *survey) aboutTheNode() {
	for _, method := range []string{
		"eth_chainId", "eth_blockNumber", "eth_syncing", "eth_config", "eth_capabilities",
		"net_version", "net_listening", "debug_getBadBlocks",
	} {
		s.ask(method, "plain")
	}
	s.ask("web3_sha3", "plain", "0x68656c6c6f")
	s.ask("web3_sha3", "malformed", 7)
}

func (s *survey) aboutBlocks() {
	byEither := func(topic string, id any) {
		for _, method := range []string{
			"eth_getBlockReceipts", "debug_getRawBlock", "debug_getRawHeader", "debug_getRawReceipts",
		} {
			s.ask(method, topic, id)
		}
	}
	by := func(kind, topic string, id any) {
		byEither(topic, id)
		s.ask("eth_getBlockBy"+kind, topic, id, false)
		s.ask("eth_getBlockBy"+kind, topic, id, true)
		s.ask("eth_getHeaderBy"+kind, topic, id)
		s.ask("eth_getBlockTransactionCountBy"+kind, topic, id)
		s.ask("eth_getUncleCountByBlock"+kind, topic, id)
		s.ask("eth_getUncleByBlock"+kind+"AndIndex", topic, id, "0x0")
		for _, index := range []string{"0x0", "0x63"} {
			s.ask("eth_getTransactionByBlock"+kind+"AndIndex", topic, id, index)
			s.ask("eth_getRawTransactionByBlock"+kind+"AndIndex", topic, id, index)
		}
	}
	for _, block := range s.blocks {
		by("Number", "mined", number(block))
		by("Hash", "mined", block.Hash())
		s.ask("eth_getBlockAccessList", "mined", number(block))
		s.ask("debug_getModifiedAccountsByNumber", "mined", block.Number())
		s.ask("debug_getModifiedAccountsByHash", "mined", block.Hash())
	}
	for _, tag := range []string{"latest", "safe", "finalized"} {
		by("Number", "mined", tag)
	}
	by("Number", "genesis", "earliest")
	by("Number", "unknown", futureBlock)
	by("Hash", "unknown", unknownHash)
	by("Number", "malformed", "newest")
	by("Hash", "malformed", "0xzz")
}

func (s *survey) aboutTransactions() {
	for _, method := range []string{
		"eth_getTransactionByHash", "eth_getTransactionReceipt", "eth_getRawTransactionByHash",
		"debug_getRawTransaction",
	} {
		for _, block := range s.blocks {
			for _, tx := range block.Transactions() {
				s.ask(method, "mined", tx.Hash())
			}
		}
		s.ask(method, "unknown", unknownHash)
		s.ask(method, "malformed")
	}
}

func (s *survey) aboutState() {
	pair, slots := s.uniswap.Pair.Address, list{common.Hash{}, common.Hash{31: 8}, unknownHash}
	about := func(topic string, account common.Address, block any) {
		s.ask("eth_getBalance", topic, account, block)
		s.ask("eth_getTransactionCount", topic, account, block)
		s.ask("eth_getCode", topic, account, block)
		s.ask("eth_getStorageAt", topic, account, "0x0", block)
		s.ask("eth_getStorageValues", topic, object{account.Hex(): slots}, block)
		s.ask("eth_getProof", topic, account, slots, block)
	}
	for _, block := range (list{"0x9", "latest", object{"blockHash": s.blocks[20].Hash()}}) {
		for _, account := range accounts.Dev {
			about("account", account.Address, block)
		}
		about("contract", pair, block)
		about("contract", params.HistoryStorageAddress, block)
		about("missing account", nobody, block)
	}
	about("genesis", alice, "earliest")
	about("unknown", alice, futureBlock)
	about("unknown", alice, object{"blockHash": unknownHash})
	s.ask("eth_getProof", "short keys", pair, list{"0x0", "0x08"}, "latest")
	s.ask("eth_getProof", "no keys", pair, list{}, "latest")
	s.ask("debug_storageRangeAt", "all", s.blocks[20].Hash(), 0, pair, "0x", 100)
	s.ask("debug_storageRangeAt", "page", s.blocks[20].Hash(), 0, pair, "0x40", 2)
}

func (s *survey) aboutLogs() {
	transfer := crypto.Keccak256Hash([]byte("Transfer(address,address,uint256)"))
	pair := s.uniswap.Pair.Address
	toPair := list{transfer, nil, common.BytesToHash(pair[:])}
	for topic, criteria := range map[string]object{
		"all":          {"fromBlock": "earliest"},
		"latest":       {},
		"range":        {"fromBlock": "0x5", "toBlock": "0xf"},
		"addresses":    {"fromBlock": "0x0", "address": list{pair, params.SystemAddress}},
		"topics":       {"fromBlock": "0x0", "topics": toPair},
		"alternatives": {"fromBlock": "0x0", "topics": list{list{transfer, common.Hash{}}}},
		"wildcards":    {"fromBlock": "0x0", "topics": list{nil, list{}}},
		"no match":     {"fromBlock": "0x0", "address": nobody},
	} {
		s.ask("eth_getLogs", topic, criteria)
		s.ask("eth_getFilterLogs", topic, newFilter{criteria})
		s.ask("eth_getFilterChanges", topic, newFilter{criteria})
	}
	s.ask("eth_getLogs", "hash", object{"blockHash": s.blocks[4].Hash()})
	s.ask("eth_getLogs", "unknown", object{"blockHash": unknownHash})
	s.ask("eth_getLogs", "future", object{"fromBlock": "0x1", "toBlock": futureBlock})
	for _, method := range []string{"eth_getLogs", "eth_newFilter"} {
		s.ask(method, "reversed", object{"fromBlock": "0x5", "toBlock": "0x2"})
		s.ask(method, "malformed", object{"blockHash": unknownHash, "fromBlock": "0x0"})
		s.ask(method, "malformed", object{"topics": make(list, 5)})
	}
	s.ask("eth_uninstallFilter", "installed", newFilter{object{}})
	s.ask("eth_uninstallFilter", "unknown", "0x1234")
	s.ask("eth_getFilterLogs", "unknown", "0x1234")
	s.ask("eth_getFilterChanges", "unknown", "0x1234")
}

func (s *survey) aboutFees() {
	for _, method := range []string{
		"eth_gasPrice", "eth_maxPriorityFeePerGas", "eth_baseFee", "eth_blobBaseFee",
	} {
		s.ask(method, "plain")
	}
	s.ask("eth_feeHistory", "whole chain", "0x64", "latest", list{0, 10, 33.3, 50, 90, 100})
	s.ask("eth_feeHistory", "no percentiles", "0x5", "0x16", list{})
	s.ask("eth_feeHistory", "no blocks", "0x0", "latest", list{50})
	s.ask("eth_feeHistory", "unknown", "0x1", futureBlock, list{})
	s.ask("eth_feeHistory", "bad percentiles", "0x1", "latest", list{60, 40})
	s.ask("eth_feeHistory", "bad percentiles", "0x1", "latest", list{101})
}
