# SPDX-License-Identifier: Apache-2.0
"""The web UI at hivemind.DOMAIN: three real nodes, Pebble as the CA, and a Chromium that checks certificates."""

import hmac
import json
import subprocess

from assembled_images import busybox_image
from git_servers import Repository, compose
from nodes import Cluster, NodeTest, eventually, run
from uploads import archive

from page.acme import CertificateServer
from page.support import IsolatedPageTest, Page

DOMAIN = "apps.example.com"
HOST = f"hivemind.{DOMAIN}"
UI, SIBLING = f"https://{HOST}", f"https://evil.{DOMAIN}"
# The app shows the cookies that it receives at /cgi-bin/cookies.
SERVE = b"""#!/bin/sh
trap exit TERM
mkdir -p /tmp/www/cgi-bin && cd /tmp/www && echo '<title>app</title>hello' >index.html
printf '#!/bin/sh\\nprintf "Content-Type: text/plain\\\\n\\\\n[%%s]" "$HTTP_COOKIE"\\n' >cgi-bin/cookies
chmod +x cgi-bin/cookies
httpd -f -p 8080 & wait
"""


class DomainCluster:
    """Sets up a cluster whose domain has the certificates of a `CertificateServer`."""

    def __init__(self, cluster: Cluster, acme: CertificateServer) -> None:
        self.cluster, self.acme, self.one = cluster, acme, cluster[0]
        self.one.cli("route", "acme", "--directory", acme.directory, "--ca-file", acme.server_ca)
        self.one.cli("cluster", "set", "--domain", DOMAIN, "--serve-ui")

    def words(self, node, path: str, *flags: str, host: str = HOST) -> list[str]:
        """The curl command for a request to the proxy of `node`."""
        trust = ["--cacert", str(self.acme.root), "--resolve", f"{host}:443:{node.address}", "--noproxy", "*"]
        return ["curl", "-sS", "--max-time", "60", *trust, *flags, f"https://{host}{path}"]

    def curl(self, node, path: str, *flags: str, client=None, host: str = HOST) -> tuple[int, str]:
        done = (client or self.one).run(*self.words(node, path, *flags, "-w", "%{http_code}", host=host))
        return int(done.stdout[-3:]), done.stdout[:-3]

    def wait_trusted(self, host: str = HOST) -> None:
        for node in self.cluster.running():
            eventually(lambda node=node: self.curl(node, "/", host=host)[0] == 200, f"{host} on {node.name}")


