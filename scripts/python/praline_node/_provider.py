"""The providers for web3.py."""

import asyncio
from typing import TYPE_CHECKING, Any, cast

from web3.providers.async_base import AsyncJSONBaseProvider
from web3.providers.base import JSONBaseProvider
from web3.types import RPCEndpoint, RPCResponse

from . import _stacks, _tester
from ._chain import Chain, new_chain

if TYPE_CHECKING:
    from typing_extensions import Self


class _OnChain:
    def __init__(self, **options: Any) -> None:
        """Starts a node. The keywords are the flags of `praline`, such as `chain_id=5` and `no_mining=True`."""
        super().__init__()
        self._chain = new_chain(options)

    @classmethod
    def _on(cls, chain: Chain) -> "Self":
        provider = cls.__new__(cls)
        super(_OnChain, provider).__init__()
        provider._chain = chain
        return provider

    @property
    def url(self) -> str:
        """The chain's HTTP address, for other clients and for a browser. With `ws` for `http`, it serves WebSocket."""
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
        if _stacks.current is not None:
            _stacks.current.notice(chain, method, params, response)
        if "error" in response:
            _tester.raise_transaction_failed(method, response["error"])
        return cast(RPCResponse, response)


class PralineProvider(_OnChain, JSONBaseProvider):
    """A chain of its own for a `Web3`. It ends with `close()`, a `with` block, its last reference, or the program."""

    def make_request(self, method: RPCEndpoint, params: Any) -> RPCResponse:
        return self._request(method, params)

    def make_batch_request(self, requests: list[tuple[RPCEndpoint, Any]]) -> list[RPCResponse]:
        return [self._request(*request) for request in requests]

    def branch(self) -> "Self":
        """Returns a provider for a copy of this chain, in the same node."""
        return self._on(self._chain.branch())

    def close(self) -> None:
        """Stops the node, or deletes the branch."""
        self._chain.close()

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncPralineProvider(_OnChain, AsyncJSONBaseProvider):
    """`PralineProvider` for an `AsyncWeb3`. Requests wait in threads, so it is bound to no event loop."""

    async def make_request(self, method: RPCEndpoint, params: Any) -> RPCResponse:
        return await asyncio.to_thread(self._request, method, params)

    async def make_batch_request(self, requests: list[tuple[RPCEndpoint, Any]]) -> list[RPCResponse]:
        return [await self.make_request(*request) for request in requests]

    async def branch(self) -> "Self":
        """Returns a provider for a copy of this chain, in the same node."""
        return self._on(await asyncio.to_thread(self._chain.branch))

    async def disconnect(self) -> None:
        """Stops the node, or deletes the branch."""
        await asyncio.to_thread(self._chain.close)

    async def __aenter__(self) -> "Self":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.disconnect()
