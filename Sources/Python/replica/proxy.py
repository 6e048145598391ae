# SPDX-License-Identifier: Apache-2.0
"""Connections to buckets through a proxy: that of the service's environment variables, or else the node's."""

import base64
import contextlib
import functools
import http.client
import ipaddress
import os
import socket
import time
from urllib.parse import SplitResult, unquote, urlsplit

from .link import Json, Unreachable, call

# The node's last answer, which still applies while its daemon restarts.
node_proxies: Json = {}


def variable(name: str) -> str:
    return os.environ.get(name) or os.environ.get(name.upper()) or ""


def proxy_for(host: str, port: int, is_secure: bool) -> SplitResult | None:
    with contextlib.suppress(Unreachable):
        ask_node(int(time.monotonic() / 60))
    scheme = "https" if is_secure else "http"
    own = variable(f"{scheme}_proxy") or variable("all_proxy")
    url = own or node_proxies.get(scheme)
    if not url:
        return None
    exceptions = [*variable("no_proxy").lower().replace(",", " ").split(), *node_proxies.get("exceptions", [])]
    # The name of a service resolves to an address of the cluster, which no proxy can reach.
    if any(matches(host, port, entry) for entry in exceptions) or any(
        matches(address, port, entry) for address in addresses(host, int(time.monotonic() / 60)) for entry in exceptions
    ):
        return None
    try:
        proxy = urlsplit(url if "://" in url else f"http://{url}")
        is_usable = proxy.scheme in ("http", "socks5", "socks5h") and proxy.hostname and proxy.port != 0
    except ValueError:
        is_usable = False
    if own and not is_usable:
        raise OSError("the database's proxy must have the form http://HOST:PORT or socks5h://HOST:PORT")
    # A container cannot reach its node's loopback.
    if (
        not is_usable
        or not own
        and any(matches(str(proxy.hostname), 0, at) for at in ("localhost", "127.0.0.0/8", "::1"))
    ):
        return None
    return proxy


@functools.lru_cache(1)
def ask_node(minute: int) -> None:
    global node_proxies
    node_proxies = call("/replica/proxies")


@functools.lru_cache(8)
def addresses(host: str, minute: int) -> list[str]:
    try:
        return [str(entry[4][0]) for entry in socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)]
    except OSError:
        return []


def matches(host: str, port: int, entry: str) -> bool:
    """An entry of NO_PROXY is `*`, an address, a range, or a domain with its subdomains and an optional port."""
    with contextlib.suppress(ValueError):
        return ipaddress.ip_address(host) in ipaddress.ip_network(entry.strip("[]"), strict=False)
    domain = entry.removesuffix(f":{port}").lstrip("*.")
    return entry == "*" or host == domain or host.endswith(f".{domain}")


def login_headers(proxy: SplitResult) -> dict[str, str]:
    if proxy.username is None:
        return {}
    login = f"{unquote(proxy.username)}:{unquote(proxy.password or '')}"
    return {"proxy-authorization": f"Basic {base64.b64encode(login.encode()).decode()}"}


def dial(proxy: SplitResult, host: str, port: int, is_secure: bool) -> socket.socket:
    """Returns a tunnel. An HTTP proxy gets unencrypted requests directly, because most allow tunnels only to port 443."""
    with contextlib.ExitStack() as cleanup:
        try:
            connection = cleanup.enter_context(socket.create_connection((proxy.hostname, proxy.port or 1080), 15))
            if proxy.scheme != "http":
                open_socks(connection, proxy, host, port)
            elif is_secure:
                open_tunnel(connection, proxy, f"[{host}]:{port}" if ":" in host else f"{host}:{port}")
        except (OSError, http.client.HTTPException) as error:
            raise OSError(f"proxy {proxy.hostname}: {getattr(error, 'strerror', None) or error}") from error
        cleanup.pop_all()
        return connection


def open_tunnel(connection: socket.socket, proxy: SplitResult, target: str) -> None:
    headers = "".join(f"{name}: {value}\r\n" for name, value in ({"host": target} | login_headers(proxy)).items())
    connection.sendall(f"CONNECT {target} HTTP/1.1\r\n{headers}\r\n".encode())
    with http.client.HTTPResponse(connection, method="CONNECT") as response:
        response.begin()
        if response.status != 200:
            raise OSError(f"it rejected the connection with status {response.status}")


def open_socks(connection: socket.socket, proxy: SplitResult, host: str, port: int) -> None:
    """RFC 1928 and 1929."""

    def field(text: str) -> bytes:
        data = text.encode()[:255]
        return bytes([len(data)]) + data

    def receive(count: int) -> bytes:
        data = b""
        while len(data) < count:
            if not (piece := connection.recv(count - len(data))):
                raise OSError("it closed the connection")
            data += piece
        return data

    connection.sendall(b"\5\1\0" if proxy.username is None else b"\5\2\0\2")
    method = receive(2)[1]
    if method == 2:
        connection.sendall(b"\1" + field(unquote(proxy.username or "")) + field(unquote(proxy.password or "")))
    if method not in (0, 2) or method == 2 and receive(2)[1] != 0:
        raise OSError("it requires a valid login")
    connection.sendall(b"\5\1\0\3" + field(host) + port.to_bytes(2, "big"))
    _, status, _, kind = receive(4)
    if status != 0:
        raise OSError(f"it rejected the connection with SOCKS code {status}")
    receive(({1: 4, 4: 16}.get(kind) or receive(1)[0]) + 2)
