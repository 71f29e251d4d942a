"""A stand-in for eth-tester: import these classes from here, and a Praline node runs the suite's contracts.

The classes extend those of the installed eth-tester and replace only py-evm's chain. Accounts, filters, result formats
and exceptions are therefore those of the version that the suite pins.
"""

from importlib.util import find_spec

if not (find_spec("eth_tester") and find_spec("eth")):
    raise ImportError("praline_node.tester needs eth-tester and py-evm: pip install 'praline-node[tester]'")

from ._backend import PyEVMBackend
from ._providers import AsyncEthereumTesterProvider, EthereumTester, EthereumTesterProvider

__all__ = ["AsyncEthereumTesterProvider", "EthereumTester", "EthereumTesterProvider", "PyEVMBackend"]
