"""`--praline-trace`, in runs of pytest on the guide's project."""

import re

import pytest

TESTS = """
import json, pathlib, pytest, web3
from praline_node import PralineProvider
from praline_node.tester import EthereumTesterProvider

def deploy(provider):
    eth = web3.Web3(provider).eth
    artifact = json.loads(pathlib.Path("out/Vault.sol/Vault.json").read_text())
    sent = eth.send_transaction({"from": eth.accounts[0], "data": artifact["bytecode"]["object"]})
    return eth.contract(eth.get_transaction_receipt(sent).contractAddress, abi=artifact["abi"])

def test_expected(vault):
    with pytest.raises(web3.exceptions.ContractCustomError):
        vault.functions.withdraw(1).call()

def test_idle(vault):
    assert False

def test_estimate(vault):
    vault.functions.withdraw(2).transact()

def test_reverted(vault):
    snapshot = vault.w3.testing.snapshot()
    vault.functions.withdraw(3).transact({"gas": 99_000})
    vault.w3.testing.revert(snapshot)
    assert False

def test_closed():
    with PralineProvider() as provider:
        deploy(provider).functions.withdraw(4).call()

def test_wrong(vault):
    vault.functions.deposit().transact({"value": 20})
    vault.functions.withdraw(5).transact()
    assert vault.functions.withdraw(6).call()

@pytest.fixture
def broken(vault):
    vault.functions.withdraw(7).call()

def test_fixture(broken):
    pass

def test_stand_in():
    deploy(EthereumTesterProvider()).functions.withdraw(8).transact()

def test_like_hardhat():
    deploy(PralineProvider(like="hardhat")).functions.withdraw(9).transact({"gas": 99_000})
"""


@pytest.mark.parametrize(("flag", "variable"), [("--praline-trace", ""), ("-n1", "1")])
def test_each_failed_test_has_its_own_trees(python, project, flag, variable):
    (project / "test_vault.py").write_text(TESTS)
    output = python("-m", "pytest", flag, "--tb=short", code=1, PRALINE_TRACE=variable, COLUMNS="50")
    parts = re.split(r"^_+ .*test_(\w+) _+$", output.partition("short test summary")[0], flags=re.MULTILINE)
    texts = {
        name: re.split(r"\n[-=]{3}", text.partition("Solidity call trees")[2])[0]
        for name, text in zip(parts[1::2], parts[2::2], strict=True)
    }
    heading = r"((?:Failed|Last) \w+).*:\n"
    assert {name: re.findall(heading + r".*\n.*withdraw\(amount: (\d)", text) for name, text in texts.items()} == {
        "idle": [],
        "estimate": [("Failed eth_estimateGas", "2")],
        "reverted": [("Failed transaction", "3")],
        "closed": [("Failed eth_call", "4")],
        "wrong": [("Last transaction", "5"), ("Last eth_call", "6")],
        "fixture": [("Failed eth_call", "7")],
        "stand_in": [("Failed eth_estimateGas", "8")],
        "like_hardhat": [("Failed transaction", "9")],
    }
    assert max(len(line) for text in texts.values() for line in re.sub(heading, "", text).splitlines()) <= 50


def test_the_trees_are_off_by_default(python):
    assert "call trees" not in python("-m", "pytest", "--tb=short", code=1)


def test_a_bad_value_is_refused(python):
    assert "PRALINE_TRACE must be 1 or 0, not `all`" in python("-m", "pytest", code=4, PRALINE_TRACE="all")
