# SPDX-License-Identifier: Apache-2.0
"""How `why` finds objects, follows dependencies and respects rights, on a simulated node."""

import json

from nodes import Node, NodeTest
from projects import RARELY

from why.support import apply_fix, explain, wait_healthy

WIDGET = """apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
---
{apiVersion: example.com/v1, kind: Widget, metadata: {name: blue}}
"""


class Names(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node("--min-healthy", "0s", tls=True))

    def deploy(self, name, *flags):
        self.one.cli("deploy", name, "--image", "web:1", *flags)

    def why(self, *words, **options):
        done = self.one.cli("why", *words, **options)
        return " ".join((done.stdout + done.stderr).split())

    def test_a_name_finds_any_kind_of_object(self):
        one = self.one
        one.cli("secret", "set", "password", stdin="sesame")
        one.cli("config", "set", "greeting", "hello")
        self.deploy("blog", "--volume", "pages:/pages", "--volume", "blog:/blog", "--secret", "password")
        one.cli("route", "add", "blog.test", "--app", "blog", "--port", "80", "--https", "off")
        one.cli("cron", "create", "nightly", "--schedule", RARELY, "--image", "web:1")
        one.cli("network", "policy", "create", "office", "--to", "blog", "--from", "192.0.2.0/24")
        one.cli("resource", "apply", "-f", "-", stdin=WIDGET)
        [task] = one.json("ps", "blog")["items"]
        for name, kind in {
            "blog": "app",
            "pages": "volume",
            "password": "secret",
            "greeting": "config",
            "blog.test": "route",
            "https://blog.test:443/about": "route",
            "nightly": "schedule",
            "office": "policy",
            "blue": "resource",
            "node1": "node",
            task["id"]: "task",
        }.items():
            self.assertEqual(one.json("why", name)["kind"], kind, name)
        self.assertIn("No problem found. Checked:", self.why("cron", "nightly"))
        self.assertIn("A volume has the same name: `hivemind why volume blog`", self.why("blog"))
        self.assertNotIn("sesame", self.why("password"))
        self.assertIn("did you mean schedule `nightly`?", self.why("nihgtly", code=6))
        self.assertIn("hivemind why secret password", self.why("volume", "password", code=6))
        self.assertIn("unknown kind", self.why("thing", "blog", code=2))

    def test_an_app_points_to_the_stopped_app_that_it_needs(self):
        scope = ("--namespace", "team")
        self.deploy("store", *scope)
        self.deploy("front", "--env", "STORE_URL=redis://store:6379", "--env", "MODE=front", *scope)
        self.assertEqual(self.one.json("why", "front", *scope)["findings"], [])
        for fault, code in ((["stop", "store"], "app_stopped"), (["app", "scale", "store", "0"], "scaled_to_zero")):
            self.one.cli(*fault, *scope)
            found = explain(self.one, "front", *scope, code=code)
            self.assertEqual(found["object"]["name"], "store")
            self.assertIn("STORE_URL", found["text"])
            apply_fix(self.one, found)
            wait_healthy(self.one, "front", *scope)

    def test_an_unmet_constraint_is_fixed_by_its_command(self):
        self.deploy("far", "--constraint", "node.labels.zone==mars", "--no-wait")
        apply_fix(self.one, explain(self.one, "far", code="not_placed"))
        wait_healthy(self.one, "far")

    def test_a_limited_token_sees_nothing_of_another_namespace(self):
        one, bank, own = self.one, ("--namespace", "bank"), ("--namespace", "guest")
        self.deploy("vault", "--port", "published=9000,target=80,mode=host", "--volume", "ingots:/data", *bank)
        self.deploy("ledger", *bank)
        one.cli("route", "add", "vault.test", "--app", "vault", "--port", "80", "--https", "off", *bank)
        one.cli("stop", "ledger", *bank)
        self.deploy("visitor", "--env", "API_URL=http://ledger.bank", *own)
        self.deploy("rival", "--port", "published=9000,target=80,mode=host", "--no-wait", *own)
        one.cli("secret", "set", "hidden", *own, stdin="x")
        [task] = one.json("ps", "vault", *bank)["items"]
        made = one.json("auth", "token", "create", "--role", "viewer", "--without", "secret", *own)
        env = {"HIVEMIND_SOCKET": "", "HIVEMIND_SERVER": f"127.0.0.1:{one.api_port}"}
        env |= {"HIVEMIND_TOKEN": made["token"], "HIVEMIND_CA_DIGEST": made["authority_digest"]}

        self.assertIn("ledger", explain(one, "visitor", *own)["text"])
        self.assertIn("vault", explain(one, "rival", *own)["text"])
        self.assertIn("another namespace", explain(one, "rival", *own, env=env)["text"])
        answers = [json.dumps(one.json("why", name, *own, env=env)) for name in ("visitor", "rival")]
        answers += [self.why(name, *own, env=env, code=6) for name in ("vaul", "ingot", "ledge", "hiden")]
        answers += [self.why("task", task["id"][:6], *own, env=env, code=6)]
        for name in ("vault", "ledger", "ingots", "hidden", "bank", task["id"]):
            self.assertEqual([text for text in answers if name in text], [])
        for name in ("vault", "vault.test", "ingots", "hidden", "node1", task["id"]):
            self.why(name, *own, env=env, code=6)
        self.why("vault", *bank, env=env, code=5)
        self.why("node", "node1", *own, env=env, code=5)
