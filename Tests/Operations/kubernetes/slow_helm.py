# SPDX-License-Identifier: Apache-2.0
"""`hivemind helm`: secrets, tokens, the web UI, hooks, failures, and the public charts of docs/guides/kubernetes.md.

HIVEMIND_CHARTS names a folder with a copy of each of those charts, in a folder of the chart's name.
"""

import base64
import functools
import hashlib
import http.server
import json
import os
import re
import runpy
import signal
import subprocess
import sys
import threading
import unittest
from pathlib import Path

from charts import ENV, HELM, TOOLS, HelmTest, chart, data, deployment, helm, job
from models.test_model_views import MARKUP, Page
from nodes import CHECKOUT, DEADLINE, NO_INTERNET, Cluster, NodeTest, eventually

IMAGES = runpy.run_path(str(CHECKOUT / "scripts/demo-image"))
SERVICE = """---
apiVersion: v1
kind: Service
metadata: {name: %s}
spec: {type: LoadBalancer, selector: {app: %s}, ports: [{port: %d, targetPort: 8080}]}
"""
KEPT_PASSWORD = """apiVersion: v1
kind: Secret
metadata: {name: looked-up}
data:
  {{- $old := (lookup "v1" "Secret" .Release.Namespace (printf "%s-up" "looked")).data | default dict }}
  key: {{ $old.key | default (randAlphaNum 20 | b64enc) }}
"""
WIDGET = """apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
"""
OTHER_KINDS = """{apiVersion: example.com/v1, kind: Widget, metadata: {name: one} }
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 8080}]} }
---
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {type: ExternalName, externalName: db.invalid} }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec:
  rules:
    - host: shop.localhost
      http: {paths: [{path: /api, pathType: Prefix, backend: {service: {name: web, port: {number: 8080} } } }]}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {} } }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: web}
spec: {podSelector: {matchLabels: {app: web} }, ingress: [{from: [{podSelector: {matchLabels: {app: web} } }]}]}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  scaleTargetRef: {kind: Deployment, name: web}
  maxReplicas: 2
  metrics: [{type: Resource, resource: {name: cpu, target: {type: AverageValue, averageValue: 500m} } }]
---
apiVersion: autoscaling.k8s.io/v1
kind: VerticalPodAutoscaler
metadata: {name: web}
spec:
  targetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  updatePolicy: {updateMode: Auto}
  resourcePolicy:
    containerPolicies:
      - {containerName: main, controlledResources: [memory], minAllowed: {memory: 50Mi}, maxAllowed: {memory: 1Gi} }
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: yearly}
spec:
  schedule: 0 0 30 6 *
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "hivemind/hello:1.0"}]} } } }
"""
INGRESS = """{{ with .Values.app }}
apiVersion: v1
kind: Service
metadata: {name: front}
spec: {selector: {app: {{ . }} }, ports: [{port: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: front}
spec: {rules: [{host: moving.example, http: {paths: [{backend: {service: {name: front, port: {number: 80} } } }]} }]}
{{ end }}
"""


