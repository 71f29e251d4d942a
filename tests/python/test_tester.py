"""What a suite for eth-tester relies on. The tests also run on eth-tester, which checks them."""

import pytest
from eth_tester.exceptions import SnapshotNotFound, TransactionFailed, ValidationError
from praline_node import PralineError, PralineProvider
from praline_node import tester as stand_in
from web3 import EthereumTesterProvider, Web3
from web3.exceptions import ContractCustomError, ContractLogicError, ContractPanicError

LATER = 4_000_000_000


@pytest.fixture(params=["node", "branch", "stand-in", "eth-tester"])
def w3(request):
    if request.param == "eth-tester":
        yield Web3(EthereumTesterProvider())
    elif request.param == "stand-in":
        yield Web3(stand_in.EthereumTesterProvider())
    else:
        with PralineProvider(nodes=1) as provider:
            yield Web3(provider if request.param == "node" else provider.branch())


@pytest.fixture
def tester(w3):
    return w3.provider.ethereum_tester


def transfer(w3):
    return w3.eth.send_transaction({"to": w3.eth.accounts[1], "value": 1})


def test_accounts(w3, tester):
    assert list(tester.get_accounts()) == list(w3.eth.accounts)
    assert [w3.eth.get_balance(account) for account in w3.eth.accounts] == [10**24] * 10
    assert w3.eth.get_block(0)["gasLimit"] == 30_029_122
    added = tester.add_account("0x" + "12" * 32)
    w3.eth.send_transaction({"to": added, "value": 10**18})
    assert w3.eth.get_transaction(w3.eth.send_transaction({"from": added, "to": added}))["from"] == added


def test_added_accounts_are_last_and_may_have_a_password(w3, tester):
    added = [tester.add_account("0x" + byte * 32, "word") for byte in ("12", "34", "56")]
    assert list(w3.eth.accounts[10:]) == list(tester.get_accounts()[10:]) == added
    w3.eth.send_transaction({"to": added[0], "value": 10**18})
    with pytest.raises(ValidationError):
        tester.unlock_account(added[0], "wrong")
    for _ in range(2):
        with pytest.raises(Exception, match="lock"):
            w3.eth.send_transaction({"from": added[0], "to": added[0]})
        tester.unlock_account(added[0], "word")
        w3.eth.send_transaction({"from": added[0], "to": added[0]})
        tester.lock_account(added[0])


def test_the_first_account_is_the_default_sender(w3):
    assert w3.eth.get_transaction(transfer(w3))["from"] == w3.eth.accounts[0]
    returns_caller = "0x3360005260206000f3"
    assert Web3.to_checksum_address(w3.eth.call({"data": returns_caller})[12:]) == w3.eth.accounts[0]


def test_a_snapshot_serves_many_reverts(w3, tester):
    transfer(w3)
    for take, revert in (w3.testing.snapshot, w3.testing.revert), (tester.take_snapshot, tester.revert_to_snapshot):
        snapshot = take()
        for _ in range(3):
            transfer(w3)
            assert take() != snapshot
            revert(snapshot)
            assert (w3.eth.block_number, w3.eth.get_balance(w3.eth.accounts[1])) == (1, 10**24 + 1)
    tester.reset_to_genesis()
    assert (w3.eth.block_number, w3.eth.get_balance(w3.eth.accounts[1])) == (0, 10**24)


def test_time_travel(w3, tester):
    for blocks, (travel, time) in enumerate([(w3.testing.timeTravel, LATER), (tester.time_travel, LATER + 100)]):
        travel(time)
        assert (w3.eth.block_number, w3.eth.get_block("latest")["timestamp"]) == (2 * blocks + 1, time - 1)
        transfer(w3)
        assert w3.eth.get_block("latest")["timestamp"] == time


@pytest.mark.parametrize("has_waiting", [False, True])
def test_an_estimate_runs_in_the_next_block(w3, tester, has_waiting):
    def requires(code, value):
        return {"from": w3.eth.accounts[2], "data": f"0x{code}63{value:08x}1460{len(code) // 2 + 10:02x}57fe5b"}

    tester.time_travel(LATER)
    if has_waiting:
        tester.disable_auto_mine_transactions()
        transfer(w3)
    timestamp, number, knows_parent = "42", "43", "60014303401515"
    for code, value in (timestamp, LATER), (number, 2), (knows_parent, 1):
        w3.eth.estimate_gas(requires(code, value))
        with pytest.raises(TransactionFailed):
            w3.eth.send_transaction(requires(code, value - 1))


