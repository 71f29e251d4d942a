package workload

import (
	"encoding/json"
	"math/big"
	"os"
	"path/filepath"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"

	"praline/tests/internal/accounts"
	"praline/tests/internal/check"
)

// Tests run in their suite's directory, which lies beside node_modules.
const artifacts = "../node_modules/@uniswap/v2-core/build"

// Uniswap is a pair of Uniswap v2 with liquidity, whose tokens each sender holds.
type Uniswap struct {
	Tokens [2]Contract
	Pair   Contract
}

// Contract is a compiled contract and its address.
type Contract struct {
	Address  common.Address
	ABI      abi.ABI
	Bytecode string
}

func (w *Workload) deployUniswap() {
	owner, share := accounts.Alice, big.NewInt(params.Ether)
	tokens, pair := &w.Uniswap.Tokens, &w.Uniswap.Pair
	for i := range tokens {
		tokens[i] = w.deploy("ERC20", new(big.Int).Lsh(share, 8))
	}
	factory := w.deploy("UniswapV2Factory", owner.Address)

	creation := w.invoke(factory, "createPair", tokens[0].Address, tokens[1].Address)
	creation.gas = w.deploymentGas()
	preview := ethereum.CallMsg{To: creation.to, Data: creation.data}
	address := check.Must(w.node().CallContract(w.t.Context(), preview, nil))(w.t)
	*pair = w.load("UniswapV2Pair")
	pair.Address = common.BytesToAddress(address)
	w.send(owner, creation)

	w.node().Do(w.t, "evm_setAutomine", false)
	for _, token := range tokens {
		w.send(owner, w.invoke(token, "transfer", pair.Address, share))
		for _, sender := range senders {
			w.send(owner, w.invoke(token, "transfer", sender.Address, share))
		}
	}
	w.send(owner, w.invoke(*pair, "mint", owner.Address))
	w.Mine()
	for _, hash := range w.Sent {
		check.Equal(w.t, check.Must(w.node().TransactionReceipt(w.t.Context(), hash))(w.t).Status, 1)
	}
}

// trade is one step of a trade. Whether it succeeds depends on what earlier steps paid to the pair.
func (w *Workload) trade() action {
	token, pair := pick(w, w.Uniswap.Tokens[:]...), w.Uniswap.Pair
	trader, amount := pick(w, senders...).Address, big.NewInt(w.random.Int63n(1e9))
	payment := w.invoke(token, "transfer", pair.Address, amount)
	return pick(w, payment, payment, payment,
		w.invoke(token, "approve", trader, amount),
		w.invoke(token, "transferFrom", trader, w.address(), amount),
		w.invoke(pair, "swap", big.NewInt(1e6), common.Big0, trader, []byte{}),
		w.invoke(pair, "transfer", pair.Address, big.NewInt(1e6)),
		w.invoke(pair, pick(w, "mint", "burn", "skim"), trader),
	)
}

func (w *Workload) load(name string) (contract Contract) {
	artifact := check.Must(os.ReadFile(filepath.Join(artifacts, name+".json")))(w.t)
	check.NoError(w.t, json.Unmarshal(artifact, &contract))
	return contract
}

func (w *Workload) deploy(name string, arguments ...any) Contract {
	contract := w.load(name)
	code := append(common.FromHex(contract.Bytecode), w.invoke(contract, "", arguments...).data...)
	w.send(accounts.Alice, action{data: code, gas: w.deploymentGas()})
	contract.Address = w.programs[len(w.programs)-1]
	return contract
}

func (w *Workload) deploymentGas() uint64 {
	if w.rules().IsAmsterdam {
		return 30_000_000
	}
	return 5_000_000
}

func (w *Workload) invoke(contract Contract, method string, arguments ...any) action {
	data := check.Must(contract.ABI.Pack(method, arguments...))(w.t)
	return action{to: &contract.Address, data: data, gas: ampleGas}
}
