# SPDX-License-Identifier: Apache-2.0
"""Small loopback servers that play a data service, for replies that a real one does not give on demand."""

import contextlib
import json
import socket
import socketserver
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace
from urllib.parse import parse_qsl, urlsplit

from support import HopsTest

HANG = object()
HTML = (200, "<!DOCTYPE html><html><body>Sign in</body></html>", {"Content-Type": "text/html"})


class Handler(BaseHTTPRequestHandler):
    def respond(self):
        url = urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        request = SimpleNamespace(method=self.command, path=url.path, query=query, headers=self.headers, body=body)
        self.server.requests.append(request)
        reply = self.server.routes.get(url.path, self.server.routes.get("*", (404, {"message": "no such path"})))
        reply = reply(request) if callable(reply) else reply
        if reply is HANG:
            self.server.ended.wait()
            return
        status, content, headers = (*reply, {})[:3] if isinstance(reply, tuple) else (200, reply, {})
        if isinstance(content, dict | list):
            content = json.dumps(content)
        try:
            self.send_response(status)
            for name, value in ({"Content-Type": "application/json"} | headers).items():
                if value is not None:
                    self.send_header(name, value)
            self.end_headers()
            for chunk in [content] if isinstance(content, str | bytes) else content:
                self.wfile.write(chunk.encode() if isinstance(chunk, str) else chunk)
        except ConnectionError:
            pass  # A client may stop reading an oversized reply.

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = respond

    def log_message(self, *_):
        pass


class ServiceTest(HopsTest):
    """Runs `hops` without a cluster, so it never finds this machine's own daemon."""

    def setUp(self):
        super().setUp()
        self.env["HIVEMIND_SOCKET"] = str(self.directory / "no-daemon.sock")

    def stand_in(self, routes):
        """Starts a server, which has a `url`, its `routes` and the `requests` so far.

        `routes` maps a path, or "*", to a reply or to a function from a request to a reply. A reply is HANG, a body, or
        (status, body[, headers]). A body is a dict or list for JSON, text, bytes, or a generator of chunks.
        """
        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.url = f"http://127.0.0.1:{server.server_port}"
        return self.run_server(server, routes)

    def hivemind_stand_in(self, routes):
        """Like `stand_in`, on the socket where `hops` looks for the daemon."""
        server = socketserver.ThreadingUnixStreamServer(self.env["HIVEMIND_SOCKET"], Handler)
        server.daemon_threads = True
        return self.run_server(server, routes)

    def run_server(self, server, routes):
        server.routes, server.requests, server.ended = routes, [], threading.Event()
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        for cleanup in (server.server_close, server.shutdown, server.ended.set):
            self.addCleanup(cleanup)
        return server

    def raw_server(self, reply, speaks_first=False):
        """Returns a port that answers any bytes with `reply` and closes. With None, it accepts and never answers."""

        class Connection(socketserver.BaseRequestHandler):
            def handle(self):
                with contextlib.suppress(OSError):
                    if not speaks_first:
                        self.request.recv(65536)
                    self.request.sendall(reply)

        server = self.enterContext(socketserver.TCPServer(("127.0.0.1", 0), Connection))
        if reply is not None:
            threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
            self.addCleanup(server.shutdown)
        return server.server_address[1]

    def closed_port(self):
        """A port that rejects connections, and that nothing else can take during the test."""
        holder = self.enterContext(socket.socket())
        holder.bind(("127.0.0.1", 0))
        return holder.getsockname()[1]

    def check_bad_services(self, *verb):
        """Checks the errors of an HTTP verb for a service that is absent, slow, unauthorised or something else."""
        cases = [
            (None, 3, "accepts no connection"),
            (HANG, 10, "did not respond within"),
            ((401, {"message": "who are you"}), 4, "requires valid credentials"),
            ((403, "no"), 5, "denied the request"),
            (HTML, 1, "HTML page"),
            ((302, "", {"Location": "/login"}), 1, "redirect"),
            ("plain words", 1, "not JSON"),
        ]
        for reply, code, words in cases:
            with self.subTest(verb=verb, expected=words):
                url = self.stand_in({"*": reply}).url if reply else f"http://127.0.0.1:{self.closed_port()}"
                options = ["--url", url.replace("//", "//ann:hunter2@"), "--timeout", "0.2" if reply is HANG else "60"]
                errors = self.fails(*verb, *options, code=code)
                self.assertRegex(errors, rf"\Aerror: .*{words}.*\n(hint: .*\n)?\Z")
                self.assertNotIn("hunter2", errors)
