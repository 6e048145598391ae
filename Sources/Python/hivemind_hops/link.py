# SPDX-License-Identifier: Apache-2.0
"""One HTTP/1.1 connection. `http.client` needs more time for a request than the store needs for an online read."""

import os
import select
import socket
import ssl
import time
from collections.abc import Iterator
from typing import IO
from urllib.parse import SplitResult

SILENCE_SECONDS_MAX = 120
CHUNK_BYTES = 1 << 20
LINE_BYTES_MAX = 1 << 16
HEADERS_MAX = 200


class Link:
    """Its methods raise OSError if the connection fails or the reply is not HTTP."""

    def __init__(self, url: SplitResult, socket_path: str | None) -> None:
        if socket_path:
            self._socket = socket.socket(socket.AF_UNIX)
        else:
            port = url.port or (443 if url.scheme == "https" else 80)
            self._socket = socket.create_connection((url.hostname, port), SILENCE_SECONDS_MAX)
        try:
            if socket_path:
                self._socket.settimeout(SILENCE_SECONDS_MAX)
                self._socket.connect(socket_path)
            else:
                self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if url.scheme == "https":
                self._socket = ssl.create_default_context().wrap_socket(self._socket, server_hostname=url.hostname)
        except BaseException:
            self._socket.close()
            raise
        self._input = self._socket.makefile("rb")
        self._events = select.poll()
        self._events.register(self._socket, select.POLLIN)
        self._owner = os.getpid()
        self._headers: dict[bytes, bytes] = {}
        self.idle_since: float | None = None
        """When the last reply was read to its end. None if the connection cannot take another request."""

    def close(self) -> None:
        self._input.close()
        self._socket.close()

    def is_usable(self, idle_seconds_max: float) -> bool:
        # An idle connection is readable only if the server has closed it.
        is_recent = self.idle_since is not None and time.monotonic() - self.idle_since < idle_seconds_max
        return is_recent and self._owner == os.getpid() and not self._events.poll(0)

    def request(self, head: str, body: bytes | IO[bytes]) -> int:
        """Sends the lines of `head` and the body, and returns the status."""
        self.idle_since = None
        try:
            if isinstance(body, bytes):
                self._socket.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body)
            else:
                size = body.seek(0, os.SEEK_END)
                body.seek(0)
                self._socket.sendall(f"{head}Content-Length: {size}\r\n\r\n".encode())
                if size and self._socket.sendfile(body, count=size) != size:
                    raise OSError("the file has become shorter")
        except (BrokenPipeError, ConnectionResetError, ssl.SSLEOFError):
            # A server that rejects a request early closes the connection, and its reply has the reason.
            pass
        while True:
            words = self._line().split(None, 2)
            if len(words) < 2 or not words[0].startswith(b"HTTP/1.") or not words[1].isdigit():
                raise OSError("the reply is not HTTP")
            self._headers = self._read_headers()
            if words[0] == b"HTTP/1.0":
                self._headers[b"connection"] = b"close"
            if not words[1].startswith(b"1"):
                return int(words[1])

    def body(self) -> Iterator[bytes]:
        if b"chunked" in self._headers.get(b"transfer-encoding", b""):
            while size := self._number(self._line().partition(b";")[0], 16):
                yield from self._exactly(size)
                self._line()
            self._read_headers()
        elif b"content-length" in self._headers:
            yield from self._exactly(self._number(self._headers[b"content-length"], 10))
        else:
            yield from iter(lambda: self._input.read(CHUNK_BYTES), b"")
            return
        if b"close" not in self._headers.get(b"connection", b""):
            self.idle_since = time.monotonic()

    def _read_headers(self) -> dict[bytes, bytes]:
        headers: dict[bytes, bytes] = {}
        for _ in range(HEADERS_MAX):
            name, colon, value = self._line().lower().partition(b":")
            if not colon:
                return headers
            headers[name] = value
        raise OSError("the reply has too many headers")

    def _line(self) -> bytes:
        line = self._input.readline(LINE_BYTES_MAX)
        if line[-1:] != b"\n":
            raise OSError("the reply is incomplete")
        return line

    def _exactly(self, size: int) -> Iterator[bytes]:
        while size:
            if not (chunk := self._input.read(min(size, CHUNK_BYTES))):
                raise OSError("the reply is incomplete")
            size -= len(chunk)
            yield chunk

    @staticmethod
    def _number(text: bytes, base: int) -> int:
        try:
            if (number := int(text, base)) >= 0:
                return number
        except ValueError:
            pass
        raise OSError("the reply has an invalid length")
