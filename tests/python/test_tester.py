"""What a suite for eth-tester relies on. The tests also run on eth-tester, which checks them."""

import pytest
from eth_tester.exceptions import TransactionFailed
from praline_node import PralineError, PralineProvider
from web3 import EthereumTesterProvider, Web3
from web3.exceptions import ContractCustomError, ContractLogicError, ContractPanicError

LATER = 4_000_000_000


@pytest.fixture(params=["node", "branch", "eth-tester"])
def w3(request):
    if request.param == "eth-tester":
        yield Web3(EthereumTesterProvider())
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
        with pytest.raises(TransactionFailed, match="execution reverted: boom"):
            run()
    for function in functions.withCustomError, functions.withNothing, functions.withInvalidOpcode:
        with pytest.raises(TransactionFailed):
            function().transact()
    with pytest.raises(ContractPanicError):
        functions.withOverflow(1).call()
    assert w3.eth.get_transaction_receipt(functions.withReason().transact({"gas": 100_000}))["status"] == 0


def test_reverts_stay_the_errors_of_web3(praline_w3, deploy):
    functions = deploy(praline_w3, "Reverter.json").functions
    with pytest.raises(ContractLogicError, match="boom"):
        functions.withReason().call()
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


def test_evm_mine_still_takes_a_timestamp_and_reset_works(praline_w3):
    praline_w3.provider.make_request("evm_mine", [LATER])
    assert (praline_w3.eth.block_number, praline_w3.eth.get_block(1)["timestamp"]) == (1, LATER)
    praline_w3.testing.reset()
    assert praline_w3.eth.block_number == 0
