"""Sends requests to a node, over its IPC socket or by HTTP.

web3.py's own transports do not fit: that for HTTP takes more CPU than all else in a test and obeys HTTP_PROXY, and
that for IPC spins until its timeout if the node is gone.
"""

import http.client
import os
import socket
from urllib.parse import urlsplit

from ._errors import PralineError


class _Ipc:
    def __init__(self, path: str) -> None:
        self.sock = socket.socket(socket.AF_UNIX)  # type: ignore[attr-defined, unused-ignore]  # not on Windows
        self._lines = self.sock.makefile("rb")
        self._path = path

    def connect(self) -> None:
        self.sock.settimeout(None)
        self.sock.connect(self._path)

    def exchange(self, request: bytes) -> bytes:
        self.sock.sendall(request)
        line = self._lines.readline()
        if not line.endswith(b"\n"):
            raise ConnectionResetError("the connection was closed")
        return line

    def close(self) -> None:
        self._lines.close()
        self.sock.close()


class _Http(http.client.HTTPConnection):
    def __init__(self, url: str) -> None:
        parts = urlsplit(url)
        super().__init__(parts.netloc, timeout=None)
        self._path = parts.path or "/"

    def exchange(self, request: bytes) -> bytes:
        self.request("POST", self._path, request, {"Content-Type": "application/json"})
        response = self.getresponse()
        body = response.read()
        if not body.startswith(b"{"):
            raise PralineError(f"status {response.status}: {body.decode(errors='replace')}")
        return body


def _is_open(sock: socket.socket | None) -> bool:
    """The node closes idle connections. That must show before a write is sent, which cannot be repeated."""
    if sock is None:
        return False
    sock.setblocking(False)
    try:
        sock.recv(1, socket.MSG_PEEK)
    except OSError as error:
        return isinstance(error, BlockingIOError)
    finally:
        sock.setblocking(True)
    return False


class Connections:
    """Each concurrent request has a connection of its own. There is no lock, because finalizers send requests, too."""

    def __init__(self, url: str, ipc: str | None = None) -> None:
        self._url, self._ipc = url, ipc
        self._idle: list[tuple[int, _Ipc | _Http]] = []

    def exchange(self, request: bytes) -> bytes:
        reused = self._take()
        connection = reused or (_Ipc(self._ipc) if self._ipc else _Http(self._url))
        try:
            if not reused:
                connection.connect()
            response = connection.exchange(request)
        except BaseException:
            # Also after an interrupt: the next request would get the response to this one.
            connection.close()
            raise
        self._idle.append((os.getpid(), connection))
        return response

    def _take(self) -> _Ipc | _Http | None:
        while True:
            try:
                owner, connection = self._idle.pop()
            except IndexError:
                return None
            if owner == os.getpid() and _is_open(connection.sock):
                return connection
            connection.close()

    def close(self) -> None:
        while connection := self._take():
            connection.close()
