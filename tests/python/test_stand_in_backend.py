"""The tests that eth-tester ships for its backends."""

import pytest
from eth_tester.utils.backend_testing import BaseTestBackendDirect
from praline_node.tester import EthereumTester


@pytest.fixture
def eth_tester():
    return EthereumTester()


class TestBackend(BaseTestBackendDirect):
    pass
