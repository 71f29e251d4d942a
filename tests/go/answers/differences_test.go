package answers

import (
	"regexp"
	"strings"
)

// knownDifferences lists where Praline's answers differ from geth's, on purpose or because users of
// a release may rely on them. A pattern that matches nothing fails the test. It is matched against:
//
//	HARDFORK METHOD (TOPIC) PATH: OUR VALUE, but geth THEIR VALUE
var knownDifferences = []knownDifference{
	// Errors
	because("A refused transaction has the code of EIP-1474, as in anvil.",
		`eth_sendRawTransaction .* error.code: -32003, but geth -32000`),
	because("An invalid parameter has the code that JSON-RPC gives it.",
		`\((undecodable|bad percentiles)\) error.code: -32602, but geth -32000`),
	because("Praline explains invalid parameters and timeouts in its own words.",
		`\((malformed|undecodable|bad percentiles|timeout)\) error.message`),
	because("Both messages have the phrase that clients look for, but with other details.",
		bothSay("insufficient funds for gas"),
		bothSay("intrinsic gas too low"),
		bothSay("max fee per gas less than block base fee"),
		bothSay("max priority fee per gas higher than max fee per gas"),
		bothSay("invalid chain id for signer"),
		bothSay("not found"),
		bothSay("out of gas")),
	because("geth reports a write in a static call as a lack of gas, although more would not help.",
		`error: "write protection", but geth "(out of gas: write protection|Out of gas)"`,
		`\(erc7562, out of gas.*outOfGas: false, but geth true`),
	because("Praline has one message for a precompile that refuses its input.",
		`error(.message)?: "(precompile|Built-in) failed"`),
	because("Releases give a call that halts an empty `data`.",
		`eth_(call|estimateGas) .* error.data: "0x", but geth absent`),
	because("Praline accepts some requests that geth refuses, and users' tests may send them.",
		`\(two prices\) outcome: {"result"`,
		`eth_createAccessList \(no funds\) outcome: {"result"`,
		`debug_traceBlockByNumber \(genesis\) outcome: {"result":\[\]}`,
		`eth_newFilter \(reversed\) outcome: {"result"`),
	because("The cap of EIP-7825 is off by default, so the block's limit refuses the transaction.",
		`bpo2 eth_sendRawTransaction \(block gas\) error.message: "exceeds block gas limit"`),

	// Blocks, state and the pool
	because("For what does not exist, releases answer null or an error, and geth an empty value.",
		`eth_getRawTransaction\w+ .* result: null, but geth "0x"$`,
		`debug_getRaw\w+ \(unknown\) outcome: .*not found.*, but geth {"result":("0x"|null|\[\])}`),
	because("A missing account has the hashes of empty code and storage, where geth writes zeros.",
		`eth_getProof \(missing account\) result.(code|storage)Hash: .*, but geth "0x0+"`),
	because("Praline keeps its indexes of transactions and logs for all blocks.",
		`eth_capabilities .*\.deleteStrategy: absent`),
	because("Releases show the pool's addresses in lower case, and users look them up that way.",
		`txpool_(content|inspect) .* result.(pending|queued).key:`,
		`txpool_inspect .*: "`+strings.ToLower(bob.Hex())+`: 0 wei \+ 50000 gas × [56]0{9} wei"`),
	because("Only a mined transaction has a timestamp.",
		`txpool_content.*\.blockTimestamp: absent, but geth null`),
	because("Releases format a filled transaction as a pending one, and `raw` is what to sign.",
		`eth_fillTransaction .* result.(raw|tx.(block\w+|transactionIndex|from|gasPrice)):`),

	// Fees, calls and estimates
	because("Praline suggests a constant tip, whereas geth samples recent blocks.",
		`eth_(gasPrice|maxPriorityFeePerGas) \(plain\) result:`),
	because("Percentiles refer to the gas of the receipts, which Amsterdam's header no longer sums.",
		`amsterdam eth_feeHistory .* result.reward\[\]\[\]:`),
	because("Estimates are approximate, and Praline's also cover inner calls that may fail.",
		`eth_estimateGas \(seeded.*\) result:`),
	because("Praline blames the allowance whenever gas runs out.",
		`eth_estimateGas .*"gas required exceeds allowance.*, but geth ".*storage out of gas"`),
	because("geth ignores an allowance below 21,000, which is a valid gas limit under Amsterdam.",
		`amsterdam eth_estimateGas \(seeded below 21000\) (error|outcome)`),
	because("A call may use the block's gas limit, even above geth's cap of 50,000,000.",
		`eth_createAccessList .* result.gasUsed: "0x3938700", but geth "0x2faf080"`),
	because("A call predicts its transaction, so gas above the cap forms a reservoir in it too.",
		`amsterdam eth_call \(reservoir\) result:`),
	because("The tests of execution-apis expect that reverted logs use up their indexes.",
		`eth_simulateV1 \(seeded\) .*\.logIndex:`),
	because("Simulated slots follow the clock, as mined ones do. geth adds one for each block.",
		`amsterdam eth_simulateV1 \(overrides\) result\[\].(slotNumber|size|hash):`),

	// Traces
	because("Praline's traces also show Amsterdam's two kinds of gas.",
		`amsterdam debug_trace.*\.(executionGasUsed|gasRefund|stateGas\w+): .*, but geth absent`),
	because("By execution-apis, a step costs all that it deducts. geth omits the gas for state.",
		`amsterdam debug_trace.*\[(SSTORE|CALL|CREATE2?|SELFDESTRUCT)\].gasCost:`),
	because("revm and geth abandon a failing instruction at different points.",
		`structLogs\[failed\].(gasCost|error|refund|storage):`,
		`structLogs\[LOG1\].gasCost: 375,`,
		`\(prestate.*, out of gas.*\.storage(\.\*)?: .*, but geth absent`),
	because("Truffle's debugger stops at a step without `memory`.",
		`\(steps memory.*\.memory: \[\], but geth absent`),
	because("Without its newer options, prestateTracer answers as in anvil.",
		`\(prestate( diff)?[,)].*\.codeHash: absent`,
		`\(prestate diff.*\.pre.\*: {"balance":"0x0"}, but geth absent`),
	because("geth lists an account that never existed as changed.",
		`\(prestate diff.*\.post.\*: absent, but geth {"codeHash":"0x0+"}`),
	because("geth also lists the target of an operation that fails before it reads the account.",
		`\(prestate( bare| empty)?, .* result.\*: absent`,
		`amsterdam .*\((4byte|mux), out of gas.*\.\*: absent, but geth 1$`),
	because("A traced call has the number of the block in which it runs.",
		`debug_traceCall \(flat.*\.blockNumber: \d+, but geth 0`),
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
	reason   string
	patterns []*regexp.Regexp
}

func because(reason string, patterns ...string) knownDifference {
	known := knownDifference{reason: reason}
	for _, pattern := range patterns {
		known.patterns = append(known.patterns, regexp.MustCompile(pattern))
	}
	return known
}

func bothSay(phrase string) string {
	return `error(.message)?: ".*` + phrase + `.*, but geth ".*` + phrase
}
