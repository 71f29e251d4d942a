import os

import pytest
from web3 import Web3

node = Web3(Web3.HTTPProvider(os.environ["RPC_URL"]))


@pytest.fixture
def w3():
    branch = node.manager.request_blocking("branch_create", [])
    yield Web3(Web3.HTTPProvider(branch["url"]))
    node.manager.request_blocking("branch_delete", [branch["name"]])
