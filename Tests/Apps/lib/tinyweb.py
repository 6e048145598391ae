# SPDX-License-Identifier: Apache-2.0
"""As much of a web framework as the applications need."""

import http.server
import os
import signal
import sys


def serve(get, post=None, host="", port=8000):
    """Answers with the text of `get(path)` or `post(path, body)`; /release says which release this is."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.answer(os.environ["RELEASE"] if self.path == "/release" else get(self.path))

        def do_POST(self):
            post(self.path, self.rfile.read(int(self.headers["Content-Length"])).decode())
            self.answer("")

        def answer(self, value):
            body = str(value).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    http.server.ThreadingHTTPServer((host, port), Handler).serve_forever()
