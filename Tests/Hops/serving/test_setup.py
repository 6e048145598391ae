# SPDX-License-Identifier: Apache-2.0
"""`hops setup` on a cluster of one node."""

import json

from cluster import ClusterTest


class SetupTests(ClusterTest):
    def test_the_store_runs_on_a_cluster_and_survives_a_restore(self):
        self.assertIn("run `hops setup`", self.fails("fg", "list", "--host", "hivemind://", code=3))
        self.assertIn("need --online valkey", self.fails("setup", "--read-replicas", 1, code=2))
        for flags in [("--env", "A=1", "--env", "A=2"), ("--env", "=1"), ("--file-root", "./relative")]:
            self.assertIn(flags[0], self.fails("setup", *flags, code=2))
        first = self.setup_store("--no-python")
        self.assertEqual(first["status"], "created")
        self.assertEqual(self.json("setup"), first | {"status": "unchanged"})
        self.assertEqual([volume["name"] for volume in self.hivemind_json("volume", "ls")["items"]], ["hops-data"])

        # The saved address is enough for later commands.
        plain = {"env": {"HIVEMIND_SOCKET": str(self.directory / "absent"), "HIVEMIND_NAMESPACE": ""}}
        self.hops("fg", "create", "g", "--primary-key", "id", "--features", "id:bigint,x:double", "--online", **plain)
        self.hops("fv", "create", "v", "--feature-group", "g")
        job = self.insert("g", [{"id": 1, "x": 1.5}])["job"]
        self.assertEqual(self.json("job", "status", job, "--wait")["finalStatus"], "SUCCEEDED")
        self.assertFalse((self.directory / ".hops/store").exists())

        def in_container(secret, *arguments):
            key = self.hivemind("exec", "hops", "--", "cat", f"/run/secrets/{secret}").strip()
            command = ["hops", *arguments, "--json", "--host", "http://hops:8080", "--api-key", key]
            return self.hivemind("exec", "hops", "--", *command, check=False)

        self.assertEqual(json.loads(in_container("hops-read", "fg", "preview", "g")), [{"id": 1, "x": 1.5}])
        self.assertEqual(in_container("hops-read", "fv", "delete", "v"), "")

        target = self.directory / "backups"
        target.mkdir()
        hooks = ["--before", "hops backup begin", "--after", "hops backup end"]
        self.hivemind("volume", "backup", "hops-data", "--to", target, *hooks)
        self.insert("g", [{"id": 1, "x": 9}, {"id": 2, "x": 9}])
        self.hivemind("volume", "restore", "hops-data", "--from", "latest", "--stop", "--yes")
        self.assertEqual(self.rows("g"), [{"id": 1, "x": 1.5}])
        self.assertIn("x: 1.5", self.hops("fv", "get", "v", "--entry", "id=1"))

        self.hivemind("app", "deploy", "hops-online", "--image", first["image"], "--replicas", 0)
        self.assertIn("was not created by `hops setup`", self.fails("setup", code=7))
        self.hivemind("app", "stop", "hops")
        self.assertIn("has no ready task", self.fails("fg", "list", code=3))
