# SPDX-License-Identifier: Apache-2.0
"""Volumes whose data is missing or replaced, the backups of each body of data, and what a loss would cost."""

import shutil
from pathlib import Path

from nodes import Network, NodeTest, eventually, image_archive
from projects import RARELY, Project
from standbys import files

IMAGE = "hivemind/hello:1.0"


class Identity(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Network())
        cls.one = cls.net.node("--min-healthy", "0s").start()
        cls.one.cli("image", "import", image_archive())

    def volume(self, name):
        return self.one.api("GET", f"/v1/volumes/{name}")

    def back_up(self, name, target):
        """Runs a schedule that keeps one backup, and returns the names of the files in its target."""
        path = f"/v1/volumes/{name}/backups"
        before = self.one.http("GET", path)[1].get("last_at")
        self.one.cli("volume", "backup", name, "--schedule", RARELY, "--keep", "1", "--to", target, "--now")
        eventually(lambda: self.one.api("GET", path).get("last_at") not in (None, before), "the backup")
        return sorted(file.name for file in Path(target).glob("*.tar"))

    def test_missing_data_is_lost_until_it_returns_or_is_restored(self):
        node, root = self.one, files(self.one, "orders")
        (target := node.directory / "orders-backups").mkdir()
        node.cli("volume", "create", "orders")
        (root / "row").write_text("42")
        data = self.volume("orders")["data_id"]
        [backup] = self.back_up("orders", target)
        self.assertTrue(backup.endswith(f"Z.{data}.tar"), backup)

        away = root.rename(node.directory / "away")
        self.assertIn("its data is missing", eventually(lambda: self.volume("orders").get("lost"))["message"])
        node.cli("volume", "backup", "orders", "--to", target, code=7)
        self.assertFalse(root.exists())
        away.rename(root)
        eventually(lambda: "lost" not in self.volume("orders"), "the data to be found")

        shutil.rmtree(root)
        eventually(lambda: self.volume("orders").get("lost"))
        node.cli("volume", "restore", "orders", "--empty", "--yes")
        self.assertNotEqual(self.volume("orders")["data_id"], data)
        self.back_up("orders", target)
        self.assertEqual(len(both := self.back_up("orders", target)), 2)
        self.assertIn(backup, both)
        self.assertIn(backup, node.cli("volume", "restore", "orders", "--from", "latest", "--yes").stderr)
        node.cli("volume", "restore", "orders", "--from", target / backup, "--yes")
        self.assertEqual(((root / "row").read_text(), self.volume("orders")["data_id"]), ("42", data))

        [other] = [name.split(".")[3] for name in both if name != backup]
        self.assertIn(f"--delete-data {other}", node.cli("volume", "backup", "ls", "orders").stderr)
        node.cli("volume", "backup", "orders", "--delete-data", data, "--yes", code=7)
        node.cli("volume", "backup", "orders", "--delete-data", other, "--yes")
        self.assertEqual([file.name for file in target.glob("*.tar")], [backup])

    def test_a_declared_schedule_waits_for_the_restore_of_a_deleted_volume(self):
        shop = Project(self.one, "shop", IMAGE, volumes=["data:/data"], stop_signal="SIGKILL")
        target, root = shop.directory("backups"), files(self.one, "shop-data")
        shop.file["volumes"]["data"]["x-hivemind"] = {"backup": {"schedule": RARELY, "to": target}}
        shop.up()
        (root / "row").write_text("42")
        self.one.cli("volume", "backup", "shop-data", "--to", target)
        shop.cli("down", "--volumes", "--yes")
        eventually(lambda: self.one.http("GET", "/v1/volumes/shop-data")[0] == 404)

        def next_time():
            return self.one.api("GET", "/v1/volumes/shop-data/backups")["schedules"][0].get("next_at")

        self.assertIn("wait for a restore", shop.up().stderr)
        self.assertIsNone(next_time())
        self.one.cli("volume", "restore", "shop-data", "--from", "latest", "--stop", "--yes")
        self.assertEqual((root / "row").read_text(), "42")
        eventually(next_time, "the schedule to continue")

    def test_a_restore_stops_no_app_while_a_job_uses_the_volume(self):
        node, archive = self.one, self.one.directory / "ledger.tar"
        flags = ["--image", IMAGE, "--volume", "ledger:/data", "--stop-signal", "SIGKILL"]
        node.cli("deploy", "ledger", *flags)
        self.addCleanup(node.discard, "app", "delete", "ledger", "--yes")
        node.cli("volume", "backup", "ledger", archive)
        (target := node.directory / "ledger-backups").mkdir()
        node.cli("volume", "backup", "ledger", "--to", target)
        node.cli("job", "run", "broken", *flags, "--", "false", code=None)
        node.cli("job", "run", "report", *flags, "--no-wait", "--", "sleep", "600")
        job = node.api("GET", "/v1/jobs/report")["id"]
        self.addCleanup(node.cli, "job", "cancel", job, code=None)

        def running(app):
            return [task["id"] for task in node.api("GET", f"/v1/tasks?app={app}")["items"] if task["pid"]]

        eventually(lambda: running(job), "the job to run")
        before, restore = running("ledger"), ["volume", "restore", "ledger", archive, "--stop", "--yes"]
        self.assertIn(f"job `{job}` uses volume `ledger`", node.cli(*restore, code=7).stderr)
        status, problem = node.http("POST", "/v1/volumes/ledger/restore", {"from": str(target), "stop": True})
        self.assertEqual((status, f"job `{job}` uses volume" in problem["detail"]), (409, True), problem)
        self.assertEqual(running("ledger"), before)

        node.cli("job", "cancel", job)
        eventually(lambda: not running(job), "the job to stop")
        eventually(lambda: node.cli(*restore), "the restore")

    def test_the_risk_of_a_volume_shrinks_with_a_backup(self):
        node = self.one
        node.cli("deploy", "notes", "--image", IMAGE, "--volume", "notes:/data")
        node.cli("deploy", "notes", "--image", IMAGE, "--volume", "theirs:/data", "-n", "team")

        def risks(*flags):
            return {risk["name"]: risk for risk in node.json("cluster", "risks", *flags)["items"]}

        found = [risk for name, risk in risks().items() if name in ("notes", "theirs")]
        self.assertEqual(
            [(risk["kind"], risk["namespace"], risk["name"], risk["if_all_die"]["amount"]) for risk in found],
            [("volume", "default", "notes", "everything"), ("volume", "team", "theirs", "everything")],
        )
        self.assertIn("hivemind cluster backup --to", found[0]["hint"])
        self.assertRegex(node.cli("doctor", code=None).stdout, "no backup of .*volume `notes`, .*volume `team/theirs`")
        team = node.json("cluster", "risks", "-n", "team")
        volumes = [risk["name"] for risk in team["items"] if risk["kind"] == "volume"]
        self.assertEqual((volumes, team.get("state")), (["theirs"], None))

        (target := node.directory / "backups").mkdir()
        node.cli("volume", "backup", "notes", "--to", target)
        risk = risks("-n", "default")["notes"]
        self.assertEqual(risk["if_node_dies"]["amount"], "uncertain")
        self.assertIn(str(target), risk["risk"])
        warning = node.cli("node", "rm", risk["node"], "--dry-run", code=None).stderr
        self.assertIn("volume restore notes --from latest", warning)
