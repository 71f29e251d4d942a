"""eth-tester's main class and web3.py's providers for it, with Praline's backend as the default."""

from typing import Any

import eth_tester
from web3.providers import eth_tester as providers

from ._backend import PyEVMBackend


class EthereumTester(eth_tester.EthereumTester):  # type: ignore[misc]
    """eth-tester's `EthereumTester` on a Praline node."""

    def __init__(self, backend: Any = None, *args: Any, **kwargs: Any) -> None:
        _refuse_py_evm(backend)
        super().__init__(PyEVMBackend() if backend is None else backend, *args, **kwargs)


class EthereumTesterProvider(providers.EthereumTesterProvider):
    """web3.py's `EthereumTesterProvider` on a Praline node. It also takes an `EthereumTester` or a backend."""

    def __init__(self, ethereum_tester: Any = None, api_endpoints: Any = None) -> None:
        _refuse_py_evm(getattr(ethereum_tester, "backend", ethereum_tester))
        if ethereum_tester is None or isinstance(ethereum_tester, PyEVMBackend):
            ethereum_tester = EthereumTester(ethereum_tester)
        super().__init__(ethereum_tester, api_endpoints)


class AsyncEthereumTesterProvider(providers.AsyncEthereumTesterProvider):
    """web3.py's `AsyncEthereumTesterProvider` on a Praline node."""

    def __init__(self) -> None:
        super().__init__()
        self.ethereum_tester = EthereumTester()


def _refuse_py_evm(backend: object) -> None:
    """After one forgotten import, the suite would pass without ever using Praline."""
    if isinstance(backend, eth_tester.PyEVMBackend) and not isinstance(backend, PyEVMBackend):
        raise TypeError(
            "this backend runs on py-evm; import `EthereumTester` and `PyEVMBackend` from praline_node.tester, too"
        )
