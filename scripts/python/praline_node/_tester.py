"""What suites for `EthereumTesterProvider` rely on, in terms of the node's methods."""

import sys
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any

from eth_typing import ChecksumAddress
from web3 import Web3
from web3.exceptions import ContractCustomError, ContractLogicError

from ._chain import Chain
from ._errors import PralineError

WITH_SENDER = {"eth_call", "eth_estimateGas", "eth_sendTransaction", "eth_createAccessList"}
# `evm_mine` takes a count in eth-tester, and a timestamp elsewhere. This one is in the year 2001.
TIMESTAMP_MIN = 10**9
ERROR_STRING, PANIC, OFFCHAIN_LOOKUP = "0x08c379a0", "0x4e487b71", "0x556f1830"


class Tester:
    """eth-tester's methods for accounts, snapshots, time and mining."""

    def __init__(self, chain: Callable[[], Chain]) -> None:
        self._chain = chain

    def get_accounts(self) -> tuple[ChecksumAddress, ...]:
        return tuple(map(Web3.to_checksum_address, self._chain().call("eth_accounts")))

    def add_account(self, private_key: str) -> ChecksumAddress:
        address = self._chain().call("personal_importRawKey", private_key, "")
        self._chain().call("personal_unlockAccount", address, "", 0)
        return Web3.to_checksum_address(address)

    def take_snapshot(self) -> int:
        return int(self._chain().call("evm_snapshot"), 16)

    def revert_to_snapshot(self, snapshot_id: int | str) -> None:
        """Keeps the snapshot for further reverts, and removes the later ones."""
        chain = self._chain()
        snapshot_id = int(str(snapshot_id), 0)
        if not chain.call("evm_revert", chain.renewed.get(snapshot_id, snapshot_id)):
            raise PralineError(f"there is no snapshot {snapshot_id}; a revert to an earlier one removes it")
        chain.renewed[snapshot_id] = chain.call("evm_snapshot")

    def reset_to_genesis(self) -> None:
        self._chain().call("anvil_reset")

    def time_travel(self, to_timestamp: int) -> None:
        """Mines a block one second before that time, so that the next one can have it."""
        head = int(self._chain().call("eth_getBlockByNumber", "latest", False)["timestamp"], 16)
        if to_timestamp <= head:
            raise PralineError(f"cannot travel back to {to_timestamp}: the newest block has the time {head}")
        if to_timestamp - 1 > head:
            self._chain().call("evm_mine", to_timestamp - 1)
        self._chain().call("evm_setNextBlockTimestamp", to_timestamp)

    def mine_blocks(self, num_blocks: int = 1) -> list[str]:
        """Returns the hashes of the new blocks, at most of the last thousand."""
        call = self._chain().call
        call("anvil_mine", num_blocks)
        head = int(call("eth_blockNumber"), 16)
        numbers = range(head - num_blocks + 1, head + 1)[-1000:]
        return [call("eth_getBlockByNumber", hex(number), False)["hash"] for number in numbers]

    def mine_block(self) -> str:
        return self.mine_blocks()[0]

    def disable_auto_mine_transactions(self) -> None:
        self._chain().call("evm_setAutomine", False)

    def enable_auto_mine_transactions(self) -> None:
        """Also mines a block, with the transactions that wait."""
        self._chain().call("evm_mine")
        self._chain().call("evm_setAutomine", True)


def with_sender(chain: Chain, method: str, params: Any) -> Any:
    """A transaction or a call without a sender is from the first account."""
    if method in WITH_SENDER and params and isinstance(params[0], Mapping) and params[0].get("from") is None:
        return [{**params[0], "from": chain.first_account}, *params[1:]]
    return params


def request(chain: Chain, method: str, params: Any) -> dict[str, Any]:
    """Sends a request. Those of `w3.testing` have eth-tester's meaning."""
    tester = Tester(lambda: chain)
    result: object = True
    match method, params:
        case "evm_mine", [int(blocks)] if blocks < TIMESTAMP_MIN:
            result = tester.mine_blocks(blocks)
        case "evm_reset", _:
            return chain.request("anvil_reset", [])
        case "evm_revert", [int() | str() as snapshot]:
            tester.revert_to_snapshot(snapshot)
        case "testing_timeTravel", [int(timestamp)]:
            tester.time_travel(timestamp)
        case _:
            return chain.request(method, params)
    return {"jsonrpc": "2.0", "id": 0, "result": result}


def raise_transaction_failed(method: str, error: Mapping[str, Any]) -> None:
    """In a program that has imported eth-tester's `TransactionFailed`, web3.py's error for a revert is also that."""
    exceptions = sys.modules.get("eth_tester.exceptions")
    data = error.get("data", "0x")
    # Vyper and old Solidity fail by an invalid opcode.
    has_failed = error["code"] == 3 or error["message"].startswith("invalid opcode")
    if exceptions is None or method not in WITH_SENDER or not has_failed or data[:10] in (PANIC, OFFCHAIN_LOOKUP):
        return
    if len(data) >= 10 and data[:10] != ERROR_STRING:
        raise _both(ContractCustomError, exceptions.TransactionFailed)(data, data=data)
    raise _both(ContractLogicError, exceptions.TransactionFailed)(error["message"], data=data)


@cache
def _both(of_web3: type, of_tester: type) -> Any:
    return type(of_web3.__name__, (of_web3, of_tester), {"__module__": of_web3.__module__})
