"""Makes the calls of `withViem` in test.mjs with web3.py. The arguments are a URL and the artifact of Till."""

import json
import sys
from pathlib import Path

from web3 import Web3
from web3.exceptions import ContractLogicError

w3 = Web3(Web3.HTTPProvider(sys.argv[1]))
w3.eth.default_account = w3.eth.accounts[0]
artifact = json.loads(Path(sys.argv[2]).read_text())
creation = w3.eth.contract(abi=artifact["abi"], bytecode=artifact["bytecode"]).constructor().transact()
till = w3.eth.contract(w3.eth.wait_for_transaction_receipt(creation).contractAddress, abi=artifact["abi"])
for amount in (4, 6):
    till.functions.add(amount).transact()
print(till.functions.half().call())
try:
    till.functions.add(101).transact()
except ContractLogicError as error:
    print(error.message)
