"""The plugin for pytest. Every suite of the environment loads it, so web3.py is imported only by its fixtures."""

import os
import shutil
import warnings
from collections.abc import Callable, Generator, Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from . import _call_trees, _isolation, _node, _stacks
from ._coverage import Coverage
from ._errors import PralineError

if TYPE_CHECKING:
    from web3 import AsyncWeb3, Web3

    from ._chain import Chain
    from ._provider import PralineProvider

# These options save, prune or serve the main chain.
OF_MAIN_CHAIN = ["data_dir", "db", "state", "dump_state", "state_interval", "preserve_historical_states", "port"]
OF_MAIN_CHAIN += ["keep_wallets", "keep_history", "prune_wait", "prune_history", "transaction_block_keeper"]


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("praline")
    group.addoption("--praline-cov", action="store_true", help="print the coverage of the project's Solidity sources")
    group.addoption("--praline-lcov", metavar="FILE", help="also write it to this file, in lcov's format")
    group.addoption("--praline-trace", action="store_true", help="print the call trees of each test that fails")


def pytest_configure(config: pytest.Config) -> None:
    lcov = config.getoption("praline_lcov")
    path = config.invocation_params.dir / lcov if lcov else None
    if path and (path.is_dir() or not path.parent.is_dir()):
        raise pytest.UsageError(f"--praline-lcov: {path} is not a file in an existing directory")
    config.pluginmanager.register(OptionsPlugin())
    if path or config.getoption("praline_cov"):
        config.pluginmanager.register(CoveragePlugin(path))
    trace = os.environ.get("PRALINE_TRACE", "")
    if trace not in ("", "0", "false", "1", "true"):
        raise pytest.UsageError(f"PRALINE_TRACE must be 1 or 0, not `{trace}`")
    if trace in ("1", "true") or config.getoption("praline_trace"):
        config.pluginmanager.register(TracePlugin(config))


@pytest.fixture(scope="session")
def praline_options() -> dict[str, Any]:
    """The keywords of the session's `PralineProvider`. Override it in `conftest.py`, or in a file of tests."""
    return {}


@pytest.fixture(scope="session")
def _praline_provider(praline_options: dict[str, Any]) -> Iterator[PralineProvider]:
    from ._provider import PralineProvider

    # A suite that turns warnings into errors must keep passing.
    with warnings.catch_warnings():
        warnings.simplefilter("always")
        for name in filter(praline_options.get, OF_MAIN_CHAIN):
            text = f"`{name}` applies to the node's main chain, and not to the temporary branches on which tests run"
            warnings.warn(text, stacklevel=1)

    with PralineProvider(**praline_options) as provider:
        yield PralineProvider._on(provider._own, partial(_isolation.chain_for_session, provider._own))


@pytest.fixture(autouse=True)
def _praline_isolation() -> Iterator[_isolation.TestChain]:
    # Any test may reach the chain, through `getfixturevalue` or through a contract of a wider
    # fixture.
    outer, test = _isolation.current, _isolation.TestChain()
    _isolation.current = test
    yield test
    _isolation.current = outer
    test.end()


@pytest.fixture
def _praline_branch(
    _praline_provider: PralineProvider, _praline_isolation: _isolation.TestChain
) -> Callable[[], Chain]:
    return partial(_praline_isolation.branch_of, _praline_provider._own)


@pytest.hookimpl(hookwrapper=True)
def pytest_fixture_setup(fixturedef: Any, request: pytest.FixtureRequest) -> Generator[None, Any]:
    if request.scope == "function":
        yield
        return
    try:
        with _isolation.wider_fixture(fixturedef.argname):
            outcome = yield
    except PralineError as error:
        # pytest has already cached the fixture's value, so later tests get it.
        outcome.force_exception(error)


@pytest.fixture(scope="session")
def praline_session_w3(_praline_provider: PralineProvider) -> Web3:
    """A `Web3` for fixtures of a wider scope. Each test begins with a copy of what they have deployed."""
    from web3 import Web3

    return Web3(_praline_provider)


@pytest.fixture
def praline_w3(_praline_provider: PralineProvider, _praline_branch: Callable[[], Chain]) -> Web3:
    """A `Web3` with a chain of this test's own."""
    from web3 import Web3

    return Web3(_praline_provider._on(_praline_provider._own, _praline_branch))


