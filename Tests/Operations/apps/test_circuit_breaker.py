# SPDX-License-Identifier: Apache-2.0
"""The circuit breaker of a route, with a real node and HAProxy."""

import glob

from nodes import Network, NodeTest, eventually, image_archive

# Answers with its own address. A request to /set/MODE changes how this replica answers from then on.
APP = """
import http.server, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path.startswith("/set/"):
            Handler.mode = self.path[5:]
        elif self.mode == "slow":
            time.sleep(60)
        self.send_response(500 if self.path == "/" and self.mode == "failing" or self.path == "/bug" else 200)
        self.end_headers()
        self.wfile.write(self.connection.getsockname()[0].encode())
    mode = "healthy"
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
"""


class CircuitBreaker(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Network()).node().start()
        cls.one.cli("image", "import", image_archive())
        flags = [f"--volume={path}:{path}:ro" for path in ["/usr", "/lib", *glob.glob("/lib64")]]
        flags += ["--replicas", "2", "--health-tcp", "8080"]
        cls.one.cli("deploy", "shop", "--image", "hivemind/hello:1.0", *flags, "--", "/usr/bin/python3", "-c", APP)
        cls.good, cls.bad = (task["address"] for task in cls.one.api("GET", "/v1/tasks?app=shop")["items"])

    def route(self, name, *flags):
        flags = ["--app", "shop", "--port", "8080", "--https", "off", "--circuit-breaker", "2", *flags]
        self.assertEqual(self.one.json("route", "add", name, *flags)["circuit_breaker"], 2)
        self.set_mode("healthy")
        eventually(lambda: set(self.ask(name, 4)) == {f"{self.good} 200", f"{self.bad} 200"}, "both replicas")

    def set_mode(self, mode):
        self.one.get(f"http://{self.bad}:8080/set/{mode}")

    def ask(self, host, times, path="/"):
        """The body and the status of each response."""
        urls = [f"http://127.0.0.1{path}"] * times
        text = self.one.run("curl", "-sS", "-m", "30", "-w", " %{http_code}|", "-H", f"Host: {host}", *urls).stdout
        return text.split("|")[:-1]

    def test_a_failing_replica_is_paused_unless_all_fail(self):
        self.route("errors.test")
        self.set_mode("failing")
        self.assertEqual(
            sorted(self.ask("errors.test", 20)), sorted([f"{self.bad} 500"] * 2 + [f"{self.good} 200"] * 18)
        )
        self.assertEqual({reply[-3:] for reply in self.ask("errors.test", 8, "/bug")}, {"500"})
        self.assertIn(f"{self.good} 200", self.ask("errors.test", 4))
        self.assertNotIn("circuit_breaker", self.one.json("route", "add", "errors.test", "--circuit-breaker", "0"))
        self.one.cli("route", "add", "errors.test", "--circuit-breaker", "1001", code=2)

    def test_a_slow_replica_is_paused_and_returns(self):
        self.route("slow.test", "--timeout", "3s", "--balance", "least-connections")
        self.set_mode("slow")
        self.assertEqual(sorted(reply[-3:] for reply in self.ask("slow.test", 20)), ["200"] * 18 + ["504"] * 2)
        self.set_mode("healthy")
        eventually(lambda: f"{self.bad} 200" in self.ask("slow.test", 2), "the replica to return")
