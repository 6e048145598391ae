# SPDX-License-Identifier: Apache-2.0
"""The forms of the network, security, alerts, settings and custom resources."""

import http.server
import json
import threading

from hubs import Hub
from issuers import MockIssuer
from nodes import Cluster, eventually

from page.support import MARKUP, PageTest, in_row


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Settings(PageTest):
    @classmethod
    def start(cls):
        receiver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        cls.addClassCleanup(receiver.server_close)
        cls.addClassCleanup(receiver.shutdown)
        cls.receiver = f"http://127.0.0.1:{receiver.server_port}"
        node = cls.enterClassContext(Cluster(1, "--min-healthy", "0s"))[0]
        node.cli("deploy", "web", "--image", "web:1")
        return node

    def items(self, path):
        return self.one.api("GET", f"/v1/{path}")["items"]

    def review_and_apply(self, button, values, *texts):
        self.page.press(button)
        self.page.fill_in(values)
        self.page.press("confirm")
        self.page.shows("preview", *texts)
        self.page.press("confirm")
        self.page.lacks("css dialog[open]")

    def test_encryption_is_turned_on(self):
        self.page.go("settings/cluster")
        self.page.act("encrypt-traffic", {})
        self.page.shows("settings-cluster", "wireguard")
        self.page.lacks("encrypt-traffic")

    def test_network_policies_and_external_services(self):
        page = self.page
        page.go("network")
        page.act("new-policy", {"name": "in", "policy-to": "web", "policy-from": "10.0.0.0/8, namespace:ops"})
        page.act("new-egress-policy", {"name": "out", "from": "web", "to": "192.0.2.0/24:443"})
        self.assertEqual(sorted(self.items("network-policies")[0]["from"]), ["10.0.0.0/8", "namespace:ops"])
        self.assertEqual(self.items("egress-policies")[0]["to"], ["192.0.2.0/24:443"])
        page.act("network-default", {"egress": "true", "default": "deny"})
        self.assertEqual(self.one.api("GET", "/v1/network-matrix")["egress_closed_namespaces"], ["default"])
        page.act("add-external", {"name": "pay", "external": "192.0.2.1:443"})
        page.act("edit-external", {"external": "192.0.2.2:443"})
        self.assertEqual(self.items("external-services")[0]["external"], "192.0.2.2:443")
        page.inspect("network")
        for name in ("in", "out"):
            page.act(in_row(f"default/{name}", "delete-policy"))
        page.act("delete-external")
        self.assertFalse(any(self.items(path) for path in ("network-policies", "egress-policies", "external-services")))

    def test_tokens_and_stored_work(self):
        page = self.page
        page.go("security")
        page.press("new-token-button")
        page.fill_in({"name": "anna", "role": "operator", "namespace": "default"})
        page.press("advanced")
        page.press("without-add")
        page.fill("without.0", "forward")
        page.press("confirm")
        page.shows("new-token", "hm_")
        first = page.text("new-token")
        page.press("confirm")
        (token,) = self.items("tokens")
        self.assertEqual((token["role"], token["namespace"], token["without"]), ("operator", "default", ["forward"]))
        page.press("rotate-token")
        page.press("confirm")
        page.shows("new-token", "hm_")
        self.assertNotEqual(page.text("new-token"), first)
        page.press("confirm")
        page.act("revoke")
        self.assertEqual(self.items("tokens"), [])

        schedule = ["cron", "create", "report", "--schedule", "0 0 1 1 *", "--image", "work:1"]
        self.one.cli(*schedule)
        self.log_in_as("operator", "--name", "ben")
        page.go("security/grants")
        page.act("take-over")
        self.assertIn("ben", self.items("grants")[0]["stored_by"])
        self.one.cli("auth", "token", "revoke", self.items("tokens")[0]["id"])

    def test_admission_policies(self):
        page = self.page
        page.go("security/policies")
        page.press("new-admission")
        page.press("images.deny-add")
        page.fill_in({"name": "strict", "images.deny.0": "web*"})
        page.inspect("admission-form")
        page.press("confirm")
        page.shows("preview", "default/web")
        self.assertEqual(self.items("admission-policies"), [])
        page.press("confirm")
        page.lacks("css dialog[open]")
        self.review_and_apply("edit-admission", {"mode": "warn"})
        (policy,) = self.items("admission-policies")
        self.assertEqual((policy["mode"], policy["images"]), ("warn", {"deny": ["web*"]}))
        page.press("edit-admission")
        page.press("images.deny.0-remove")
        page.press("advanced")
        page.fill("max_gpus", "1")
        page.press("confirm")
        page.shows("preview", "No existing object")
        page.press("confirm")
        eventually(lambda: "images" not in self.items("admission-policies")[0], "the end of the rule")
        page.act("delete-admission")
        self.assertEqual(self.items("admission-policies"), [])

    def test_targets_of_notifications_and_logs(self):
        page = self.page
        page.go("alerts")
        page.act("add-notify", {"name": "pager", "events": "alerts,jobs", "url": self.receiver})
        self.assertEqual(self.items("notify")[0]["events"], ["alerts", "jobs"])
        page.press("test-notify")
        page.shows("toast", "accepted the test message")
        page.act("delete-notify")
        page.go("settings/logs")
        page.press("add-log-target")
        page.press("apps-add")
        page.fill_in({"name": "loki", "url": f"loki+{self.receiver}", "apps.0": "web"})
        page.press("confirm")
        page.press("test-log-target")
        page.shows("toast", "accepted a test line")
        self.assertEqual(self.items("log-targets")[0]["apps"], ["web"])
        page.act("delete-log-target")
        self.assertEqual(self.items("notify") + self.items("log-targets"), [])

    def test_trust_rules_the_fleet_hub_and_discovery(self):
        page, hub, issuer = self.page, self.enterContext(Hub()), self.enterContext(MockIssuer())
        page.go("settings/sso")
        page.act("add-trust", {"name": "ci", "issuer": issuer.url, "audience": "a", "subject": MARKUP})
        page.act("edit-trust", {"role": "operator"})
        (rule,) = self.items("oidc/trust-rules")
        self.assertEqual((rule["role"], rule["subject"]), ("operator", MARKUP))
        page.act("delete-trust")
        self.assertEqual(self.items("oidc/trust-rules"), [])
        page.go("settings/fleet")
        page.act("connect-fleet", {"url": hub.url, "name": "prod", "token": hub.token()})
        self.assertIn("prod", hub.states())
        page.act("disconnect-fleet")
        self.assertEqual(self.one.api("GET", "/v1/fleet")["state"], "disconnected")
        page.go("nodes/node1")
        page.act("edit-discovery", {"metadata.url": self.receiver, "metadata.format": "json"})
        self.assertEqual(self.one.api("GET", "/v1/cluster/discovery")["metadata"]["url"], self.receiver)

    def test_custom_resources_have_a_form_from_their_schema(self):
        def site():
            return self.one.api("GET", "/v1/resources/websites/blog")

        page = self.page
        properties = {"domain": {"type": "string"}, "replicas": {"type": "integer", "minimum": 1}}
        schema = json.dumps({"type": "object", "required": ["domain"], "properties": properties})
        page.go("kinds")
        page.act("define-kind", {"kind": "Website", "plural": "websites", "group": "example.com", "schema": schema})
        page.press("new-resource")
        page.fill_in({"name": "blog", "spec.domain": MARKUP, "spec.replicas": "2"})
        page.inspect("resource-form")
        page.press("confirm")
        page.lacks("css dialog[open]")
        self.one.api("PATCH", "/v1/resources/websites/blog", {"metadata": {"finalizers": ["example.com/dns"]}})
        self.one.api("PUT", "/v1/resources/websites/blog/apps/web")
        page.go("resources/websites.example.com/default/blog")
        page.act("edit-resource", {"spec.replicas": "3"})
        self.assertEqual(site()["spec"], {"domain": MARKUP, "replicas": 3})
        page.act("release-app")
        page.act("delete", {"type-name": "blog"})
        self.assertEqual(site()["metadata"]["finalizers"], ["example.com/dns"])
        page.go("resources/websites.example.com/default/blog")
        page.act("remove-finalizers", {"type-name": "blog"})
        eventually(lambda: not self.items("resources/websites"), "the deletion")
        self.one.api("GET", "/v1/apps/web")
        page.go("kinds")
        page.act("undefine-kind", {"type-name": "Website"})
        eventually(lambda: self.one.http("GET", "/v1/resource-definitions/websites")[0] == 404, "the end of the kind")
