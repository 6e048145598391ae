# SPDX-License-Identifier: Apache-2.0
"""Bodies, redirects and ports at the web proxy of a real node."""

from nodes import Cluster, NodeTest, eventually
from projects import Project
from why.support import explain, findings, wait_healthy

# Answers after the last chunk of a body.
SINK = """while read -r line; do [ "$line" = "0$(printf '\\r')" ] && break; done
printf 'HTTP/1.1 200 OK\\r\\nContent-Length: 0\\r\\n\\r\\n'; sleep 1"""


class Proxy(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "0s", real=True))
        cls.one, cls.image = cls.nodes[0], cls.nodes.import_image("sleeper")

    def deploy(self, name, *command):
        self.addCleanup(self.one.discard, "app", "delete", name, "--yes")
        self.one.cli("deploy", name, "--image", self.image, "--stop-timeout", "0s", "--", *command)

    def route(self, name, *flags):
        self.addCleanup(self.one.discard, "route", "rm", name, "--yes")
        return self.one.cli("route", "create", name, *flags)

    def curl(self, url, *words, times=1, stdin=""):
        host = url.split("/")[2]
        options = ["-sk", "--noproxy", "*", "--max-time", "60", "-w", "%{http_code} "]
        options += ["--resolve", f"{host}:80:127.0.0.1", "--resolve", f"{host}:443:127.0.0.1"]
        targets = ["-o", "/dev/null", url] * times
        return self.one.run("curl", *options, *words, *targets, stdin=stdin, code=None).stdout.split()

    def test_a_streamed_body_passes_up_to_the_limit(self):
        self.deploy("sink", "nc", "-ll", "-p", "80", "-e", "sh", "-c", SINK)
        self.route("sink.test", "--app", "sink", "--port", "80", "--max-body", "100k")
        limit = ("x" * 1023 + "\n") * 100
        for url in ("http://sink.test/f", "https://sink.test/f"):
            eventually(lambda url=url: self.curl(url, "-T", "-", stdin=limit) == ["200"], "the upload to pass")
            self.assertEqual(self.curl(url, "--http1.1", "-T", "-", stdin=limit + "x"), ["413"])
        # Over HTTP/2, curl may report the reset of the stream instead of the status.
        self.curl("https://sink.test/f", "--http2", "-T", "-", stdin=limit + "x")
        eventually(lambda: self.one.cli("route", "logs", "sink.test").stdout.count(" 413 ") == 3, "three rejections")
        self.assertEqual(findings(self.one, "sink"), [])

    def test_a_post_over_http2_gets_the_redirect(self):
        self.deploy("site", "httpd", "-f", "-h", "/etc")
        self.route("old.test", "--app", "site", "--redirect", "https://new.test")
        eventually(lambda: self.curl("https://old.test/") == ["308"], "the certificate")
        statuses = {self.curl("https://old.test/", "--http2", "-d", "a=b")[0] for _ in range(50)}
        self.assertEqual(statuses, {"308"})
        self.assertIn("redirect loop", self.route("new.test", "--app", "site", "--redirect", "https://old.test").stderr)

    def test_a_redirect_loop_behind_a_cdn(self):
        self.deploy("shop", "httpd", "-f", "-h", "/etc")
        self.route("shop.test", "--app", "shop", "--port", "80", "--https", "only")
        url, cdn = "http://shop.test/hosts", ["-H", "X-Forwarded-For: 192.0.2.1", "-H"]
        eventually(lambda: self.curl(url) == ["308"], "the redirect")
        self.curl(url, times=20)
        self.curl(url, *cdn, "X-Forwarded-Proto: http", times=20)
        self.curl("https://shop.test/hosts")
        eventually(lambda: " 200 " in self.one.cli("route", "logs", "shop.test").stdout, "the last request")
        self.assertEqual(findings(self.one, "shop"), [])

        self.curl(url, *cdn, "X-Forwarded-Proto: https", times=5)
        self.assertIn("trusted-proxies", explain(self.one, "shop", code="proxy_redirect_loop")["text"])
        self.assertIn("in a loop", self.one.cli("route", "check", "shop.test", code=1).stdout)
        self.addCleanup(self.one.cli, "route", "trusted-proxies", "--off")
        self.one.cli("route", "trusted-proxies", "--trusted-ips", "127.0.0.1")
        eventually(lambda: self.curl(url, *cdn, "X-Forwarded-Proto: https") == ["200"], "the request to pass")
        wait_healthy(self.one, "shop", within=10)

    def test_a_deploy_warns_of_a_server_on_loopback(self):
        local = Project(self.one, "local", self.image, command="httpd -f -p 127.0.0.1:80", stop_grace_period="0s")
        local.extra["routes"] = [{"domain": "local.test", "port": 80}]
        self.addCleanup(self.one.discard, "app", "delete", "local", "--yes")
        self.assertRegex(local.up().stderr, "warning: .*loopback address.*status 503")


class Ports(NodeTest):
    def test_an_app_and_a_route_cannot_share_a_port_in_any_order(self):
        one = self.node("--min-healthy", "0s")
        one.cli("deploy", "other", "--image", "web:1")
        route = ["route", "create", "other.test", "--app", "other", "--port", "80"]
        shop = Project(one, "shop", ports=["80:80"])

        def rejected(done, port):
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(f"service `web` of app `shop` publishes port {port}", done.stderr)

        shop.extra["routes"] = ["shop.test"]
        rejected(shop.up("--dry-run", code=None), 80)
        rejected(shop.up(code=None), 80)
        shop.extra.clear()
        shop.up()
        rejected(one.cli(*route, code=None), 80)
        rejected(one.cli("deploy", "next", "--image", "web:1", "-p", "81:80", "--domain", "next.test", code=None), 80)

        shop.web["ports"], shop.extra["routes"] = ["443:443"], [{"domain": "shop.test", "port": 80, "https": "off"}]
        shop.up()
        rejected(one.cli(*route, code=None), 443)
        one.cli(*route, "--https", "off")
        rejected(one.cli("rollback", "shop", code=None), 80)
        shop.web["ports"] = [{"target": 80, "published": 80, "mode": "host"}]
        rejected(shop.up(code=None), 80)
