"""The plugin, in runs of pytest on the guide's project."""

import re
import subprocess
import sys
from pathlib import Path
from urllib.request import ProxyHandler, Request, build_opener

import pytest
from praline_node import PralineProvider
from praline_node._coverage import KINDS, Coverage
from web3 import Web3
from web3.exceptions import ContractLogicError

ISOLATED = """
import asyncio, pytest

@pytest.fixture(scope="session")
def praline_options():
    return {"chain_id": 5}

@pytest.mark.parametrize("_", range(4))
def test_only_a_contract(vault, _):
    vault.functions.deposit().transact({"value": 10, "nonce": 1})
    assert (vault.w3.eth.chain_id, vault.w3.eth.block_number) == (5, 2)
    assert len(vault.w3.manager.request_blocking("branch_list", [])) == 1

@pytest.mark.parametrize("_", range(4))
def test_all_share_the_branch(vault, praline_w3, praline_async_w3, _):
    assert not praline_w3.eth.default_account
    praline_w3.eth.default_account = praline_w3.eth.accounts[1]
    vault.functions.deposit().transact({"value": 10})
    assert praline_w3.eth.get_balance(vault.address) == 10
    assert asyncio.run(praline_async_w3.eth.get_balance(vault.address)) == 10
"""

EXTENDED = """
import pytest

@pytest.fixture(scope="session")
def praline_options(praline_options):
    return {**praline_options, "chain_id": 6}

def test(request):
    assert request.getfixturevalue("praline_w3").eth.chain_id == 6
"""

BY_NAME = """
import pytest

@pytest.mark.parametrize("_", range(2))
def test_with_w3(praline_w3, request, _):
    vault = request.getfixturevalue("vault")
    vault.functions.deposit().transact({"value": 10})
    assert praline_w3.eth.get_balance(vault.address) == 10

@pytest.mark.parametrize("_", range(2))
def test_alone(request, _):
    vault = request.getfixturevalue("vault")
    vault.functions.deposit().transact({"value": 10})
    assert vault.w3.eth.get_balance(vault.address) == 10
"""

TOO_LATE = """
import pytest

@pytest.fixture(scope="session")
def accounts(praline_session_w3):
    return praline_session_w3.eth.accounts

@pytest.mark.parametrize("name", ["accounts", "vault", "vault"])
def test(praline_w3, request, name):
    praline_w3.testing.mine()
    value = request.getfixturevalue(name)
    assert name == "accounts" or praline_w3.eth.get_code(value.address)
"""

FAILING = """
import pytest, web3
from praline_node import PralineProvider

def test_expected(vault):
    with pytest.raises(web3.exceptions.ContractCustomError):
        vault.functions.withdraw(1).call()

def test_call(vault):
    vault.functions.withdraw(2).call()

def test_receipt(vault):
    snapshot = vault.w3.testing.snapshot()
    receipt = vault.w3.eth.get_transaction_receipt(vault.functions.withdraw(3).transact({"gas": 99_000}))
    vault.w3.testing.revert(snapshot)
    assert receipt.status

def test_unread(vault):
    vault.functions.withdraw(4).transact({"gas": 99_000})
    assert False

@pytest.fixture
def broken(vault):
    vault.functions.withdraw(5).transact()

def test_fixture(broken):
    pass

def test_own_provider():
    with PralineProvider() as provider:
        web3.Web3(provider).eth.call({"data": "0xfe"})

def test_python(vault):
    vault.functions.deposit().transact({"value": 10})
    assert False
"""

MEASURED = """
import json, pathlib, pytest, web3
from praline_node import PralineProvider

def test_deposit(vault):
    vault.functions.deposit().transact({"value": 10})

@pytest.mark.parametrize("is_closed", [True, False])
def test_own_provider(is_closed):
    global w3
    w3 = web3.Web3(PralineProvider())
    artifact = json.loads(pathlib.Path("out/Vault.sol/Vault.json").read_text())
    sent = w3.eth.contract(abi=artifact["abi"], bytecode=artifact["bytecode"]["object"]).constructor().transact()
    vault = w3.eth.contract(w3.eth.get_transaction_receipt(sent).contractAddress, abi=artifact["abi"])
    with pytest.raises(web3.exceptions.ContractCustomError):
        vault.functions.withdraw(1).call()
    if is_closed:
        w3.provider.close()
"""


def test_the_guide_shows_what_its_code_prints(guide, python):
    first, suite = re.findall(r"^```text\n(.*?)^```", guide, re.MULTILINE | re.DOTALL)
    assert python("first.py") == first
    output = python("-m", "pytest", "--praline-cov", code=1)
    for part in suite.split("…\n"):
        assert part in output
    assert "1 failed, 2 passed" in output
    assert python("more.py") == ""


@pytest.mark.parametrize("workers", [0, 2])
def test_each_test_has_a_fresh_branch(python, project, workers):
    (project / "test_vault.py").write_text(ISOLATED)
    assert "8 passed" in python("-m", "pytest", f"-n{workers}")


@pytest.mark.parametrize("workers", [0, 2])
def test_each_file_gets_its_own_options(python, project, workers):
    (project / "isolated.py").write_text(ISOLATED)
    (project / "extended.py").write_text(EXTENDED)
    (project / "plain.py").write_text("def test(vault):\n    assert vault.w3.eth.chain_id == 31337\n")
    files = ["test_vault.py", "chains.py", "isolated.py", "extended.py", "plain.py"]
    assert "13 passed" in python("-m", "pytest", f"-n{workers}", "-k", "not withdraw", *files)


