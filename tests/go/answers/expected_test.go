package answers

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"

	"praline/tests/internal/check"
	"praline/tests/internal/praline"
)

// exchange is a question with the whole answers of both nodes.
type exchange struct {
	t *testing.T
	*twins
	title                  string
	params                 list
	ourAnswer, theirAnswer object
}

// evidence is what the functions of this file need to compute the value that a reason implies.
type evidence struct {
	exchange
	difference
}

func askGeth[T any](e evidence, method string, params ...any) (result T) {
	check.NoError(e.t, e.geth.Call(&result, method, params...))
	return result
}

// quantity reads a JSON number or a hexadecimal one. Anything else counts as zero.
func quantity(value any) int64 {
	if number, ok := value.(float64); ok {
		return int64(number)
	}
	number, _ := hexutil.DecodeUint64(fmt.Sprint(value))
	return int64(number)
}

func (e evidence) ourValue() any { return e.our[e.key] }

func ourFieldIs(key string, value any) func(evidence) bool {
	return func(e evidence) bool { return e.our[key] == value }
}

func equalsOur(key string) func(evidence) bool {
	return func(e evidence) bool { return e.ourValue() == e.our[key] }
}

func isLowerCaseOfGeths(e evidence) bool { return e.ours == strings.ToLower(e.theirs) }

func tracesAsAtLatest(e evidence) bool {
	latest := askGeth[object](e, "debug_traceCall", e.params[0], "latest")
	ours := e.ourAnswer["result"].(object)
	return ours["gas"] == latest["gas"] && ours["returnValue"] == latest["returnValue"]
}

var (
	gethsNames = strings.NewReplacer(
		"blockAccessIndex", "index", "postBalance", "value", "postNonce", "value", "postValue", "value",
		"newCode", "code", "slotChanges", "changes", "slot", "key")
	leadingZeros = regexp.MustCompile(`"0x0+`)
)

func isSameAccessList(e evidence) bool {
	normal := func(part object) string {
		var value any
		text := leadingZeros.ReplaceAllString(gethsNames.Replace(compact(part)), `"0x`)
		check.NoError(e.t, json.Unmarshal([]byte(text), &value))
		return compact(value)
	}
	return e.our != nil && normal(e.our) == normal(e.their)
}

// isAsInTheNextBlock mines the pending block, and takes it back.
func isAsInTheNextBlock(e evidence) bool {
	node := e.cluster.Nodes[0]
	defer node.Do(e.t, "evm_revert", praline.Ask[any](e.t, node, "evm_snapshot"))
	node.Do(e.t, "evm_mine")
	return e.ourValue() == praline.Ask[object](e.t, node, "eth_getBlockByNumber", "latest", false)[e.key]
}

func isWhatToSign(e evidence) bool {
	var tx types.Transaction
	check.NoError(e.t, tx.UnmarshalBinary(common.FromHex(e.their["raw"].(string))))
	return crypto.Keccak256Hash(common.FromHex(fmt.Sprint(e.ourValue()))) == e.signer.Hash(&tx)
}

func isNextBaseFeePlusOneGwei(e evidence) bool {
	return quantity(e.ourValue()) == quantity(askGeth[any](e, "eth_baseFee"))+params.GWei
}

// followsTheReceipts computes the rewards of a fee history from geth's receipts.
func followsTheReceipts(e evidence) bool {
	var rewards []list
	for i := range e.their["reward"].(list) {
		number := hexutil.Uint64(quantity(e.their["oldestBlock"]) + int64(i))
		receipts := askGeth[[]object](e, "eth_getBlockReceipts", number)
		tip := func(receipt object) int64 {
			return quantity(receipt["effectiveGasPrice"]) - quantity(e.their["baseFeePerGas"].(list)[i])
		}
		slices.SortStableFunc(receipts, func(a, b object) int { return cmp.Compare(tip(a), tip(b)) })
		var total int64
		for _, receipt := range receipts {
			total += quantity(receipt["gasUsed"])
		}
		var percentiles []float64
		check.NoError(e.t, json.Unmarshal([]byte(compact(e.params[2])), &percentiles))
		row := list{}
		for _, percentile := range percentiles {
			var sum, reward int64
			for _, receipt := range receipts {
				sum, reward = sum+quantity(receipt["gasUsed"]), tip(receipt)
				if sum >= int64(float64(total)*percentile/100) {
					break
				}
			}
			row = append(row, hexutil.Uint64(reward))
		}
		rewards = append(rewards, row)
	}
	return compact(e.our["reward"]) == compact(rewards)
}

