"""The providers for web3.py."""

import asyncio
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, cast

from web3.providers.async_base import AsyncJSONBaseProvider
from web3.providers.base import JSONBaseProvider
from web3.types import RPCEndpoint, RPCResponse

from . import _call_trees, _failures, _tester
from ._chain import Chain, new_chain
from ._types import ChainOptions, ChainSummary, RefreshReport

if TYPE_CHECKING:
    from typing import Never, Self, Unpack

# The keywords of `create_chain` with other names in `chain_create`. The node refuses unknown ones.
KEYS = {"source": "from", "chain_id": "chainId", "block_time": "blockTime"}


class _OnChain:
    # The provider of a named chain follows the one that made it, which the plugin moves to each test's branch.
    _leader: _OnChain | None = None
    # For the plugin's providers, this function chooses the chain of each request.
    _choose: Callable[[], Chain] | None = None

    def __init__(self, *unexpected: Never, **options: Any) -> None:
        """Starts a node. The keywords are the flags of `praline`, such as `chain_id=5` and `no_mining=True`."""
        if unexpected:
            raise TypeError(
                f"{type(self).__name__} takes only keywords; to pass an `EthereumTester` or a backend, "
                "use the classes of praline_node.tester"
            )
        super().__init__()
        self._own = new_chain(options)

    @classmethod
    def _on(cls, chain: Chain, choose: Callable[[], Chain] | None = None) -> Self:
        provider = cls.__new__(cls)
        super(_OnChain, provider).__init__()
        provider._own = chain
        provider._choose = choose
        return provider

    @property
    def _chain(self) -> Chain:
        if self._leader:
            self._own = self._leader._chain.named(self._own.name)
        return self._choose() if self._choose else self._own

    def chain(self, name: str | int) -> Self:
        """Returns a provider for a named chain, or for `main`, that ends with this one. A branch has only its set."""
        provider = self._on(self._chain.named(str(name)))
        provider._leader = self._leader or self
        return provider

    def _create_chain(self, name: str, options: ChainOptions) -> Self:
        wanted = {KEYS.get(key, key): value for key, value in options.items()}
        if fork := {key: wanted.pop(key) for key in ("network", "block") if key in wanted}:
            wanted["fork"] = fork
        self._chain.create({**wanted, "name": name})
        return self.chain(name)

    def _refresh_fork(self, block: int | None, dry_run: bool) -> RefreshReport:
        forking = {} if block is None else {"blockNumber": block}
        options = {"forking": forking, "keepChanges": True, "dryRun": dry_run}
        return cast(RefreshReport, self._chain.call("anvil_reset", options))

    def _close(self) -> None:
        if not self._leader:
            if _call_trees.current:
                # This saves the trees, in case the test fails later.
                _call_trees.current.text()
            self._chain.close()

    @property
    def url(self) -> str:
        """The chain's secret URL, for other clients and for a browser. With `ws` for `http`, it serves WebSocket."""
        return self._chain.url

    @property
    def ethereum_tester(self) -> _tester.Tester:
        """eth-tester's methods for accounts, snapshots, time and mining."""
        return _tester.Tester(lambda: self._chain)

    def __str__(self) -> str:
        return f"<{type(self).__name__} {self.url}>"

    def _request(self, method: str, params: Any) -> RPCResponse:
        chain = self._chain
        params = _tester.with_sender(chain, method, params)
        response = _tester.request(chain, method, params)
        if "error" in response and method in _tester.WITH_SENDER:
            _failures.raise_transaction_failed(response)
        return cast(RPCResponse, response)


class PralineProvider(_OnChain, JSONBaseProvider):
    """A chain of its own for a `Web3`. It ends with `close()`, a `with` block, its last reference, or the program."""

    def make_request(self, method: RPCEndpoint, params: Any) -> RPCResponse:
        return self._request(method, params)

    def make_batch_request(self, requests: list[tuple[RPCEndpoint, Any]]) -> list[RPCResponse]:
        return [self._request(*request) for request in requests]

    def branch(self, *, chains: bool | Sequence[str] = False) -> Self:
        """Returns a provider for a copy of this chain, in the same node. `chains` also copies those, or all."""
        return self._on(self._chain.branch(chains))

    def create_chain(self, name: str, **options: Unpack[ChainOptions]) -> Self:
        """Creates a named chain, and returns its provider. The same call again gives the same chain."""
        return self._create_chain(name, options)

    def list_chains(self) -> list[ChainSummary]:
        """Returns the node's named chains."""
        return list(self._chain.call("chain_list"))

    def delete_chain(self, name: str) -> bool:
        """Deletes a named chain with its branches, and returns whether it existed."""
        return self._chain.delete(name)

    def increase_time(self, seconds: int, names: Sequence[str] | None = None) -> list[str]:
        """Moves the clocks of these chains, or of all, and returns their names. A branch moves those of its set."""
        return list(self._chain.call("chain_increaseTime", seconds, names))

    def refresh_fork(self, block: int | None = None, *, dry_run: bool = False) -> RefreshReport:
        """Moves a fork to a newer block of its network. Its changes stay, but its own blocks are gone."""
        return self._refresh_fork(block, dry_run)

    def close(self) -> None:
        """Stops the node, or deletes the branch."""
        self._close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncPralineProvider(_OnChain, AsyncJSONBaseProvider):
    """`PralineProvider` for an `AsyncWeb3`. Requests wait in threads, so it is bound to no event loop."""

    async def make_request(self, method: RPCEndpoint, params: Any) -> RPCResponse:
        return await asyncio.to_thread(self._request, method, params)

    async def make_batch_request(self, requests: list[tuple[RPCEndpoint, Any]]) -> list[RPCResponse]:
        return [await self.make_request(*request) for request in requests]

    async def branch(self, *, chains: bool | Sequence[str] = False) -> Self:
        """Returns a provider for a copy of this chain, in the same node. `chains` also copies those, or all."""
        return self._on(await asyncio.to_thread(self._chain.branch, chains))

    async def create_chain(self, name: str, **options: Unpack[ChainOptions]) -> Self:
        """Creates a named chain, and returns its provider. The same call again gives the same chain."""
        return await asyncio.to_thread(self._create_chain, name, options)

    async def list_chains(self) -> list[ChainSummary]:
        """Returns the node's named chains."""
        return list(await asyncio.to_thread(self._chain.call, "chain_list"))

    async def delete_chain(self, name: str) -> bool:
        """Deletes a named chain with its branches, and returns whether it existed."""
        return await asyncio.to_thread(self._chain.delete, name)

    async def increase_time(self, seconds: int, names: Sequence[str] | None = None) -> list[str]:
        """Moves the clocks of these chains, or of all, and returns their names. A branch moves those of its set."""
        return list(await asyncio.to_thread(self._chain.call, "chain_increaseTime", seconds, names))

    async def refresh_fork(self, block: int | None = None, *, dry_run: bool = False) -> RefreshReport:
        """Moves a fork to a newer block of its network. Its changes stay, but its own blocks are gone."""
        return await asyncio.to_thread(self._refresh_fork, block, dry_run)

    async def disconnect(self) -> None:
        """Stops the node, or deletes the branch."""
        await asyncio.to_thread(self._close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.disconnect()