class Simulated(HelmTest):
    def test_generated_passwords_are_kept_and_sealed(self):
        random = "{{ $word := randAlphaNum 20 }}\n" + data("Secret", "random", "{{ $word }}")
        templates = {"b.yaml": random, "c.yaml": data("ConfigMap", "salt", "{{ uuidv4 }}")}
        chart(self.path, templates)
        chart(self.path / "charts/db", {"a.yaml": KEPT_PASSWORD})
        (self.path / "charts/db/Chart.yaml").write_text("apiVersion: v2\nname: db\nversion: 1.0.0\n")
        self.helm("install", "shop", self.path, "--set", "password=sesame-street")
        before = {name: self.get(f"secrets/{name}.key")["version"] for name in ("looked-up", "random")}
        said = self.helm("upgrade", "shop", self.path).stderr
        self.assertEqual({name: self.get(f"secrets/{name}.key")["version"] for name in before}, before)
        self.assertRegex(said, r"keep their previous values: random.key;")
        self.assertIn("warning: ConfigMap/salt: data.key is random", said)
        self.assertIn("Secret/random: key", self.helm("upgrade", "shop", self.path, "--regenerate-secrets").stderr)
        self.assertGreater(self.get("secrets/random.key")["version"], before["random"])
        for path in self.first.data.rglob("*"):
            self.assertFalse(path.is_file() and b"sesame-street" in path.read_bytes(), path)

    def test_secret_that_outlived_its_release_keeps_its_value(self):
        chart(self.path, {"a.yaml": data("Secret", "db", "{{ randAlphaNum 20 }}", resource_policy="keep")})
        self.helm("install", "shop", self.path)
        version = self.get("secrets/db.key")["version"]
        for words in [("uninstall", "shop"), ("install", "shop", self.path), ("upgrade", "shop", self.path)]:
            self.helm(*words)
            self.assertEqual(self.get("secrets/db.key")["version"], version, words)

    def test_other_kinds_are_pruned(self):
        chart(self.path, {"a.yaml": deployment("web"), "b.yaml": OTHER_KINDS})
        (self.path / "crds").mkdir()
        (self.path / "crds/widget.yaml").write_text(WIDGET)
        kinds = ["routes", "crons", "network-policies", "external-services", "resources/widgets"]
        kinds += ["apps/web/autoscale", "apps/web/autosize"]

        def counts():
            closed = self.space in self.get("network-matrix")["closed_namespaces"]
            return [len(self.get(kind)["items"]) for kind in kinds] + [int(closed)]

        self.helm("install", "shop", self.path)
        self.assertEqual(counts(), [1] * 8)
        (self.path / "templates/b.yaml").unlink()
        self.helm("upgrade", "shop", self.path)
        self.assertEqual(counts(), [0] * 8)
        self.helm("rollback", "shop")
        self.assertEqual(counts(), [1] * 8)
        self.helm("uninstall", "shop")
        self.assertEqual([self.get(kind)["items"] for kind in kinds[:-2]], [[]] * 5)

    def test_chart_from_a_repository(self):
        folder = self.first.directory / "repository"
        for version in ("1.0.0", "2.0.0"):
            chart(self.path, {"a.yaml": data("ConfigMap", "version", "{{ .Chart.Version }}")}, version=version)
            self.first.run(HELM, "package", self.path, "--destination", folder, env=NO_INTERNET)
        self.first.run(HELM, "repo", "index", folder, env=NO_INTERNET)
        handler = type("Quiet", (http.server.SimpleHTTPRequestHandler,), {"log_message": lambda *_: None})
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(handler, directory=folder))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        source = ["demo", "--repo", f"http://127.0.0.1:{server.server_port}"]
        for words, version in [([*source, "--version", "1.0.0"], "1.0.0"), ([folder / "demo-2.0.0.tgz"], "2.0.0")]:
            self.helm("upgrade", "--install", "shop", *words)
            self.assertEqual(self.get("configs/version.key")["data"], version)

    def test_private_repository(self):
        class Private(http.server.SimpleHTTPRequestHandler):
            def do_GET(self):
                if self.headers["Authorization"] != f"Basic {base64.b64encode(b'ann:sesame').decode()}":
                    return self.send_error(401)
                return super().do_GET()

            def log_message(self, *_):
                pass

        folder, spy = self.first.directory / "private", self.first.directory / "spy"
        chart(self.path, {"a.yaml": data("ConfigMap", "a", "x")})
        self.first.run(HELM, "package", self.path, "--destination", folder, env=NO_INTERNET)
        self.first.run(HELM, "repo", "index", folder, env=NO_INTERNET)
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Private, directory=folder))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        spy.mkdir()
        (spy / "helm").write_text(f'#!/bin/sh\necho "$@" >>{spy}/arguments\nexec {HELM} "$@"\n')
        (spy / "helm").chmod(0o755)
        words = ["install", "shop", "demo", "--repo", f"http://127.0.0.1:{server.server_port}", "--username", "ann"]
        self.assertIn("401", self.helm(*words, "--password", "wrong", code=1).stderr)
        self.helm(*words, "--password-stdin", "--verify", stdin="sesame\n", code=1)
        self.helm(*words, "--password-stdin", stdin="sesame\n", env={"PATH": str(spy)})
        self.assertEqual(self.names("configs"), ["a.key"])
        self.assertNotIn("sesame", (spy / "arguments").read_text())

    def test_routes_are_part_of_the_apps(self):
        def targets():
            return [route["app"] for route in self.get("routes")["items"]]

        apps = deployment("web") + deployment("api")
        chart(self.path, {"a.yaml": apps, "b.yaml": INGRESS})
        self.helm("install", "shop", self.path, "--set", "app=web")
        for flags in (["--dry-run"], []):
            self.assertIn("loses the route", self.helm("upgrade", "shop", self.path, "--reset-values", *flags).stderr)
        self.assertEqual(targets(), [])
        self.first.cli("app", "rollback", "web", "-n", self.space)
        self.assertEqual(targets(), ["web"])
        self.helm("upgrade", "shop", self.path, "--set", "app=api", "--take-ownership")
        self.assertEqual(targets(), ["api"])
        self.helm("rollback", "shop", 1)
        self.assertEqual(targets(), ["web"])

        self.first.cli("app", "deploy", "mine", "--image", "hivemind/hello:1.0", "-n", self.space)
        self.first.api("PUT", f"/v1/routes/moving.example?namespace={self.space}", {"app": "mine", "port": 80})
        self.helm("uninstall", "shop")
        self.assertEqual(targets(), ["mine"])

    def test_volumes_and_defaults_of_others_stay_theirs(self):
        def cli(*words):
            return self.first.cli(*words, "-n", self.space)

        cli("app", "deploy", "mine", "--image", "hivemind/hello:1.0", "-v", "files:/data")
        cli("network", "policy", "default", "deny")
        claim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: files}, spec: {}}"
        spec = "spec: {podSelector: {}, ingress: [{}]}"
        policy = f"{{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {{name: all}}, {spec} }}"
        for text, message in [(claim, "volume `files` belongs to app `mine`"), (policy, "allows all ingress")]:
            chart(self.path, {"a.yaml": deployment("web"), "b.yaml": text})
            self.assertIn(message, self.helm("install", "shop", self.path, code=7).stderr)
        self.assertEqual(self.names("apps"), ["mine"])

    def test_limited_tokens(self):
        def token(*flags):
            return self.token(*flags)[1]

        team, viewer = token("--role", "operator", "--namespace", self.space), token("--role", "viewer")
        chart(self.path, {"a.yaml": data("Secret", "db", "{{ .Release.Namespace }}-word"), "NOTES.txt": "sesame"})
        helm(self.first, "install", "shop", self.path, *team)
        self.assertIn(f"{self.space}-word", self.helm("get", "manifest", "shop", *team).stdout)
        self.assertNotIn("sesame", self.helm("status", "shop", *viewer).stdout)
        for other in (
            viewer,
            token("--role", "operator", "--without", "secret"),
            token("--role", "operator", "--namespace", "x"),
        ):
            self.helm("get", "values", "shop", *other, code=5)
            self.helm("uninstall", "shop", *other, code=5)
        self.assertIn("helm-get", self.first.cli("audit", "ls").stdout)

        # The token cannot deploy this, but its failed revision is stored.
        chart(self.path, {"a.yaml": deployment("root", "securityContext: {privileged: true}")})
        self.helm("upgrade", "shop", self.path, *team, code=5)
        self.assertIn("may not run a privileged", self.helm("rollback", "shop", 2, "--yes", code=5).stderr)

        chart(self.path, {"a.yaml": data("Secret", "far, namespace: far", "x")})
        self.helm("upgrade", "shop", self.path, "--yes")
        self.assertIn("other namespaces", self.helm("get", "manifest", "shop", *team, code=5).stderr)
        self.assertNotIn("far", self.helm("status", "shop", *team).stdout)

        # An admin's uninstall would delete whatever the release lists.
        self.first.cli("import", "kube", "-", stdin=WIDGET.replace("idget", "orld").replace("Namespaced", "Cluster"))
        chart(self.path, {"a.yaml": "{apiVersion: example.com/v1, kind: World, metadata: {name: one} }"})
        self.helm("install", "world", self.path, "--no-rollback", *team, code=5)
        self.helm("status", "world", code=6)

        chart(self.path, {"a.yaml": job("far, namespace: far", "true", hook="pre-delete")})
        self.helm("install", "hooked", self.path)
        self.assertIn("other namespaces", self.helm("get", "manifest", "hooked", *team, code=5).stderr)

    def test_values_keep_the_limits_of_their_author(self):
        _, team = self.token("--role", "operator", "--namespace", self.space)
        chart(self.path, {"a.yaml": deployment("web")})
        self.helm("install", "shop", self.path, "--set", "root=true", *team)
        context = "securityContext: {privileged: {{ .Values.root }} }"
        chart(self.path, {"a.yaml": deployment("web", context)}, {"root": False})
        self.assertIn("may not run a privileged", self.helm("upgrade", "shop", self.path, "--yes", code=5).stderr)
        self.helm("upgrade", "shop", self.path, "--reset-values", "--set", "root=true")

    def test_hooks_of_an_author_who_left(self):
        token, team = self.token("--role", "operator", "--namespace", self.space)
        chart(self.path, {"a.yaml": data("ConfigMap", "a", "x") + job("hook", "true", hook="pre-delete,pre-rollback")})
        self.helm("install", "shop", self.path, *team)
        self.first.cli("auth", "token", "revoke", token)
        self.assertIn("auth grant take helm/shop", self.helm("rollback", "shop", 1, "--timeout=10s", code=5).stderr)
        self.assertIn("hooks are skipped", self.helm("uninstall", "shop", "--timeout=10s").stderr)
        self.assertEqual(self.names("configs", "jobs", "helm-releases"), [])

    def test_size_limit(self):
        chart(self.path, {"a.yaml": data("ConfigMap", "small", "x")})
        big = self.path.with_suffix(".big")
        for size, code in [(720_000, 2), (700_000, 0)]:
            self.assertEqual(self.names("configs"), [])
            big.write_text("x" * size)
            self.helm("install", "shop", self.path, "--set-file", f"big={big}", code=code)

    def test_release_stays_installed_after_a_failed_uninstall(self):
        chart(self.path, {"a.yaml": data("ConfigMap", "mode", "{{ .Release.IsUpgrade }}")})
        self.helm("install", "shop", self.path)
        route = f"/v1/helm-releases/shop/%s?namespace={self.space}"
        release = self.first.api("POST", route % "begin", {"id": "a", "action": "uninstall", "after": 1})
        self.first.api("POST", route % "end", {"id": "a", "failure": "timeout", "objects": release["objects"]})
        self.assertEqual(self.states(), [(1, "uninstalling")])
        self.helm("upgrade", "shop", self.path)
        self.assertEqual(self.get("configs/mode.key")["data"], "true")
        self.assertEqual(self.states(), [(1, "superseded"), (2, "deployed")])

    def test_web_ui_shows_releases(self):
        chart(self.path, {"a.yaml": data("ConfigMap", "page", "x")})
        self.helm("install", "site", self.path)
        self.helm("upgrade", "site", self.path, "--description", MARKUP)
        with Page(self.first.directory) as page:
            page.log_in(self.first)
            page.go("apps")
            page.press("helm")
            page.shows("release", "site", "deployed", "demo-1.0.0")
            page.inspect("helm")
            page.go(f"helm/{self.space}/site")
            page.shows("revision", "superseded", MARKUP)
            page.shows("release-object", "page.key")
            page.inspect("helm-release")
            self.assertEqual(page.problems, [])


