"""Sends requests to a node, over its IPC socket or by HTTP.

web3.py's own transports do not fit: that for HTTP takes more CPU than all else in a test and obeys HTTP_PROXY, and
that for IPC spins until its timeout if the node is gone.

Tests replace `socket` and `http.client` to block, mock or record their own traffic. This module therefore uses
`_socket`, the part of the interpreter on which both are built.
"""

import _socket
import os
import re
from urllib.parse import urlsplit

from ._errors import PralineError

READ_BYTES = 65536
# The node gives each response to a `POST` a length.
HEAD = re.compile(rb"HTTP/1\.1 (\d+).*?\r\ncontent-length: *(\d+)\r\n", re.DOTALL | re.IGNORECASE)


class _Connection:
    def __init__(self, family: int, address: str | tuple[str, int]) -> None:
        self.sock = _socket.socket(family)
        self._address = address

    def connect(self) -> None:
        self.sock.settimeout(None)
        self.sock.connect(self._address)

    def exchange(self, request: bytes) -> bytes:
        raise NotImplementedError

    def _receive(self) -> bytes:
        received = self.sock.recv(READ_BYTES)
        if not received:
            raise ConnectionResetError("the connection was closed")
        return received

    def is_open(self) -> bool:
        """The node closes idle connections. That must show before a write is sent, which cannot be repeated."""
        self.sock.setblocking(False)
        try:
            self.sock.recv(1, _socket.MSG_PEEK)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        finally:
            self.sock.setblocking(True)
        return False

    def close(self) -> None:
        self.sock.close()


class _Ipc(_Connection):
    def __init__(self, path: str) -> None:
        super().__init__(_socket.AF_UNIX, path)  # type: ignore[attr-defined, unused-ignore]  # not on Windows

    def exchange(self, request: bytes) -> bytes:
        self.sock.sendall(request)
        line = bytearray()
        while not line.endswith(b"\n"):
            line += self._receive()
        return bytes(line)


class _Http(_Connection):
    def __init__(self, url: str, owner_secret: str) -> None:
        parts = urlsplit(url)
        host = parts.hostname or ""
        super().__init__(_socket.AF_INET6 if ":" in host else _socket.AF_INET, (host, parts.port or 80))
        self.sock.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
        self._head = f"POST {parts.path or '/'} HTTP/1.1\r\nHost: {parts.netloc}\r\nContent-Type: application/json\r\n"
        self._head += f"Sec-Praline-Owner: {owner_secret}\r\n"

    def exchange(self, request: bytes) -> bytes:
        self.sock.sendall(f"{self._head}Content-Length: {len(request)}\r\n\r\n".encode() + request)

        received = bytearray()
        while (head_bytes := received.find(b"\r\n\r\n") + 4) < 4:
            received += self._receive()
        head = HEAD.match(bytes(received[:head_bytes]))
        if not head:
            raise ConnectionError(f"unexpected response: {received[:head_bytes].decode(errors='replace')}")

        while len(received) < head_bytes + int(head[2]):
            received += self._receive()
        body = bytes(received[head_bytes:])
        if not body.startswith(b"{"):
            raise PralineError(f"status {int(head[1])}: {body.decode(errors='replace')}")
        return body


class Connections:
    """Each concurrent request has a connection of its own. There is no lock, because finalizers send requests, too."""

    def __init__(self, url: str, owner_secret: str, ipc: str | None = None) -> None:
        self._url, self._ipc = url, ipc
        self._owner_secret = owner_secret
        self._idle: list[tuple[int, _Connection]] = []

    def exchange(self, request: bytes) -> bytes:
        reused = self._take()
        connection = reused or (_Ipc(self._ipc) if self._ipc else _Http(self._url, self._owner_secret))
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

    def _take(self) -> _Connection | None:
        while True:
            try:
                owner, connection = self._idle.pop()
            except IndexError:
                return None
            if owner == os.getpid() and connection.is_open():
                return connection
            connection.close()

    def close(self) -> None:
        while connection := self._take():
            connection.close()
