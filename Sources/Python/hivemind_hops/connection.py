# SPDX-License-Identifier: Apache-2.0
"""The HTTP connection to a store. Threads and forked processes can share it."""

import json
import weakref
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO, Any
from urllib.parse import quote, urlencode, urlsplit

from .errors import HopsError, store_arguments, warn, with_arguments
from .link import Link, proxy_for
from .program import Program
from .values import to_json

Record = dict[str, Any]
"""An object of the HTTP API, with the names that `hops --json` prints."""

# Shorter than the time after which proxies usually close a quiet connection.
WAIT_SECONDS = 20
IDLE_CONNECTIONS_MAX = 32
JSON_HEADERS = f"Prefer: respond-async, wait={WAIT_SECONDS}\r\nContent-Type: application/json\r\n"
DECODER = json.JSONDecoder()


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
        try:
            self._url = urlsplit(address["url"])
            if not self._url.hostname or self._url.port == 0:
                raise ValueError
        except ValueError:
            raise HopsError("invalid", "invalid host", "write it as http://127.0.0.1:8080") from None
        self._prefix: str = self._url.path.rstrip("/")
        self._socket_path: str | None = address.get("socket")
        # A session with a socket forwards to a cluster.
        self.is_local: bool = bool(address.get("isPrivate")) and not self._socket_path
        self._name: str = "the session of `hops`" if address.get("isPrivate") else f"`{address['url']}`"
        self._proxy = None if self._socket_path else proxy_for(self._url, program.environment)
        if self._proxy:
            self._name += f" through the proxy `{self._proxy.hostname}`"
        headers = {"Host": self._url.netloc, "Hops-User": quote(program.environment.get("USER") or "local")}
        if key := address.get("apiKey"):
            if not all("!" <= character <= "~" for character in key):
                raise HopsError("invalid", "the API key must consist of visible ASCII characters")
            headers["Authorization"] = f"Bearer {key}"
        if project := address.get("project"):
            headers["Hops-Project"] = quote(project)
        self._headers: str = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        self._idle: list[Link] = []
        self._close_idle = weakref.finalize(self, close_all, self._idle)

    def close(self) -> None:
        self._close_idle()
        self._stop()
        self.program.close()

    def call(self, method: str, path: str, /, *, decoder: json.JSONDecoder = DECODER, **request: Any) -> Any:
        """Runs an operation to its end, and passes on its warnings. Members that are None are left out."""
        request = {name: value for name, value in request.items() if value is not None}
        body = to_json(request) if method in ("POST", "PUT") else b""
        query = "?" + urlencode(request, doseq=True, quote_via=quote) if request and not body else ""
        link, status = self._send(method, path + query, JSON_HEADERS, body)
        reply = self._decode(link, status, path, decoder)
        while status == 202:
            link, status = self._send("GET", f"{route('runs', reply['id'])}?wait={WAIT_SECONDS}", JSON_HEADERS, b"")
            reply = self._decode(link, status, path, decoder)
        if isinstance(reply, dict) and reply.get("warnings"):
            warn(with_arguments(text, store_arguments(path)) for text in reply["warnings"])
        return reply

    def upload(self, file: IO[bytes], name: str) -> Record:
        """Makes the file available to one operation."""
        path = f"/v1/files?name={quote(name, safe='')}"
        link, status = self._send("POST", path, "Content-Type: application/octet-stream\r\n", file)
        return dict(self._decode(link, status, path))

    def download(self, reference: Record) -> Iterator[bytes]:
        path = route("files", reference["id"])
        link, status = self._send("GET", path, "", b"")
        if status != 200:
            self._decode(link, status, path)
        yield from self._body(link)

    def _decode(self, link: Link, status: int, path: str, decoder: json.JSONDecoder = DECODER) -> Any:
        body = b"".join(self._body(link))
        try:
            reply = decoder.decode(body.decode())
            if status in (200, 201, 202):
                return reply
            raise HopsError(reply["code"], reply["message"], reply.get("hint")).naming(store_arguments(path))
        except (ValueError, KeyError, TypeError):
            code = "unreachable" if 502 <= status <= 504 else "failed"
            message = f"{self._name} did not respond like a hops server (HTTP status {status})"
            raise HopsError(code, message, "check the host") from None

    def _send(self, method: str, path: str, headers: str, body: bytes | IO[bytes]) -> tuple[Link, int]:
        """A request is never sent twice, because the store may have applied it."""
        if not self._close_idle.alive:
            raise HopsError("invalid", "the project is closed", "call login() again")
        link = None
        try:
            link = self._take_idle() or Link(self._url, self._socket_path, self._proxy)
            return link, link.request(f"{method} {self._prefix}{path} HTTP/1.1\r\n{self._headers}{headers}", body)
        except BaseException as error:
            if link:
                link.close()
            if isinstance(error, OSError):
                raise self._unreachable(error) from error
            raise

    def _body(self, link: Link) -> Iterator[bytes]:
        try:
            yield from link.body()
        except OSError as error:
            raise self._unreachable(error) from error
        finally:
            if link.idle_since is not None and len(self._idle) < IDLE_CONNECTIONS_MAX:
                self._idle.append(link)
            else:
                link.close()

    def _unreachable(self, error: OSError) -> HopsError:
        return HopsError(
            "timedOut" if isinstance(error, TimeoutError) else "unreachable",
            f"cannot reach the feature store at {self._name}: {error}",
            "check the store with `hops status`, and call login() again; `hops job list` shows the jobs that began",
        )

    def _take_idle(self) -> Link | None:
        while True:
            try:
                link = self._idle.pop()
            except IndexError:
                return None
            if link.is_usable(WAIT_SECONDS):
                return link
            link.close()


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


def close_all(idle: list[Link]) -> None:
    while idle:
        idle.pop().close()
