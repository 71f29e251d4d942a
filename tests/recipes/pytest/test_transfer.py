"""Each test sends with the same nonce, so they pass together only on separate chains."""

import pytest


@pytest.mark.parametrize("index", range(1, 9))
def test_the_first_transaction_of_the_owner(w3, index):
    owner, receiver = w3.eth.accounts[0], w3.eth.accounts[index]
    before = w3.eth.get_balance(receiver)
    sent = w3.eth.send_transaction({"from": owner, "to": receiver, "value": 1, "nonce": 0})
    assert w3.eth.wait_for_transaction_receipt(sent)["blockNumber"] == 1
    assert w3.eth.get_balance(receiver) == before + 1
