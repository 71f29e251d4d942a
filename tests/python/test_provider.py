"""The providers: options, transports, errors."""

import asyncio
import json
import os
import tempfile
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import psutil
import pytest
from praline_node import AsyncPralineProvider, PralineError, PralineProvider
from web3 import AsyncWeb3, Web3

ONE, TWO = "0x" + "11" * 20, "0x" + "22" * 20


@pytest.fixture(params=[True, False], ids=["ipc", "http"])
def provider(request):
    with PralineProvider(ipc=request.param) as provider:
        yield provider


def test_keywords_are_flags():
    options = {"chain_id": 5, "no_mining": True, "optimism": False, "balance": None, "extra_data": b"\x01\x02"}
    with PralineProvider(**options, fund_accounts=[f"{ONE}:1", f"{TWO}:2"]) as provider:
        eth = Web3(provider).eth
        assert (eth.chain_id, eth.get_block(0)["extraData"]) == (5, b"\x01\x02")
        assert [eth.get_balance(account) // 10**18 for account in (ONE, TWO, eth.accounts[0])] == [1, 2, 10_000]
        eth.send_transaction({"to": ONE})
        assert eth.block_number == 0


@pytest.mark.parametrize("option", ["data_dir", "state"])
def test_a_closed_chain_continues(tmp_path, option):
    for blocks in 1, 2:
        with PralineProvider(**{option: tmp_path / "chain"}, config_out=tmp_path / "keys.json") as provider:
            Web3(provider).eth.send_transaction({"to": ONE})
            assert Web3(provider).eth.block_number == blocks
            assert json.loads((tmp_path / "keys.json").read_text())["nodes"][0]["rpc"] == provider.url


@pytest.mark.parametrize(
    ("options", "error", "text"),
    [
        ({"chainid": 1}, PralineError, "(?s)unexpected argument '--chainid'.*similar argument.*'--chain-id'$"),
        ({"chain_id": "x"}, PralineError, "cannot start: `--chain-id`: invalid value"),
        ({"genesis": {}}, TypeError, "`genesis` takes .* not dict"),
        ({"detach": True}, PralineError, "cannot `detach`"),
    ],
)
def test_bad_options(options, error, text):
    with pytest.raises(error, match=text):
        PralineProvider(**options)


def test_a_missing_binary(monkeypatch, tmp_path):
    monkeypatch.setenv("PRALINE_BINARY", str(tmp_path / "absent"))
    with pytest.raises(PralineError, match="cannot run .*absent"):
        PralineProvider()


def test_the_socket_is_used_unless_its_path_is_too_long(monkeypatch, tmp_path):
    def uses_tcp():
        with PralineProvider(nodes=1) as provider:
            assert Web3(provider).is_connected()
            ports = [connection.raddr.port for connection in psutil.Process().net_connections() if connection.raddr]
            return urlsplit(provider.url).port in ports

    assert not uses_tcp()
    (deep := tmp_path / ("long" * 25)).mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(deep))
    assert uses_tcp()


def test_the_url_serves_other_clients():
    with PralineProvider(nodes=3, rpc_endpoint="/rpc") as provider, provider.branch() as branch:
        Web3(branch).testing.mine(2)
        assert [Web3(Web3.HTTPProvider(chain.url)).eth.block_number for chain in (provider, branch)] == [0, 2]


def test_large_messages(provider):
    code = os.urandom(500_000)
    provider.make_request("anvil_setCode", [ONE, "0x00" + code.hex()])
    assert Web3(provider).eth.get_code(ONE)[1:] == code


def test_a_waiting_request_does_not_hold_up_other_threads(provider):
    w3 = Web3(provider)
    provider.ethereum_tester.disable_auto_mine_transactions()
    signed = provider.make_request("eth_signTransaction", [{"from": w3.eth.accounts[0], "to": ONE}])["result"]
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(provider.make_request, "eth_sendRawTransactionSync", [signed["raw"]])
        while not waiting.done():
            w3.testing.mine()
        assert waiting.result()["result"]["status"] == "0x1"


def test_a_connection_that_the_node_has_closed_is_replaced(tmp_path):
    (config := tmp_path / "config.toml").write_text("[server]\nidle_seconds = 1\n")
    with PralineProvider(config=config, ipc=False) as provider:
        w3 = Web3(provider)
        assert w3.eth.block_number == 0
        assert provider._chain._connections._idle[0][1].sock.recv(1) == b""
        w3.testing.mine()
        assert w3.eth.block_number == 1


@pytest.mark.skipif(not hasattr(Web3, "batch_requests"), reason="web3.py 6 has no batches")
def test_a_batch(provider):
    w3 = Web3(provider)
    with w3.batch_requests() as batch:
        batch.add(w3.eth.get_balance(ONE))
        batch.add(w3.eth.get_block(0))
        balance, block = batch.execute()
    assert (balance, block["number"]) == (0, 0)


def test_a_dead_node_is_an_error(provider):
    w3 = Web3(provider)
    assert w3.is_connected()
    provider._chain.node._process.kill()
    provider._chain.node._process.wait()
    with pytest.raises(ConnectionError, match="does not respond: exit code -9"):
        w3.eth.get_block(0)
    assert not w3.is_connected()


def test_a_branch_is_a_copy_and_is_deleted(provider):
    Web3(provider).testing.mine(1)
    with provider.branch() as branch:
        Web3(branch).testing.mine(2)
        assert [Web3(chain).eth.block_number for chain in (provider, branch, branch.branch())] == [1, 3, 3]
    assert branch.url not in [listed["url"] for listed in provider.make_request("branch_list", [])["result"]]
    with pytest.raises(ConnectionError, match="closed"):
        Web3(branch).eth.get_block(0)


@pytest.mark.parametrize("ipc", [True, False])
def test_the_asynchronous_provider_serves_several_loops(ipc):
    provider = AsyncPralineProvider(ipc=ipc, chain_id=7)

    async def send(chain):
        eth = AsyncWeb3(chain).eth
        await asyncio.gather(*(eth.send_transaction({"to": ONE, "value": value}) for value in range(10)))
        return await eth.chain_id, await eth.get_balance(ONE)

    async def send_on_a_branch_and_end():
        async with provider, await provider.branch() as branch:
            assert await send(branch) == (7, 90)
            assert await AsyncWeb3(provider).eth.get_balance(ONE) == 45
        assert not await provider.is_connected()

    assert asyncio.run(send(provider)) == (7, 45)
    asyncio.run(send_on_a_branch_and_end())
