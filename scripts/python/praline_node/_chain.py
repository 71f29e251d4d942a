"""A chain that lives as long as its object: the main chain of a node, or a branch."""

import json
import os
import weakref
from collections.abc import Mapping
from contextlib import suppress
from functools import cached_property
from http.client import HTTPException
from itertools import count
from typing import Any
from urllib.parse import urljoin, urlsplit

from web3 import Web3

from ._connection import Connections
from ._errors import PralineError
from ._node import Node, running

NODES_BEFORE_SHARING = 4
# With no other keywords than these, a branch of an unused chain is as good as a node.
SHAREABLE = {"account", "accounts", "balance", "base_fee", "chain_id", "gas_limit", "hardfork", "mnemonic"}

_ids = count()
_unused: "weakref.WeakValueDictionary[str, Chain]" = weakref.WeakValueDictionary()


def new_chain(options: Mapping[str, Any]) -> "Chain":
    """Starts a node, unless many run: pytest keeps the provider of each failed test, and hundreds stall a machine."""
    key = repr((options, os.getpid(), os.getcwd(), [item for item in os.environ.items() if "PRALINE_" in item[0]]))
    unused = _unused.get(key)
    if unused is None:
        if len(running) < NODES_BEFORE_SHARING or not options.keys() <= SHAREABLE:
            return Chain(Node(options))
        unused = _unused[key] = Chain(Node(options))
    return unused.branch()


class Chain:
    def __init__(self, node: Node, main: "Chain | None" = None, branch: Mapping[str, str] | None = None) -> None:
        self.node = node
        # This reference keeps the node running for its branches.
        self._main = main
        self.url = urljoin(node.url, urlsplit(branch["url"]).path) if branch else node.url
        # The IPC socket serves only the main chain.
        self._connections = Connections(self.url, None if branch else node.ipc)
        self.close = weakref.finalize(self, _end, node, self._connections, main, branch)
        # The snapshots that stand for those which a revert has used up.
        self.renewed: dict[int, str] = {}

    def branch(self) -> "Chain":
        branch = Chain(self.node, self._main or self, self.call("branch_create", {"ttl": 0}))
        branch.renewed = dict(self.renewed)
        return branch

    @cached_property
    def first_account(self) -> str | None:
        return next(iter(self.call("eth_accounts")), None)

    def request(self, method: str, params: Any) -> dict[str, Any]:
        """Returns the response, which may be an error."""
        if not self.close.alive:
            raise ConnectionError("this provider is closed")
        request: Any = {"jsonrpc": "2.0", "id": next(_ids), "method": method, "params": params or []}
        try:
            response: dict[str, Any] = json.loads(self._connections.exchange(Web3.to_json(request).encode()))
        except (OSError, HTTPException) as error:
            raise ConnectionError(f"praline does not respond: {self.node.last_words() or error}") from error
        return response

    def call(self, method: str, *params: object) -> Any:
        """Returns the result, or raises the error."""
        response = self.request(method, params)
        if "error" in response:
            raise PralineError(f"{method}: {response['error']['message']}")
        return response["result"]


def _end(node: Node, connections: Connections, main: Chain | None, branch: Mapping[str, str] | None) -> None:
    connections.close()
    if main is None or branch is None:
        node.stop()
    elif node in running:
        with suppress(ConnectionError):
            main.call("branch_delete", branch["name"])
