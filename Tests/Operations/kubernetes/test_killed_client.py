# SPDX-License-Identifier: Apache-2.0
"""A Helm operation or an import whose client is killed finishes, or changes nothing."""

import subprocess
import time

from charts import ENV, HelmTest, chart, data, deployment, job
from nodes import DEADLINE, PROGRAMS, eventually

KINDS = ("apps", "configs", "secrets", "crons", "routes", "network-policies", "egress-policies", "volumes")
OTHERS = """---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 8080}]} }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec: {rules: [{host: %s.localhost, http: {paths: [{backend: {service: {name: web, port: {number: 8080} } } }]} }]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: db}
spec: {podSelector: {matchLabels: {app: db} }, ingress: [{from: [{podSelector: {matchLabels: {app: web} } }]}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: out}
spec:
  podSelector: {matchLabels: {app: web} }
  policyTypes: [Egress]
  egress: [{to: [{podSelector: {matchLabels: {app: db} } }, {ipBlock: {cidr: 192.0.2.0/24} }], ports: [{port: 80}]}]
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  scaleTargetRef: {kind: Deployment, name: web}
  maxReplicas: 2
  metrics: [{type: Resource, resource: {name: cpu, target: {type: AverageValue, averageValue: 500m} } }]
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: yearly}
spec:
  schedule: 0 0 30 6 *
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "hivemind/hello:1.0"}]} } } }
"""
# A number is the time in seconds until the kill, and a text is the output that precedes it.
MOMENTS = (0.02, 0.3, "written", "created", "is running", "is saved")


class KilledClient(HelmTest):
    def manifests(self, word):
        """`web` waits for `db`, because it names it."""
        mount = "volumeMounts: [{name: data, mountPath: /data}]"
        claim = "volumes: [{name: data, persistentVolumeClaim: {claimName: files}}]"
        env = f"env: [{{name: DB, value: db}}, {{name: WORD, value: {word} }}]"
        files = data("ConfigMap", word, "x") + data("Secret", "login", word)
        return files + deployment("db", mount, claim) + deployment("web", env) + OTHERS % self.space

    def start(self, *words):
        command = [*self.first.enter, PROGRAMS / "hivemind", *words, "-n", self.space]
        streams = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        process = self.enterContext(subprocess.Popen(command, env=self.first.env | ENV, **streams))
        self.addCleanup(process.kill)
        return process

    def kill(self, moment, *words):
        process = self.start(*words)
        if isinstance(moment, float):
            time.sleep(moment)
        else:
            self.assertTrue(any(moment in line for line in process.stdout), moment)
        process.kill()
        process.wait()
        # A request that was just sent may not have written anything yet.
        time.sleep(1 if isinstance(moment, float) else 0)

    def word(self):
        """The version of the objects, None if there are none, or the names of an incomplete set."""
        names = self.names("apps", "configs", "secrets", "crons", "network-policies")
        counts = [len(self.get(kind)["items"]) for kind in KINDS]
        if not any(counts):
            return None
        if counts != [2, 1, 1, 1, 1, 1, 1, 1] or not self.get("apps/web/autoscale")["items"]:
            return names
        word = self.get("apps/web")["services"][0]["spec"]["environment"]["WORD"]
        return word if f"{word}.key" in names else names

    def settled_states(self):
        eventually(lambda: not any(row.get("operation") for row in self.get("helm-releases")["items"]), "the end")
        return [status for _, status in self.states()] if self.names("helm-releases") else []

    def test_install_and_upgrade(self):
        for number, moment in enumerate(MOMENTS):
            with self.subTest(moment):
                self.space = f"killed{number}"
                chart(self.path, {"a.yaml": self.manifests("one")})
                self.kill(moment, "helm", "install", "shop", self.path)
                result = (self.settled_states(), self.word())
                if result == ([], None) and isinstance(moment, float):
                    self.helm("install", "shop", self.path)
                else:
                    self.assertEqual(result, (["deployed"], "one"))
                chart(self.path, {"a.yaml": self.manifests("two")})
                self.kill("up to date" if moment == "created" else moment, "helm", "upgrade", "shop", self.path)
                result = (self.settled_states(), self.word())
                if result != (["deployed"], "one") or not isinstance(moment, float):
                    self.assertEqual(result, (["superseded", "deployed"], "two"))

    def test_next_command_waits_for_the_daemon(self):
        chart(self.path, {"a.yaml": self.manifests("one")})
        self.kill("written", "helm", "install", "shop", self.path)
        chart(self.path, {"a.yaml": self.manifests("two")})
        self.kill("written", "helm", "upgrade", "shop", self.path)
        self.helm("rollback", "shop")
        self.assertEqual((self.settled_states(), self.word()), (["superseded", "superseded", "deployed"], "one"))
        self.kill("deleted", "helm", "uninstall", "shop")
        eventually(lambda: not self.names("helm-releases", "apps", "secrets"), "the uninstall")

    def test_the_same_command_completes_the_work_of_a_killed_daemon(self):
        chart(self.path, {"a.yaml": self.manifests("one")})
        process = self.start("helm", "install", "shop", self.path)
        self.assertTrue(any("created" in line for line in process.stdout))
        self.first.kill()
        self.assertEqual(process.wait(DEADLINE), 3)
        self.first.start()
        self.helm("install", "shop", self.path)
        self.assertEqual((self.settled_states(), self.word()), (["failed", "deployed"], "one"))

    def test_import(self):
        for number, moment in enumerate(MOMENTS[2:]):
            with self.subTest(moment):
                self.space = f"imported{number}"
                self.path.write_text(self.manifests("one"))
                self.kill(moment, "import", "kube", self.path)
                eventually(lambda: self.word() == "one", "all objects")

    def test_a_later_import_stops_that_of_a_killed_client(self):
        """A simulated job never ends."""
        self.path.write_text(self.manifests("one") + job("slow", "sleep 600", hook="pre-install"))
        self.kill("runs as job", "import", "kube", self.path)
        said = self.first.cli("import", "kube", "-", "-n", self.space, stdin=self.manifests("two")).stderr
        self.assertIn("stopping an unfinished import of the same apps", said)
        self.assertEqual(self.word(), "two")
        said = self.first.cli("import", "kube", "-", "-n", self.space, stdin=self.manifests("two")).stderr
        self.assertNotIn("stopping", said)

    def test_an_import_checks_the_quota_for_all_apps_first(self):
        self.first.cli("quota", "set", self.space, "--apps", "1")
        said = self.first.cli("import", "kube", "-", "-n", self.space, stdin=self.manifests("one"), code=7).stderr
        self.assertIn("exceed the quota", said)
        self.assertIsNone(self.word())

    def test_an_import_checks_the_permissions_for_all_objects_first(self):
        _, team = self.token("--role", "operator", "--namespace", self.space)
        text = self.manifests("one") + job("root", "true", "securityContext: {privileged: true}")
        self.first.cli("import", "kube", "-", "-n", self.space, *team, stdin=text, code=5)
        self.assertIsNone(self.word())
