"""Starts and stops the process of a node.

The node stops when its standard input ends. Only this process holds that pipe, so a kill of it ends the node on
every system.
"""

import gc
import json
import os
import secrets
import subprocess
import sys
import tempfile
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from pathlib import Path
from time import sleep
from typing import Any
from urllib.parse import urljoin

from ._command import command
from ._errors import PralineError

DEFAULTS = {"nodes": 1, "port": 0, "ipc": True, "quiet": True, "ephemeral": True}
# Suites rely on these values of eth-tester.
DEFAULTS |= {"balance": 1_000_000, "gas_limit": 30_029_122}
# These defaults give way to other keywords. `--balance` beside `--account` would add the mnemonic's accounts.
UNLESS = {
    "ephemeral": ("data_dir", "db", "state"),
    "balance": ("account", "config", "like"),
    "gas_limit": ("config", "like", "hardfork", "genesis", "init", "fork_url"),
}
# macOS allows 103 bytes, and further members add a suffix.
SOCKET_PATH_MAX = 100
# Unused nodes are looked for whenever this many more are running.
COLLECT_EVERY = 16

running: set[Node] = set()
# For the plugin: options of all nodes, and what is called before one stops.
extra_options: dict[str, object] = {}
before_stop: list[Callable[[Node], None]] = []


class Node:
    """A process that serves `url`, and `ipc` if that is not `None`."""

    # The number of requests that may have changed one of its chains, not counting those to
    # branches.
    writes = 0

    def __init__(self, given: Mapping[str, Any], inherited: Collection[str] | None = None) -> None:
        """`inherited` names the PRALINE_ variables that apply, without that prefix. By default all apply."""
        if given.get("detach"):
            raise PralineError("a provider's node ends with its program, so it cannot `detach`")
        # A `Web3` is in a cycle, and a suite with a provider for each test could leave hundreds to a lazy collector.
        if len(running) % COLLECT_EVERY == COLLECT_EVERY - 1:
            gc.collect()
        defaults = {name: value for name, value in DEFAULTS.items() if not any(map(given.get, UNLESS.get(name, ())))}
        options = {**defaults, **extra_options, **given, "exit_with_stdin": True}
        options |= _privacy(given, os.environ if inherited is None else {})
        if options["ipc"] is True:
            options["ipc"] = _socket_path()
        with tempfile.TemporaryDirectory(prefix="praline-", ignore_cleanup_errors=True) as directory:
            # A quiet node prints no address. It writes this file when it listens.
            ready = options["config_out"] = Path(given.get("config_out") or Path(directory, "ready.json"))
            arguments, environment = command(options, inherited)
            # A node at a chosen port has no secret path by which it could recognize this program.
            self.owner_secret = environment.get("PRALINE_OWNER_SECRET") or secrets.token_hex(32)
            environment["PRALINE_OWNER_SECRET"] = self.owner_secret
            ready.unlink(missing_ok=True)
            self._start(arguments, environment)
            try:
                config = self._await(ready)
                # The file's URLs lack the path, without which its readers cannot connect.
                for member in config["nodes"]:
                    member["rpc"] = urljoin(member["rpc"], environment.get("PRALINE_RPC_ENDPOINT", ""))
                ready.write_text(json.dumps(config, indent=2))
            except BaseException:
                self._process.kill()
                self._reap()
                raise
        self.ipc = os.path.abspath(str(options["ipc"])) if options["ipc"] else None
        # Windows cannot connect to the address that means all.
        self.url: str = config["nodes"][0]["rpc"].replace("//0.0.0.0:", "//127.0.0.1:").replace("//[::]:", "//[::1]:")

    def _start(self, arguments: list[str], environment: Mapping[str, str]) -> None:
        self._errors = tempfile.TemporaryFile()  # noqa: SIM115
        try:
            # In a group of its own, the node survives a Ctrl-C that a debugger or a notebook handles.
            self._process = subprocess.Popen(
                arguments,
                env=environment,
                stdin=subprocess.PIPE,
                stderr=self._errors,
                start_new_session=True,
                creationflags=getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0),
            )
        except OSError as error:
            self._errors.close()
            raise PralineError(f"cannot run {arguments[0]}: {error}") from error
        running.add(self)

    def _await(self, ready: Path) -> Any:
        pause = 0.002
        while self._process.poll() is None:
            with suppress(OSError, ValueError):
                return json.loads(ready.read_bytes())
            sleep(pause)
            pause = min(pause * 1.1, 0.05)
        raise PralineError(f"praline cannot start: {self.last_words()}")

    def last_words(self) -> str | None:
        """Returns why the process has ended, or `None` while it runs."""
        if self not in running or self._process.poll() is None:
            return None
        self._errors.seek(0)
        # The usage would show flags that the caller has not given.
        text = self._errors.read().decode(errors="replace").partition("\nUsage:")[0].strip()
        return text.removeprefix("Error: ").removeprefix("error: ") or f"exit code {self._process.returncode}"

    def stop(self) -> None:
        """Waits until the node has written its dumps and reports, and has ended."""
        if self in running:
            try:
                for callback in before_stop:
                    callback(self)
            finally:
                self._reap()

    def _reap(self) -> None:
        running.discard(self)
        self._process.communicate()
        self._errors.close()


def _privacy(given: Mapping[str, Any], variables: Mapping[str, str]) -> dict[str, object]:
    """Returns the options that hide a node. A caller who chooses its port or path has clients that expect it there."""
    if given.get("port", 0) not in (0, "0") or given.get("rpc_endpoint") or variables.get("PRALINE_RPC_ENDPOINT"):
        return {}
    options: dict[str, object] = {"rpc_endpoint": f"/secret/{secrets.token_hex(16)}"}
    if not (given.keys() & {"allow_origin", "no_cors", "config"} or "PRALINE_ALLOW_ORIGIN" in variables):
        options["no_cors"] = True
    return options


def _socket_path() -> str | None:
    # The node removes this file at its end, so nothing stays after a kill of this process.
    path = os.path.join(tempfile.gettempdir(), f"praline-{os.urandom(6).hex()}.ipc")
    return path if sys.platform != "win32" and len(os.fsencode(path)) <= SOCKET_PATH_MAX else None


def _disown() -> None:
    """A child of `os.fork` may use the nodes of its parent, but neither stops them nor keeps them alive."""
    while running:
        if pipe := running.pop()._process.stdin:
            pipe.close()


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_disown)
