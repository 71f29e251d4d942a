package workload

import (
	"encoding/binary"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"
)

// ampleGas is enough for most actions, even at Amsterdam's prices for new state.
const ampleGas = 3_000_000

// action is what a transaction does, whatever its type.
type action struct {
	to    *common.Address
	data  []byte
	value uint64
	// gas comes on top of the least that makes the transaction valid.
	gas uint64
}

func (w *Workload) action() action {
	kinds := []func() action{
		w.payment, w.trade, w.trade, w.trade, w.systemCall, w.programCreation, w.factoryCreation,
		w.programCall, w.programCall, w.programCall, w.programCall, w.programCall,
	}
	action := pick(w, kinds...)()
	switch {
	case w.oneIn(6):
		action.gas = uint64(w.random.Intn(pick(w, 1, 5_000, 50_000, 400_000)))
	case w.rules().IsAmsterdam && w.oneIn(8):
		// Gas above the cap forms the reservoir that pays for new state (EIP-8037).
		action.gas = params.MaxTxGas + uint64(w.random.Intn(400_000))
	}
	return action
}

// payment carries data at times, so that the floor price of EIP-7623 applies.
func (w *Workload) payment() action {
	to := w.address()
	return action{&to, w.bytes(pick(w, 0, 0, 4, 2_000)), w.amount(), ampleGas}
}

func (w *Workload) programCall() action {
	to := w.programAddress()
	return action{&to, w.bytes(pick(w, 0, 36, 36)), w.amount(), ampleGas}
}

func (w *Workload) programCreation() action {
	return action{nil, w.creationCode(1), w.amount(), ampleGas}
}

func (w *Workload) factoryCreation() action {
	data := slices.Concat(w.bytes(32), w.creationCode(1))
	return action{&params.DeterministicFactoryAddress, data, w.amount(), ampleGas}
}

// systemCall queues a request for the consensus layer, or reads what a block's system calls stored.
func (w *Workload) systemCall() action {
	const fee = params.GWei
	word := func(n uint64) []byte { return binary.BigEndian.AppendUint64(make([]byte, 24), n) }
	stake := binary.BigEndian.AppendUint64(nil, params.Ether/params.GWei)
	builder := slices.Concat(w.bytes(48+32), stake, w.bytes(96))
	return pick(w,
		action{&params.WithdrawalQueueAddress, w.bytes(56), fee, ampleGas},
		action{&params.ConsolidationQueueAddress, w.bytes(96), fee, ampleGas},
		action{&params.BuilderDepositAddress, builder, params.Ether + fee, ampleGas},
		action{&params.BuilderExitAddress, w.bytes(48), fee, ampleGas},
		action{&params.BeaconRootsAddress, word(w.head.Time), 0, ampleGas},
		action{&params.HistoryStorageAddress, word(w.head.Number.Uint64()), 0, ampleGas},
	)
}

func (w *Workload) amount() uint64 { return pick[uint64](w, 0, 0, 1, 1_000) }

// address draws from each kind of account that the rules treat specially.
func (w *Workload) address() common.Address {
	precompile := common.BytesToAddress(pick(w, []byte{byte(1 + w.random.Intn(17))}, []byte{4}))
	unused := common.BytesToAddress(w.bytes(20))
	p256Verify := common.BytesToAddress([]byte{1, 0})
	return pick(w, w.programAddress(), w.programAddress(), w.programAddress(), precompile, unused,
		pick(w, delegators...).Address,
		pick(w, pick(w, senders...).Address, w.head.Coinbase, params.SystemAddress, p256Verify))
}

// programAddress draws a recent program, so that each one runs several times.
func (w *Workload) programAddress() common.Address {
	return pick(w, w.programs[max(0, len(w.programs)-12):]...)
}
