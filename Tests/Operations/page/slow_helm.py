# SPDX-License-Identifier: Apache-2.0
"""Helm releases in the web UI, with the real `helm` on the node."""

import base64
import functools
import http.server
import threading

from charts import ENV, HELM, chart, data, deployment
from nodes import Node, needs, run
from security.test_single_sign_on import https

from page.support import MARKUP, PageTest

TEMPLATES = {
    "web.yaml": deployment("web", "args: [{{ .Values.word | quote }}]", image="web:{{ .Values.tag }}"),
    "password.yaml": data("Secret", "password", "{{ randAlphaNum 20 }}"),
    "NOTES.txt": MARKUP,
}


class Helm(PageTest):
    @classmethod
    def start(cls):
        needs(HELM, "Helm")
        one = cls.enterClassContext(Node("--min-healthy", "0s", tls=True, env={"PATH": ENV["PATH"]}))
        cls.charts = one.directory / "charts"
        for version in "1.0.0", "2.0.0":
            source = chart(one.directory / "chart", TEMPLATES, {"tag": version, "word": "default"}, version)
            run(HELM, "package", source, "--destination", cls.charts)
        run(HELM, "repo", "index", cls.charts)
        files = functools.partial(http.server.SimpleHTTPRequestHandler, directory=cls.charts)
        server = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), files))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.shutdown)
        cls.repository = f"http://127.0.0.1:{server.server_port}"
        return one

    def running(self, namespace="default"):
        spec = self.one.api("GET", f"/v1/apps/web?namespace={namespace}")["services"][0]["spec"]
        return spec["image"], spec["command"]

    def submit(self, *shown):
        self.page.press("confirm")
        self.page.shows("helm-output", *shown)
        self.page.key("Escape")
        self.page.lacks("css dialog[open]")

    def test_a_release_is_installed_upgraded_rolled_back_and_uninstalled(self):
        page = self.page
        page.go("helm")
        page.press("helm-install")
        page.fill_in({"name": "shop", "chart": "demo", "repo": self.repository, "version": "1.0.0", "values": "a: ["})
        page.press("confirm")
        page.shows("form-error", "cannot read the values")
        page.inspect("helm-install")
        page.fill("values", "word: mine")
        self.submit("deployed", MARKUP)
        self.assertEqual(self.running(), ("web:1.0.0", ["mine"]))

        page.go("helm/default/shop")
        page.press("helm-upgrade")
        page.fill_in({"source": "upload", "archive": self.charts / "demo-2.0.0.tgz"})
        self.submit("demo-2.0.0", "keep their previous values")
        self.assertEqual(self.running(), ("web:2.0.0", ["mine"]))

        page.press("helm-rollback")
        self.assertEqual(page.command(), "hivemind helm rollback shop 1")
        self.submit("demo-1.0.0")
        self.assertEqual(self.running(), ("web:1.0.0", ["mine"]))
        page.shows("revision", "Rollback to 1")

        page.act("helm-uninstall", {"type-name": "shop"})
        self.assertEqual(self.one.api("GET", "/v1/helm-releases?namespace=default")["items"], [])

    def test_the_command_has_only_the_permissions_of_its_caller(self):
        page = self.page
        self.log_in_as("operator", "--namespace", "team", "--name", "tenant")
        page.go("helm")
        page.press("helm-install")
        source = chart(self.one.directory / "foreign", {"a.yaml": data("ConfigMap", "a, namespace: other", "text")})
        run(HELM, "package", source, "--destination", self.one.directory)
        page.fill_in({"name": "own", "archive": self.one.directory / "demo-1.0.0.tgz"})
        page.press("confirm")
        page.shows("form-error", "namespace")
        self.assertEqual(self.one.api("GET", "/v1/configs?namespace=other")["items"], [])
        page.fill("archive", self.charts / "demo-1.0.0.tgz")
        self.submit("deployed")
        self.assertEqual(self.running("team"), ("web:1.0.0", ["default"]))
        self.assertIn("tenant", self.one.api("GET", "/v1/helm-releases/own?namespace=team")["history"][0]["updated_by"])

        for flags in ["viewer"], ["operator", "--without", "secret"], ["operator", "--namespace", "team"]:
            token = self.one.json("auth", "token", "create", "--role", *flags)["token"]
            body = {"action": "install", "chart": "demo", "repo": self.repository}
            self.assertEqual(https(self.one, "POST", "/v1/helm-releases/b/run?namespace=team", body, token)[0], 403)

    def test_bad_input_changes_nothing(self):
        for status, body in [
            (400, {"action": "install"}),
            (400, {"action": "install", "chart": str(self.charts / "demo-1.0.0.tgz")}),
            (400, {"action": "install", "chart": "--help", "repo": self.repository}),
            (400, {"action": "install", "archive": "?"}),
            (422, {"action": "install", "archive": base64.b64encode(b"no chart").decode()}),
            (404, {"action": "upgrade", "chart": "demo", "repo": self.repository}),
            (404, {"action": "rollback", "revision": 1}),
        ]:
            self.assertEqual(self.one.http("POST", "/v1/helm-releases/a/run?namespace=bad", body)[0], status, body)
        self.assertEqual(self.one.api("GET", "/v1/helm-releases?namespace=bad")["items"], [])
        self.assertEqual(list((self.one.data / "projects").iterdir()), [])