class WebUI(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(3, "--min-healthy", "0s", real=True))
        cls.one, cls.acme = cls.nodes[0], cls.enterClassContext(CertificateServer(cls.nodes))
        for host in (HOST, f"evil.{DOMAIN}"):
            cls.acme.add_record(host, cls.nodes[1].address)
        cls.site = DomainCluster(cls.nodes, cls.acme)
        image = busybox_image(cls.one.directory / "site.tar", "site:1", files={"serve": SERVE}, Cmd=["/serve"])
        for node in cls.nodes.nodes:
            node.cli("image", "import", image)
        cls.one.cli("deploy", "evil", "--image", "site:1", "--port", "8080", "--route")
        cls.site.wait_trusted()
        cls.site.wait_trusted(f"evil.{DOMAIN}")
        cls.token = cls.one.json("auth", "token", "create", "--role", "admin", "--name", "ann")["token"]
        cls.bearer = ["-H", f"Authorization: Bearer {cls.token}"]

    def browser(self, node) -> Page:
        """A Chromium that trusts Pebble's CA, and reaches the whole domain at `node`."""
        home = self.one.directory / self._testMethodName[:16]
        (home / ".pki/nssdb").mkdir(parents=True)
        run("certutil", "-d", f"sql:{home}/.pki/nssdb", "-N", "--empty-password")
        run("certutil", "-d", f"sql:{home}/.pki/nssdb", "-A", "-t", "C,,", "-n", "pebble", "-i", self.acme.root)
        rules = f"--host-resolver-rules=MAP *.{DOMAIN} {node.address}, MAP * ~NOTFOUND"
        page = self.enterContext(Page(home, self.one.enter, [rules]))
        page.log_in(self.one)
        self.assertEqual(page.run("[location.origin, isSecureContext]"), [UI, True])
        return page

    def log_in(self, node) -> list[str]:
        """The headers of a login with a link."""
        link = self.one.json("ui", "--no-open")
        self.assertNotIn("warning", link)
        head = self.site.curl(node, link["url"].removeprefix(UI), "-i")[1]
        fields = dict(line.split(": ", 1) for line in head.splitlines() if ": " in line)
        self.assertNotIn("set-cookie", self.site.curl(self.nodes[0], link["url"].removeprefix(UI), "-i")[1])
        cookie, proof = fields["set-cookie"].split(";")[0], fields["location"].split("login=")[1]
        return ["-H", f"Cookie: {cookie}", "-H", f"X-Hivemind-Page: {proof}"]

    def test_a_login_works_through_every_node_until_it_ends(self):
        login = self.log_in(self.nodes[1])
        self.nodes[1].restart()
        for node in self.nodes.nodes:
            eventually(lambda node=node: self.site.curl(node, "/v1/apps", *login)[0] == 200, node.name)
            self.assertEqual(self.site.curl(node, "/v1/apps", *login[:2])[0], 403)
            self.assertEqual(self.site.curl(node, "/v1/apps")[0], 401)
        self.nodes.settled()
        self.assertEqual(self.site.curl(self.nodes[2], "/page/logout", "-X", "POST", *login)[0], 204)
        eventually(lambda: self.site.curl(self.nodes[0], "/v1/apps", *login)[0] == 401, "the logout")
        plain = self.one.run("curl", "-sSi", "-H", f"Host: {HOST}", *self.bearer, "http://127.0.0.1/v1/apps").stdout
        self.assertIn(f"location: {UI}/v1/apps", plain)
        self.assertIn("location: /#sso?code=a", self.site.curl(self.one, "/oidc/callback?code=a", "-i")[1])
        self.one.cli("route", "check", HOST)

    def test_without_a_leader_logins_stay_and_new_links_lead_to_the_node(self):
        login = self.log_in(self.one)
        self.addCleanup(self.nodes.settled)
        for node in self.nodes.nodes[1:]:
            self.addCleanup(node.start, wait=False)
            node.kill()
        eventually(lambda: self.one.cli("ui", "--no-open").stdout.startswith("http://127.0.0.1"), "a local link")
        self.assertEqual(self.site.curl(self.one, "/v1/cluster", *login)[0], 200)

    def test_turning_it_off_ends_the_logins_and_no_wildcard_gets_the_name(self):
        login = self.log_in(self.one)
        self.addCleanup(self.one.discard, "route", "rm", f"*.{DOMAIN}", "--yes")
        self.one.cli("route", "add", f"*.{DOMAIN}", "--app", "evil")
        self.assertEqual(self.site.curl(self.one, "/v1/apps", *login)[0], 200)
        self.addCleanup(self.site.wait_trusted)
        self.addCleanup(self.one.cli, "cluster", "set", "--serve-ui")
        self.one.cli("cluster", "set", "--no-serve-ui")
        eventually(lambda: self.site.curl(self.one, "/", "-k") == (404, "this name is reserved\n"), "the name to close")
        self.assertIn("hello", self.site.curl(self.one, "/", "-k", host=f"any.{DOMAIN}")[1])
        self.assertTrue(self.one.json("ui", "--no-open")["url"].startswith("http://127.0.0.1"))
        self.one.cli("cluster", "set", "--serve-ui")
        self.site.wait_trusted()
        self.assertEqual(self.site.curl(self.one, "/v1/apps", *login)[0], 401)

    def test_the_clients_address_reaches_the_audit_log_and_the_rate_limit(self):
        client, proxy = self.nodes[2], self.nodes[1]
        forged = ["-H", "X-Forwarded-For: 203.0.113.9", "-H", "X-Real-IP: 203.0.113.9"]
        put = ["-X", "PUT", "--json", '{"data": "a"}', *forged]
        self.assertEqual(self.site.curl(proxy, "/v1/configs/a", *put, *self.bearer, client=client)[0], 200)
        self.site.curl(proxy, "/v1/apps", "-H", "Authorization: Bearer wrong", *forged, client=client)
        eventually(lambda: f"from {client.address}" in self.one.cli("audit", "export").stdout, "the refusal")
        entries = [json.loads(line) for line in self.one.cli("audit", "export").stdout.splitlines()]
        self.assertEqual([entry["address"] for entry in entries if entry["kind"] == "config"], [client.address])
        flood = self.site.words(proxy, "/v1/oidc/device?n=[1-250]", "-X", "POST", "-Z", *forged)
        eventually(lambda: f"too many login requests from {client.address}" in client.run(*flood).stdout, "the limit")
        self.assertNotIn("too many", self.site.curl(proxy, "/v1/oidc/device", "-X", "POST")[1])

    def test_a_terminal_works_when_each_request_reaches_another_node(self):
        task = self.one.json("ps", "evil")["items"][0]["id"]
        program = {"command": ["sh", "-c", "read line; echo got $line"], "has_input": True}
        body = json.dumps({"task": task, "purpose": {"run": program}})
        status, text = self.site.curl(self.nodes[0], "/v1/sessions", "--json", body, *self.bearer)
        self.assertEqual(status, 201, text)
        path = f"/v1/sessions/{json.loads(text)['id']}"
        other = self.one.json("auth", "token", "create", "--role", "admin")["token"]
        reading = [*self.one.enter, *self.site.words(self.nodes[1], f"{path}/output", *self.bearer)]
        with subprocess.Popen(reading, stdout=subprocess.PIPE) as reader:
            stranger = ["-H", f"Authorization: Bearer {other}"]
            self.assertEqual(self.site.curl(self.nodes[2], f"{path}/input", "--data-binary", "no\n", *stranger)[0], 404)
            self.assertEqual(
                self.site.curl(self.nodes[2], f"{path}/input", "--data-binary", "it\n", *self.bearer)[0], 200
            )
            self.assertIn(b"got it", reader.stdout.read())
        eventually(lambda: self.site.curl(self.one, f"{path}/input", "-d", "", *self.bearer)[0] == 404, "the end")

    def test_the_cli_uploads_and_webhooks_work_through_it(self):
        remote = {"HIVEMIND_SERVER": UI, "HIVEMIND_TOKEN": self.token}
        server = ["--ca-file", self.acme.root]
        big = self.one.directory / "big"
        big.write_bytes(bytes(range(256)) * (80 << 10))
        self.one.cli(*server, "cp", big, "evil:/tmp/big", env=remote)
        self.assertIn(
            "20971520", self.one.cli(*server, "exec", "evil", "--", "wc", "-c", "/tmp/big", env=remote).stdout
        )
        project = self.one.directory / "project.tar"
        project.write_bytes(archive(compose("site:1") | {"filler": "x" * (5 << 20)}))
        self.addCleanup(self.one.discard, "app", "delete", "sent", "--yes")
        tar = ["-H", "Content-Type: application/x-tar"]
        sent = self.site.curl(self.nodes[2], "/v1/apps/sent/project", "-T", str(project), *tar, *self.bearer)
        self.assertEqual(sent[0], 202, sent)

        repository = self.keep(Repository(self.nodes.network.gateway))
        repository.push(compose("site:1"))
        self.one.cli("secret", "set", "hook", stdin="open sesame")
        self.addCleanup(self.one.discard, "app", "delete", "shop", "--yes")
        self.addCleanup(self.one.discard, "app", "source", "rm", "shop", "--yes")
        self.one.cli(
            "app", "source", "set", "shop", "--git", repository.url, "--every", "1h", "--webhook-secret", "hook"
        )
        commit = repository.push({"README": "new"})
        path = self.one.json("app", "source", "info", "shop")["webhook_url"].removeprefix(UI)
        signature = f"X-Hub-Signature-256: sha256={hmac.new(b'open sesame', b'{}', 'sha256').hexdigest()}"
        self.assertEqual(self.site.curl(self.nodes[2], path, "--json", "{}")[0], 401)
        self.assertEqual(self.site.curl(self.nodes[2], path, "--json", "{}", "-H", signature)[0], 202)
        eventually(lambda: self.one.json("app", "source", "info", "shop")["commit"] == commit, "the pushed commit")

    def test_a_lone_dockerfile_gets_its_name_on_request_and_keeps_it(self):
        folder = self.one.directory / "lone"
        folder.mkdir()
        (folder / "Dockerfile").write_text("FROM site:1\nEXPOSE 8080\n")
        self.addCleanup(self.one.discard, "app", "delete", "lone", "--yes")
        self.acme.add_record(f"lone.{DOMAIN}", self.one.address)
        self.assertIn("--route", self.one.cli("up", folder).stderr)
        self.assertEqual(self.one.http("GET", "/v1/routes/lone")[0], 404)
        self.one.cli("up", folder, "--route")
        self.one.cli("up", folder)
        self.site.wait_trusted(f"lone.{DOMAIN}")

    def test_chromium_follows_events_opens_a_terminal_and_adds_a_short_route(self):
        page = self.browser(self.nodes[2])
        page.go("https")
        page.shows("cluster", HOST)
        page.inspect("domain")
        page.go("routes")
        self.addCleanup(self.one.discard, "route", "rm", "store", "--yes")
        page.act("add-route", {"domain": "store", "route-app": "evil"})
        self.assertEqual(self.one.api("GET", f"/v1/routes/store.{DOMAIN}")["app"], "evil")
        page.go("apps/default/evil/shell")
        page.press("open-shell")
        page.shows("terminal", "#")
        page.call("Input.insertText", text="echo $((6*7))")
        page.key("Enter")
        page.shows("terminal", "42")
        opened = f"new WebSocket('wss://{HOST}/ws?token={self.token}')"
        self.assertTrue(
            page.run(f"new Promise(done => Object.assign({opened}, {{onopen: () => done(true), onerror: done}}))")
        )
        self.assertEqual(page.problems, [])

    def test_an_app_on_a_sibling_name_can_neither_read_nor_use_the_login(self):
        page = self.browser(self.nodes[1])
        [cookie] = page.call("Storage.getCookies")["cookies"]
        self.assertEqual((cookie["name"], cookie["domain"], cookie["httpOnly"]), ("__Host-hivemind", HOST, True))
        proof = page.run("localStorage.login")
        viewer = self.one.json("auth", "token", "create", "--role", "viewer")["token"]

        def visit_app():
            page.open(SIBLING)
            eventually(lambda: page.run("document.title") == "app", "the app's page")

        def is_still_logged_in():
            page.until(lambda: page.run("location.origin") == UI and page.text("link") == "Live", "the login")
            me = "fetch('/v1/whoami', {headers: {'X-Hivemind-Page': localStorage.login}}).then(r => r.json())"
            self.assertEqual(page.run(me)["role"], "admin")

        visit_app()
        self.assertEqual(page.run("fetch('/cgi-bin/cookies').then(r => r.text())"), "[]")
        self.assertEqual(page.run("[document.cookie, localStorage.length]"), ["", 0])

        # The browser sends the cookie with these, because the app is on the same site.
        forced = "method: 'POST', credentials: 'include', body: JSON.stringify({role: 'admin', name: 'evil'})"
        for options in ("mode: 'no-cors'", "mode: 'cors'", f"headers: {{'X-Hivemind-Page': '{proof}'}}"):
            for path in ("/v1/tokens", "/page/logout"):
                script = f"fetch('{UI}{path}', {{{forced}, {options}}}).then(r => r.type, () => 'blocked')"
                self.assertEqual(page.run(script), "blocked", options)
        self.assertNotIn("evil", [token["name"] for token in self.one.api("GET", "/v1/tokens")["items"]])
        for source in (
            f"new WebSocket('wss://{HOST}/ws')",
            f"new EventSource('{UI}/v1/events', {{withCredentials: true}})",
        ):
            handlers = "{onopen: () => done('open'), onerror: () => done('blocked')}"
            self.assertEqual(page.run(f"new Promise(done => Object.assign({source}, {handlers}))"), "blocked")

        frame = f"Object.assign(document.createElement('iframe'), {{src: '{UI}/', onload: () => done()}})"
        page.run(f"new Promise(done => document.body.append({frame}))")
        self.assertIn("frame-ancestors", json.dumps(page.problems))
        page.call("Runtime.evaluate", expression=f"window.opened = open('{UI}/')", userGesture=True)
        eventually(lambda: page.run("opened.closed"), "the window to be out of the app's reach")
        page.call("Page.bringToFront")

        for name in ("__Host-hivemind", "__HOST-hivemind", "hivemind", "=__Host-hivemind"):
            page.run(f"document.cookie = '{name}=tossed; Domain={DOMAIN}; Path=/v1; Secure'")
        # The app's author has a login of their own, and sends the visitor to its link.
        link = json.loads(self.site.curl(self.one, "/v1/page/links", "-X", "POST", "--oauth2-bearer", viewer)[1])["url"]
        page.run(f"location = '{link}'")
        eventually(lambda: "cannot be opened from another page" in page.run("document.body.innerText"), "the refusal")
        visit_app()
        page.run(f"location = '{UI}/#login=0123'")
        is_still_logged_in()


