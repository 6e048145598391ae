# SPDX-License-Identifier: Apache-2.0
"""The recovery code and the restore of a deleted app, on one real node."""

import json

from disasters import FILES_IMAGE, import_files_image, volume_path
from git_servers import Repository
from nodes import NodeTest, eventually
from projects import RARELY


class DeletedApp(NodeTest):
    def test_one_command_brings_back_its_data_secrets_routes_schedules_and_source(self):
        network = self.network()
        node, repository = network.node("--min-healthy", "0s").start(), self.keep(Repository(network.gateway))
        import_files_image(node)
        web = {"image": FILES_IMAGE, "volumes": ["data:/data"], "secrets": ["word", "shared"]}
        web["x-hivemind"] = {"schedules": {"tidy": {"schedule": RARELY, "command": "true"}}}
        secrets = {"word": {"file": "word"}, "shared": {"external": True}}
        project = {"services": {"web": web}, "volumes": {"data": {}}, "secrets": secrets}
        repository.push({"compose.yaml": json.dumps(project), "word": "swordfish"})
        node.cli("secret", "set", "shared", stdin="one")
        node.cli("app", "source", "set", "shop", "--git", repository.url, "--every", "1h", "--env", "LEVEL=debug")
        node.cli("route", "create", "shop.test", "--app", "shop", "--port", "8080", "--https", "off")
        (volume_path([node], "shop-data") / "note").write_text("the only copy")
        code = node.json(
            "cluster", "backup", "--to", node.directory / "target", "--keep", 1, "--schedule", "@daily", "--now"
        )["recovery_code"]

        self.assertIn("recovery code is not confirmed", node.cli("cluster", "risks").stdout)
        self.assertIn("recovery code is not confirmed", " ".join(node.cli("doctor", code=None).stdout.split()))
        self.assertEqual(node.cli("cluster", "recovery-code", "show").stdout, f"{code}\n")
        node.cli("cluster", "recovery-code", "confirm", stdin=("b" if code[0] == "a" else "a") + code[1:], code=7)
        node.cli("cluster", "recovery-code", "confirm", stdin=code)
        risks = node.json("cluster", "risks")
        self.assertEqual(risks["warnings"], [])
        self.assertEqual([(app["name"], app["worst_seconds"]) for app in risks["apps"]], [("shop", 86400)])
        audit = node.cli("audit", "export").stdout
        self.assertIn("show-recovery-code", audit)
        self.assertNotIn(code, audit + node.log)

        node.cli("cluster", "restore", "--app", "shop", code=7)
        node.cli("app", "source", "rm", "shop", "--yes")
        node.cli("app", "rm", "shop", "--yes")
        node.cli("volume", "rm", "shop-data", "--yes")
        node.cli("secret", "rm", "shop.word", "--yes")
        eventually(lambda: not node.json("volume", "ls")["items"], "the deletion of the volume")
        # With --keep 1, this backup would push the first one out.
        deleted = node.json("cluster", "backup")["deleted_apps"]
        self.assertEqual([app["name"] for app in deleted], ["shop"])

        shared = node.json("secret", "info", "shared")
        self.assertRegex(node.cli("cluster", "restore", "--app", "shop").stdout, r"\nshop +running")
        self.assertEqual((volume_path([node], "shop-data") / "note").read_text(), "the only copy")
        files = node.cli("exec", "shop", "--", "cat", "/run/secrets/word", "/run/secrets/shared").stdout
        self.assertEqual(files, "swordfishone")
        self.assertEqual(node.json("secret", "info", "shared")["version"], shared["version"])
        self.assertEqual([route["domain"] for route in node.json("route", "ls")["items"]], ["shop.test"])
        self.assertTrue(node.api("GET", "/v1/crons/shop-tidy")["next_at"])
        self.assertEqual(node.json("app", "source", "info", "shop")["variables"], ["LEVEL"])
        self.assertEqual(node.json("cluster", "backup", "ls")["deleted_apps"], [])
        # A second route takes the port of the first.
        self.assertEqual(node.json("route", "create", "two.test", "--app", "shop", "--https", "off")["port"], 8080)
