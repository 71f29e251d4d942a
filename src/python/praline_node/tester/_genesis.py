"""Makes the chain of a backend: a branch of a shared node, with the genesis block that eth-tester has built."""

import json
import os
from collections.abc import Mapping
from functools import lru_cache
from typing import Any

from eth_utils.conversions import to_hex

from .._chain import Chain
from .._errors import PralineError
from .._node import Node

# eth-tester decides when to mine and holds the keys.
OPTIONS = {"no_mining": True, "order": "fifo", "accounts": 0, "no_create2": True, "any_chain_id": True}
# Other variables, such as PRALINE_FORK_URL, would make the chain differ from eth-tester's.
MEASURES = ("COVERAGE", "COVERAGE_INCLUDE", "EXCLUDE", "SKIP_UNDECIDED", "GAS_REPORT")
VARIABLES = ("ARTIFACTS", "NO_ARTIFACTS", *MEASURES, "LOG_FILE")
IDLE_NODES_MAX = 4
# The fields of a header whose names in JSON are not py-evm's in camel case.
HEADER_NAMES = {
    "uncles_hash": "sha3Uncles",
    "coinbase": "miner",
    "transaction_root": "transactionsRoot",
    "receipt_root": "receiptsRoot",
    "bloom": "logsBloom",
    "block_number": "number",
}


def new_branch(original: Any, state: Mapping[bytes, Mapping[str, Any]]) -> Chain:
    """`original` is py-evm's chain at its genesis block, and `state` has the accounts of that block."""
    hardfork, *later = (vm.fork for _, vm in original.vm_configuration)
    if later:
        raise PralineError(f"`vm_configuration` may name one hardfork, but it also has {', '.join(later)}")
    header = original.get_canonical_head()
    branch = _shared_node(hardfork, original.chain_id, os.getpid(), os.getcwd()).branch()
    dump = {
        "accounts": {to_hex(address): _account_json(account) for address, account in state.items()},
        "blocks": [{"header": _header_json(header)}],
    }
    branch.call("anvil_loadState", to_hex(text=json.dumps(dump)))
    return branch


@lru_cache(IDLE_NODES_MAX)
def _shared_node(hardfork: str, chain_id: int, _process: int, _project: str) -> Chain:
    return Chain(Node({**OPTIONS, "hardfork": hardfork, "chain_id": chain_id}, inherited=VARIABLES))


def _account_json(account: Mapping[str, Any]) -> dict[str, object]:
    storage = {hex(slot): hex(value) for slot, value in account["storage"].items()}
    return {"storage": storage, **{name: to_hex(account[name]) for name in ("nonce", "balance", "code")}}


def _header_json(header: Any) -> dict[str, str]:
    fields = {**header.as_dict(), "bloom": header.bloom.to_bytes(256, "big")}
    return {HEADER_NAMES.get(name) or camel_case(name): to_hex(value) for name, value in fields.items()}


def camel_case(name: str) -> str:
    first, *rest = name.split("_")
    return first + "".join(map(str.title, rest))
