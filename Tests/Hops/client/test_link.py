# SPDX-License-Identifier: Apache-2.0
"""The Python client reads the kinds of replies that a proxy can send."""

import json
import os
import socket
import sys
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
