"""Notes what the running test executes, and fetches the call trees that explain its failure."""

import re
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from ._errors import PralineError

if TYPE_CHECKING:
    from ._chain import Chain

SHOWN_MAX = 5
REVERTED = 3
REWINDS = re.compile("_(revert|reset|rollback|reorg|setHead|loadState)|chain_delete")
READS = re.compile("eth_(?!send)|net_|web3_|debug_|txpool_|branch_|evm_snapshot|cluster_failedCalls")


@dataclass
class Execution:
    chain: Chain
    title: str
    subject: Any
    # This is unknown until a transaction's receipt is read.
    has_failed: bool | None = None
    block: Any = None
    overrides: dict[str, Any] = field(default_factory=dict)
    tree: str = ""


class CallTrees:
    def __init__(self, width: int) -> None:
        self._width = width
        self._executions: list[Execution] = []
        self._last_call: list[Execution] = []

    def before(self, method: str) -> None:
        """Fetches the trees that a request is about to destroy."""
        if REWINDS.search(method):
            self.text()
        elif not READS.match(method):
            # A successful call is traced by running it again, which needs an unchanged chain.
            self._last_call = []

    def notice(self, chain: Chain, method: str, params: Any, response: dict[str, Any]) -> None:
        if method.startswith("eth_send") and (sent := _sent_hash(chain, params, response)):
            self._executions.append(Execution(chain, f"transaction {sent}", sent))
        elif "error" in response:
            # A request can fail without executing, and the node's newest failure is then an old one.
            for newest in chain.request("cluster_failedCalls", []).get("result", [])[:1]:
                if newest["method"] == method and newest != chain.last_failure:
                    self._executions.append(Execution(chain, method, newest.get("id"), True))
                chain.last_failure = newest
        elif method == "eth_call":
            call, block, state, header = [*params, None, None, None][:4]
            overrides = {"stateOverrides": state, "blockOverrides": header}
            self._last_call = [Execution(chain, method, call, False, block, overrides)]

    def text(self) -> str:
        """The executions keep their trees, so a later call works without their chain."""
        for it in self._executions:
            with suppress(PralineError, ConnectionError):
                if it.has_failed is None and (receipt := it.chain.call("eth_getTransactionReceipt", it.subject)):
                    it.has_failed = receipt.get("status") == "0x0"
        failed = [it for it in self._executions if it.has_failed]
        last = [it for it in self._executions if it.has_failed is False][-1:] + self._last_call
        # Clients repeat a failed request, so equal trees are shown once.
        parts: dict[str, str] = {}
        for it in failed[-SHOWN_MAX:] or last:
            it.tree = it.tree or self._fetch(it)
            parts.setdefault(it.tree, f"{'Failed' if failed else 'Last'} {it.title}:\n{it.tree}")
        hidden = len(failed) - SHOWN_MAX
        note = f"Earlier failures that are not shown: {hidden}\n\n" if hidden > 0 else ""
        return note + "\n\n".join(parts.values())

    def _fetch(self, it: Execution) -> str:
        if it.subject is None:
            return "No call tree: the node has not kept this failure."
        try:
            tree = it.chain.call("debug_callTree", it.subject, it.block, {**it.overrides, "width": self._width})
        except (PralineError, ConnectionError) as error:
            # The test's own error matters more than one of its explanation.
            return f"No call tree: {error}"
        return str(tree["text"]).rstrip()


def _sent_hash(chain: Chain, params: Any, response: dict[str, Any]) -> Any:
    result = response.get("result")
    if response.get("error", {}).get("code") == REVERTED and (not isinstance(params[0], dict) or "gas" in params[0]):
        # Nothing was estimated, so this is Hardhat's error for the transaction that it has just mined.
        return next(reversed(chain.call("eth_getBlockByNumber", "latest", False)["transactions"]), None)
    return result.get("transactionHash") if isinstance(result, dict) else result


# The collector of the running test, with `--praline-trace`.
current: CallTrees | None = None