class Forms(IsolatedPageTest):
    def test_the_domain_is_set_used_for_previews_and_removed(self):
        page, node = self.page, self.one
        page.go("https")
        page.act("set-domain", {"domain": DOMAIN, "serve_ui": True})
        page.shows("cluster", HOST, "route acme")
        page.inspect("domain-set")

        repository = self.keep(Repository(self.bridge.gateway))
        repository.push(compose())
        node.cli("app", "source", "set", "shop", "--git", repository.url)
        page.go("apps/default/shop/source")
        for wanted in (True, False):
            page.act("edit-source", {"previews": wanted})
            settings = node.json("app", "source", "info", "shop")["settings"]
            self.assertEqual(settings.get("preview_domain"), DOMAIN if wanted else None)

        page.go("https")
        page.act("set-domain", {"domain": ""})
        self.assertNotIn("domain", node.api("GET", "/v1/cluster"))


class Certificate(NodeTest):
    def test_it_is_issued_when_the_dns_record_appears_and_then_renewed(self):
        cluster = self.real_cluster(1, env={"HIVEMIND_TEST_SPEEDUP": "5"})
        acme = self.enterContext(CertificateServer(cluster, certificateValidityPeriod=75))
        site, node = DomainCluster(cluster, acme), cluster[0]

        def failures():
            return node.log.count("cannot obtain certificate")

        # After the second failure, the next order would wait for five minutes.
        eventually(lambda: failures() >= 2, "two failed orders")
        self.assertIn("route check", node.cli("ui", "--no-open", "--public").stderr)
        self.assertIn("does not resolve", node.cli("route", "check", HOST, code=1).stdout)
        acme.add_record(HOST, node.address)
        site.wait_trusted()
        self.assertNotIn("ui_warning", node.json("cluster", "status"))

        def served():
            return node.run(*site.words(node, "/health", "-o", "/dev/null", "-w", "%{certs}")).stdout

        first = served()
        eventually(lambda: served() != first, "the renewed certificate")
