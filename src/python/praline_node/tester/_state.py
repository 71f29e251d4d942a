"""The state after a block, as eth-tester reads it from py-evm: accounts, calls and gas estimates."""

import re
from collections.abc import Mapping
from functools import cached_property
from types import SimpleNamespace
from typing import Any, NoReturn

from eth import exceptions
from eth.constants import BLANK_ROOT_HASH
from eth.validation import validate_uint256
from eth_utils.conversions import to_hex
from eth_utils.exceptions import ValidationError
from eth_utils.hexadecimal import decode_hex

from .. import _stacks
from .._chain import Chain
from .._errors import PralineError
from .._failures import HALTS, REJECTED, REVERTED, halt_of
from ._genesis import camel_case

# The node's estimates are less than this share above the least gas that is enough.
ESTIMATE_ERROR = 0.02


class PartOfPyEvm:
    """Stands in for an object of py-evm, but has only the attributes that eth-tester uses."""

    def __getattr__(self, name: str) -> NoReturn:
        raise AttributeError(f"`{name}` is an internal of py-evm, which praline_node.tester replaces with a node")


class State(PartOfPyEvm):
    def __init__(self, branch: Chain, original: Any, header: Any, block: str) -> None:
        """`block` names the state for the node, and `header` is the block in which calls run."""
        self._branch, self._original, self.header, self._block = branch, original, header, block
        self._numbers: dict[tuple[str, bytes], int] = {}

    @cached_property
    def _scratch(self) -> Any:
        """An empty state of py-evm, which checks transactions but executes none."""
        return self._original.get_vm(self.header.copy(state_root=BLANK_ROOT_HASH)).state

    @property
    def base_fee(self) -> int:
        return int(self._scratch.base_fee)

    @property
    def blob_base_fee(self) -> int:
        return int(self._scratch.blob_base_fee)

    @property
    def gas_limit(self) -> int:
        return int(self.header.gas_limit)

    def get_nonce(self, address: bytes) -> int:
        return self._number("eth_getTransactionCount", address)

    def get_balance(self, address: bytes) -> int:
        return self._number("eth_getBalance", address)

    def _number(self, method: str, address: bytes) -> int:
        if (method, address) not in self._numbers:
            self._numbers[method, address] = int(self._branch.call(method, to_hex(address), self._block), 16)
        return self._numbers[method, address]

    def get_code(self, address: bytes) -> bytes:
        return decode_hex(self._branch.call("eth_getCode", to_hex(address), self._block))

    def get_storage(self, address: bytes, slot: int) -> int:
        return int(self._branch.call("eth_getStorageAt", to_hex(address), hex(slot), self._block), 16)

    def snapshot(self) -> None:
        """eth-tester surrounds a call with a snapshot and a revert. The node's calls change nothing."""

    def revert(self, _snapshot: None) -> None:
        pass

    def validate_transaction(self, transaction: Any) -> None:
        """Raises py-evm's own errors for nonces, fees and funds, because suites match their texts."""
        sender, gas_left = transaction.sender, transaction.gas - transaction.intrinsic_gas
        # This would also verify every signature, which the node does faster.
        if gas_left < 0:
            transaction.validate()
        self._scratch.set_nonce(sender, self.get_nonce(sender))
        self._scratch.set_balance(sender, self.get_balance(sender))
        self._scratch.validate_transaction(transaction)
        validate_uint256(gas_left, title="Message.gas")

    def apply_transaction(self, transaction: Any) -> SimpleNamespace:
        """Runs a call."""
        self.validate_transaction(transaction)
        response = _stacks.request(self._branch, "eth_call", [_call_json(transaction), self._block])
        return _computation(_failure(response), decode_hex(response.get("result", "")))


class EstimateState(State):
    """Answers py-evm's binary search for one transaction's gas, mostly from a single estimate of the node."""

    _estimate: dict[str, Any] | None = None

    def apply_transaction(self, transaction: Any) -> SimpleNamespace:
        # The search begins with the least gas and then tries the most, which decides whether the sender can pay.
        if self._estimate is None or transaction.gas == self.gas_limit:
            self.validate_transaction(transaction)
        if self._estimate is None:
            self._estimate = _stacks.request(self._branch, "eth_estimateGas", self._params(transaction, self.gas_limit))
        if "error" in self._estimate:
            # This sender may be unable to pay for the most gas, which py-evm has yet to find.
            is_last_try = transaction.gas == self.gas_limit
            return _computation(_failure(self._estimate) if is_last_try else exceptions.OutOfGas())
        enough = int(self._estimate["result"], 16)
        if enough * (1 - ESTIMATE_ERROR) < transaction.gas < enough:
            succeeds = "result" in self._branch.request("eth_estimateGas", self._params(transaction, transaction.gas))
        else:
            succeeds = transaction.gas >= enough
        return _computation(None if succeeds else exceptions.OutOfGas())

    def _params(self, transaction: Any, gas: int) -> list[object]:
        block = {"number": hex(self.header.block_number), "time": hex(self.header.timestamp)}
        if hasattr(self.header, "base_fee_per_gas"):
            block["baseFeePerGas"] = hex(self.header.base_fee_per_gas)
        return [{**_call_json(transaction), "gas": hex(gas)}, self._block, {}, block]


def _call_json(transaction: Any) -> dict[str, object]:
    # A signed transaction with a type wraps its fields.
    fields = getattr(transaction, "_inner", transaction).as_dict()
    plain = fields.keys() & {"gas", "gas_price", "max_fee_per_gas", "max_priority_fee_per_gas", "value", "data"}
    call = fields_json({"from": transaction.sender, **{name: getattr(transaction, name) for name in plain}})
    if transaction.to:
        call["to"] = to_hex(transaction.to)
    if accesses := fields.get("access_list"):
        call["accessList"] = [
            {"address": to_hex(address), "storageKeys": [f"{slot:#066x}" for slot in slots]}
            for address, slots in accesses
        ]
    if "authorization_list" in fields:
        call["authorizationList"] = [fields_json(entry.as_dict()) for entry in transaction.authorization_list]
    return call


def fields_json(fields: Mapping[str, int | bytes]) -> dict[str, object]:
    return {camel_case(name): to_hex(value) for name, value in fields.items()}


def _computation(error: Exception | None, output: bytes = b"") -> SimpleNamespace:
    return SimpleNamespace(is_error=error is not None, error=error, _error=error, output=output)


def _failure(response: Mapping[str, Any]) -> Exception | None:
    """Returns py-evm's exception for a failed execution. Any other error of the node is raised."""
    error = response.get("error")
    if error is None:
        return None
    failure: Exception
    if error["code"] == REVERTED:
        failure = exceptions.Revert(decode_hex(error.get("data", "")))
    elif halt := halt_of(error):
        failure = getattr(exceptions, HALTS[halt])(_halt_message(error["message"]))
    else:
        raise refusal(error)
    return failure


def _halt_message(message: str) -> str:
    """Begins as py-evm's message does, because suites match that part."""
    if opcode := re.match(r"invalid opcode: (?:INVALID|opcode (0x\w+))", message):
        return f"Invalid opcode {opcode[1] or '0xfe'}"
    if message.startswith("gas required"):
        return f"Out of gas: {message}"
    return message.title() if message.startswith("invalid jump") else message[0].upper() + message[1:]


def refusal(error: Mapping[str, Any]) -> Exception:
    return (ValidationError if error["code"] in REJECTED else PralineError)(error["message"])
