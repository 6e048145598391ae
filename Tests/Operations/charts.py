# SPDX-License-Identifier: Apache-2.0
"""The real `helm` for tests, and small charts."""

import json
import os
import re
import shutil
from pathlib import Path

from nodes import NO_INTERNET, Cluster, NodeTest, needs

TOOLS = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"), "hivemind")
HELM = shutil.which("helm", path=f"{TOOLS}/helm/bin:{os.environ['PATH']}")
ENV = {"PATH": f"{TOOLS}/helm/bin:{os.environ['PATH']}", **NO_INTERNET}


def helm(node, *words, env=None, **options):
    needs(HELM, "Helm")
    return node.cli("helm", *words, env=ENV | (env or {}), **options)


class HelmTest(NodeTest):
    """One node with simulated containers, and a namespace for each test."""

    @classmethod
    def setUpClass(cls):
        needs(HELM, "Helm")
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "100ms"))
        cls.first = cls.nodes[0]

    def setUp(self):
        self.space = re.sub("[^a-z]", "", self._testMethodName)[4:34]
        self.path = self.first.directory / self.space

    def helm(self, *words, **options):
        return helm(self.first, *words, "-n", self.space, timeout=600, **options)

    def token(self, *flags):
        """Creates a token. Returns its ID and the flags that use it."""
        made = self.first.json("auth", "token", "create", *flags)
        server = f"https://127.0.0.1:{self.first.api_port}"
        return made["id"], ["--server", server, "--token", made["token"], "--ca-digest", made["authority_digest"]]

    def get(self, path):
        return self.first.api("GET", f"/v1/{path}?namespace={self.space}")

    def names(self, *kinds):
        return sorted(item["name"] for kind in kinds for item in self.get(kind)["items"])

    def states(self):
        return [(row["revision"], row["status"]) for row in self.get("helm-releases/shop")["history"]]


def chart(directory, templates, values=None, version="1.0.0"):
    """Writes a chart. `templates` maps file names to their text."""
    shutil.rmtree(directory, ignore_errors=True)
    (directory / "templates").mkdir(parents=True)
    (directory / "Chart.yaml").write_text(f"apiVersion: v2\nname: demo\nversion: {version}\nappVersion: '7'\n")
    (directory / "values.yaml").write_text(json.dumps(values or {}))
    for name, text in templates.items():
        (directory / "templates" / name).write_text(text)
    return directory


def annotations(pairs):
    return json.dumps({f"helm.sh/{key.replace('_', '-')}": str(value) for key, value in pairs.items()})


def deployment(name, container="", pod="", image="hivemind/hello:1.0", **marks):
    return f"""---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}, annotations: {annotations(marks)} }}
spec:
  selector: {{matchLabels: {{app: {name} }} }}
  template:
    metadata: {{labels: {{app: {name} }} }}
    spec:
      terminationGracePeriodSeconds: 1
      {pod}
      containers:
        - name: main
          image: "{image}"
          {container}
"""


def data(kind, name, text, **marks):
    """A ConfigMap or Secret with the key `key`."""
    section = "stringData" if kind == "Secret" else "data"
    return f"""---
apiVersion: v1
kind: {kind}
metadata: {{name: {name}, annotations: {annotations(marks)} }}
{section}:
  key: "{text}"
"""


def job(name, script, container="", pod="", **marks):
    return f"""---
apiVersion: batch/v1
kind: Job
metadata: {{name: {name}, annotations: {annotations(marks)} }}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      {pod}
      containers:
        - name: main
          image: hivemind/hello:1.0
          command: [sh, -c, {json.dumps(script)}]
          {container}
"""
