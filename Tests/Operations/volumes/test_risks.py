# SPDX-License-Identifier: Apache-2.0
"""`cluster risks`, and the commands that use it, on a simulated node."""

from nodes import NodeTest


class Risks(NodeTest):
    def test_the_loss_of_a_volume_shrinks_with_a_backup(self):
        node = self.node("--min-healthy", "0s")
        node.cli("deploy", "notes", "--image", "risks.test/web:1", "--volume", "notes:/data")
        node.cli("deploy", "notes", "--image", "risks.test/web:1", "--volume", "theirs:/data", "-n", "team")
        risks = node.json("cluster", "risks")["items"]
        self.assertEqual(
            [(risk["kind"], risk["namespace"], risk["name"], risk["if_all_die"]["amount"]) for risk in risks],
            [("volume", "default", "notes", "everything"), ("volume", "team", "theirs", "everything")],
        )
        self.assertIn("hivemind cluster backup --to", risks[0]["hint"])
        self.assertIn("no backup of volume `notes`, volume `team/theirs`", node.cli("doctor", code=1).stdout)
        team = node.json("cluster", "risks", "-n", "team")
        self.assertEqual(([risk["name"] for risk in team["items"]], team.get("state")), (["theirs"], None))

        target = node.directory / "backups"
        target.mkdir()
        node.cli("volume", "backup", "notes", "--to", target)
        risk = node.json("cluster", "risks", "-n", "default")["items"][0]
        self.assertEqual(risk["if_node_dies"]["amount"], "uncertain")
        self.assertIn(str(target), risk["risk"])
        warning = node.cli("node", "remove", risk["node"], "--dry-run", code=None).stderr
        self.assertIn("volume restore notes --from latest", warning)
