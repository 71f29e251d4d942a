"""No node outlives its provider or its program."""

import os
import signal
import socket
import subprocess
import sys
import time
from contextlib import suppress

import psutil
import pytest
from praline_node import PralineProvider
from web3 import Web3

WAITING_SUITE = """
import os, socket, pytest

@pytest.mark.parametrize("_", range(2))
def test_waits(praline_w3, _):
    assert praline_w3.is_connected()
    socket.create_connection(("127.0.0.1", int(os.environ["PORT"]))).recv(1)
"""


def nodes_of(process):
    return [child for child in process.children(recursive=True) if child.name() == "praline"]


def await_end(processes):
    """An orphan's end has no event, and it may stay a zombie. pytest-timeout limits the wait."""
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            while process.status() != psutil.STATUS_ZOMBIE:
                time.sleep(0.02)


@pytest.fixture
def start(project):
    """Starts Python in a group of its own, which ends with the test."""
    started = []

    def start(*arguments, **variables):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        environment = {**os.environ, **variables}
        started.append(
            psutil.Popen([sys.executable, *arguments], cwd=project, env=environment, start_new_session=True, **pipes)
        )
        return started[-1]

    yield start
    for process in started:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.communicate()


@pytest.mark.parametrize("workers", [0, 2])
def test_nothing_outlives_a_killed_pytest(start, project, workers):
    (project / "test_waits.py").write_text(WAITING_SUITE)
    with socket.create_server(("127.0.0.1", 0)) as server:
        suite = start("-m", "pytest", "test_waits.py", f"-n{workers}", PORT=str(server.getsockname()[1]))
        tests = [server.accept()[0] for _ in range(workers or 1)]
    sockets = [word[6:] for node in nodes_of(suite) for word in node.cmdline() if word.startswith("--ipc=")]
    assert [os.path.exists(path) for path in sockets] == [True] * len(tests)
    processes = suite.children(recursive=True)
    suite.kill()
    await_end(processes)
    assert not any(map(os.path.exists, sockets))
    for test in tests:
        test.close()


def test_a_node_survives_ctrl_c_and_a_forked_child_but_not_its_program(start):
    program = start(
        "-uc",
        """
import os, signal, sys, praline_node, web3
w3 = web3.Web3(praline_node.PralineProvider())
w3.testing.mine()
if not os.fork():
    w3.testing.mine()
    sys.exit()
os.wait()
signal.signal(signal.SIGINT, lambda *_: None)
os.killpg(0, signal.SIGINT)
if not os.fork():
    print(w3.eth.block_number, os.getpid())
signal.pause()
""",
    )
    blocks, child = map(int, program.stdout.readline().split())
    [node] = nodes_of(program)
    assert blocks == 2
    assert os.getpgid(node.pid) != program.pid
    program.kill()
    await_end([node])
    assert psutil.Process(child).status() != psutil.STATUS_ZOMBIE


def test_the_end_of_a_program_waits_for_its_node(python, project):
    assert (
        python("-Xdev", "-c", "import praline_node; p = praline_node.PralineProvider(dump_state='dump.json')").count(
            "Resource"
        )
        == 0
    )
    assert (project / "dump.json").exists()


def test_unused_nodes_end_and_a_branch_keeps_its_node():
    branch = Web3(PralineProvider(no_page=True).branch())
    for _ in range(30):
        assert Web3(PralineProvider(no_page=True)).is_connected()
        assert len(psutil.Process().children()) <= 20
    assert branch.is_connected()


def test_many_providers_have_few_nodes_and_separate_chains():
    before = len(psutil.Process().children())
    kept = [Web3(PralineProvider(chain_id=5 + blocks % 2)) for blocks in range(30)]
    for blocks, w3 in enumerate(kept):
        w3.testing.mine(blocks)
    kept.append(Web3(PralineProvider(chain_id=5)))
    assert len(psutil.Process().children()) <= before + 6
    expected = [(5 + blocks % 2, blocks) for blocks in range(30)] + [(5, 0)]
    assert [(w3.eth.chain_id, w3.eth.block_number) for w3 in kept] == expected
