package clients

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/accounts/abi/bind/v2"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"

	v1 "praline/tests/generated/v1"
	v2 "praline/tests/generated/v2"
	"praline/tests/internal/check"
)

func TestBindingsV1FilterAndWatchEvents(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		token, watched := check.Must(v1.NewToken(c.token, c.socket))(t), make(chan *v1.TokenTransfer)
		toBob := []common.Address{bob}
		defer check.Must(token.WatchTransfer(nil, watched, nil, toBob))(t).Unsubscribe()
		c.payBob(t, 4)
		check.Equal(t, check.Receive(t, watched).Value.Int64(), 4)
		check.Equal(t, check.Must(token.BalanceOf(nil, bob))(t).Int64(), 4)

		events := check.Must(token.FilterTransfer(nil, nil, nil))(t)
		defer events.Close()
		for _, value := range []int64{supply, 4} {
			check.Equal(t, events.Next(), true)
			check.Equal(t, events.Event.Value.Int64(), value)
		}
		check.Equal(t, events.Next(), false)
	})
}

func TestBindingsV2DeployAndUseAContract(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		abi, code := v2.NewCounter(), common.FromHex(v2.CounterMetaData.Bin)
		_, tx, err := bind.DeployContract(asAlice(), code, c.writer, abi.PackConstructor(common.Big2))
		check.NoError(t, err)
		address := check.Must(bind.WaitDeployed(patient(t), c.reader, tx.Hash()))(t)
		counter := abi.Instance(c.socket, address)

		changes, options := make(chan *v2.CounterChanged), new(bind.WatchOpts)
		watch := check.Must(bind.WatchEvents(counter, options, abi.UnpackChangedEvent, changes))(t)
		defer watch.Unsubscribe()
		c.receipt(t, check.Must(bind.Transact(counter, asAlice(), abi.PackIncrement()))(t))
		check.Equal(t, check.Receive(t, changes).By, alice)
		number := check.Must(bind.Call(counter, nil, abi.PackNumber(), abi.UnpackNumber))(t)
		check.Equal(t, number.Int64(), 3)
	})
}

func TestBindingsV2DecodeACustomError(t *testing.T) {
	onEachChain(t, func(t *testing.T, c chain) {
		token := tokenABI.Instance(c.writer, c.token)
		_, err := bind.Transact(token, asAlice(), tokenABI.PackTransfer(bob, big.NewInt(supply+1)))
		data, isRevert := ethclient.RevertErrorData(err)
		check.Equal(t, isRevert, true)
		failure := check.Must(tokenABI.UnpackError(data))(t).(*v2.TokenInsufficientBalance)
		check.Equal(t, failure.Needed.Int64(), supply+1)
	})
}
