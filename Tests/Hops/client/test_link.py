# SPDX-License-Identifier: Apache-2.0
"""The Python client reads the kinds of replies that a proxy can send."""

import json
import os
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest
from unittest import mock

from support import CHECKOUT

sys.path.append(str(CHECKOUT / "Sources/Python"))
from hivemind_hops import HopsError, login

OK = b"HTTP/1.1 200 OK\r\n"


class Replies(unittest.TestCase):
    def call(self, reply):
        """Logs in, and makes one call on the same connection."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(60)

        def serve():
            with listener.accept()[0] as connection, connection.makefile("rb") as lines:
                for answer in (
                    OK + b"Transfer-Encoding: chunked\r\n\r\n1;x\r\n[\r\n1\r\n]\r\n0\r\nA: b\r\n\r\n",
                    reply,
                ):
                    while lines.readline().strip():
                        pass
                    connection.sendall(answer)

        threading.Thread(target=serve, daemon=True).start()
        with (
            mock.patch.dict(os.environ, {"HOME": "/nonexistent"}, clear=True),
            login(f"http://127.0.0.1:{listener.getsockname()[1]}") as project,
        ):
            return project.call("GET", "/v1/groups")

    def test_each_framing_is_read(self):
        for reply in [
            b"HTTP/1.1 103 Early Hints\r\n\r\n" + OK + b"content-LENGTH:3\r\n\r\n[1]",
            b"HTTP/1.0 200 OK\r\n\r\n[1]",
        ]:
            self.assertEqual(self.call(reply), [1])

    def test_a_broken_reply_is_an_error(self):
        for reply in [
            b"",
            b"SSH-2.0\r\n",
            OK + b"Content-Length: 3\r\n\r\n12",
            OK + b"Content-Length: -1\r\n\r\n12",
            OK + b"Transfer-Encoding: chunked\r\n\r\n2\r\n12\r\n",
            b"HTTP/1.1 502 Bad Gateway\r\n\r\n<html>",
        ]:
            with self.subTest(reply), self.assertRaises(HopsError) as caught:
                self.call(reply)
            self.assertEqual(caught.exception.code, "unreachable")

    def test_an_error_names_arguments_instead_of_flags(self):
        error = {"code": "invalid", "message": "`--online` is odd", "hint": "add --online, --version 2 or --other"}
        with self.assertRaises(HopsError) as caught:
            self.call(b"HTTP/1.1 400 Bad\r\n\r\n" + json.dumps(error).encode())
        self.assertEqual(
            str(caught.exception), "`--online` is odd\nhint: add `online_enabled=True`, `version=2` or --other"
        )


class Proxies(unittest.TestCase):
    def log_in(self, url, **environment):
        with mock.patch.dict(os.environ, {"HOME": "/nonexistent", **environment}, clear=True):
            login(url, api_key_value="key").close()

    def through_proxy(self, status):
        """Logs in through a proxy that is also the server. Returns the heads of the requests."""
        pem = self.enterContext(tempfile.TemporaryDirectory()) + "/store.pem"
        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=store.test"
        words = [*request.split(), "-addext", "subjectAltName=DNS:store.test", "-keyout", pem, "-out", pem]
        subprocess.run(words, check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(pem)
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(60)
        heads = []

        def answer(connection, reply):
            with connection.makefile("rb") as lines:
                heads.append(b"\n".join(iter(lambda: lines.readline().strip(), b"")).decode())
            connection.sendall(reply)

        def serve():
            with listener.accept()[0] as connection:
                answer(connection, f"HTTP/1.1 {status} Status\r\n\r\n".encode())
                if status == 200:
                    with tls.wrap_socket(connection, server_side=True) as tunnel:
                        answer(tunnel, OK + b"Content-Length: 2\r\n\r\n[]")

        def connect(address, timeout, real=socket.create_connection):
            self.assertEqual(address, listener.getsockname())
            return real(address, timeout)

        threading.Thread(target=serve, daemon=True).start()
        proxy = f"http://ada:p%40ss@127.0.0.1:{listener.getsockname()[1]}"
        with mock.patch("socket.create_connection", connect):
            self.log_in("https://store.test", HTTPS_PROXY=proxy, SSL_CERT_FILE=pem)
        return heads

    def test_the_proxy_gets_its_login_and_only_the_server_gets_the_key(self):
        tunnel, request = self.through_proxy(200)
        self.assertEqual(
            tunnel, "CONNECT store.test:443 HTTP/1.1\nHost: store.test:443\nProxy-Authorization: Basic YWRhOnBAc3M="
        )
        self.assertIn("Bearer key", request)
        self.assertNotIn("Proxy-Authorization", request)

    def test_a_rejection_names_the_proxy_but_not_its_password(self):
        with self.assertRaisesRegex(HopsError, "through the proxy `127.0.0.1`.*status 407") as caught:
            self.through_proxy(407)
        self.assertNotIn("p%40ss", str(caught.exception))

    def test_exempt_hosts_are_reached_directly(self):
        for url, exceptions, host in [
            ("https://a.store.test", "other.test, .STORE.test", "a.store.test"),
            ("https://store.test", "store.test:443", "store.test"),
            ("https://store.test", "*", "store.test"),
            ("https://192.0.2.1", "192.0.2.0/24", "192.0.2.1"),
            ("https://[2001:db8::1]", "[2001:db8::1]", "2001:db8::1"),
            ("https://localhost", "", "localhost"),
            ("https://127.0.0.1", "", "127.0.0.1"),
            ("http://store.test", "", "store.test"),
            ("https://store.test", "ore.test,store.test:8443,.", "proxy.test"),
            ("https://192.0.2.1", "198.51.100.0/24", "proxy.test"),
        ]:
            with self.subTest(url=url, exceptions=exceptions):
                with (
                    mock.patch("socket.create_connection", side_effect=OSError) as connect,
                    self.assertRaises(HopsError),
                ):
                    self.log_in(url, https_proxy="proxy.test:3128", NO_PROXY=exceptions)
                self.assertEqual(connect.call_args.args[0][0], host)

    def test_an_invalid_proxy_is_an_error(self):
        for proxy in ["socks5://proxy.test", "http://proxy.test:port", "http://"]:
            with (
                self.subTest(proxy),
                mock.patch("socket.create_connection", side_effect=OSError),
                self.assertRaisesRegex(HopsError, "invalid HTTPS_PROXY"),
            ):
                self.log_in("https://store.test", HTTPS_PROXY=proxy)
