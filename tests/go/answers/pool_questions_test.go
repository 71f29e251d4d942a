package answers

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"praline/tests/internal/accounts"
	"praline/tests/internal/check"
)

// aboutThePool sends the same transactions to both nodes, neither of which mines.
func (s *survey) aboutThePool() {
	type draft = types.DynamicFeeTx
	nonce := check.Must(s.cluster.Nodes[0].NonceAt(s.t.Context(), alice, nil))(s.t)
	gwei := func(n int64) *big.Int { return big.NewInt(n * params.GWei) }
	sign := func(change func(*draft)) hexutil.Bytes {
		tx := draft{
			ChainID: s.signer.ChainID(), Nonce: nonce, To: &bob,
			Gas: 50_000, GasTipCap: gwei(1), GasFeeCap: gwei(5),
		}
		change(&tx)
		signer := types.LatestSignerForChainID(tx.ChainID)
		return check.Must(types.MustSignNewTx(accounts.Alice.Key, signer, &tx).MarshalBinary())(s.t)
	}
	send := func(topic string, change func(*draft)) {
		s.ask("eth_sendRawTransaction", topic, sign(change))
	}
	send("low nonce", func(tx *draft) { tx.Nonce = 0 })
	send("no funds", func(tx *draft) { tx.Value = new(big.Int).Lsh(common.Big1, 100) })
	send("intrinsic gas", func(tx *draft) { tx.Gas = 100 })
	send("floor gas", func(tx *draft) { tx.Data = make([]byte, 4_000) })
	send("block gas", func(tx *draft) { tx.Gas = s.head().GasLimit() + 1 })
	send("high tip", func(tx *draft) { tx.GasTipCap = gwei(6) })
	send("other chain", func(tx *draft) { tx.ChainID = common.Big1 })
	send("valid", func(*draft) {})
	send("repeated", func(*draft) {})
	send("underpriced", func(tx *draft) { tx.Gas++ })
	send("replacement", func(tx *draft) { tx.GasTipCap, tx.GasFeeCap = gwei(2), gwei(6) })
	send("gap", func(tx *draft) { tx.Nonce += 2 })
	s.ask("eth_sendRawTransaction", "undecodable", "0x02c0")
	// While this request waits, geth's pool finishes sorting the others in the background.
	s.ask("eth_sendRawTransactionSync", "timeout", sign(func(tx *draft) { tx.Nonce += 3 }), 1_000)

	s.ask("txpool_status", "filled")
	s.ask("txpool_content", "filled")
	s.ask("txpool_inspect", "filled")
	s.ask("txpool_contentFrom", "filled", alice)
	s.ask("txpool_contentFrom", "empty", nobody)
}
