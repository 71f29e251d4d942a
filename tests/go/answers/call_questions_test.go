package answers

import (
	"maps"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/params"

	"praline/tests/internal/check"
)

const tenGwei = "0x2540be400"

// callOf turns a mined transaction into a call without fees, and without a reservoir of gas.
func (s *survey) callOf(tx *types.Transaction) object {
	call := object{
		"from": check.Must(types.Sender(s.signer, tx))(s.t), "to": tx.To(),
		"input": hexutil.Bytes(tx.Data()), "value": (*hexutil.Big)(tx.Value()),
		"gas": hexutil.Uint64(min(tx.Gas(), params.MaxTxGas)),
	}
	if len(tx.AccessList()) > 0 {
		call["accessList"] = tx.AccessList()
	}
	if tx.Type() == types.SetCodeTxType {
		call["authorizationList"] = tx.SetCodeAuthorizations()
	}
	return call
}

func topicOf(tx *types.Transaction) string {
	if tx.Gas() < params.TxGas {
		return "seeded below 21000"
	}
	return "seeded"
}

func (s *survey) tokenTransfer(from common.Address) object {
	token := s.uniswap.Tokens[0]
	input := check.Must(token.ABI.Pack("transfer", bob, common.Big1))(s.t)
	return object{"from": from, "to": token.Address, "input": hexutil.Bytes(input)}
}

// environment returns code that reports its block, its balance and its first slot.
func environment() hexutil.Bytes {
	opcodes := []vm.OpCode{
		vm.SLOAD, vm.SELFBALANCE, vm.NUMBER, vm.TIMESTAMP, vm.COINBASE, vm.GASLIMIT, vm.PREVRANDAO,
		vm.BASEFEE, vm.GASPRICE,
	}
	code := program.New().Push(0)
	for i, opcode := range opcodes {
		code.Op(opcode).Push(32 * i).Op(vm.MSTORE)
	}
	return code.Return(0, 32*len(opcodes)).Bytes()
}

func with(base, changes object) object {
	merged := maps.Clone(base)
	maps.Copy(merged, changes)
	return merged
}

var (
	payment        = object{"from": alice, "to": bob, "value": "0x1"}
	stateOverrides = object{nobody.Hex(): object{
		"code": environment(), "balance": "0x7", "nonce": "0x2",
		"stateDiff": object{common.Hash{}.Hex(): unknownHash},
	}}
	blockOverrides = object{
		"number": "0x30", "time": "0x70000000", "feeRecipient": bob, "gasLimit": "0x4000000",
		"prevRandao": unknownHash,
	}
)

func (s *survey) aboutCalls() {
	running := func(code ...vm.OpCode) object {
		return object{"from": alice, "input": hexutil.Bytes(program.New().Op(code...).Bytes())}
	}
	calls := map[string]object{
		"payment":         payment,
		"token":           s.tokenTransfer(alice),
		"with fees":       with(s.tokenTransfer(alice), object{"gasPrice": tenGwei}),
		"reason":          s.tokenTransfer(nobody),
		"empty revert":    running(vm.PUSH0, vm.PUSH0, vm.REVERT),
		"invalid opcode":  running(vm.INVALID),
		"invalid jump":    running(vm.PUSH0, vm.JUMP),
		"stack underflow": running(vm.POP),
		"intrinsic gas":   with(payment, object{"gas": "0x10"}),
		"no funds":        with(payment, object{"from": nobody}),
		"low fee":         with(payment, object{"maxFeePerGas": "0x1", "maxPriorityFeePerGas": "0x1"}),
		"two prices":      with(payment, object{"gasPrice": tenGwei, "maxFeePerGas": tenGwei}),
		"other chain":     with(payment, object{"chainId": "0x1"}),
	}
	for _, method := range []string{"eth_call", "eth_estimateGas", "eth_createAccessList"} {
		for topic, call := range calls {
			s.ask(method, topic, call, "latest")
		}
		for _, block := range s.blocks {
			for _, tx := range block.Transactions() {
				// geth searches forever if a list's own cost changes what a random program touches.
				isTrade := tx.To() != nil && *tx.To() == s.uniswap.Pair.Address && tx.Gas() > 1e6
				if method != "eth_createAccessList" || isTrade {
					s.ask(method, topicOf(tx), s.callOf(tx), block.ParentHash())
				}
			}
		}
		s.ask(method, "unknown", payment, futureBlock)
		s.ask(method, "overrides", object{"to": nobody}, "latest", stateOverrides)
	}
	s.ask("eth_call", "overrides", object{"to": nobody}, "latest", stateOverrides, blockOverrides)
	gasLeft := running(vm.GAS, vm.PUSH0, vm.MSTORE, vm.MSIZE, vm.PUSH0, vm.RETURN)
	s.ask("eth_call", "reservoir", with(gasLeft, object{"gas": "0x2000000"}), "latest")
	// This loop takes 22 million gas, which is more than a transaction may spend on execution.
	loop := object{"from": alice, "input": "0x620d00005b600190038060045700"}
	s.ask("eth_call", "above the cap", loop, "latest")
	s.ask("eth_createAccessList", "above the cap", loop, "latest")
	s.ask("debug_traceCall", "call above the cap", loop, "latest", tracers["call"])
	for _, validation := range []bool{false, true} {
		calls := list{with(loop, object{"maxFeePerGas": tenGwei, "gas": "0x2000000"})}
		simulation := object{"blockStateCalls": list{object{"calls": calls}}, "validation": validation}
		s.ask("eth_simulateV1", "above the cap", simulation, "latest")
	}
	s.ask("eth_fillTransaction", "payment", with(payment, object{
		"maxFeePerGas": tenGwei, "maxPriorityFeePerGas": "0x1",
	}))
}

func (s *survey) aboutSimulations() {
	simulate := func(topic string, options object, blocks ...object) {
		s.ask("eth_simulateV1", topic, with(options, object{"blockStateCalls": blocks}), "latest")
	}
	calls := func(calls ...object) object { return object{"calls": calls} }
	plain, validated := object{}, object{"validation": true}
	paid := with(payment, object{"maxFeePerGas": tenGwei, "gas": "0x10000"})

	simulate("empty", plain, object{}, object{})
	simulate("default gas", plain, calls(payment, s.tokenTransfer(alice)))
	simulate("revert", plain, calls(with(s.tokenTransfer(nobody), object{"gas": "0x10000"})))
	simulate("transfers", object{"traceTransfers": true}, calls(paid))
	simulate("full", object{"returnFullTransactions": true}, calls(paid), calls(paid))
	simulate("validated", validated, calls(paid, paid))
	simulate("low fee", validated, calls(with(paid, object{"maxFeePerGas": "0x1"})))
	simulate("low nonce", validated, calls(with(paid, object{"nonce": "0x0"})))
	simulate("no funds", plain, calls(with(paid, object{"from": nobody})))
	simulate("old number", plain, object{"blockOverrides": object{"number": "0x1"}})
	simulate("old time", plain, object{"blockOverrides": object{"time": "0x1"}})
	simulate("overrides", plain, with(calls(object{"to": nobody, "gas": "0x10000"}), object{
		"stateOverrides": stateOverrides, "blockOverrides": blockOverrides,
	}))
	for _, block := range s.blocks {
		replayed := []object{}
		for _, tx := range block.Transactions() {
			replayed = append(replayed, s.callOf(tx))
		}
		simulation := object{"blockStateCalls": list{calls(replayed...)}}
		s.ask("eth_simulateV1", "seeded", simulation, block.ParentHash())
	}
}
