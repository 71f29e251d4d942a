"""Recognizes failed executions, and makes exceptions that a suite for eth-tester can catch."""

import sys
from collections.abc import Mapping
from functools import cache
from typing import Any, cast

import web3.exceptions
from web3._utils.method_formatters import get_error_formatters
from web3.exceptions import ContractLogicError, OffchainLookup
from web3.types import RPCEndpoint

from ._errors import PralineError

REVERTED = 3
REJECTED = (-32000, -32003, -32602)
# How the node's messages for a halted execution begin, with the names of py-evm's exceptions.
HALTS = {
    "out of gas": "OutOfGas",
    "gas required exceeds allowance": "OutOfGas",
    "max code size exceeded": "OutOfGas",
    "invalid opcode": "InvalidInstruction",
    "invalid jump destination": "InvalidJumpDestination",
    "invalid code": "ReservedBytesInCode",
    "stack underflow": "InsufficientStack",
    "stack limit reached": "FullStack",
    "return data out of bounds": "OutOfBoundsRead",
    "contract address collision": "ContractCreationCollision",
    "precompile failed": "VMError",
}


def halt_of(error: Mapping[str, Any]) -> str | None:
    return next(filter(error["message"].startswith, HALTS), None)


def raise_transaction_failed(response: Mapping[str, Any]) -> None:
    """In a program that has imported eth-tester, web3.py's error for a failed execution is a `TransactionFailed`."""
    error = response["error"]
    if "eth_tester.exceptions" not in sys.modules or not (error["code"] == REVERTED or halt_of(error)):
        return
    data = error.get("data", "0x")
    original: Exception
    try:
        get_error_formatters(RPCEndpoint("eth_call"))(cast(Any, {"error": {**error, "data": data}}))
    except OffchainLookup:
        return
    except ContractLogicError as raised:
        original = raised
    else:
        # Vyper and old Solidity fail by an invalid opcode.
        is_revert = halt_of(error) == "invalid opcode"
        original = ContractLogicError(error["message"], data=data) if is_revert else _rpc_error(response)
    raise _also_of_eth_tester("TransactionFailed", original)


def _rpc_error(response: Mapping[str, Any]) -> Exception:
    # web3.py 6 has no class for errors of the node.
    if not hasattr(web3.exceptions, "Web3RPCError"):
        return ValueError(response["error"])
    return web3.exceptions.Web3RPCError(repr(response["error"]), cast(Any, response))


def tester_error(name: str, message: str) -> Exception:
    return _also_of_eth_tester(name, PralineError(message))


def _also_of_eth_tester(name: str, error: Exception) -> Exception:
    """Returns a copy that is also eth-tester's exception of that name, if the program has imported eth-tester."""
    exceptions = sys.modules.get("eth_tester.exceptions")
    if exceptions is None:
        return error
    own: type = type(error)
    both = _both(own, getattr(exceptions, name))
    copy = both.__new__(both, *error.args)
    vars(copy).update(vars(error))
    return copy


@cache
def _both(own: type, of_tester: type) -> type[Exception]:
    # eth-tester's errors show only their message, while web3.py's add the revert data.
    members = {"__module__": own.__module__, "__str__": lambda error: str(getattr(error, "message", error.args[0]))}
    return type(own.__name__, (own, of_tester), members)