@pytest.mark.parametrize("w3", ["stand-in", "eth-tester"], indirect=True)
def test_a_transaction_may_be_signed_for_any_chain(w3, tester):
    key = "0x" + "12" * 32
    sender = tester.add_account(key)
    w3.eth.send_transaction({"to": sender, "value": 10**18})
    # This creation stores CHAINID in slot 0.
    fields = {"data": "0x46600055", "gas": 100_000, "gasPrice": 10**9, "chainId": 1337}

    def stored_chain_id(nonce):
        sent = w3.eth.send_raw_transaction(w3.eth.account.sign_transaction({**fields, "nonce": nonce}, key)[0])
        return Web3.to_int(w3.eth.get_storage_at(w3.eth.get_transaction_receipt(sent)["contractAddress"], 0))

    assert stored_chain_id(0) == w3.eth.chain_id
    tester.backend.chain.chain_id = 5
    assert stored_chain_id(1) == 5


def test_a_waiting_transaction_is_replaced_at_any_price(w3, tester):
    key = "0x" + "12" * 32
    sender = tester.add_account(key)
    w3.eth.send_transaction({"to": sender, "value": 10**18})
    tester.disable_auto_mine_transactions()
    fields = {"from": sender, "to": sender, "nonce": 0, "gas": 21_000, "chainId": w3.eth.chain_id}
    typed = {**fields, "maxFeePerGas": 10**9, "maxPriorityFeePerGas": 1}
    for value in 1, 2, 2:
        w3.eth.send_transaction({**typed, "value": value})
    for transaction in {**fields, "gasPrice": 10**9}, typed:
        last = w3.eth.send_raw_transaction(w3.eth.account.sign_transaction(transaction, key)[0])
    assert tester.enable_auto_mine_transactions() == [Web3.to_hex(last)]


def test_a_coinbase_applies_to_one_request(w3, tester):
    hashes = [tester.mine_block(coinbase=w3.eth.accounts[3]), tester.mine_block()]
    assert [w3.eth.get_block(each)["miner"] for each in hashes] == [w3.eth.accounts[3], "0x" + "00" * 20]


def test_exceptions_of_snapshots_and_time(tester):
    with pytest.raises(SnapshotNotFound):
        tester.revert_to_snapshot(99)
    with pytest.raises(ValidationError):
        tester.time_travel(5)


def test_mining(w3, tester):
    w3.testing.mine(2)
    hashes = [*w3.provider.make_request("evm_mine", [1])["result"], *tester.mine_blocks(2), tester.mine_block()]
    assert hashes == [Web3.to_hex(w3.eth.get_block(number)["hash"]) for number in (3, 4, 5, 6)]
    tester.disable_auto_mine_transactions()
    sent = transfer(w3)
    assert w3.eth.block_number == 6
    tester.enable_auto_mine_transactions()
    assert [w3.eth.get_transaction_receipt(each)["blockNumber"] for each in (sent, transfer(w3))] == [7, 8]


def test_reverts(w3, deploy):
    functions = deploy(w3, "Reverter.json").functions
    for run in functions.withReason().call, functions.withReason().transact:
        with pytest.raises(TransactionFailed, match="^execution reverted: boom$"):
            run()
    for function in functions.withCustomError, functions.withNothing, functions.withInvalidOpcode:
        with pytest.raises(TransactionFailed):
            function().transact()
    with pytest.raises(TransactionFailed):
        functions.withOverflow(1).transact()
    with pytest.raises(TransactionFailed):
        functions.withoutEnd().call({"gas": 30_000})
    with pytest.raises(ContractPanicError):
        functions.withOverflow(1).call()
    assert w3.eth.get_transaction_receipt(functions.withReason().transact({"gas": 100_000}))["status"] == 0


def test_reverts_stay_the_errors_of_web3(praline_w3, deploy):
    functions = deploy(praline_w3, "Reverter.json").functions
    with pytest.raises(ContractLogicError, match="boom"):
        functions.withReason().call()
    with pytest.raises(ContractPanicError, match="0x11"):
        functions.withOverflow(1).transact()
    with pytest.raises(ContractCustomError) as raised:
        functions.withCustomError().call()
    assert raised.value.data.startswith(Web3.to_hex(Web3.keccak(text="Boom(uint256,string)")[:4]))


def test_what_cannot_be_done_is_an_error(praline_w3):
    first, second = praline_w3.testing.snapshot(), praline_w3.testing.snapshot()
    praline_w3.testing.revert(first)
    with pytest.raises(PralineError, match="no snapshot"):
        praline_w3.testing.revert(second)
    with pytest.raises(PralineError, match="cannot travel back"):
        praline_w3.testing.timeTravel(5)
    with pytest.raises(TypeError, match="praline_node.tester"):
        PralineProvider(object())
    with pytest.raises(AttributeError, match="praline_node.tester"):
        praline_w3.provider.ethereum_tester.get_balance(praline_w3.eth.accounts[0])


def test_evm_mine_still_takes_a_timestamp_and_reset_works(praline_w3):
    praline_w3.provider.make_request("evm_mine", [LATER])
    assert (praline_w3.eth.block_number, praline_w3.eth.get_block(1)["timestamp"]) == (1, LATER)
    praline_w3.testing.reset()
    assert praline_w3.eth.block_number == 0
