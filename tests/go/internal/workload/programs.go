package workload

import (
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
)

// Programs share a few slots, so that they often overwrite, clear and restore a value.
const slots = 4

// creationCode draws a constructor and the program that it deploys. Programs reach the corners of
// gas accounting that compiled contracts avoid. They create others down to the given depth.
func (w *Workload) creationCode(depth int) []byte {
	if w.oneIn(6) {
		return w.runtimeCode(depth)
	}
	constructor := program.New()
	for range w.random.Intn(3) {
		w.statement(constructor, 0)
	}
	return constructor.ReturnViaCodeCopy(w.runtimeCode(depth)).Bytes()
}

func (w *Workload) runtimeCode(depth int) []byte {
	code := program.New()
	for range 1 + w.random.Intn(3+5*depth) {
		w.statement(code, depth)
	}
	switch w.random.Intn(14) {
	case 0:
		code.Push(32).Push(0).Op(vm.REVERT)
	case 1:
		code.Op(pick(w, vm.INVALID, vm.POP))
	case 2:
		code.Selfdestruct(w.address())
	case 3:
		code.Op(vm.ADDRESS, vm.SELFDESTRUCT)
	default:
		code.Return(0, pick(w, 0, 32))
	}
	return code.Bytes()
}

// statement stores or logs a value, so that a wrong value changes a root of the block.
func (w *Workload) statement(code *program.Program, depth int) {
	w.expression(code, depth)
	switch {
	case w.oneIn(3):
		code.Push(pick(w, 0, 32)).Push(0).Op(vm.LOG1)
	case w.rules().IsCancun && w.oneIn(8):
		code.Push(w.random.Intn(slots)).Op(vm.TSTORE)
	default:
		code.Push(w.random.Intn(slots)).Op(vm.SSTORE)
	}
}

// expression leaves one value on the stack.
func (w *Workload) expression(code *program.Program, depth int) {
	switch kind := w.random.Intn(11); {
	case kind < 2:
		code.Push(w.random.Intn(2))
	case kind == 2:
		code.Push(w.random.Intn(slots)).Op(vm.SLOAD, vm.ISZERO)
	case kind == 3:
		code.Push(w.address()).Op(pick(w, vm.BALANCE, vm.EXTCODESIZE, vm.EXTCODEHASH))
	case kind == 4:
		code.Op(pick(w, vm.GAS, vm.GASPRICE, vm.BASEFEE, vm.COINBASE, vm.TIMESTAMP, vm.PREVRANDAO,
			vm.GASLIMIT, vm.CHAINID, vm.SELFBALANCE, vm.CALLVALUE, vm.RETURNDATASIZE))
	case kind == 5:
		code.Push(pick(w, 0, 1, 5, 256, 257)).Op(vm.NUMBER, vm.SUB, vm.BLOCKHASH)
	case kind == 6 && w.oneIn(2):
		// These must fail under the hardforks before their own.
		code.Push(w.random.Intn(2))
		code.Op(pick(w, vm.PUSH0, vm.TLOAD, vm.BLOBHASH, vm.BLOBBASEFEE, vm.CLZ, vm.SLOTNUM))
	case kind == 7 && depth > 0:
		w.create(code, depth-1)
	default:
		w.call(code, func() { code.Push(w.address()) })
	}
}

// create also calls the child, because a contract can only vanish in the transaction that made it.
func (w *Workload) create(code *program.Program, depth int) {
	child, opcode := w.creationCode(depth), pick(w, vm.CREATE, vm.CREATE2)
	w.call(code, func() {
		code.Mstore(child, 0)
		if opcode == vm.CREATE2 {
			code.Push(0) // With a constant salt, the program's second run collides.
		}
		code.Push(len(child)).Push(0).Push(w.amount()).Op(opcode)
	})
}

func (w *Workload) call(code *program.Program, pushTarget func()) {
	opcode := pick(w, vm.CALL, vm.CALL, vm.CALL, vm.CALLCODE, vm.DELEGATECALL, vm.STATICCALL)
	code.Push(32).Push(0).Push(pick(w, 0, 64, 128)).Push(0)
	if opcode == vm.CALL || opcode == vm.CALLCODE {
		code.Push(w.amount())
	}
	pushTarget()
	code.Push(pick(w, 0, 2_300, 30_000, 150_000, 600_000)).Op(opcode)
}
