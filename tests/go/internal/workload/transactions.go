package workload

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"praline/tests/internal/accounts"
	"praline/tests/internal/check"
)

// send wraps an action in a transaction of any type that the hardfork allows. Blobs are slow to
// verify, so only fillWithBlobs sends them.
func (w *Workload) send(sender accounts.Account, a action) {
	nonce, value := w.nonce(sender), uint256.NewInt(a.value)
	tip, feeCap := w.fees()
	if a.to == nil {
		w.programs = append(w.programs, crypto.CreateAddress(sender.Address, nonce))
	}
	signer, list := types.LatestSigner(w.config), w.accessList()
	var tx types.TxData
	switch kind := w.random.Intn(6); {
	case kind == 0:
		signer = pick[types.Signer](w, signer, signer, types.HomesteadSigner{})
		tx = &types.LegacyTx{
			Nonce: nonce, To: a.to, Data: a.data, Value: value.ToBig(),
			Gas: w.gasLimit(sender, a, nil, nil), GasPrice: feeCap.ToBig(),
		}
	case kind == 1:
		tx = &types.AccessListTx{
			Nonce: nonce, To: a.to, Data: a.data, Value: value.ToBig(), AccessList: list,
			Gas: w.gasLimit(sender, a, list, nil), GasPrice: feeCap.ToBig(),
		}
	case kind == 2 && a.to != nil && w.rules().IsPrague:
		authorizations := w.authorizations()
		tx = &types.SetCodeTx{
			Nonce: nonce, To: *a.to, Data: a.data, Value: value, AccessList: list,
			Gas: w.gasLimit(sender, a, list, authorizations), GasTipCap: tip, GasFeeCap: feeCap,
			AuthList: authorizations,
		}
	default:
		tx = &types.DynamicFeeTx{
			Nonce: nonce, To: a.to, Data: a.data, Value: value.ToBig(), AccessList: list,
			Gas: w.gasLimit(sender, a, list, nil), GasTipCap: tip.ToBig(), GasFeeCap: feeCap.ToBig(),
		}
	}
	w.deliver(types.MustSignNewTx(sender.Key, signer, tx))
}

func (w *Workload) deliver(tx *types.Transaction) {
	if err := w.node().SendTransaction(w.t.Context(), tx); err != nil {
		w.t.Fatalf("a transaction of type %d after block %d: %v", tx.Type(), w.head.Number, err)
	}
	w.Sent = append(w.Sent, tx.Hash())
}

func (w *Workload) nonce(account accounts.Account) uint64 {
	return check.Must(w.node().PendingNonceAt(w.t.Context(), account.Address))(w.t)
}

func (w *Workload) fees() (tip, feeCap *uint256.Int) {
	limit := 2*w.head.BaseFee.Uint64() + uint64(w.random.Intn(3*params.GWei))
	return uint256.NewInt(pick(w, 0, limit/7, limit/3, limit)), uint256.NewInt(limit)
}

// gasLimit starts from geth's minimum, so Praline fails the test if it demands more.
func (w *Workload) gasLimit(
	sender accounts.Account, a action, list types.AccessList, auths []types.SetCodeAuthorization,
) uint64 {
	from, value, rules := sender.Address, uint256.NewInt(a.value), w.rules()
	least := check.Must(core.IntrinsicGas(a.data, list, auths, from, a.to, value, rules))(w.t)
	if rules.IsPrague {
		floor := check.Must(core.FloorDataGas(rules, from, a.to, value, a.data, list))(w.t)
		least = max(least, floor)
	}
	return least + a.gas
}

func (w *Workload) accessList() (list types.AccessList) {
	for range pick(w, 0, 0, 1, 3) {
		keys := []common.Hash{{31: 0}, {31: 1}}[:w.random.Intn(3)]
		list = append(list, types.AccessTuple{Address: w.address(), StorageKeys: keys})
	}
	return list
}

// authorizations set and clear delegations. Some have a wrong chain id or nonce, and are skipped.
func (w *Workload) authorizations() (list []types.SetCodeAuthorization) {
	for range 1 + w.random.Intn(3) {
		authority, chainID := pick(w, delegators...), w.config.ChainID.Uint64()
		key, nonce := authority.Key, w.nonce(authority)
		if w.oneIn(5) {
			key, nonce = crypto.ToECDSAUnsafe(w.bytes(32)), 0
		}
		list = append(list, check.Must(types.SignSetCode(key, types.SetCodeAuthorization{
			ChainID: *uint256.NewInt(pick(w, chainID, chainID, chainID, 0, 1)),
			Address: pick(w, w.programAddress(), w.address(), common.Address{}),
			Nonce:   nonce + pick[uint64](w, 0, 0, 0, 1),
		}))(w.t))
	}
	return list
}
