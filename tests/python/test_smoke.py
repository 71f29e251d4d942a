"""What the release workflow tries on each system. It needs only the wheel and pytest."""

import socket
import subprocess
import sys
from urllib.parse import urlsplit

from praline_node import PralineProvider
from web3 import Web3


def test_a_transfer_on_a_node_and_on_a_branch(praline_w3):
    with PralineProvider() as provider:
        for w3 in Web3(provider), praline_w3:
            w3.eth.send_transaction({"to": w3.eth.accounts[1], "value": 7})
            assert w3.eth.get_balance(w3.eth.accounts[1]) == 10**24 + 7


def test_the_node_of_a_killed_program_closes_its_connections():
    program = "import praline_node; provider = praline_node.PralineProvider(); print(provider.url, flush=True); input()"
    with subprocess.Popen([sys.executable, "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        url = urlsplit(child.stdout.readline().decode().strip())
        # The node would close an idle connection only after two minutes.
        with socket.create_connection((url.hostname, url.port), timeout=60) as client:
            child.kill()
            try:
                rest = client.recv(1)
            except ConnectionResetError:
                rest = b""
            assert rest == b""
