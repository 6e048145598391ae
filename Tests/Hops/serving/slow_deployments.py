# SPDX-License-Identifier: Apache-2.0
"""Deployments as apps of a cluster."""

import shutil
import subprocess

from cluster import ClusterTest
from deployments import post, register_factor, traffic
from support import wait_until


class AppTest(ClusterTest):
    def test_rollouts_rollbacks_and_autoscaling_apply(self):
        self.setup_store("--no-python")
        for factor in [100, "broken", 0, 10]:
            register_factor(self, factor)
        self.assertIn("already has an app", self.fails("deployment", "create", "sum_up", "--name", "hops", code=7))
        self.assertEqual(self.json("deployment", "list"), [])

        flags = ["--version", 1, "--replicas", 2, "--port", 8500, "--resources", "cpu=0.5,memory=256m"]
        created = self.json("deployment", "create", "sum_up", *flags, timeout=900)
        self.assertEqual(created, created | {"status": "Running", "availableInstances": 2, "app": "sumup"})
        spec = self.hivemind_json("app", "info", "sumup")["services"][0]["spec"]
        self.assertEqual((spec["resources"]["cpu_millis"], spec["resources"]["memory_bytes"]), (500, 256 << 20))

        with traffic(f"http://{self.cluster.nodes[0]['address']}:8500/v1/models/sumup:predict") as outcomes:
            errors = self.fails("deployment", "update", "sumup", "--version", 2)
            self.assertRegex(errors, "rolled back: cannot load model.*ValueError")
            self.assertIn("the last update was rolled back", self.hops("deployment", "status", "sumup"))
            logs = self.hops("deployment", "logs", "sumup", "--tail", 100_000)
            self.assertRegex(logs, r"\(ended\) \| .*cannot load model")
            self.assertRegex(self.fails("deployment", "update", "sumup", "--version", 3), "rolled back.*input example")
            self.assertEqual(self.json("deployment", "status", "sumup")["modelVersion"], 1)
            self.hops("deployment", "update", "sumup", "--version", 4)
            wait_until(lambda: outcomes[30], "the new version answers")
        self.assertEqual(set(outcomes), {3, 30})
        self.hops("model", "delete", "sum_up", "--version", 2)
        self.assertIn("predict 200", self.hops("deployment", "logs", "sumup"))

        self.hivemind("rollback", "sumup")
        self.assertEqual(self.json("deployment", "predict", "sumup", "[1, 2]"), {"predictions": [3]})
        self.assertEqual(self.json("deployment", "status", "sumup")["modelVersion"], 1)
        # These changes need no Python on the user's machine.
        no_python = {"HOPS_PYTHON": "/missing"}
        for flags in [("--instances", 1), ("--env", "A=b")]:
            updated = self.json("deployment", "update", "sumup", *flags, env=no_python)
            self.assertEqual((updated["modelVersion"], updated["availableInstances"]), (1, 1))
        self.hivemind("app", "autoscale", "sumup", "--min", 3, "--max", 4)
        wait_until(lambda: self.json("deployment", "status", "sumup")["availableInstances"] == 3, "it has scaled", 300)

        self.assertEqual(self.json("deployment", "stop", "sumup")["status"], "Stopped")
        self.fails("deployment", "predict", "sumup", "[1]", code=7)
        self.assertEqual(self.json("deployment", "start", "sumup")["status"], "Running")

        # The image that hops built stands in for a user's own.
        self.write("own.py", "class Predict:\n  def predict(self, inputs): return 'own'\n")
        self.hops("deployment", "create", "sum_up", "--name", "My_own", "--image", spec["image"], "--script", "own.py")
        self.assertEqual(self.json("deployment", "predict", "My_own", "[1]"), {"predictions": "own"})
        for name in ["sumup", "My_own"]:
            self.hops("deployment", "delete", name)
        self.assertEqual([app["name"] for app in self.hivemind_json("app", "ls")["items"]], ["hops"])
        self.assertEqual(self.hivemind_json("config", "ls")["items"], [])

    def test_a_deployment_moves_with_its_store(self):
        register_factor(self, 100)
        self.hops("deployment", "create", "sum_up", "--no-start", "--port", 8502)
        subprocess.run(["tar", "-C", self.store, "-cf", self.directory / "store.tar", "."], check=True)
        self.setup_store("--no-python")
        self.hivemind("volume", "restore", "hops-data", "store.tar", "--stop", "--yes")
        started = self.json("deployment", "start", "sumup", timeout=900)
        self.assertEqual((started["runtime"], started["status"]), ("cluster", "Running"))
        self.assertFalse(self.hivemind_json("app", "info", "sumup")["services"][0]["spec"].get("ports"))
        self.assertEqual(self.json("deployment", "update", "sumup", "--port", 8502)["publishedPort"], 8502)

        # A copy of the store must not control the app of the original.
        self.hivemind("volume", "backup", "hops-data", "copy.tar", "--stop")
        shutil.unpack_archive(self.directory / "copy.tar", self.directory / "copy")
        self.hops("deployment", "delete", "sumup", "--store", "copy")
        self.assertEqual(self.json("deployment", "predict", "sumup", "[1]"), {"predictions": [1]})

        register_factor(self, 10)
        self.hops("deployment", "update", "sumup", "--version", 2, timeout=900)
        self.hivemind("volume", "restore", "hops-data", "copy.tar", "--stop", "--yes")
        self.assertIn("no longer has model sum_up:2", self.hops("deployment", "status", "sumup"))
        self.assertNotIn("message", self.json("deployment", "update", "sumup", "--version", 1, timeout=900))

    def test_load_adds_instances_and_an_update_under_load_fails_no_request(self):
        self.setup_store("--no-python")
        for factor in [100, 10]:
            register_factor(self, factor)
        key = {"Authorization": "Bearer " + self.write("key", "key-0123456789abcdef").read_text()}
        flags = ["--version", 1, "--port", 8501, "--resources", "cpu=0.2", "--key-file", "key"]
        self.hops("deployment", "create", "sum_up", *flags, timeout=900)
        self.hivemind("app", "autoscale", "sumup", "--min", 1, "--max", 3, "--cpu", 20)
        endpoint = f"http://{self.cluster.nodes[0]['address']}:8501/v1/models/sumup:predict"
        self.assertEqual(post(endpoint, "[1]")[0], 401)

        def instances():
            return self.json("deployment", "status", "sumup")["availableInstances"]

        with traffic(endpoint, clients=8, headers=key) as outcomes:
            wait_until(lambda: instances() == 3, "the load has added instances", seconds=300, pause=1)
            self.hops("deployment", "update", "sumup", "--version", 2, timeout=900)
            wait_until(lambda: outcomes[30], "the new version answers")
            self.assertEqual(instances(), 3)
        self.assertEqual(set(outcomes), {3, 30}, outcomes)

        self.hivemind("app", "autoscale", "sumup", "--off")
        self.hops("deployment", "update", "sumup", "--port", 0, "--instances", 1)
        self.assertFalse(self.hivemind_json("app", "info", "sumup")["services"][0]["spec"].get("ports"))
        self.assertEqual(self.json("deployment", "predict", "sumup", "[1]", "--key-file=key"), {"predictions": [10]})
