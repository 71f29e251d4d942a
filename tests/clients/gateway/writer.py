"""Makes one write for each address on its input, with the default retries of web3.py.

writer.py URL KIND SENDER, where KIND is `cheat`, `mine` or `payment`.
"""

import sys

from requests import RequestException
from web3 import HTTPProvider, Web3
from web3.exceptions import Web3Exception

url, kind, sender = sys.argv[1:]
w3 = Web3(HTTPProvider(url))
WRITES = {
    "cheat": lambda to: w3.manager.request_blocking("anvil_addBalance", [to, "0x1"]),
    "mine": lambda _: w3.manager.request_blocking("evm_mine", []),
    "payment": lambda to: w3.eth.send_transaction({"from": Web3.to_checksum_address(sender), "to": to, "value": 1}),
}

for line in sys.stdin:
    try:
        WRITES[kind](Web3.to_checksum_address(line.strip()))
        print("done")
    except (RequestException, Web3Exception) as error:
        print("failed", repr(error))