@pytest.mark.parametrize("first", ["with_w3", "alone"])
def test_a_fixture_that_is_requested_by_name_reaches_every_test(python, project, first):
    (project / "test_vault.py").write_text(BY_NAME)
    assert "2 passed" in python("-m", "pytest", "-k", first)


def test_a_fixture_that_deploys_too_late_is_an_error(python, project):
    (project / "test_vault.py").write_text(TOO_LATE)
    output = python("-m", "pytest", code=1)
    assert "1 failed, 2 passed" in output
    assert "call `request.getfixturevalue('vault')` before the test uses the chain" in output


def test_the_link_below_a_failure_opens():
    program = """if True:
        import sys, praline_node
        provider = praline_node.PralineProvider(quiet=False)
        provider.make_request("eth_call", [{"data": "0x5f5ffd"}])
        sys.stdin.read()
    """
    with subprocess.Popen([sys.executable, "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        link = next(line for line in process.stdout if b"Debug: " in line).split()[-1].decode()
        with build_opener(ProxyHandler({})).open(Request(link, headers={"Accept": "text/html"})) as page:
            assert b"<html" in page.read()


def test_a_failure_shows_its_own_stack(python, project):
    (project / "test_vault.py").write_text(FAILING)
    output = python("-m", "pytest", "-n1", "--tb=short", code=1)
    parts = re.split(r"^_+ .*test_(\w+) _+$", output.partition("short test summary")[0], flags=re.MULTILINE)
    stacks = {
        name: text.partition("Solidity stack traces")[2] for name, text in zip(parts[1::2], parts[2::2], strict=True)
    }
    for name, amount in {"call": "2", "receipt": "3", "unread": "4", "fixture": "5"}.items():
        assert re.findall(r"TooMuch\(wanted: (\d), .*\n +at Vault.withdraw \(src/Vault.sol:\d+\)", stacks[name]) == [
            amount
        ]
    assert "invalid opcode" in stacks["own_provider"].lower()
    assert stacks["python"] == ""


def test_coverage_is_the_sum_of_all_workers_and_nodes(python, project, deploy):
    (project / "test_vault.py").write_text(MEASURED)
    output = python("-m", "pytest", "-n2", "--praline-lcov", "sum.info")
    with PralineProvider(artifacts=project, coverage="") as provider:
        functions = deploy(Web3(provider), "out/Vault.sol/Vault.json").functions
        for _ in range(2):
            with pytest.raises(ContractLogicError):
                functions.withdraw(1).call()
        functions.deposit().transact({"value": 10})
        command = [str(Path(sys.executable).with_name("praline")), "coverage", "-u", provider.url, "--lcov", "one.info"]
        table = python("-c", f"import subprocess; subprocess.run({command}, check=True)").partition("\n\n")[0]
    assert "total" in table
    assert table in output
    one, summed = (sorted((project / name).read_text().splitlines()) for name in ("one.info", "sum.info"))
    assert summed == [line for line in one if not line.startswith("TN:")]


def test_coverage_names_its_gaps(python, project):
    (project / "test_vault.py").write_text(MEASURED)
    with (project / "src/Vault.sol").open("a") as source:
        source.write("// More.\n")
    output = python("-m", "pytest", "-n2", "--praline-cov")
    assert "Incomplete: `src/Vault.sol` was edited after its compilation" in output
    assert "Nothing was measured" not in output


def test_a_line_that_one_node_leaves_undecided_is_not_missed():
    coverage = Coverage()
    for lines in {(1,): 0, (2,): 0, (3,): 1}, {(1,): 0}, {(1,): 0, (2,): 0, (3,): 2}:
        coverage.add({"A.sol": {kind: {} for kind in KINDS} | {"lines": lines}}, [])
    assert coverage.files["A.sol"]["lines"] == {(1,): 0, (3,): 3}


def test_an_undecided_line_counts_as_not_run():
    coverage = Coverage()
    for lines in {(1,): 0, (2,): None, (3,): None}, {(1,): 0, (2,): 0, (3,): 2}:
        coverage.add({"A.sol": {kind: {} for kind in KINDS} | {"lines": lines}}, [])
    header, row, _ = coverage.table()
    assert header.endswith("UNDECIDED LINES")
    assert row.split() == ["A.sol", "33.3", "%", "(1/3)", "-", "-", "1"]
    assert "DA:2,0" in coverage.lcov()


def test_another_suite_starts_and_imports_nothing(python, project):
    (project / "conftest.py").unlink()
    (project / "test_vault.py").write_text(
        "import psutil, sys\n"
        "def test():\n"
        "    assert 'praline_node' in sys.modules and 'web3' not in sys.modules\n"
        "    assert not psutil.Process().children()\n"
    )
    # web3.py 6 has a plugin of its own.
    output = python("-m", "pytest", "--praline-cov", "-p", "no:pytest_ethereum")
    assert "1 passed" in output
    assert "Nothing was measured" in output


def test_a_bad_path_is_refused_before_the_tests(python):
    assert "not a file in an existing directory" in python("-m", "pytest", "--praline-lcov=absent/lcov.info", code=4)
