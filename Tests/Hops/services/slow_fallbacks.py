# SPDX-License-Identifier: Apache-2.0
"""`hops hdfs`, `consul` and `registry` on a dev cluster, from the node and from a container."""

import json

from services import slow_internal_mode


class FallbackTest(slow_internal_mode.InternalTest):
    def test_hivemind_and_the_store_answer_until_a_service_is_found(self):
        self.setup_store("--no-python")
        self.hops("fg", "create", "orders", "--primary-key", "id", "--features", "id:int")
        self.insert("orders", [{"id": 1}])
        expected = {
            "hdfs ls /groups/orders_1": (0, r"showing the store's files\n(.*\n)*file .*/groups/orders_1/\d+.parquet"),
            "hdfs ls /credentials": (6, "no such file"),
            "hdfs status": (0, r"Files: [1-9]"),
            "consul services": (0, r"showing Hivemind's services\n(.*\n)*hops\b"),
            "consul health hops": (0, r":\d+  +ready  +passing  +running"),
            "consul health absent": (6, "no service `absent`"),
            "registry images": (0, r"showing Hivemind's images\n(.*\n)*hops.invalid/store\n"),
            "registry tags store": (0, r"TAG\n-+\n\w"),
            "registry tags absent": (6, "has no image"),
            "search indices": (3, "cannot find OpenSearch"),
        }
        self.expect_inside(expected)
        for line, (code, pattern) in expected.items():
            result = self.run_hops(*line.split())
            self.assertRegex(result.stderr + result.stdout, pattern)
            self.assertEqual(result.returncode, code, line)
        elsewhere = {"HIVEMIND_NAMESPACE": "empty", "HOPS_STORE": str(self.store)}
        self.assertEqual(self.json("consul", "services", env=elsewhere), [])

        known = self.json("registry", "tags", "terminal")
        self.hops("terminal", "--program", "docker-registry", "--", "true")
        (tag,) = [item["tag"] for item in self.json("registry", "tags", "terminal") if item not in known]
        settings = json.dumps({"version": "0.1", "storage": {"inmemory": {}}, "http": {"addr": ":5000"}})
        options = ["--image", f"hops.invalid/terminal:{tag}", "--label", "hops.service=registry", "--health-tcp", 5000]
        script = f"echo '{settings}' >/tmp/registry.yml; exec docker-registry serve /tmp/registry.yml"
        self.hivemind("app", "deploy", "images", *options, "--", "bash", "-c", script)
        self.assertEqual(self.json("registry", "images"), [])
        self.expect_inside({"registry images": (0, r"\A\(none\)"), "status": (0, r"registry +healthy")})
