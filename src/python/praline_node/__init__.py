"""An Ethereum dev chain for web3.py: `Web3(PralineProvider())`."""

from importlib import import_module
from typing import TYPE_CHECKING

from ._errors import PralineError
from ._types import ChainOptions, ChainSummary, ForkConflict, RefreshReport

__all__ = [
    "AsyncPralineProvider",
    "ChainOptions",
    "ChainSummary",
    "ForkConflict",
    "PralineError",
    "PralineProvider",
    "RefreshReport",
]

if TYPE_CHECKING:
    from ._provider import AsyncPralineProvider, PralineProvider
else:
    # pytest imports this package for every suite, and the import of web3.py takes a second.
    def __getattr__(name):
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module("._provider", __name__), name)
