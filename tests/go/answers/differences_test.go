package answers

import (
	"regexp"
	"strings"

	"github.com/ethereum/go-ethereum/core/types"
)

// knownDifferences lists where Praline's answers differ from geth's, on purpose or because users of
// a release may rely on them. Each excuse states the value that Praline must have: in its pattern,
// or with a function of expected_test.go. A pattern that matches nothing fails the test. It is
// matched against:
//
//	HARDFORK METHOD (TOPIC) PATH: OUR VALUE, but geth THEIR VALUE
var knownDifferences = []knownDifference{
	// Errors
	because("A refused transaction has the code of EIP-1474, as in anvil.",
		at(`eth_sendRawTransaction .* error.code: -32003, but geth -32000`)),
	because("An invalid parameter has the code that JSON-RPC gives it.",
		at(`\((undecodable|bad percentiles)\) error.code: -32602, but geth -32000`)),
	because("Praline explains invalid parameters and timeouts in its own words.",
		at(`\(malformed\) error.message: "invalid argument 0: `),
		at(`\(undecodable\) error.message: "rlp: input too short"`),
		at(`\(timeout\) error.message: "the transaction was added to the pool but was not mined`)),
	because("Both messages have the phrase that clients look for, but with other details.",
		bothSay("insufficient funds for gas"),
		bothSay("insufficient gas for floor data gas cost"),
		bothSay("intrinsic gas too low"),
		bothSay("max fee per gas less than block base fee"),
		bothSay("max priority fee per gas higher than max fee per gas"),
		bothSay("invalid chain id for signer"),
		bothSay("invalid reward percentile"),
		at(`error.message: "header not found", but geth "(header|block) .* not found"$`),
		at(`: "Resource not found: block access list .*, but geth "block access list not found"`),
		at(`error(.message)?: "out of gas", but geth ".*out of gas`)),
	because("geth reports a write in a static call as a lack of gas, although more would not help.",
		at(`error: "write protection", but geth "(out of gas: write protection|Out of gas)"`),
		at(`\(erc7562, .*outOfGas: false, but geth true`).where(ourFieldIs("error", "write protection"))),
	because("Praline has one message for a precompile that fails.",
		at(`error(.message)?: "(precompile|Built-in) failed", but geth `+
			`"(invalid input length|[Oo]ut of gas|gas required exceeds allowance \(\d+\))"$`)),
	because("Releases give a call that halts an empty `data`.",
		at(`eth_(call|estimateGas) .* error.data: "0x", but geth absent`)),
	because("Praline accepts some requests that geth refuses, and users' tests may send them.",
		at(`eth_call \(two prices\) outcome: {"result":"0x"}`),
		at(`eth_estimateGas \(two prices\) outcome: {"result":"0x5208"}`),
		at(`List \((two prices|no funds)\) outcome: {"result":{"accessList":\[\],"gasUsed":"0x5208"}}`),
		at(`debug_traceBlockByNumber \(genesis\) outcome: {"result":\[\]}`),
		at(`debug_traceCall \(pending\) outcome: {"result"`).where(tracesAsAtLatest),
		at(`eth_newFilter \(reversed\) outcome: {"result":"0x\w+"}`)),
	because("The cap of EIP-7825 is off by default, so only the block's limit applies.",
		at(`bpo2 eth_simulateV1 \(above the cap\) outcome: .*"status":"0x1".*gas limit too high`),
		at(`bpo2 eth_sendRawTransaction \(block gas\) error.message: "exceeds block gas limit"`)),

	// Blocks, state and the pool
	because("For what does not exist, releases answer null or an error, and geth an empty value.",
		at(`eth_getRawTransaction\w+ .* result: null, but geth "0x"$`),
		at(`debug_getRaw\w+ \(unknown\) .*"header not found"}}, but geth {"result":("0x"|null|\[\])}`)),
	because("A missing account has the hashes of empty code and storage, where geth writes zeros.",
		at(`\(missing account\) result.codeHash: "`+types.EmptyCodeHash.Hex()+`", but geth "0x0+"`),
		at(`\(missing account\) result.storageHash: "`+types.EmptyRootHash.Hex()+`", but geth "0x0+"`)),
	because("Praline keeps its indexes of transactions and logs for all blocks.",
		at(`eth_capabilities .*\.deleteStrategy: absent`)),
	because("A block's access list has the names and the padding of execution-apis.",
		at(`amsterdam eth_getBlockAccessList .* result\[\]\.`).where(isSameAccessList)),
	because("Releases show the pool's addresses in lower case, and users look them up that way.",
		at(`txpool_(content|inspect) .* result.(pending|queued).`).where(isLowerCaseOfGeths)),
	because("Only a mined transaction has a place, a timestamp and an effective price.",
		at(`txpool_content.*\.blockTimestamp: absent, but geth null`),
		at(`\(pending\) .*\]\.((blockHash|blockNumber|transactionIndex): null|blockTimestamp: absent)`),
		at(`\((pending|payment)\) result.(tx|transactions\[\]).gasPrice:`).where(equalsOur("maxFeePerGas"))),
	because("Each node chooses the time, the randomness and the extra data of its own next block.",
		at(`eth_getBlockByNumber \(pending\) result.(extraData|mixHash|parentBeaconBlockRoot|size|`+
			`stateRoot|timestamp|blockAccessListHash):`).where(isAsInTheNextBlock)),
	because("Releases format a filled transaction as a pending one, and `raw` is what to sign.",
		at(`eth_fillTransaction .* result.tx.(block\w+|transactionIndex): null, but geth absent`),
		at(`eth_fillTransaction .* result.tx.from: "`+strings.ToLower(alice.Hex())+`"`),
		at(`eth_fillTransaction .* result.raw:`).where(isWhatToSign)),

	// Fees, calls and estimates
	because("Praline suggests a constant tip, whereas geth samples recent blocks.",
		at(`eth_maxPriorityFeePerGas \(plain\) result: "0x3b9aca00"`),
		at(`eth_gasPrice \(plain\) result:`).where(isNextBaseFeePlusOneGwei)),
	because("Percentiles refer to the gas of the receipts, which Amsterdam's header no longer sums.",
		at(`amsterdam eth_feeHistory .* result.reward\[\]\[\]:`).where(followsTheReceipts)),
	because("Estimates are approximate, and Praline's also cover inner calls that may fail.",
		at(`eth_estimateGas \(seeded.*\) result:`).where(isAFairEstimate)),
	because("Praline blames the allowance whenever gas runs out.",
		at(`eth_estimateGas .*, but geth ".*storage out of gas"`).where(blamesTooLittleGas)),
	because("geth ignores an allowance below 21,000, which is a valid gas limit under Amsterdam.",
		at(`amsterdam eth_estimateGas \(seeded below 21000\) `).where(blamesTooLittleGas)),
	because("The tests of execution-apis expect that reverted logs use up their indexes.",
		at(`eth_simulateV1 \(seeded\) .*\.logIndex:`).where(skipsIndexesOnly)),
	because("Simulated slots follow the clock, as mined ones do. geth adds one for each block.",
		at(`eth_simulateV1 \(overrides\) result\[\].(slotNumber: "0xe3abea"|size: "0x2b3")`),
		at(`amsterdam eth_simulateV1 \(overrides\) result\[\].hash:`).where(isHashOfOurHeader)),

	// Traces
	because("Releases call geth's `regularGasUsed` `executionGasUsed`, and omit it for inner frames.",
		at(`amsterdam debug_trace.*\.calls\[\]\.(regular|state)GasUsed: absent`),
		at(`amsterdam debug_trace.*\.(execution|regular)GasUsed:`).where(hasSameExecutionGas)),
	because("Praline shows the reservoir at each step, even if it is empty, but not for a frame.",
		at(`amsterdam debug_trace.*structLogs.*\.stateGasReservoir: 0, but geth absent`),
		at(`amsterdam debug_trace\w+ \((call|mux).*\.stateGasReservoir: absent`)),
	because("A step costs all that it deducts. geth omits the gas for state.",
		at(`amsterdam debug_trace.*\[(SSTORE|CALL|CREATE2?)\].gasCost:`).where(addsTheGasForState)),
	because("Releases follow geth 1.17.10, where a step has its own refund and its older name.",
		at(`structLogs\[SSTORE\].refund:`).where(isRefundOfGethsNextStep),
		at(`\.op: "DIFFICULTY", but geth "PREVRANDAO"`)),
	because("revm and geth abandon a failing instruction at different points.",
		at(`structLogs\[failed\].gasCost:`).where(isAllGasOrTheFixedCost),
		at(`\[failed\].error: absent, but geth "(invalid opcode: INVALID|.*write protection)"`),
		at(`\(prestate.*, out of gas.*\.storage(\.\*)?: .*, but geth absent`).where(isSlotOfAFailedStep)),
	because("Truffle's debugger stops at a step without `memory`.",
		at(`\(steps memory.*\.memory: \[\], but geth absent`)),
	because("Without its newer options, prestateTracer answers as in anvil.",
		at(`\(prestate( diff)?[,)].*\.codeHash: absent`),
		at(`\(prestate diff.*\.pre.\*: {"balance":"0x0"}, but geth absent`)),
	because("geth lists an account that never existed as changed.",
		at(`\(prestate diff.*\.post.\*: absent, but geth {"codeHash":"0x0+"}`)),
	because("geth also lists the target of an operation that fails before it reads the account.",
		at(`\(prestate( bare| empty)?, .* result.\*: absent`).where(isUsedByNothingThatSucceeds),
		at(`amsterdam .*\((4byte|mux), out of gas.*\.\*: absent, but geth 1$`).where(runsNoStep)),
	because("A traced call has the number of the block in which it runs.",
		at(`debug_traceCall \(flat.*\.blockNumber: 40, but geth 0`)),
}

