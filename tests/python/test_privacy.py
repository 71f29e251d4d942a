"""Only the holder of a provider's URL reaches its node, and the process list shows no secret."""

import json
import socket
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import urljoin, urlsplit

import psutil
import pytest
from praline_node import PralineError, PralineProvider
from web3 import Account, Web3

KEYS = ["0x" + byte * 32 for byte in ("12", "34")]
MNEMONIC = "myth like bonus scare over problem client lizard pioneer submit female collect"
PAGE = "https://page.example"


def status(url, **headers):
    parts = urlsplit(url)
    with closing(HTTPConnection(parts.netloc)) as connection:
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "eth_accounts"})
        connection.request("POST", parts.path, body, {"Content-Type": "application/json", **headers})
        return connection.getresponse().status


def command_line(provider):
    return " ".join(psutil.Process(provider._chain.node._process.pid).cmdline())


def test_only_the_secret_url_answers():
    with PralineProvider(chains=[901]) as provider, PralineProvider(nodes=1) as other, provider.branch() as branch:
        secret = urlsplit(provider.url).path
        for url in provider.url, branch.url, provider.chain(901).url:
            assert (status(url), status(url.replace(secret, "")), status(url, Origin=PAGE)) == (200, 404, 403)
        assert status(urljoin(provider.url, urlsplit(other.url).path)) == 404


def test_a_caller_may_open_the_node():
    with PralineProvider(allow_origin=PAGE) as provider:
        assert [status(url, Origin=PAGE) for url in (provider.url, urljoin(provider.url, "/"))] == [200, 404]
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with PralineProvider(port=port):
        url = f"http://127.0.0.1:{port}"
        assert [status(url, Origin=page) for page in ("http://localhost:3000", PAGE)] == [200, 403]


def test_the_process_list_has_no_secret(monkeypatch):
    with PralineProvider(account=[f"{key},7" for key in KEYS], nodes=1) as network:
        assert Web3(network).eth.accounts == [Account.from_key(key).address for key in KEYS]
        # A keyword still takes precedence over a variable.
        monkeypatch.setenv("PRALINE_SEED", "other")
        upstream = {"fork_url": network.url, "fork_header": "Key: hidden", "networks": {"base": network.url}}
        with PralineProvider(mnemonic=MNEMONIC, **upstream) as fork:
            assert Web3(fork).eth.accounts[0] == "0x90F8bf6A479f320ead074411a4B0e7944Ea8c9C1"
            assert Web3(fork).eth.get_balance(Account.from_key(KEYS[0]).address) == 7
            shown = command_line(network) + command_line(fork)
    assert [secret for secret in (*KEYS, MNEMONIC, "hidden", "/secret/") if secret in shown] == []


def test_two_mnemonics_are_refused():
    with pytest.raises(PralineError, match="`mnemonic` cannot be used with `seed`"):
        PralineProvider(mnemonic=MNEMONIC, seed="other")


def test_a_provider_owns_its_node_even_at_a_chosen_port(monkeypatch):
    monkeypatch.setenv("PRALINE_ACCOUNT", f"{KEYS[0]},7")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with PralineProvider(port=port, ipc=False) as provider, provider.branch() as branch:
        clients = provider, branch, Web3.HTTPProvider(provider.url)
        revealed = [KEYS[0] in json.dumps(client.make_request("cluster_devKeys", [])) for client in clients]
    assert revealed == [True, True, False]
