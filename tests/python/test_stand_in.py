"""What the seeded sequences and eth-tester's own tests leave out."""

import asyncio
import gc
from hashlib import sha256

import eth_tester
import psutil
import pytest
import rlp
from eth.exceptions import OutOfGas
from eth.vm.forks import BerlinVM, LondonVM, ShanghaiVM, SpuriousDragonVM
from eth_tester.backends.pyevm import main as defaults
from eth_tester.exceptions import TransactionFailed
from praline_node import PralineError
from praline_node.tester import AsyncEthereumTesterProvider, EthereumTester, EthereumTesterProvider, PyEVMBackend
from web3 import AsyncWeb3, Web3

ONE = "0x" + "11" * 20


@pytest.fixture(params=[PyEVMBackend, eth_tester.PyEVMBackend], ids=["stand-in", "eth-tester"])
def backend(request):
    """The run on eth-tester checks the test."""
    return request.param


def connect(backend):
    return Web3(Web3.EthereumTesterProvider(backend))


def test_a_genesis_of_ones_own(backend):
    state = backend.generate_genesis_state({"balance": 10**18, "nonce": 3}, num_accounts=2)
    state[Web3.to_bytes(hexstr=ONE)] = {"balance": 0, "nonce": 0, "code": b"\0", "storage": {1: 7}}
    parameters = backend.generate_genesis_params({"gas_limit": 10**10, "timestamp": 5}) | {"base_fee_per_gas": 0}
    eth = connect(backend(parameters, state)).eth
    sent = eth.send_transaction({"to": ONE, "gasPrice": 0})
    assert (eth.get_transaction(sent)["nonce"], eth.get_balance(eth.accounts[0])) == (3, 10**18)
    assert (eth.get_code(ONE), eth.get_storage_at(ONE, 1)[-1]) == (b"\0", 7)
    assert (eth.get_block(0)["timestamp"], eth.get_block(1)["gasLimit"]) == (5, 10**10)
    returns_gas = "0x5a60005260206000f3"
    assert Web3.to_int(eth.call({"data": returns_gas, "gasPrice": 0})) > 10**10 - 10**5


def test_patched_defaults_and_headers(backend, monkeypatch):
    monkeypatch.setattr(defaults, "GENESIS_GAS_LIMIT", 6_000_000)
    made = backend()
    made.chain.header = made.chain.header.copy(timestamp=4_000_000_000)
    made.mine_blocks(1, b"\x11" * 20)
    block = connect(made).eth.get_block(1)
    assert (block["gasLimit"], block["timestamp"], block["miner"]) == (6_000_000, 4_000_000_000, ONE)


@pytest.mark.parametrize(("vm", "has_push0"), [(SpuriousDragonVM, False), (BerlinVM, False), (ShanghaiVM, True)])
def test_hardforks(backend, vm, has_push0):
    eth = connect(backend(vm_configuration=((0, vm),))).eth
    eth.send_transaction({"data": "0x5f", "gas": 99_000, "gasPrice": 10**9})
    assert (eth.get_block(1)["gasUsed"] < 99_000) == has_push0


def test_withdrawals(backend):
    made = backend()
    made.apply_withdrawals([{"index": 0, "validator_index": 1, "address": ONE, "amount": 7}])
    eth = connect(made).eth
    assert (eth.get_balance(ONE), eth.get_block(1)["withdrawals"][0]["amount"]) == (7 * 10**9, 7)


@pytest.mark.parametrize("has_cell_proofs", [False, True])
def test_a_blob_transaction_survives_reverts(has_cell_proofs):
    if has_cell_proofs:
        pytest.importorskip("eth_account", "0.14")
    # The commitment and all proofs of an empty blob are the point at infinity. Computing them takes half a minute.
    blob, point = bytes(2**17), b"\xc0" + bytes(47)
    sidecar = [1, [blob], [point], [point] * 128] if has_cell_proofs else [[blob], [point], [point]]
    made = PyEVMBackend()
    eth, first = connect(made).eth, made.take_snapshot()
    fees = dict.fromkeys(["maxFeePerGas", "maxPriorityFeePerGas", "maxFeePerBlobGas"], 10**9)
    fields = {"to": ONE, "value": 7, "gas": 21_000, "nonce": 0, "chainId": eth.chain_id, **fees}
    fields["blobVersionedHashes"] = ["0x01" + sha256(point).hexdigest()[2:]]
    signed = bytes(eth.account.sign_transaction(fields, made.account_keys[0])[0])
    sent = eth.send_raw_transaction(signed[:1] + rlp.encode([rlp.decode(signed[1:]), *sidecar]))
    for snapshot in first, made.take_snapshot():
        made.revert_to_snapshot(snapshot)
    assert (eth.get_transaction_receipt(sent)["type"], eth.get_balance(ONE)) == (3, 7)