@pytest.fixture
def praline_async_w3(_praline_provider: PralineProvider, _praline_branch: Callable[[], Chain]) -> AsyncWeb3[Any]:
    """An `AsyncWeb3` with the chain of `praline_w3`."""
    from web3 import AsyncWeb3

    from ._provider import AsyncPralineProvider

    return AsyncWeb3(AsyncPralineProvider._on(_praline_provider._own, _praline_branch))


@pytest.fixture
def praline_chains(_praline_branch: Callable[[], Chain]) -> dict[str, Web3]:
    """A `Web3` for this test's branch of each chain, by name. `main` has the chain of `praline_w3`."""
    from web3 import Web3

    from ._provider import PralineProvider

    provider = PralineProvider._on(_praline_branch())
    return {name: Web3(provider.chain(name)) for name in _praline_branch().urls()}


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol() -> Iterator[None]:
    outer, _stacks.current = _stacks.current, _stacks.Stacks()
    yield
    _stacks.current = outer


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport() -> Generator[None, Any]:
    report = (yield).get_result()
    if report.failed and _stacks.current and (text := _stacks.current.text()):
        report.sections.append(("Solidity stack traces", text))


class TracePlugin:
    """Adds call trees to the report of a failed test. The workers of xdist get the width of the controller."""

    def __init__(self, config: pytest.Config) -> None:
        own = max(40, shutil.get_terminal_size((100, 0)).columns)
        self._width = getattr(config, "workerinput", {}).get("praline_width", own)

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        node.workerinput["praline_width"] = self._width

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, Any]:
        report = (yield).get_result()
        if report.failed and _call_trees.current and (text := _call_trees.current.text()):
            report.sections.append(("Solidity call trees", text))
        # A fixture's revert after the test has no trees to save.
        if report.when != "setup":
            _call_trees.current = None

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        _call_trees.current = _call_trees.CallTrees(self._width)


class OptionsPlugin:
    """Ends the session's node before a test that sees another `praline_options`.

    pytest caches a session's fixture even if a file overrides a fixture on which it depends.
    """

    def __init__(self) -> None:
        self._test: Any = None
        self._options: object = None
        self._finish: Callable[[], None] | None = None

    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        self._test = item
        if self._finish and self._visible_options() != self._options:
            finish, self._finish = self._finish, None
            # This also ends the fixtures that have deployed to the node, so they run again.
            finish()

    @pytest.hookimpl(tryfirst=True)
    def pytest_fixture_setup(self, fixturedef: Any, request: pytest.FixtureRequest) -> None:
        if fixturedef.argname == "_praline_provider":
            self._options, self._finish = self._visible_options(), partial(fixturedef.finish, request)

    def _visible_options(self) -> object:
        # pytest has no public way to ask which definitions of a fixture a test sees.
        place = self._test if getattr(pytest, "version_tuple", ()) >= (8, 1) else self._test.nodeid
        return self._test.session._fixturemanager.getfixturedefs("praline_options", place)


class CoveragePlugin:
    """Measures in every node that the tests start. Each worker of xdist sends its sum to the controller."""

    def __init__(self, lcov: Path | None) -> None:
        self._lcov = lcov
        self._coverage = Coverage()
        _node.extra_options["coverage"] = ""
        _node.before_stop.append(self._coverage.add_node)

    # After the teardown of the session's fixtures, and before xdist sends a worker's output.
    @pytest.hookimpl(trylast=True)
    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        coverage = self._coverage
        _node.extra_options.clear()
        _node.before_stop.remove(coverage.add_node)
        for node in list(_node.running):
            coverage.add_node(node)
        if (output := getattr(session.config, "workeroutput", None)) is not None:
            output["praline_coverage"] = (coverage.files, coverage.warnings)
        elif self._lcov:
            self._lcov.write_text("".join(f"{line}\n" for line in coverage.lcov()), encoding="utf-8")

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        lost: Any = ({}, ["the counts of a crashed worker are missing"])
        self._coverage.add(*getattr(node, "workeroutput", {}).get("praline_coverage", lost))

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        terminalreporter.section("Solidity coverage")
        nothing = ["Nothing was measured: no test has started a node in a compiled project."]
        for line in self._coverage.table() if self._coverage.files or self._coverage.warnings else nothing:
            terminalreporter.line(line)
        for warning in sorted(self._coverage.warnings):
            terminalreporter.line(f"Incomplete: {warning}.", yellow=True)
