# SPDX-License-Identifier: Apache-2.0
"""The HTTP connection to a store. Threads and forked processes can share it."""

import contextlib
import http.client
import json
import os
import select
import socket
import time
import weakref
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO, Any
from urllib.parse import quote, urlencode, urlsplit

from .errors import HopsError, warn
from .program import Program
from .values import to_json

Record = dict[str, Any]
"""An object of the HTTP API, with the names that `hops --json` prints."""

# Shorter than the time after which proxies usually close a quiet connection.
WAIT_SECONDS = 20
SILENCE_SECONDS_MAX = 120
IDLE_CONNECTIONS_MAX = 32
CHUNK_BYTES = 1 << 20


def route(*segments: object) -> str:
    return "/v1/" + "/".join(quote(str(segment), safe="").replace(".", "%2E") for segment in segments)


class Connection:
    def __init__(self, program: Program) -> None:
        self.program: Program = program
        self._stop: Callable[[], object] = lambda: None
        address = direct_address(program)
        if not address:
            address, self._stop = program.start_session(self)
            if not address["isPrivate"]:
                self._stop()
        self._url = urlsplit(address["url"])
        self._socket_path: str | None = address.get("socket")
        self._name: str = "the session of `hops`" if address.get("isPrivate") else f"`{address['url']}`"
        self._headers: dict[str, str] = {"Hops-User": quote(program.environment.get("USER") or "local")}
        if key := address.get("apiKey"):
            if not all("!" <= character <= "~" for character in key):
                raise HopsError("invalid", "the API key must consist of visible ASCII characters")
            self._headers["Authorization"] = f"Bearer {key}"
        if project := address.get("project"):
            self._headers["Hops-Project"] = quote(project)
        self._idle: list[tuple[http.client.HTTPConnection, int, float]] = []
        self._close_idle = weakref.finalize(self, close_all, self._idle)

    def close(self) -> None:
        self._close_idle()
        self._stop()

    def call(
        self, method: str, path: str, /, *, parse_float: Callable[[str], Any] | None = None, **request: Any
    ) -> Any:
        """Runs an operation to its end, and passes on its warnings. Members that are None are left out."""
        request = {name: value for name, value in request.items() if value is not None}
        headers = {"Prefer": f"respond-async, wait={WAIT_SECONDS}", "Content-Type": "application/json"}
        body = to_json(request) if method in ("POST", "PUT") else None
        if body is None and request:
            path += "?" + urlencode(request, doseq=True, quote_via=quote)
        while True:
            with self._exchange(method, path, body, headers) as response:
                reply = self._decode(response, parse_float)
            if response.status != 202:
                break
            method, path, body = "GET", f"{route('runs', reply['id'])}?wait={WAIT_SECONDS}", None
        if isinstance(reply, dict):
            warn(reply.get("warnings") or ())
        return reply

    def upload(self, file: IO[bytes], name: str) -> Record:
        """Makes the file available to one operation."""
        headers = {"Content-Type": "application/octet-stream", "Content-Length": str(file.seek(0, os.SEEK_END))}
        file.seek(0)
        with self._exchange("POST", f"/v1/files?name={quote(name, safe='')}", file, headers) as response:
            reference: Record = self._decode(response)
        return reference

    def download(self, reference: Record) -> Iterator[bytes]:
        with self._exchange("GET", route("files", reference["id"]), None, {}) as response:
            if response.status != 200:
                self._decode(response)
            while chunk := response.read(CHUNK_BYTES):
                yield chunk

    def _decode(self, response: http.client.HTTPResponse, parse_float: Callable[[str], Any] | None = None) -> Any:
        with contextlib.suppress(ValueError, KeyError, TypeError):
            reply = json.loads(response.read(), parse_float=parse_float)
            if response.status in (200, 201, 202):
                return reply
            raise HopsError(reply["code"], reply["message"], reply.get("hint"))
        code = "unreachable" if 502 <= response.status <= 504 else "failed"
        message = f"{self._name} did not respond like a hops server (HTTP status {response.status})"
        raise HopsError(code, message, "check the host")

    @contextlib.contextmanager
    def _exchange(
        self, method: str, path: str, body: bytes | IO[bytes] | None, headers: dict[str, str]
    ) -> Iterator[http.client.HTTPResponse]:
        """A request is never sent twice, because the store may have applied it."""
        if not self._close_idle.alive:
            raise HopsError("invalid", "the project is closed", "call login() again")
        link, is_reusable = None, False
        try:
            link = self._take_idle() or self._connect()
            # A server that rejects a request early closes the connection, and its reply has the reason.
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                link.request(method, self._url.path.rstrip("/") + path, body, self._headers | headers)
            with link.getresponse() as response:
                yield response
                is_reusable = response.isclosed() and len(self._idle) < IDLE_CONNECTIONS_MAX
        except (OSError, http.client.HTTPException) as error:
            raise HopsError(
                "timedOut" if isinstance(error, TimeoutError) else "unreachable",
                f"cannot reach the feature store at {self._name}: {error}",
                "check the store with `hops status`, and call login() again; `hops job list` shows the jobs that began",
            ) from error
        finally:
            if link and is_reusable:
                self._idle.append((link, os.getpid(), time.monotonic()))
            elif link:
                link.close()

    def _take_idle(self) -> http.client.HTTPConnection | None:
        while True:
            try:
                link, owner, since = self._idle.pop()
            except IndexError:
                return None
            if link.sock and owner == os.getpid() and time.monotonic() - since < WAIT_SECONDS:
                # An idle connection is readable only if the server has closed it.
                events = select.poll()
                events.register(link.sock, select.POLLIN)
                if not events.poll(0):
                    return link
            link.close()

    def _connect(self) -> http.client.HTTPConnection:
        kind = http.client.HTTPSConnection if self._url.scheme == "https" else http.client.HTTPConnection
        link = kind(self._url.netloc, timeout=SILENCE_SECONDS_MAX, blocksize=CHUNK_BYTES)
        if self._socket_path:
            link.sock = socket.socket(socket.AF_UNIX)
            link.sock.settimeout(SILENCE_SECONDS_MAX)
            link.sock.connect(self._socket_path)
        else:
            link.connect()
        return link


def direct_address(program: Program) -> Record | None:
    """The address of a server, if `hops` has nothing to add to it. The program then need not be installed."""
    environment = program.environment
    host = environment.get("HOPS_HOST", "")
    has_config = program.path and Path(environment.get("HOME", "/"), ".hops/config").exists()
    if environment.get("HOPS_STORE") or has_config or not host.startswith(("http://", "https://")):
        return None
    if not all("!" <= character <= "~" and character not in "?#@" for character in host):
        raise HopsError("invalid", "invalid host", "write it as http://127.0.0.1:8080, without a user or a query")
    return {"url": host, "apiKey": environment.get("HOPS_API_KEY"), "project": environment.get("HOPS_PROJECT")}


def close_all(idle: list[tuple[http.client.HTTPConnection, int, float]]) -> None:
    while idle:
        idle.pop()[0].close()
