"""The suite that main.py times. Each test deploys a token on a new chain and makes transfers."""

import json
import os
from pathlib import Path
from pkgutil import resolve_name

import pytest
from web3 import Web3

TOKEN = json.loads(Path(os.environ["TOKEN_ARTIFACT"]).read_text())
Provider = resolve_name(os.environ["PROVIDER_CLASS"])


@pytest.mark.parametrize("amount", range(1, 51))
def test_five_transfers(amount):
    w3 = Web3(Provider())
    owner, *receivers = w3.eth.accounts[:6]
    w3.eth.default_account = owner

    factory = w3.eth.contract(abi=TOKEN["abi"], bytecode=TOKEN["evm"]["bytecode"]["object"])
    deployment = w3.eth.wait_for_transaction_receipt(factory.constructor(10**18).transact())
    token = factory(deployment["contractAddress"])

    for receiver in receivers:
        transfer = token.functions.transfer(receiver, amount).transact()
        assert w3.eth.wait_for_transaction_receipt(transfer)["status"] == 1
        assert token.functions.balanceOf(receiver).call() == amount
