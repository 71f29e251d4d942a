"""Collects the Solidity stack traces of a test's failed calls and transactions."""

from collections import deque
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from . import _call_trees
from ._errors import PralineError

if TYPE_CHECKING:
    from ._chain import Chain

# The limits on the failures that are shown, and on the successes that have caught one.
SHOWN_MAX = 5
CAUGHT_MAX = 2
CALLS = {"eth_call", "eth_estimateGas", "eth_sendTransaction"}
SENDS = {"eth_sendTransaction", "eth_sendRawTransaction"}
# The functions of Multicall3 that succeed even if one of their calls fails.
MULTICALLS = {"0x82ad56cb", "0x174dea71", "0xbce38bd7", "0x399542e9"}


class Stacks:
    def __init__(self) -> None:
        self._texts: deque[str] = deque(maxlen=SHOWN_MAX)
        self._caught: deque[str] = deque(maxlen=CAUGHT_MAX)
        self._hint: str | None = None
        # These may hide a failure, and are examined only if the test fails.
        self._batches: deque[tuple[Chain, Any]] = deque(maxlen=SHOWN_MAX)
        self._unexplained: dict[str, Chain] = {}

    def notice(self, chain: Chain, method: str, params: Any, response: dict[str, Any]) -> None:
        """Explains a failure at once, because the test may go on to change the chain."""
        result = response.get("result")
        if "error" in response and method in CALLS:
            self._explain(method, chain, params[:2], response["error"])
        elif method == "eth_call" and str(params[0].get("data") or params[0].get("input"))[:10] in MULTICALLS:
            self._batches.append((chain, params[:2]))
        elif result and method in SENDS:
            self._unexplained[result] = chain
            # Running them again would no longer give the same result.
            self._batches.clear()
        elif result and method == "eth_getTransactionReceipt":
            self.notice_receipt(chain, result)

    def notice_receipt(self, chain: Chain, receipt: dict[str, Any]) -> None:
        sent = receipt["transactionHash"]
        if receipt.get("status") == "0x0" and self._unexplained.pop(sent, None):
            self._explain(f"transaction {sent}", chain, [sent], {})

    def text(self) -> str:
        while self._unexplained:
            sent = next(iter(self._unexplained))
            self._explain(f"transaction {sent}", self._unexplained.pop(sent), [sent], {})
        while self._batches:
            self._explain("eth_call", *self._batches.popleft(), {})
        hints = [self._hint] if self._hint else []
        return "\n\n".join([*self._caught, *self._texts, *hints])

    def _explain(self, title: str, chain: Chain, params: Any, error: dict[str, Any]) -> None:
        # The test's own error matters more than one of its explanation.
        with suppress(PralineError, ConnectionError):
            trace = chain.call("debug_stackTrace", *[*params, None][:2], {"items": True, "caught": True})
            # The second run lacks the call's state overrides, so it may fail in another way.
            data = error.get("data")
            if trace and (not isinstance(data, str) or data == trace["data"]):
                has_only_caught = trace["kind"] == "failedItems" and not trace["causedBy"]
                texts = self._caught if has_only_caught else self._texts
                texts.append(f"{title} {trace.get('explanation', trace['text'])}")
                self._hint = trace.get("hint", self._hint)


# The collector of the running test.
current: Stacks | None = None


def request(chain: Chain, method: str, params: Any) -> dict[str, Any]:
    """Sends a request, and shows its response to the running test's collector."""
    response = chain.request(method, params)
    if current is not None:
        current.notice(chain, method, params, response)
    if _call_trees.current:
        _call_trees.current.notice(chain, method, params, response)
    return response