const (
	describesTheNode = "The answer describes the node or its database, and not the chain."
	needsKeys        = "It uses the node's own accounts, and this geth has none."
	changesTheNode   = "It changes the node, and its answer says nothing about the chain."
	returnsAnID      = "Each node chooses its own ids. The client suites check the events."
)

// notCompared exempts methods that both nodes serve.
var notCompared = map[string]string{
	"debug_clearTxpool":               changesTheNode,
	"debug_dbGet":                     describesTheNode,
	"debug_executionWitness":          "A witness may hold any nodes that suffice, in any order.",
	"debug_freeOSMemory":              changesTheNode,
	"debug_setHead":                   changesTheNode,
	"eth_accounts":                    needsKeys,
	"eth_newBlockFilter":              returnsAnID,
	"eth_newPendingTransactionFilter": returnsAnID,
	"eth_pendingTransactions":         needsKeys,
	"eth_resend":                      needsKeys,
	"eth_sendTransaction":             needsKeys,
	"eth_sign":                        needsKeys,
	"eth_signTransaction":             needsKeys,
	"eth_subscribe":                   returnsAnID,
	"eth_unsubscribe":                 returnsAnID,
	"miner_setExtra":                  changesTheNode,
	"miner_setGasPrice":               changesTheNode,
	"net_peerCount":                   describesTheNode,
	"rpc_modules":                     describesTheNode,
	"web3_clientVersion":              describesTheNode,
}

type knownDifference struct {
	reason  string
	excuses []excuse
}

type excuse struct {
	pattern *regexp.Regexp
	holds   func(evidence) bool
}

func because(reason string, excuses ...excuse) knownDifference {
	return knownDifference{reason, excuses}
}

// at returns an excuse whose pattern states Praline's value, unless `where` adds a condition.
func at(pattern string) excuse {
	return excuse{regexp.MustCompile(pattern), func(evidence) bool { return true }}
}

func (e excuse) where(holds func(evidence) bool) excuse { return excuse{e.pattern, holds} }

func bothSay(phrase string) excuse {
	return at(`error(.message)?: "` + phrase + `.*, but geth ".*` + phrase)
}

func excusesMatching(line string) (matching []excuse) {
	for _, known := range knownDifferences {
		for _, excuse := range known.excuses {
			if excuse.pattern.MatchString(line) {
				matching = append(matching, excuse)
			}
		}
	}
	return matching
}
