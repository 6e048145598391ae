# SPDX-License-Identifier: Apache-2.0
"""The web UI's actions on routes, certificates, images and scans, with real containers and a real proxy."""

import json
import shlex
import subprocess
import tarfile

import scanners
from nodes import Cluster, eventually, image_archive, run

from page.support import PageTest


class RoutesAndImages(PageTest):
    @classmethod
    def start(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "0s", real=True))
        cls.nodes[0].cli("deploy", "web", "--image", cls.nodes.import_image())
        return cls.nodes[0]

    def fetch(self, domain, *flags, scheme="http"):
        """The status and the body of a request through the node's proxy."""
        words = ["curl", "-s", "--noproxy", "*", "--connect-to", "::127.0.0.1:", "-w", "%{http_code}", *flags]
        text = self.one.run(*words, f"{scheme}://{domain}/", code=None).stdout
        return int(text[-3:]), text[:-3]

    def secrets(self):
        return {secret["name"] for secret in self.one.api("GET", "/v1/secrets")["items"]}

    def downloaded(self, button, name, values=None):
        self.page.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(self.one.directory))
        self.page.press(button) if values is None else self.page.act(button, values)
        eventually((self.one.directory / name).exists, name)
        return self.one.directory / name

    def test_a_route_gets_a_password_and_an_own_certificate(self):
        page, chain, key = self.page, self.one.directory / "chain.pem", self.one.directory / "key.pem"
        subject = ["-subj", "/CN=shop.test", "-addext", "subjectAltName=DNS:shop.test"]
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", chain, *subject)
        page.go("apps/default/web")
        page.press("add-route")
        page.fill_in({"domain": "shop.test", "route-port": "8080", "access": "new"})
        page.fill_in({"logins.0.user": "ann", "logins.0.password": "open: sesame"})
        self.assertNotIn("sesame", page.command())
        page.inspect("route-form")
        page.press("confirm")
        page.shows("app-routes", "shop.test", "Ready")
        page.inspect("app-domains")
        eventually(lambda: self.fetch("shop.test", "-u", "ann:open: sesame")[0] == 200, "the password to work")
        self.assertEqual(self.fetch("shop.test", "-u", "ann:wrong")[0], 401)

        page.go("routes/default/shop.test")
        page.press("edit-route")
        page.fill_in({"access": "open", "tls": "new", "chain-file": chain, "key": "not a key"})
        page.press("confirm")
        page.shows("field-error", "certificate")
        self.assertEqual(self.secrets(), {"shop-test-users"}, "a rejected certificate is not kept")
        page.fill("key", key.read_text())
        page.press("confirm")
        page.shows("drawer", "your own certificate")
        eventually(lambda: self.fetch("shop.test", "--cacert", chain, scheme="https")[0] == 200, "the certificate")
        page.press("check-route")
        page.shows("route-steps", "DNS", "Request")
        page.inspect("route")
        page.press("tab-requests")
        page.shows("log-lines", "401")
        page.act("delete-route")
        self.assertEqual(self.one.http("GET", "/v1/routes/shop.test")[0], 404)

    def test_every_option_of_a_route_is_saved_and_its_command_gives_the_same(self):
        page, one, path = self.page, self.one, "/v1/routes/all.test/api%23x-canary=on"
        one.cli("deploy", "next", "--image", "hivemind/hello:1.0", "--replicas", "0")
        page.go("routes")
        page.press("add-route")
        page.fill_in({"domain": "all.test/api", "route-app": "web", "route-port": "8080", "https": "only"})
        for button in ("advanced", "allow-add", "headers-add", "shares-add", "match-add"):
            page.press(button)
        page.fill_in({"allow.0": "10.0.0.0/8", "headers.0.key": "X-Team", "headers.0": "a b"})
        page.fill_in({"shares.0.app": "next", "shares.0.port": "8080", "shares.0.weight": "20", "weight": "80"})
        page.fill_in({"match.0.key": "X-Canary", "match.0": "on", "requests_per_second": "5", "tracing": "true"})
        page.fill_in({"timeout_milliseconds": "90s", "body_bytes_max": "20Mi", "balance": "least-connections"})
        flags = ["strip_path", "sticky", "http2", "proxy_protocol", "log_queries", "maintenance"]
        page.fill_in({"trace_sample_rate": "0.5", **dict.fromkeys(flags, True)})
        command = page.command()
        page.inspect("route-options")
        page.press("confirm")
        page.shows("css aside .title", "Maintenance")
        route = one.api("GET", path)
        self.assertTrue(all(route[flag] for flag in flags) and route["shares"][0]["weight"] == 20, route)
        one.cli(*shlex.split(command)[1:], "--reset")
        self.assertEqual(one.api("GET", path)["version"], route["version"])

        page.press("edit-route")
        page.fill_in({"redirect": "https://www.all.test", "maintenance": False})
        one.cli("route", "add", "all.test/api", "--match-header", "X-Canary: on", "--rate", "9")
        page.press("confirm")
        page.press("merge")
        page.until(lambda: page.value("requests_per_second") == "9", "the other change")
        page.press("confirm")
        page.shows("css aside .title", "Redirect")
        changed = one.api("GET", path)
        self.assertEqual((changed["redirect"], changed["requests_per_second"]), ("https://www.all.test", 9))
        self.assertEqual((changed["headers"], changed["tracing"]), ({"X-Team": "a b"}, True))

    def test_a_route_whose_app_answers_503_is_not_shown_as_ready(self):
        server = "while :; do printf 'HTTP/1.0 503 No\\r\\n\\r\\n' | nc -l -p 80; done"
        scanners.import_image(self.one, "busy:1", scanners.busybox())
        self.one.cli("deploy", "busy", "--image", "busy:1", "--", "sh", "-c", server)
        self.one.cli("route", "add", "busy.test", "--app", "busy", "--port", "80", "--https", "off")
        self.page.go("routes/default/busy.test")
        self.page.until(lambda: self.fetch("busy.test") and "5xx errors" in self.page.text("drawer"), "the errors")

    def test_the_acme_server_and_trusted_proxies_are_set(self):
        page, one, directory = self.page, self.one, "https://127.0.0.1:14000/dir"
        page.go("https")
        page.press("set-authority")
        page.fill("email", "ops@example.test")
        self.assertIn("--directory https://acme-v02.api.letsencrypt.org/directory", page.command())
        page.fill_in({"provider": "custom", "directory": "http://plain"})
        page.press("confirm")
        page.shows("field-error", "https://")
        page.fill("directory", directory)
        page.inspect("acme-form")
        page.press("confirm")
        page.shows("certificate-authority", directory)
        acme = one.api("GET", "/v1/certificate-authority")["acme"]
        self.assertEqual(acme, {"directory": directory, "email": "ops@example.test"})
        page.press("set-fronts")
        page.press("trusted_ips-add")
        page.fill("trusted_ips.0", "10.0.5.0/24")
        page.press("confirm")
        page.shows("route-fronts", "10.0.5.0/24")
        page.inspect("https")
        page.act("clear-fronts")
        page.act("stop-authority")
        self.assertEqual(one.api("GET", "/v1/route-fronts"), {})
        self.assertIsNone(one.api("GET", "/v1/certificate-authority").get("acme"))

    def registry(self):
        """Starts a registry on the node's loopback. The login is ada:secret."""
        users, config = self.one.directory / "htpasswd", self.one.directory / "registry.yml"
        users.write_text("ada:$2b$04$GWQkm0DFOmKwE4ZYz70GvOQ7JOGKZaV7Frb4ygBeVvCVqSaH3iTC2\n")
        settings = {"version": "0.1", "http": {"addr": "127.0.0.1:5000"}, "storage": {"inmemory": {}}}
        config.write_text(json.dumps(settings | {"auth": {"htpasswd": {"realm": "test", "path": str(users)}}}))
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        server = subprocess.Popen([*self.one.enter, "docker-registry", "serve", config], **quiet)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        eventually(lambda: self.one.run("curl", "-s", "--noproxy", "*", "http://127.0.0.1:5000/v2/"), "the registry")
        return "127.0.0.1:5000"

    def images(self):
        return {image["name"] for image in self.one.api("GET", "/v1/images")["items"]}

    def open_image(self, name):
        self.page.go("images")
        self.page.press(f'css [data-row="{name}"] a')

    def test_an_image_is_imported_tagged_pushed_pulled_and_pruned(self):
        page, registry = self.page, self.registry()
        remote = f"{registry}/hello:2"
        page.go("registries")
        page.act("log-in-registry", {"name": registry, "username": "ada", "password": "secret"})
        page.go("images")
        page.act("import", {"file": image_archive(tag="2.0")})
        self.open_image("docker.io/hivemind/hello:2.0")
        page.shows("drawer", "Platform")
        page.inspect("image")
        page.act("tag", {"target": "spare:1"})
        page.act("push", {"target": remote})
        with tarfile.open(self.downloaded("save-image", "hivemind_hello_2.0.tar")) as archive:
            self.assertIn("index.json", archive.getnames())
        page.act("delete")
        self.assertNotIn("docker.io/hivemind/hello:2.0", self.images())
        page.act("pull", {"image": remote})
        self.assertLessEqual({remote, "docker.io/library/spare:1"}, self.images())
        page.inspect("images")
        page.press("prune")
        page.fill("imported", True)
        page.shows("prune-form", "spare:1")
        page.inspect("prune")
        page.press("confirm")
        eventually(lambda: not {remote, "docker.io/library/spare:1"} & self.images(), "the images to be pruned")
        self.assertIn("docker.io/hivemind/hello:1.0", self.images())
        page.go("registries")
        page.act("log-out-registry")
        self.assertEqual(self.one.api("GET", "/v1/registries")["items"], [])

    def test_an_image_is_built_from_a_folder(self):
        page, folder = self.page, self.one.directory / "site"
        folder.mkdir()
        (folder / "Dockerfile").write_text("FROM scratch\nARG WHO\nLABEL who=$WHO\nCOPY note /note\n")
        (folder / "note").write_text("hello")
        page.go("images")
        page.press("build")
        page.fill_in({"image": "site:1", "from": "text", "text": "FROM scratch\nCOPY absent /"})
        page.press("confirm")
        page.shows("form-error", "absent", within=120)
        page.shows("build-log", "COPY absent")
        page.inspect("build")
        page.fill_in({"from": "folder", "folder": folder})
        page.press("advanced")
        page.press("args-add")
        page.fill_in({"args.0.key": "WHO", "args.0": "ann"})
        page.press("confirm")
        page.lacks("build-form", within=120)
        self.assertEqual(self.one.api("GET", "/v1/images/details?name=site:1")["labels"]["who"], "ann")

    def test_scanning_is_turned_on_and_an_image_is_scanned(self):
        page, one = self.page, self.one
        scanners.import_scanner(one, "trivy:test")
        scanners.import_database(one, "db", scanners.database())
        scanners.import_image(one, "bad:1", scanners.debian(libfoo="1.0"))
        page.go("scans")
        page.press("set-scanner")
        page.press("advanced")
        page.fill_in({"database": "volume:db", "image": "trivy:test"})
        page.press("confirm")
        page.act("scan-image", {"scan-name": "bad:1"})
        page.press("findings-vulnerable")
        page.shows("findings", "CVE-2099-0001", scanners.MARKUP)
        page.key("Escape")
        page.inspect("scans")
        self.open_image("docker.io/library/bad:1")
        page.shows("image-scan", "1 critical")
        self.assertIn("libfoo", self.downloaded("sbom", "sbom.spdx.json", {"format": "spdx-json"}).read_text())
        page.go("scans")
        page.act("stop-scanner")
        self.assertEqual(one.http("GET", "/v1/image-scanner")[0], 404)