// errorsWith returns the error of each frame when geth runs the question's call with some gas.
func (e evidence) errorsWith(gas any) (errors list) {
	var frames []object
	// A contract may store the price, which costs more than storing zero.
	priced := object{"gas": gas, "maxFeePerGas": tenGwei, "maxPriorityFeePerGas": "0x1"}
	call, options := with(e.params[0].(object), priced), tracers["flat parity"]
	if err := e.geth.Call(&frames, "debug_traceCall", call, e.params[1], options); err != nil {
		return list{err.Error()}
	}
	for _, frame := range frames {
		errors = append(errors, frame["error"])
	}
	return errors
}

// isAFairEstimate lets geth run the call with our estimate. A large excess must save an inner call.
func isAFairEstimate(e evidence) bool {
	ours, theirs := quantity(e.ourValue()), quantity(e.their["result"])
	errors, less := e.errorsWith(hexutil.Uint64(ours)), ours*97/100
	return errors[0] == nil && (less <= theirs || !slices.Equal(errors, e.errorsWith(hexutil.Uint64(less))))
}

func blamesTooLittleGas(e evidence) bool {
	gas := e.params[0].(object)["gas"].(hexutil.Uint64)
	message := fmt.Sprintf("gas required exceeds allowance (%d)", uint64(gas))
	expected := object{"code": -32000, "message": message}
	return compact(e.ourAnswer["error"]) == compact(expected) && e.errorsWith(gas)[0] == "Out of gas"
}

var logIndexes = regexp.MustCompile(`"logIndex":"(\w+)"`)

// skipsIndexesOnly checks that our indexes are never behind geth's, and never catch up again.
func skipsIndexesOnly(e evidence) bool {
	of := func(answer object) [][]string { return logIndexes.FindAllStringSubmatch(compact(answer), -1) }
	ours, theirs, leads := of(e.ourAnswer), of(e.theirAnswer), []int64{0}
	for i := range min(len(ours), len(theirs)) {
		leads = append(leads, quantity(ours[i][1])-quantity(theirs[i][1]))
	}
	return len(ours) == len(theirs) && slices.IsSorted(leads)
}

func isHashOfOurHeader(e evidence) bool {
	var header types.Header
	return json.Unmarshal([]byte(compact(e.our)), &header) == nil && header.Hash().Hex() == e.ourValue()
}

func hasSameExecutionGas(e evidence) bool {
	return e.our["executionGasUsed"] == e.their["regularGasUsed"]
}

func addsTheGasForState(e evidence) bool {
	forState := quantity(e.their["stateGasCost"])
	if forState > 0 {
		forState = max(0, forState-quantity(e.their["stateGasReservoir"]))
	}
	return quantity(e.ourValue()) == max(0, quantity(e.their["gasCost"])+forState)
}

func isRefundOfGethsNextStep(e evidence) bool { return e.ourValue() == e.theirNext["refund"] }

func isAllGasOrTheFixedCost(e evidence) bool {
	fixedCosts := map[string]int64{"PUSH": 3, "CALLER": 2, "GASLIMIT": 2, "SELFBALANCE": 5, "LOG": 375}
	if cost, ok := fixedCosts[strings.TrimRight(e.their["op"].(string), "0123456789")]; ok {
		return quantity(e.ourValue()) == cost
	}
	return e.ourValue() == e.their["gas"]
}

type step struct {
	Op, Error string
	Stack     []string
}

func (s step) operand() common.Hash { return common.HexToHash(s.Stack[len(s.Stack)-1]) }

func (e evidence) gethsSteps() []step {
	return askGeth[struct{ StructLogs []step }](e, "debug_traceTransaction", e.params[0]).StructLogs
}

func runsNoStep(e evidence) bool { return len(e.gethsSteps()) == 0 }

func isSlotOfAFailedStep(e evidence) bool {
	return slices.ContainsFunc(e.gethsSteps(), func(s step) bool {
		if s.Error == "" || (s.Op != "SSTORE" && s.Op != "SLOAD") {
			return false
		}
		slots, _ := e.ourValue().(object)
		return e.key == s.operand().Hex() || (len(slots) == 1 && slots[s.operand().Hex()] != nil)
	})
}

// isUsedByNothingThatSucceeds checks that an account stays as it is, makes no call, and is not
// called or read successfully.
func isUsedByNothingThatSucceeds(e evidence) bool {
	trace := func(name string) any { return askGeth[any](e, "debug_traceTransaction", e.params[0], tracers[name]) }
	isCalled := slices.ContainsFunc(trace("flat").(list), func(frame any) bool {
		action := frame.(object)["action"].(object)
		return action["from"] == e.key || (action["to"] == e.key && frame.(object)["error"] == nil)
	})
	isRead := slices.ContainsFunc(e.gethsSteps(), func(s step) bool {
		readsAccount := s.Op == "BALANCE" || strings.HasPrefix(s.Op, "EXTCODE")
		return readsAccount && s.Error == "" && s.operand() == common.HexToHash(e.key)
	})
	return !isCalled && !isRead && trace("prestate diff").(object)["pre"].(object)[e.key] == nil
}
