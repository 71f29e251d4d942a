"""Chooses the chain of each request that goes through the plugin's fixtures."""

from collections.abc import Iterator
from contextlib import contextmanager
from threading import Lock
from typing import TYPE_CHECKING

from ._errors import PralineError

if TYPE_CHECKING:
    from ._chain import Chain


class TestChain:
    """A test's branch. It is made at its first use, so it also has what `getfixturevalue` has deployed until then."""

    __test__ = False

    def __init__(self) -> None:
        self.branch: Chain | None = None
        self._has_ended = False
        self._lock = Lock()

    def branch_of(self, main: Chain) -> Chain:
        with self._lock:
            if self.branch is None:
                if self._has_ended:
                    raise ConnectionError("this provider is closed")
                self.branch = main.branch(chains=True)
            return self.branch

    def end(self) -> None:
        with self._lock:
            self._has_ended = True
        if self.branch:
            self.branch.close()


# The chain of the running test. There is none while a fixture of a wider scope is being set up.
current: TestChain | None = None


def chain_for_session(main: Chain) -> Chain:
    """Contracts of wider fixtures are bound to the session's provider, so that follows each test to its branch."""
    test = current
    return test.branch_of(main) if test else main


@contextmanager
def wider_fixture(name: str) -> Iterator[None]:
    """Lets a fixture that outlives the running test use the main chain, which later tests copy."""
    global current
    test, current = current, None
    branch = test.branch if test else None
    writes = branch.node.writes if branch else 0
    try:
        yield
    finally:
        current = test

    if branch and branch.node.writes != writes:
        raise PralineError(
            f"the fixture `{name}` has changed the session's chain after this test had made its copy of that chain; "
            f"call `request.getfixturevalue({name!r})` before the test uses the chain, or make `{name}` an argument"
        )
