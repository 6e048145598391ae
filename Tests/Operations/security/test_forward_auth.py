# SPDX-License-Identifier: Apache-2.0
"""Forward authentication, response headers and compression at the proxy of a real node."""

import gzip
import http.client
import http.server
import json
import threading

from nodes import Cluster, NodeTest, eventually

# Prints the request's headers. At /stream, it sends one event and stays open.
APP = r"""read -r _ path _; head=; while read -r line && [ ${#line} -gt 1 ]; do head="$head$line
"; done
case $path in
/stream*) printf 'HTTP/1.1 200 OK\r\nContent-Type: %s\r\nTransfer-Encoding: chunked\r\n\r\n6\r\nfirst\n\r\n' "${path#*=}"; sleep 20 ;;
*) printf 'HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nServer: app\r\nContent-Length: %s\r\n\r\n%s' ${#head} "$head" ;;
esac"""


class Login(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append(self.headers)
        cookie = self.headers.get("Cookie")
        if cookie == "session=broken":
            return
        self.send_response(200 if cookie == "session=ada" else 302)
        answer = {"Remote-User": "ada", "X-Team": "ops", "X-Private": "1", "Set-Cookie": "session=new"}
        for name, value in (answer if cookie == "session=ada" else {"Location": "https://login.test/"}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(b"log in")

    def log_message(self, *_):
        pass


class ForwardAuth(NodeTest):
    @classmethod
    def setUpClass(cls):
        nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "0s", real=True))
        cls.one, cls.image = nodes[0], nodes.import_image("sleeper")
        cls.login = cls.enterClassContext(http.server.ThreadingHTTPServer((nodes.network.gateway, 0), Login))
        cls.login.requests, cls.url = [], "http://{}:{}/check".format(*cls.login.server_address)
        threading.Thread(target=cls.login.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.login.shutdown)
        cls.command = ["nc", "-ll", "-p", "80", "-e", "sh", "-c", APP]
        cls.one.cli("deploy", "admin", "--image", cls.image, "--stop-timeout", "0s", "--", *cls.command)

    def route(self, name, *flags):
        self.one.cli("route", "create", name, "--app", "admin", "--port", "80", *flags)

    def open(self, host, path="/", method="GET", **headers):
        connection = http.client.HTTPConnection(self.one.address, timeout=15)
        self.addCleanup(connection.close)
        connection.request(method, path, headers={"Host": host} | headers)
        return connection.getresponse()

    def until(self, status, *words, **headers):
        return eventually(lambda: (reply := self.open(*words, **headers)).status == status and reply, f"{status}")

    def test_the_service_decides_and_names_the_user(self):
        self.route("admin.test", "--forward-auth", self.url, "--forward-auth-header", "X-Team")
        self.route("admin.test/open", "--public")
        self.route("admin.test/api")
        forged = {"Remote-User": "eve", "Remote_Groups": "eve", "X-Team": "eve", "X-Auth-Request-Email": "eve"}
        forged |= {"X-Forwarded-Uri": "/eve", "X-Forwarded-Host": "eve"}
        self.assertNotIn(b"remote-user", self.until(200, "admin.test", "/open", **forged).read().lower())
        denied = self.until(302, "admin.test", "/a?b=c", method="POST", **forged)
        self.assertEqual((denied.getheader("Location"), denied.read()), ("https://login.test/", b"log in"))
        asked = self.login.requests[-1]
        self.assertEqual(
            [asked.get_all(f"X-Forwarded-{name}") for name in ("Method", "Proto", "Host", "Uri")],
            [["POST"], ["http"], ["admin.test"], ["/a?b=c"]],
        )
        self.until(302, "admin.test", "/api/x")

        del forged["X-Forwarded-Uri"]
        passed = self.open("admin.test", Cookie="session=ada", **forged)
        seen = passed.read().decode().lower()
        self.assertEqual(passed.getheader("Set-Cookie"), "session=new")
        self.assertEqual([word in seen for word in ("remote-user: ada", "x-team: ops")], [True, True], seen)
        self.assertNotRegex(seen, "eve|x-private")
        self.assertEqual(self.open("admin.test", Cookie="session=broken").status, 503)

    def test_a_missing_service_denies_every_request(self):
        self.route("closed.test", "--forward-auth", "http://nobody:4180/")
        eventually(lambda: b"login service" in self.open("closed.test").read(), "the denial")
        self.assertIn(
            "login service http://nobody:4180/ does not", self.one.cli("route", "check", "closed.test", code=1).stdout
        )
        self.assertRegex(self.one.cli("why", "admin").stdout, r"login\s+service")
        self.one.cli("route", "create", "closed.test", "--forward-auth", "nobody", code=2)

    def test_traefik_labels_set_headers_and_compress_everything_but_streams(self):
        labels = {
            "traefik.http.routers.site.rule": "Host(`site.test`)",
            "traefik.http.routers.site.middlewares": "login@docker,safe,small",
            "traefik.http.middlewares.login.forwardauth.address": self.url,
            "traefik.http.middlewares.safe.headers.stsSeconds": "60",
            "traefik.http.middlewares.safe.headers.customResponseHeaders.Server": "",
            "traefik.http.middlewares.safe.headers.customResponseHeaders.X-Note": "100% 'so' \"it\" #is",
            "traefik.http.middlewares.small.compress": "true",
        }
        web = {"image": self.image, "command": [word.replace("$", "$$") for word in self.command], "labels": labels}
        web |= {"stop_grace_period": "0s", "x-hivemind": {"routes": [{"domain": "site.test", "port": 80}]}}
        (self.one.directory / "compose.yaml").write_text(json.dumps({"name": "site", "services": {"web": web}}))
        self.one.cli("up")
        self.until(302, "site.test")
        headers = {"Cookie": "session=ada", "Accept-Encoding": "gzip", "X-Padding": "x" * 3000}
        page = self.until(200, "site.test", **headers)
        self.assertEqual(
            [page.getheader(name) for name in ("Strict-Transport-Security", "Server", "X-Note")],
            ["max-age=60", None, "100% 'so' \"it\" #is"],
        )
        self.assertIn(b"x" * 3000, gzip.decompress(page.read()))
        for kind in ("text/event-stream", "text/plain", "application/json", "text/html"):
            self.assertEqual(self.open("site.test", f"/stream?type={kind}", **headers).read(6), b"first\n", kind)
