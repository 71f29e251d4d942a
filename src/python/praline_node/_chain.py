"""A chain that lives as long as its object: the main chain of a node, a named chain, or a branch."""

import json
import os
import re
import weakref
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from itertools import count
from typing import Any
from urllib.parse import urljoin, urlsplit

from web3 import Web3

from . import _call_trees
from ._connection import Connections
from ._errors import PralineError
from ._node import Node, running

MAIN = "main"
NODES_BEFORE_SHARING = 4
# With no other keywords than these, a branch of an unused chain is as good as a node.
SHAREABLE = {"account", "accounts", "balance", "base_fee", "chain_id", "gas_limit", "hardfork", "mnemonic"}
READS = re.compile(r"eth_(?!send)|net_|web3_|debug_(?!set)|trace_|ots_|txpool_|branch_|\w+_list$")

_ids = count()
_unused: weakref.WeakValueDictionary[str, Chain] = weakref.WeakValueDictionary()


def new_chain(options: Mapping[str, Any]) -> Chain:
    """Starts a node, unless many run: pytest keeps the provider of each failed test, and hundreds stall a machine."""
    key = repr((options, os.getpid(), os.getcwd(), [item for item in os.environ.items() if "PRALINE_" in item[0]]))
    unused = _unused.get(key)
    if unused is None:
        if len(running) < NODES_BEFORE_SHARING or not options.keys() <= SHAREABLE:
            return Chain(Node(options))
        unused = _unused[key] = Chain(Node(options))
    return unused.branch()


class Chain:
    def __init__(
        self,
        node: Node,
        main: Chain | None = None,
        made: Mapping[str, Any] | None = None,
        name: str = MAIN,
        owner: Chain | None = None,
    ) -> None:
        """`made` is the result of `branch_create`. With an `owner`, whose end this chain shares, it has only a URL."""
        self.node, self.name = node, name
        # These references keep the node running, and a set of branches alive.
        self._main, self._owner = main, owner
        self.url = urljoin(node.url, urlsplit(made["url"]).path) if made else node.url
        self.is_branch: bool = owner.is_branch if owner else made is not None
        self._set: Mapping[str, str] = made.get("chains", {}) if made else {}
        self._named: weakref.WeakValueDictionary[str, Chain] = weakref.WeakValueDictionary()
        # The IPC socket serves only the main chain.
        self._connections = Connections(self.url, node.owner_secret, None if made else node.ipc)
        if owner:
            self.close: weakref.finalize[Any, Chain] = weakref.finalize(self, self._connections.close)
        else:
            self.close = weakref.finalize(self, _end, node, self._connections, main and main.named(name), made)
        # The snapshots that stand for those which a revert has used up.
        self.renewed: dict[int, str] = {}
        # The accounts of `add_account` in their order, and whether `disable_auto_mine_transactions` is in effect.
        self.added_accounts: list[str] = []
        self.replaces_freely = False
        # The newest entry of `cluster_failedCalls` that a traced test has seen.
        self.last_failure: object = None

    def branch(self, chains: bool | Sequence[str] = False) -> Chain:
        options = {"ttl": 0, "chains": chains} if chains else {"ttl": 0}
        branch = Chain(self.node, self._main or self, self.call("branch_create", options), self.name)
        branch.renewed = dict(self.renewed)
        branch.added_accounts, branch.replaces_freely = list(self.added_accounts), self.replaces_freely
        return branch

    def urls(self) -> Mapping[str, str]:
        """Returns the URLs of the node's chains by name. A branch has only those of its set."""
        if self._owner:
            return self._owner.urls()
        if self.is_branch:
            return self._set or {self.name: self.url}
        return {MAIN: self.url} | {chain["name"]: chain["url"] for chain in self.call("chain_list")}

    def named(self, name: str) -> Chain:
        if name == self.name:
            return self
        if self._owner:
            return self._owner.named(name)
        chain = self._named.get(name)
        if chain is None:
            urls = self.urls()
            if name not in urls:
                place = "this branch has" if self.is_branch else "there is"
                raise PralineError(f"{place} no chain `{name}`, only {', '.join(urls)}")
            chain = self._named[name] = Chain(self.node, self._main or self, {"url": urls[name]}, name, self)
        return chain

    def create(self, options: Mapping[str, object]) -> None:
        self._refuse_branch()
        self.call("chain_create", options)

    def delete(self, name: str) -> bool:
        self._refuse_branch()
        existed: bool = self.call("chain_delete", name)
        (self._main or self)._named.pop(name, None)
        return existed

    def _refuse_branch(self) -> None:
        """A chain that a branch creates or deletes would show in other tests and providers."""
        if self.is_branch:
            raise PralineError(
                "this provider is a branch, so it cannot create or delete chains; "
                "use a session's fixture, or `PralineProvider(chains=[])`"
            )

    @cached_property
    def first_account(self) -> str | None:
        return next(iter(self.call("eth_accounts")), None)

    def request(self, method: str, params: Any) -> dict[str, Any]:
        """Returns the response, which may be an error."""
        if not self.close.alive:
            raise ConnectionError("this provider is closed")
        if _call_trees.current:
            _call_trees.current.before(method)
        if not self.is_branch and not READS.match(method):
            self.node.writes += 1
        request: Any = {"jsonrpc": "2.0", "id": next(_ids), "method": method, "params": params or []}
        try:
            response: dict[str, Any] = json.loads(self._connections.exchange(Web3.to_json(request).encode()))
        except OSError as error:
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
        # A deleted chain has taken its branches with it.
        with suppress(ConnectionError, PralineError):
            main.call("branch_delete", branch["name"])
