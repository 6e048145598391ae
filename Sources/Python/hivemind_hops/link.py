# SPDX-License-Identifier: Apache-2.0
"""One HTTP/1.1 connection. `http.client` needs more time for a request than the store needs for an online read."""

import base64
import contextlib
import ipaddress
import os
import select
import socket
import ssl
import time
from collections.abc import Iterator, Mapping
from typing import IO
from urllib.parse import SplitResult, unquote, urlsplit

from .errors import HopsError

SILENCE_SECONDS_MAX = 120
CHUNK_BYTES = 1 << 20
LINE_BYTES_MAX = 1 << 16
HEADERS_MAX = 200
# As in curl, and so in `hops`.
PROXY_PORT = 1080


def proxy_for(url: SplitResult, environment: Mapping[str, str]) -> SplitResult | None:
    """The proxy in HTTPS_PROXY, unless the URL is plain HTTP, a loopback address, or listed in NO_PROXY."""
    proxy = environment.get("https_proxy", environment.get("HTTPS_PROXY", ""))
    exceptions = environment.get("no_proxy", environment.get("NO_PROXY", ""))
    host = (url.hostname or "").removesuffix(".")
    entries = ["localhost", "127.0.0.0/8", "::1", *exceptions.lower().replace(",", " ").split()]
    if url.scheme != "https" or not proxy or any(matches(host, url.port or 443, entry) for entry in entries):
        return None
    with contextlib.suppress(ValueError):
        address = urlsplit(proxy if "://" in proxy else f"http://{proxy}")
        if address.scheme == "http" and address.hostname and address.port != 0:
            return address
    # The value may contain a password.
    raise HopsError("invalid", "invalid HTTPS_PROXY", "write it as http://HOST:PORT, or add the store to NO_PROXY")


def matches(host: str, port: int, entry: str) -> bool:
    """An entry of NO_PROXY is `*`, an address, a range, or a domain with its subdomains and an optional port."""
    with contextlib.suppress(ValueError):
        return ipaddress.ip_address(host) in ipaddress.ip_network(entry.strip("[]"), strict=False)
    domain = entry.removesuffix(f":{port}").lstrip("*.").strip("[]")
    return entry == "*" or f".{host}".endswith(f".{domain}")


class Link:
    """Its methods raise OSError if the connection fails or the reply is not HTTP."""

    def __init__(self, url: SplitResult, socket_path: str | None, proxy: SplitResult | None) -> None:
        port = url.port or (443 if url.scheme == "https" else 80)
        if socket_path:
            self._socket = socket.socket(socket.AF_UNIX)
        elif proxy:
            self._socket = socket.create_connection((proxy.hostname, proxy.port or PROXY_PORT), SILENCE_SECONDS_MAX)
        else:
            self._socket = socket.create_connection((url.hostname, port), SILENCE_SECONDS_MAX)
        try:
            if socket_path:
                self._socket.settimeout(SILENCE_SECONDS_MAX)
                self._socket.connect(socket_path)
            else:
                self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if proxy:
                self._open_tunnel(proxy, url.hostname or "", port)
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
        return self._read_head()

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

    def _open_tunnel(self, proxy: SplitResult, host: str, port: int) -> None:
        target = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
        head = f"CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n"
        if proxy.username:
            login = f"{unquote(proxy.username)}:{unquote(proxy.password or '')}"
            head += f"Proxy-Authorization: Basic {base64.b64encode(login.encode()).decode()}\r\n"
        self._socket.sendall(f"{head}\r\n".encode())
        # The buffer takes no bytes of TLS, because the client sends first.
        with self._socket.makefile("rb") as self._input:
            status = self._read_head()
        if not 200 <= status < 300:
            raise OSError(f"the proxy rejected the connection with HTTP status {status}")

    def _read_head(self) -> int:
        while True:
            words = self._line().split(None, 2)
            if len(words) < 2 or not words[0].startswith(b"HTTP/1.") or not words[1].isdigit():
                raise OSError("the reply is not HTTP")
            self._headers = self._read_headers()
            if words[0] == b"HTTP/1.0":
                self._headers[b"connection"] = b"close"
            if not words[1].startswith(b"1"):
                return int(words[1])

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
