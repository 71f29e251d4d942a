"""What suites for `EthereumTesterProvider` rely on, in terms of the node's methods."""

from collections.abc import Callable, Mapping
from typing import Any, NoReturn

import rlp
from eth_account import Account
from eth_typing import ChecksumAddress
from hexbytes import HexBytes
from web3 import Web3

from . import _stacks
from ._chain import Chain
from ._failures import tester_error

WITH_SENDER = {"eth_call", "eth_estimateGas", "eth_sendTransaction", "eth_createAccessList"}
# `evm_mine` takes a count in eth-tester, and a timestamp elsewhere. This one is in the year 2001.
TIMESTAMP_MIN = 10**9
NONCE_IN_POOL = ("replacement transaction underpriced", "already known")


class Tester:
    """eth-tester's methods for accounts, snapshots, time and mining."""

    def __init__(self, chain: Callable[[], Chain]) -> None:
        self._chain = chain

    def __getattr__(self, name: str) -> NoReturn:
        raise AttributeError(f"`ethereum_tester` has no `{name}` here; praline_node.tester has all of eth-tester")

    def get_accounts(self) -> tuple[ChecksumAddress, ...]:
        return tuple(map(Web3.to_checksum_address, _accounts(self._chain())))

    def add_account(self, private_key: str, password: str | None = None) -> ChecksumAddress:
        """An account with a password is locked until `unlock_account`."""
        address = self._chain().call("personal_importRawKey", private_key, password or "")
        self._chain().added_accounts.append(address)
        if password is None:
            self.unlock_account(address, "")
        return Web3.to_checksum_address(address)

    def unlock_account(self, account: str, password: str, unlock_seconds: int | None = None) -> None:
        response = self._chain().request("personal_unlockAccount", [account, password, unlock_seconds or 0])
        if "error" in response:
            raise tester_error("ValidationError", response["error"]["message"])

    def lock_account(self, account: str) -> None:
        self._chain().call("personal_lockAccount", account)

    def take_snapshot(self) -> int:
        return int(self._chain().call("evm_snapshot"), 16)

    def revert_to_snapshot(self, snapshot_id: int | str) -> None:
        """Keeps the snapshot for further reverts, and removes the later ones."""
        chain = self._chain()
        snapshot_id = int(str(snapshot_id), 0)
        if not chain.call("evm_revert", chain.renewed.get(snapshot_id, snapshot_id)):
            message = f"there is no snapshot {snapshot_id}; a revert to an earlier one removes it"
            raise tester_error("SnapshotNotFound", message)
        chain.renewed[snapshot_id] = chain.call("evm_snapshot")

    def reset_to_genesis(self) -> None:
        self._chain().call("anvil_reset")

    def time_travel(self, to_timestamp: int) -> None:
        """Mines a block one second before that time, so that the next one can have it."""
        head = int(self._chain().call("eth_getBlockByNumber", "latest", False)["timestamp"], 16)
        if to_timestamp <= head:
            message = f"cannot travel back to {to_timestamp}: the newest block has the time {head}"
            raise tester_error("ValidationError", message)
        if to_timestamp - 1 > head:
            self._chain().call("evm_mine", to_timestamp - 1)
        self._chain().call("evm_setNextBlockTimestamp", to_timestamp)

    def mine_blocks(self, num_blocks: int = 1, coinbase: str | None = None) -> list[str]:
        """Returns the hashes of the new blocks, at most of the last thousand."""
        call = self._chain().call
        if coinbase is not None:
            usual = call("eth_coinbase")
            call("anvil_setCoinbase", coinbase)
            try:
                return self.mine_blocks(num_blocks)
            finally:
                call("anvil_setCoinbase", usual)
        call("anvil_mine", num_blocks)
        head = int(call("eth_blockNumber"), 16)
        numbers = range(head - num_blocks + 1, head + 1)[-1000:]
        return [call("eth_getBlockByNumber", hex(number), False)["hash"] for number in numbers]

    def mine_block(self, coinbase: str | None = None) -> str:
        return self.mine_blocks(1, coinbase)[0]

    def disable_auto_mine_transactions(self) -> None:
        """From now on, a transaction replaces a waiting one with the same nonce at any price."""
        self._chain().call("evm_setAutomine", False)
        self._chain().replaces_freely = True

    def enable_auto_mine_transactions(self) -> list[str]:
        """Also mines a block with the transactions that wait, and returns their hashes."""
        chain = self._chain()
        block = chain.call("eth_getBlockByHash", self.mine_block(), False)
        chain.call("evm_setAutomine", True)
        chain.replaces_freely = False
        return list(block["transactions"])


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
        case "eth_accounts", _ if chain.added_accounts:
            result = _accounts(chain)
        case "eth_estimateGas", [call] | [call, "latest" | None]:
            return _stacks.request(chain, method, [call, *_next_block(chain)])
        case "eth_sendTransaction" | "eth_sendRawTransaction", [transaction] if chain.replaces_freely:
            return _send_or_replace(chain, method, transaction)
        case _:
            return _stacks.request(chain, method, params)
    return {"jsonrpc": "2.0", "id": 0, "result": result}


def _accounts(chain: Chain) -> list[str]:
    places = {address: place for place, address in enumerate(chain.added_accounts)}
    return sorted(chain.call("eth_accounts"), key=lambda address: places.get(address, -1))


def _next_block(chain: Chain) -> list[object]:
    """web3.py estimates at `latest`. eth-tester uses that state, but the number and time of the next block."""
    if chain.call("txpool_status")["pending"] == "0x0":
        return ["pending"]
    block = chain.call("eth_getBlockByNumber", "pending", False)
    return ["latest", {}, {"number": block["number"], "time": block["timestamp"]}]


def _send_or_replace(chain: Chain, method: str, transaction: Any) -> dict[str, Any]:
    response = _stacks.request(chain, method, [transaction])
    # The node checks this last, so an invalid transaction displaces nothing.
    if response.get("error", {}).get("message") not in NONCE_IN_POOL:
        return response
    sender, nonce = _sender_and_nonce(transaction)
    for waiting in chain.call("txpool_contentFrom", sender).values():
        if replaced := waiting.get(str(nonce)):
            chain.call("anvil_dropTransaction", replaced["hash"])
    return _stacks.request(chain, method, [transaction])


def _sender_and_nonce(transaction: Any) -> tuple[str, int]:
    if isinstance(transaction, Mapping):
        return transaction["from"], int(str(transaction["nonce"]), 0)
    raw = bytes(HexBytes(transaction))
    # A typed transaction (EIP-2718) begins with its type and chain id. With blobs, it is the first item of a list.
    is_typed = raw[0] < 0x80
    fields = rlp.decode(raw[1:] if is_typed else raw)
    if isinstance(fields[0], list):
        fields = fields[0]
    return Account.recover_transaction(raw), int.from_bytes(fields[1 if is_typed else 0], "big")
