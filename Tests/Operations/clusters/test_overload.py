# SPDX-License-Identifier: Apache-2.0
"""A deploy on a node whose state lags behind the cluster's."""

import http.server
import json
import socketserver
import threading

from nodes import NodeTest


class LaggingNode(NodeTest):
    def proxy(self, node, times_out):
        """The flags for a socket in front of the node. It answers the nth read of the app as a lagging node does."""
        self.reads = 0
        test = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                is_read = self.command == "GET" and self.path.partition("?")[0] == "/v1/apps/web"
                test.reads += is_read
                if is_read and times_out(test.reads):
                    status, reply = 504, {"code": "timeout", "detail": "this node has not applied log entry 7 yet"}
                else:
                    body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                    status, reply = node.http(self.command, self.path, json.loads(body) if body else None)
                text = json.dumps(reply).encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            do_PUT = do_GET

            def log_message(self, *_):
                pass

        path = node.directory / "proxy.sock"
        server = self.enterContext(socketserver.ThreadingUnixStreamServer(str(path), Handler))
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        self.addCleanup(server.shutdown)
        return ["--socket", path]

    def test_a_deploy_repeats_reads_that_time_out(self):
        node = self.node()
        flags = self.proxy(node, lambda number: number % 3 != 0)
        app = node.json("deploy", "web", "--image", "web:1", "--replicas", "0", *flags)
        self.assertEqual(app["name"], "web")
        self.assertGreaterEqual(self.reads, 6)

    def test_a_deploy_changes_nothing_on_a_node_that_never_catches_up(self):
        node = self.node()
        done = node.cli("deploy", "web", "--image", "web:1", *self.proxy(node, lambda _: True), code=10)
        self.assertIn("has not applied log entry 7", done.stderr)
        self.assertEqual((self.reads, node.api("GET", "/v1/apps")["items"]), (6, []))
