"""Collects the Solidity stack traces of a test's failed calls and transactions."""

from collections import deque
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from . import _call_trees
from ._errors import PralineError

if TYPE_CHECKING:
    from ._chain import Chain

SHOWN_MAX = 5
CALLS = {"eth_call", "eth_estimateGas", "eth_sendTransaction"}
SENDS = {"eth_sendTransaction", "eth_sendRawTransaction"}


class Stacks:
    def __init__(self) -> None:
        self._texts: deque[str] = deque(maxlen=SHOWN_MAX)
        # The transactions whose receipt the test has not read. They are examined only if it fails.
        self._unread: dict[str, Chain] = {}

    def notice(self, chain: "Chain", method: str, params: Any, response: dict[str, Any]) -> None:
        """Explains a failure at once, because the test may go on to change the chain."""
        result = response.get("result")
        if "error" in response and method in CALLS:
            self._explain(method, chain, params[:2], response["error"])
        elif result and method in SENDS:
            self._unread[result] = chain
        elif result and method == "eth_getTransactionReceipt":
            self.notice_receipt(chain, result)

    def notice_receipt(self, chain: "Chain", receipt: dict[str, Any]) -> None:
        sent = receipt["transactionHash"]
        if self._unread.pop(sent, None) and receipt.get("status") == "0x0":
            self._explain(f"transaction {sent}", chain, [sent], {})

    def text(self) -> str:
        while self._unread:
            sent = next(iter(self._unread))
            self._explain(f"transaction {sent}", self._unread.pop(sent), [sent], {})
        return "\n\n".join(self._texts)

    def _explain(self, title: str, chain: "Chain", params: Any, error: dict[str, Any]) -> None:
        # The test's own error matters more than one of its explanation.
        with suppress(PralineError, ConnectionError):
            trace = chain.call("debug_stackTrace", *params)
            # The second run lacks the call's state overrides, so it may fail in another way.
            data = error.get("data")
            if trace and (not isinstance(data, str) or data == trace["data"]):
                self._texts.append(f"{title} {trace['text']}")


# The collector of the running test.
current: Stacks | None = None


def request(chain: "Chain", method: str, params: Any) -> dict[str, Any]:
    """Sends a request, and shows its response to the running test's collector."""
    response = chain.request(method, params)
    if current is not None:
        current.notice(chain, method, params, response)
    if _call_trees.current:
        _call_trees.current.notice(chain, method, params, response)
    return response