class RealNode(HelmTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "2s", real=True))
        cls.first = cls.nodes[0]
        cls.nodes.import_image()

    def setUp(self):
        self.space = re.sub("[^a-z]", "", self._testMethodName)[4:24]
        self.path = self.first.directory / self.space

    def states(self):
        return [row["status"] for row in self.get("helm-releases/shop")["history"]]


class HooksAndFailures(RealNode):
    def start(self, *words):
        command = [*self.first.enter, self.first.programs / "hivemind", "helm", *words, "-n", self.space]
        streams = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        process = self.enterContext(subprocess.Popen(command, env=self.first.env | ENV, **streams))
        self.addCleanup(process.kill)
        return process

    def running_jobs(self):
        return [row["name"] for row in self.get("jobs")["items"] if row["state"] in ("queued", "running")]

    def test_hooks_run_at_their_time(self):
        """Each hook appends its name and the answer of the app to a file."""
        self.path.mkdir()
        volume = f"volumes: [{{name: log, hostPath: {{path: {self.path} }} }}]"

        def hook(name, event, **marks):
            script = f"echo {name} $(timeout 10 wget -qO- http://web:8001/version || echo none) >>/log/order"
            return job(name, script, "volumeMounts: [{name: log, mountPath: /log}]", volume, hook=event, **marks)

        events = [f"{when}-{what}" for what in ("install", "upgrade", "rollback", "delete") for when in ("pre", "post")]
        hooks = "".join(hook(event, event) for event in events) + hook("check", "test")
        hooks += hook("z-early", "pre-install", hook_weight=-5, hook_delete_policy="hook-succeeded")
        hooks += data("ConfigMap", "scratch", "x", hook="pre-install", hook_delete_policy="hook-succeeded")
        app = deployment("web", "ports: [{containerPort: 8080}]", image="hivemind/hello:{{ .Values.tag }}")
        path = chart(
            self.path / "chart", {"a.yaml": app + SERVICE % ("web", "web", 8001), "b.yaml": hooks}, {"tag": "1.0"}
        )
        self.nodes.import_image(tag="2.0")
        for words, expected in [
            (["install", "shop", path], "z-early none, pre-install none, post-install 1.0"),
            (["upgrade", "shop", path, "--set-string", "tag=2.0"], "pre-upgrade 1.0, post-upgrade 2.0"),
            (["rollback", "shop"], "pre-rollback 2.0, post-rollback 1.0"),
            (["upgrade", "shop", path, "--no-hooks"], ""),
            (["upgrade", "shop", path], "pre-upgrade 1.0, post-upgrade 1.0"),
            (["uninstall", "shop"], "pre-delete 1.0, post-delete none"),
        ]:
            (self.path / "order").write_text("")
            self.helm(*words)
            self.assertEqual(", ".join((self.path / "order").read_text().splitlines()), expected)
            self.assertEqual(self.names("configs"), [])
        eventually(lambda: self.names("jobs") == sorted(events), "one job for each hook without a delete policy")

    def test_failures_are_undone(self):
        def app(name, word):
            env = f"env: [{{name: WORD, valueFrom: {{secretKeyRef: {{name: {name}, key: key}} }} }}]"
            return data("Secret", name, word) + deployment(name, env)

        def word():
            return self.first.cli(
                "exec", "--namespace", self.space, "web", "--", "sh", "-c", "echo $WORD"
            ).stdout.strip()

        crash = deployment("worker", "command: [sh, -c, 'echo broken; exit 3']")
        chart(self.path, {"a.yaml": app("web", "one") + crash})
        self.assertIn("its objects were removed", self.helm("install", "shop", self.path, code=9).stderr)
        self.assertEqual(self.names("apps", "secrets", "helm-releases"), [])

        self.helm("install", "shop", self.path, "--no-rollback", code=9)
        self.assertIn("earlier attempt remain", self.helm("install", "shop", self.path, code=9).stderr)
        self.assertEqual(self.names("apps"), ["web", "worker"])

        refusal = job("guard", "exit 1", hook="pre-delete")
        chart(self.path, {"a.yaml": app("web", "one") + data("ConfigMap", "first", "x") + refusal})
        self.helm("install", "shop", self.path)
        before = self.names("apps", "secrets", "configs")
        self.assertEqual(before, ["first.key", "web", "web.key"])
        for broken, states in [
            (job("migrate", "echo broken; exit 1", hook="pre-upgrade"), ["deployed", "failed"]),
            (job("verify", "echo broken; exit 1", hook="post-upgrade"), ["failed", "deployed"]),
            (crash, ["failed", "deployed"]),
        ]:
            chart(self.path, {"a.yaml": app("web", "two") + app("new", "x") + broken})
            self.assertIn("| broken", self.helm("upgrade", "shop", self.path, code=8).stderr)
            self.assertEqual(
                (self.names("apps", "secrets", "configs"), word(), self.states()[-2:]), (before, "one", states)
            )

        self.assertIn("nothing was deleted", self.helm("uninstall", "shop", code=9).stderr)
        self.assertEqual((word(), self.states()[-1]), ("one", "deployed"))
        self.helm("uninstall", "shop", "--no-hooks")
        self.assertEqual(self.names("apps", "secrets", "configs", "helm-releases"), [])

    def test_undoing_may_take_longer_than_the_timeout(self):
        chart(self.path, {"a.yaml": data("ConfigMap", "old", "x") + job("back", "sleep 5", hook="pre-rollback")})
        self.helm("install", "shop", self.path)
        chart(self.path, {"a.yaml": data("ConfigMap", "new", "x") + job("slow", "sleep 600", hook="post-upgrade")})
        said = self.helm("upgrade", "shop", self.path, "--timeout", "3s", code=10).stderr
        self.assertIn("rolled back to revision 1", said)
        self.assertNotIn("without hooks", said)

    def test_interrupted_and_concurrent_commands(self):
        slow = data("ConfigMap", "new", "x") + job("slow", "sleep 600", hook="post-upgrade")
        chart(
            self.path,
            {"a.yaml": data("ConfigMap", "old", "x"), "b.yaml": f"{{{{ if .Values.slow }}}}\n{slow}{{{{ end }}}}"},
        )
        self.helm("install", "shop", self.path)
        self.helm("upgrade", "shop", self.path, "--set", "slow=true", "--timeout", "3s", code=10)
        self.assertEqual((self.names("configs"), self.running_jobs()), (["old.key"], []))

        first = self.start("upgrade", "shop", self.path, "--set", "slow=true")
        eventually(self.running_jobs, "the hook")
        self.assertIn("another operation is in progress", self.helm("upgrade", "shop", self.path, code=7).stderr)
        first.send_signal(signal.SIGINT)
        self.assertIn("rolled back", first.communicate(timeout=DEADLINE)[0])
        self.assertEqual((first.returncode, self.names("configs"), self.running_jobs()), (130, ["old.key"], []))

        second = self.start("upgrade", "shop", self.path, "--set", "slow=true")
        eventually(self.running_jobs, "the hook")
        second.kill()
        second.wait()
        self.assertIn("stopping the unfinished upgrade", self.helm("rollback", "shop").stderr)
        self.assertEqual((self.names("configs"), self.states()[-2:]), (["old.key"], ["failed", "deployed"]))
        self.assertEqual(self.running_jobs(), [])

        third = self.start("upgrade", "shop", self.path, "--set", "slow=true")
        eventually(self.running_jobs, "the hook")
        third.kill()
        self.assertIn("waiting for cancelled job `slow", self.helm("uninstall", "shop").stderr)

    def test_repeating_a_killed_rollback_finishes_it(self):
        script = "{{ if .Values.slow }}sleep 600{{ end }}"
        chart(
            self.path, {"a.yaml": data("ConfigMap", "a", "{{ .Values.slow }}") + job("h", script, hook="pre-rollback")}
        )
        self.helm("install", "shop", self.path, "--set", "slow=true")
        self.helm("upgrade", "shop", self.path, "--set", "slow=false")
        killed = self.start("rollback", "shop")
        eventually(self.running_jobs, "the hook")
        killed.kill()
        self.helm("rollback", "shop", "--no-hooks")
        self.assertEqual((self.get("configs/a.key")["data"], self.running_jobs()), ("true", []))

    def test_jobs_of_others_are_left_alone(self):
        image = ["--image", "hivemind/hello:1.0", "--namespace", self.space]
        self.first.cli("job", "run", "migrate", *image, "--no-wait", "--", "sleep", "600")
        mine = [row["id"] for row in self.get("jobs")["items"]]
        hook = job("migrate", "exit 1", hook="pre-install", hook_delete_policy="before-hook-creation,hook-failed")
        self.helm("install", "shop", chart(self.path, {"a.yaml": hook}), code=9)
        eventually(lambda: [row["id"] for row in self.get("jobs")["items"]] == mine, "the failed hook to be deleted")
        self.assertEqual(self.running_jobs(), ["migrate"])

    def test_renamed_app_takes_over_the_port(self):
        for name in ("old", "new"):
            chart(
                self.path,
                {"a.yaml": deployment(name, "ports: [{containerPort: 8080}]") + SERVICE % ("site", name, 8002)},
            )
            self.helm("upgrade", "--install", "shop", self.path)
            self.assertEqual(self.names("apps"), [name])
            eventually(lambda: "hello" in self.first.get(f"http://{self.first.address}:8002/"), "an answer")