def test_out_of_gas(backend):
    eth, too_much_memory = connect(backend()).eth, {"data": "0x63ffffffff51"}
    with pytest.raises(TransactionFailed, match="Out of gas"):
        eth.call(too_much_memory)
    with pytest.raises(OutOfGas, match="Out of gas"):
        eth.estimate_gas(too_much_memory)


def test_the_messages_of_halts(backend):
    eth = connect(backend()).eth
    for code, message in ("0xfe", "opcode 0xfe"), ("0x0c", "opcode 0xc"), ("0x600056", "Jump Destination"):
        with pytest.raises(TransactionFailed, match=f"Invalid {message}"):
            eth.call({"data": code})


def test_a_revert_goes_back_and_forth():
    made = PyEVMBackend()
    eth, first = connect(made).eth, made.take_snapshot()
    eth.send_transaction({"to": ONE, "value": 1})
    made.mine_blocks(3)
    for snapshot, expected in (first, (1, 1)), (made.take_snapshot(), (5, 2)):
        made.revert_to_snapshot(snapshot)
        eth.send_transaction({"to": ONE, "value": 1})
        assert (eth.block_number, eth.get_balance(ONE)) == expected


def test_the_asynchronous_provider():
    async def main():
        w3 = AsyncWeb3(AsyncEthereumTesterProvider())
        await w3.eth.send_transaction({"to": ONE, "value": 7})
        assert isinstance(w3.provider.ethereum_tester.backend, PyEVMBackend)
        assert await w3.eth.get_balance(ONE) == 7

    asyncio.run(main())


def test_backends_share_a_node_and_end_with_their_last_reference():
    kept = PyEVMBackend()

    def branches():
        gc.collect()
        return len(kept.chain._branch.call("branch_list"))

    before, nodes = branches(), psutil.Process().children()
    others = [EthereumTesterProvider() for _ in range(3)]
    assert (branches(), psutil.Process().children()) == (before + 3, nodes)
    del others
    assert branches() == before


def test_variables_of_other_nodes_do_not_apply(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PRALINE_FUND_ACCOUNTS", f"{ONE}:1")
    assert EthereumTester().get_balance(ONE) == 0


def test_what_needs_py_evm_is_an_error():
    with pytest.raises(TypeError, match="runs on py-evm"):
        EthereumTesterProvider(eth_tester.EthereumTester())
    with pytest.raises(TypeError, match="runs on py-evm"):
        EthereumTester(eth_tester.PyEVMBackend())
    with pytest.raises(AttributeError, match="`set_balance` is an internal of py-evm"):
        PyEVMBackend().chain.get_vm().state.set_balance(b"\x11" * 20, 1)
    with pytest.raises(PralineError, match="one hardfork"):
        PyEVMBackend(vm_configuration=((0, BerlinVM), (3, LondonVM)))


def test_a_missing_eth_tester_is_named(python):
    program = "import sys; sys.modules['eth_tester'] = None; import praline_node.tester"
    assert "pip install 'praline-node[tester]'" in python("-c", program, code=1)


def test_a_suite_gets_stack_traces_and_coverage(python, project):
    with (project / "conftest.py").open("a") as conftest:
        conftest.write("""
@pytest.fixture(scope="session")
def praline_session_w3():
    import web3
    return web3.Web3(web3.EthereumTesterProvider())
""")
    variables = {"ETHEREUM_TESTER_CHAIN_BACKEND": "praline_node.tester.PyEVMBackend"}
    output = python("-m", "pytest", "-k", "withdraw", "--praline-cov", code=1, **variables)
    assert "at Vault.withdraw (src/Vault.sol:15)" in output
    assert "50.0 % (1/2)" in output


def test_the_guide_passes(python):
    assert "1 passed" in python("-m", "pytest", "moved.py")
