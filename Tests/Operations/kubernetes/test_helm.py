# SPDX-License-Identifier: Apache-2.0
"""`hivemind helm` with the real helm and simulated containers. slow_helm.py has the other cases and public charts."""

import json
import re

from charts import HelmTest, chart, data, deployment, job


class Helm(HelmTest):
    def test_life_of_a_release(self):
        facts = "{{ .Release.Revision }} {{ .Release.IsUpgrade }} {{ .Values.a }} {{ .Values.b }}"
        base = {"facts.yaml": data("ConfigMap", "facts", facts), "NOTES.txt": "Visit {{ .Release.Name }}"}
        claim = "volumes: [{name: data, persistentVolumeClaim: {claimName: files}}]"
        extra = deployment("web", "volumeMounts: [{name: data, mountPath: /data}]", claim)
        kept = {"kept.yaml": data("Secret", "precious", "x", resource_policy="keep")}
        extra += data("Secret", "old", "x") + kept["kept.yaml"]
        chart(self.path, base | {"extra.yaml": extra}, {"a": "one", "b": "one"})
        self.helm("install", "shop", self.path, "--dry-run=client")
        self.assertEqual(self.names("helm-releases") + self.names("apps"), [])
        self.assertIn("Visit shop", self.helm("install", "shop", self.path, "-f", "-", stdin="a: mine").stdout)
        self.assertEqual(self.get("configs/facts.key")["data"], "1 false mine one")
        self.assertIn("already installed", self.helm("install", "shop", self.path, code=7).stderr)
        self.assertIn("belongs to release `shop`", self.helm("install", "other", self.path, code=7).stderr)

        chart(self.path, base, {"a": "two", "b": "two"}, version="2.0.0")
        self.assertIn("would delete app `web`", self.helm("upgrade", "shop", self.path, "--dry-run").stderr)
        self.assertIn("volume `files` is kept", self.helm("upgrade", "shop", self.path, "--reuse-values").stderr)
        self.assertEqual(self.get("configs/facts.key")["data"], "2 true mine one")
        self.assertEqual(
            [self.names(kind) for kind in ("apps", "secrets", "volumes")], [[], ["precious.key"], ["files"]]
        )
        for flags, text in [([], "3 true mine two"), (["--set", "b=x"], "4 true two x")]:
            self.helm("upgrade", "shop", self.path, *flags)
            self.assertEqual(self.get("configs/facts.key")["data"], text)
        self.assertEqual(json.loads(self.helm("get", "values", "shop", "-o", "json").stdout), {"b": "x"})

        self.helm("rollback", "shop", 1, "--history-max", 2, env={"PATH": "/nowhere"})
        self.assertEqual((self.get("configs/facts.key")["data"], self.names("apps")), ("1 false mine one", ["web"]))
        self.assertEqual(self.states(), [(4, "superseded"), (5, "deployed")])
        self.helm("rollback", "shop", 1, code=6)
        self.assertRegex(self.helm("list").stdout, r"shop .* 5 .* deployed +demo-1.0.0 +7")

        self.helm("uninstall", "shop", "--keep-history")
        self.assertEqual(self.states()[-1], (5, "uninstalled"))
        left = [self.names(kind) for kind in ("apps", "configs", "secrets", "volumes")]
        self.assertEqual(left, [[], [], ["precious.key"], ["files"]])
        self.helm("uninstall", "shop")
        rows = self.first.cli("query", f"SELECT kind FROM feature_records WHERE name LIKE '{self.space}/%'").stdout
        self.assertNotIn("helm_re", rows)
        self.assertIn(
            "not part of release `other`", self.helm("install", "other", chart(self.path, kept), code=7).stderr
        )
        self.helm("install", "shop", self.path)

    def test_chart_sees_the_cluster(self):
        def service():
            return self.get("apps/web")["services"][0]["spec"]

        existing = data("Secret", "login", "sesame") + data("ConfigMap", "settings", "strict")
        self.first.cli("import", "kube", "-", "-n", self.space, stdin=existing)
        sources = "envFrom: [{secretRef: {name: login, optional: true}}, {configMapRef: {name: settings}, prefix: X}]"
        facts = [
            "{{ .Values.big }}",
            "{{ .Capabilities.APIVersions.Has `networking.k8s.io/v1/NetworkPolicy` }}",
            "{{ (lookup `v1` `ConfigMap` .Release.Namespace `settings`).data.key }}",
            "{{ hasKey (lookup `v1` `Secret` .Release.Namespace `login`).data `key` }}",
        ]
        mixed = data("Secret", "conf", "signup={{ .Values.signup }} cookie={{ randAlphaNum 16 }}")
        chart(self.path, {"a.yaml": deployment("web", sources) + data("ConfigMap", "facts", " ".join(facts)) + mixed})
        self.helm("install", "shop", self.path, "--set", "big=1000000,signup=open")
        self.assertEqual([(file["variable"], file["name"]) for file in service()["secrets"]], [("key", "login.key")])
        self.assertEqual(service()["environment"], {"Xkey": "strict"})
        setting = re.search(r"signup=open cookie=\w+", self.helm("get", "manifest", "shop").stdout)[0]

        self.helm("upgrade", "shop", self.path, "--reuse-values", "--set", "signup=closed")
        self.assertEqual(self.get("configs/facts.key")["data"], "1000000 true strict true")
        self.assertIn(setting.replace("open", "closed", 1), self.helm("get", "manifest", "shop").stdout)
        copy = "{{ (lookup `v1` `Secret` .Release.Namespace `login`).data.key | b64dec }}"
        chart(self.path, {"a.yaml": data("Secret", "copy", copy)})
        self.assertIn("copies secret `login.key`", self.helm("upgrade", "shop", self.path, code=2).stderr)
        self.helm("uninstall", "shop")
        self.assertEqual(self.names("configs", "secrets"), ["login.key", "settings.key"])

    def test_replaced_objects_are_left_alone(self):
        def cli(*words, **options):
            return self.first.cli(*words, "-n", self.space, **options)

        files = "".join(data(kind, name, "x") for kind in ("ConfigMap", "Secret") for name in ("edited", "taken"))
        chart(self.path, {"all.yaml": files + deployment("web") + deployment("own")})
        self.helm("install", "shop", self.path)
        cli("app", "delete", "web", "--yes")
        cli("app", "deploy", "web", "--image", "hivemind/hello:1.0")
        for kind in ("config", "secret"):
            cli(kind, "rm", "taken.key", "--yes")
            for name in ("edited.key", "taken.key"):
                self.first.api("PUT", f"/v1/{kind}s/{name}?namespace={self.space}", {"data": "mine"})
        for verb in [("upgrade", "shop", self.path), ("rollback", "shop", 1)]:
            self.assertIn("app `web` exists and is not part of release", self.helm(*verb, code=7).stderr)
        self.assertIn("app `web` is kept", self.helm("uninstall", "shop").stderr)
        self.assertEqual(self.names("apps", "configs", "secrets"), ["taken.key", "taken.key", "web"])

    def test_an_admin_lends_a_release_no_permissions(self):
        def cli(*words, **options):
            return self.first.cli(*words, "-n", self.space, **options)

        _, team = self.token("--role", "operator", "--namespace", self.space)
        cli("app", "deploy", "agent", "--image", "hivemind/hello:1.0", "--privileged", "-v", "private:/data")
        cli("network", "policy", "default", "deny", "--egress")
        mount = "volumeMounts: [{name: data, mountPath: /data}]"
        claim = "volumes: [{name: data, persistentVolumeClaim: {claimName: private}}]"
        hook = job("hook", "true", mount, claim, hook="pre-delete,pre-rollback")
        self.helm("install", "shop", chart(self.path, {"a.yaml": data("ConfigMap", "a", "x") + hook}), *team)
        self.assertIn("would run hook `hook`", self.helm("uninstall", "shop", "--dry-run").stderr)
        for verb in [("uninstall", "shop"), ("rollback", "shop", 1)]:
            self.assertIn("cannot mount volume `private`", self.helm(*verb, "--yes", "--timeout=10s", code=5).stderr)
        self.assertEqual(self.names("jobs"), [])

        # The header makes these requests with the permissions of a team.
        limits = {"Hivemind-Limits": f"role=operator; namespace={self.space}"}
        default = {"kind": "network-default", "namespace": self.space, "name": "egress", "keep": False}
        release = self.get("helm-releases/shop")
        for step, body in [
            ("begin", {"action": "uninstall", "after": release["revision"]}),
            (
                "end",
                {
                    "failure": "none",
                    "objects": [*release["objects"], default | {"limits": {"role": "admin", "without": []}}],
                },
            ),
        ]:
            status, reply = self.first.http("POST", f"/v1/helm-releases/shop/{step}", {"id": "a"} | body, limits)
            self.assertLess(status, 300, reply)
        self.assertIn("`egress` is kept", self.helm("uninstall", "shop", "--no-hooks", "--yes").stderr)
        self.assertIn(self.space, self.get("network-matrix")["egress_closed_namespaces"])
        self.assertEqual(self.names("configs", "helm-releases"), [])

    def test_bad_input_changes_nothing(self):
        good = data("ConfigMap", "first", "x")
        webhook = "kind: ValidatingWebhookConfiguration\napiVersion: v1\nmetadata: {name: w}"
        for text, flags, code, message in [
            ('{{ required "give a host" .Values.host }}', [], 2, "give a host"),
            ("a: [", [], 2, "templates/b.yaml"),
            (webhook, [], 2, "--skip-unsupported"),
            ("", ["-f", "missing.yaml"], 2, "missing.yaml"),
        ]:
            chart(self.path, {"a.yaml": good, "b.yaml": text})
            self.assertIn(message, self.helm("install", "shop", self.path, *flags, code=code).stderr)
        failed = self.helm("install", "shop", self.path, env={"PATH": "/nowhere"}, code=1)
        self.assertIn("`helm` is not in PATH", failed.stderr)
        self.helm("install", "shop", "./missing", code=6)
        self.helm("install", "Shop!", self.path, code=2)
        for verb in [("upgrade", "shop", self.path), ("rollback", "shop"), ("uninstall", "shop"), ("status", "shop")]:
            self.helm(*verb, code=6)
        self.assertEqual(self.names("configs") + self.names("helm-releases"), [])