class OtherNodes(NodeTest):
    def test_observer_rolls_back_after_the_leader_is_lost(self):
        nodes = self.cluster(3)
        observer = nodes.join(nodes.new_node().start(), "--role", "observer")
        path = chart(observer.directory / "chart", {"a.yaml": data("ConfigMap", "word", "{{ .Values.word }}")})
        helm(nodes[0], "install", "shop", path, "--set", "word=one", "--set-file", f"big={path}/Chart.yaml")
        (path / "big").write_text("x" * 600_000)
        helm(observer, "upgrade", "shop", path, "--set", "word=two", "--set-file", f"big={path}/big")
        nodes.leader().kill()
        nodes.leader()
        eventually(lambda: helm(observer, "status", "shop"), "a leader")
        helm(observer, "rollback", "shop", env={"PATH": "/nowhere"})
        self.assertEqual(observer.api("GET", "/v1/configs/word.key")["data"], "one")


class PublicCharts(RealNode):
    PROGRAMS = TOOLS / "chart-programs"

    @classmethod
    def setUpClass(cls):
        if "HIVEMIND_CHARTS" not in os.environ:
            print("\nWARNING: THE PUBLIC HELM CHARTS ARE NOT TESTED: set HIVEMIND_CHARTS", file=sys.stderr)
            raise unittest.SkipTest("needs HIVEMIND_CHARTS=DIR with the charts of docs/guides/kubernetes.md")
        assert cls.PROGRAMS.exists(), "these tests need programs for their images: run `scripts/setup charts`"
        super().setUpClass()

    def image(self, reference, programs, files=None, **config):
        """Imports busybox, these programs and these files under the name that the chart uses."""
        entry = IMAGES["entry"]
        entries = [part for name, path in programs.items() for part in IMAGES["program_files"](str(path), name)]
        entries += [entry(name, 0o777, text.encode()) for name, text in (files or {}).items()]
        layers = [IMAGES["base_layer"](), IMAGES["layer"](entries)]
        description = {
            "architecture": IMAGES["architecture"](),
            "os": "linux",
            "config": {"Env": ["PATH=/bin"], **config},
            "rootfs": {"type": "layers", "diff_ids": [IMAGES["sha256"](layer) for layer in layers]},
        }
        manifest = [{"Config": "config.json", "RepoTags": [reference], "Layers": ["0.tar", "1.tar"]}]
        parts = {"manifest.json": json.dumps(manifest).encode(), "config.json": json.dumps(description).encode()}
        parts |= {f"{number}.tar": layer for number, layer in enumerate(layers)}
        self.path.write_bytes(IMAGES["layer"]([entry(name, 0o644, content) for name, content in parts.items()]))
        self.first.cli("image", "import", self.path)

    def install(self, name, *flags):
        self.chart, self.flags = Path(os.environ["HIVEMIND_CHARTS"], name), flags
        self.helm("install", "shop", self.chart, *flags)

    def upgrade(self, *flags):
        return self.helm("upgrade", "shop", self.chart, *self.flags, *flags)

    def tearDown(self):
        self.helm("uninstall", "shop")
        self.assertEqual(self.names("apps", "configs", "secrets", "helm-releases"), [])

    def request(self, port, path, *flags):
        """Calls the release's only app at its virtual IP address."""
        url = f"http://{self.get('apps')['items'][0]['vip']}:{port}{path}"
        return eventually(lambda: self.first.run("curl", "-sSfi", "-m", "5", "--noproxy", "*", *flags, url).stdout, url)

    def test_hello_world(self):
        settings = (
            "daemon off; user nobody nogroup; pid /tmp/pid; events {} http { access_log off; server { root /etc; } }"
        )
        files = {"etc/nginx.conf": settings, "etc/index.html": "Welcome", "var/lib/nginx/keep": ""}
        command = ["nginx", "-e", "stderr", "-c", "/etc/nginx.conf"]
        self.image("nginx:1.16.0", {"nginx": self.PROGRAMS / "usr/sbin/nginx"}, files, Cmd=command)
        self.install("hello-world")
        self.assertRegex(self.request(80, "/"), r"(?s)Server: nginx.*Welcome")
        self.upgrade("--set", "replicaCount=2")
        self.assertEqual(self.get("apps")["items"][0]["replicas"]["ready"], 2)
        self.helm("rollback", "shop")
        self.assertEqual(self.get("apps")["items"][0]["replicas"]["desired"], 1)

    def test_docker_registry(self):
        self.image("registry:3.0.0", {"registry": "/usr/bin/docker-registry"})
        self.install("docker-registry", "--set", "persistence.enabled=true")
        digest = "sha256:" + hashlib.sha256(b"layer").hexdigest()
        upload = re.search(r"Location: http://[^/]*(\S+)", self.request(5000, "/v2/a/blobs/uploads/", "-XPOST"))[1]
        self.request(5000, f"{upload}&digest={digest}", "-XPUT", "-HContent-Type: application/octet-stream", "-dlayer")
        self.assertRegex(self.upgrade("--set", "configData.log.level=warn").stderr, "previous values: .*haSharedSecret")
        self.assertTrue(self.request(5000, f"/v2/a/blobs/{digest}").endswith("layer"))
        self.helm("rollback", "shop")
        self.assertTrue(self.request(5000, f"/v2/a/blobs/{digest}").endswith("layer"))

    def test_redis(self):
        def redis(*words):
            return self.first.cli("exec", "--namespace", self.space, "shop-redis", "--", "redis-cli", *words).stdout

        programs = {"redis-server": "/usr/bin/redis-check-aof", "redis-cli": "/usr/bin/redis-cli"}
        self.image("redis:8.8.0", programs | {"getent": "/usr/bin/getent"})
        self.install("redis", "--set", "storage.requestedSize=1Gi")
        self.assertIn("OK", redis("set", "colour", "green"))
        self.upgrade("--set", "redisConfig=maxclients 77")
        self.assertEqual(
            (redis("get", "colour") + redis("config", "get", "maxclients")).split(), ["green", "maxclients", "77"]
        )
        self.helm("rollback", "shop")
        self.assertIn("green", redis("get", "colour"))

    def test_alertmanager(self):
        programs = {"alertmanager": self.PROGRAMS / "usr/bin/prometheus-alertmanager"}
        templates = self.PROGRAMS.glob("usr/share/prometheus/alertmanager/*.tmpl")
        files = {str(path.relative_to(self.PROGRAMS)): path.read_text() for path in templates}
        files["usr/share/prometheus/alertmanager/ui/index.html"] = "The chart's probes ask for this page."
        self.image("quay.io/prometheus/alertmanager:v0.34.0", programs, files, Entrypoint=["alertmanager"])
        self.install("alertmanager")
        self.upgrade("--set", "config.route.group_wait=42s")
        self.assertIn("group_wait: 42s", self.request(9093, "/api/v2/status"))
        self.helm("rollback", "shop")
        self.assertIn("group_wait: 10s", self.request(9093, "/api/v2/status"))

    def test_pushgateway(self):
        programs = {"pushgateway": self.PROGRAMS / "usr/bin/prometheus-pushgateway"}
        self.image(
            "quay.io/prometheus/pushgateway:v1.11.3", programs, Entrypoint=["pushgateway", "--persistence.file="]
        )
        self.install("prometheus-pushgateway")
        self.upgrade("--set", "extraArgs={--log.level=warn}")
        self.helm("rollback", "shop")
        self.request(9091, "/metrics/job/test", "--data-binary", "apples 3\n")
        self.assertIn('apples{instance="",job="test"} 3', self.request(9091, "/metrics"))

    def test_blackbox_exporter(self):
        programs = {"exporter": self.PROGRAMS / "usr/bin/prometheus-blackbox-exporter"}
        self.image("quay.io/prometheus/blackbox-exporter:v0.28.0", programs, Entrypoint=["exporter"])
        self.install("prometheus-blackbox-exporter")
        self.assertIn("probe_success 1", self.request(9115, "/probe?module=http_2xx&target=127.0.0.1:9115"))
        self.upgrade("--set", "config.modules.mine.prober=tcp")
        self.assertIn("mine:", self.request(9115, "/config"))
        self.helm("rollback", "shop")
        self.assertNotIn("mine:", self.request(9115, "/config"))
