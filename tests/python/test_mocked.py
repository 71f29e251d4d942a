"""Crosses the providers with what suites replace in their process. tests/projects/mocked has the table for npm."""

import pytest

SUITE = """
import os, socket, time
import freezegun, pytest, vcr
from praline_node import PralineProvider
from praline_node.tester import EthereumTesterProvider
from web3 import Web3

def refuse(*_):
    raise RuntimeError("the suite has blocked this")

@pytest.fixture(scope="session", autouse=True)
def replaced():
    with pytest.MonkeyPatch.context() as patch:
        if os.environ["REPLACED"] == "timers":
            patch.setattr(time, "sleep", refuse)
            with freezegun.freeze_time("2031-01-01"):
                yield
        elif os.environ["REPLACED"] == "http":
            with vcr.use_cassette("cassette.yaml", record_mode="none"):
                yield
        else:
            if os.environ["REPLACED"] == "connect":
                patch.setattr(socket.socket, "connect", refuse)
            yield

SUBJECTS = {
    "fixture": lambda request: request.getfixturevalue("praline_w3"),
    "provider": lambda _: Web3(PralineProvider()),
    "without IPC": lambda _: Web3(PralineProvider(ipc=False)),
    "eth-tester": lambda _: Web3(EthereumTesterProvider()),
}

@pytest.mark.parametrize("subject, blocks", [*((name, 1) for name in SUBJECTS), ("eth-tester", "wrong")])
def test_pays(request, subject, blocks):
    w3 = SUBJECTS[subject](request)
    w3.eth.send_transaction({"from": w3.eth.accounts[0], "to": w3.eth.accounts[1], "value": 1})
    assert w3.eth.block_number == blocks
"""

FLAGS = {
    "timers": [],
    "http": [],
    "connect": [],
    "sockets": ["--disable-socket"],
    "workers": ["--disable-socket", "-n2"],
}


@pytest.mark.parametrize("replaced", FLAGS)
def test_only_the_wrong_test_fails(python, project, replaced):
    (project / "test_vault.py").write_text(SUITE)
    output = python("-m", "pytest", *FLAGS[replaced], code=1, REPLACED=replaced)
    assert "1 failed, 4 passed" in output
    assert "assert 1 == 'wrong'" in output
