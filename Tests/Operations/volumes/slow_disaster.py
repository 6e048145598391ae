# SPDX-License-Identifier: Apache-2.0
"""Three nodes lose their data directories, and two new nodes restore the cluster from SeaweedFS."""

import json
import os
import time

from databases import IMAGE, PASSWORD, PORT, DatabaseCluster, Writer, bucket_server
from disasters import (
    FILES_IMAGE,
    KEYS,
    Objects,
    delete_data,
    endpoint,
    import_files_image,
    items,
    recovery_code,
    restore_command,
    seconds,
    stop_machines,
    successor,
    volume_path,
)
from nodes import NodeTest, eventually, run
from projects import RARELY, Project

TARGET = "s3://backups/prod"
LONG = 600


class Disaster(NodeTest):
    """The steps share their nodes, and each needs the one before."""

    def test_every_row_and_file_up_to_the_reported_time_comes_back(self):
        self.old = self.keep(DatabaseCluster(3))
        self.server = self.enterContext(bucket_server(self.old.network))
        self.objects, self.code = Objects(self.server), recovery_code(self.old)
        self.deploy()
        self.writer = Writer(self.old)
        self.addCleanup(setattr, self.writer, "is_done", True)
        self.writer.__enter__()
        self.back_up()
        self.copy_an_app_on_the_live_cluster()
        self.new = self.keep(successor(self.old, "north", "south"))
        self.restore = restore_command(self.new[1], TARGET, self.code, self.server)
        self.assertIn("still running", self.new[1].cli(*self.restore, code=7).stderr)
        self.assertIn("still running", self.new[1].json(*self.restore, "--dry-run", timeout=LONG)["notes"][0])
        self.lose_every_machine()

        stored = self.objects.list()
        self.reject_bad_input()
        self.copy_an_app_onto_a_full_disk()
        self.assertEqual(self.objects.list(), stored)

        self.check(self.restore_with_a_kill_and_missing_objects())
        self.copy_an_app_with_a_database()
        self.back_up_the_new_cluster()

    def deploy(self):
        node = self.old[0]
        import_files_image(node)
        shop = Project(node, "shop", FILES_IMAGE, volumes=["data:/data"], environment={"WRITE": "1"}, secrets=["word"])
        shop.extra["routes"] = [{"domain": "shop.test", "port": 8080, "https": "off"}]
        shop.file["secrets"] = {"word": {"external": True}}
        shop.file["volumes"]["rows"] = {}
        shop.file["services"]["db"] = {
            "image": IMAGE,
            "environment": {"POSTGRES_PASSWORD": PASSWORD},
            "ports": [f"{PORT}:5432"],
            "volumes": ["rows:/var/lib/postgresql/data"],
            "x-hivemind": {"database": "postgres"},
        }
        node.cli("secret", "set", "word", stdin="swordfish")
        shop.up(timeout=LONG)
        self.old.wait(name="shop-db")
        node.cli("deploy", "notes", "--namespace", "team", "--image", FILES_IMAGE, "--volume", "notes:/data")
        self.notes = os.urandom(8 << 20)
        (volume_path(self.old.nodes, "notes", "team") / "all").write_bytes(self.notes)
        node.cli("deploy", "idle", "--image", FILES_IMAGE, "--volume", "idle:/data")
        node.cli("stop", "idle")

    def back_up(self):
        self.old[0].cli("secret", "set", "keys", stdin=KEYS)
        flags = ["--credentials", "keys", "--endpoint", endpoint(self.server), "--schedule", RARELY, "--now"]
        self.backed_up_at = time.time()
        self.old[0].cli("cluster", "backup", "--to", TARGET, *flags, timeout=LONG)

    def copy_an_app_on_the_live_cluster(self):
        node = self.old.followers()[0]
        flags = ["--app", "notes", "--namespace", "team", "--into-namespace", "staging"]
        report = node.json(*restore_command(node, TARGET, self.code, self.server), *flags, timeout=LONG)
        self.assertEqual((report["state"], report["owns_target"]), ("done", False))
        self.assertEqual((volume_path(self.old.nodes, "notes", "staging") / "all").read_bytes(), self.notes)

    def lose_every_machine(self):
        # These rows are in the archived WAL only, and in no base backup.
        self.writer.progress()
        self.archived_at = time.time()
        self.writer.progress()
        file = self.old.sql("SELECT pg_walfile_name(pg_switch_wal())", name="shop-db")
        eventually(lambda: any(file in name for name in self.objects.list()), "the WAL file")
        stop_machines(self.old.nodes)
        self.writer.is_done = True
        files = (volume_path(self.old.nodes, "shop-data") / "files").iterdir()
        self.files = {file.name: (file.stat().st_ctime, file.read_text()) for file in files}
        delete_data(self.old.nodes)

    def assert_rejected(self, words, *flags):
        done = self.new[1].cli(*self.restore, *flags, code=None, timeout=LONG)
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(done.stderr, words)
        self.assertIn("hint: ", done.stderr)
        self.assertEqual(self.new[1].json("volume", "ls")["items"], [])

    def reject_bad_input(self):
        node = self.new[1]
        # The old cluster died a moment ago.
        plan = node.json(*self.restore, "--dry-run", timeout=60)
        self.assertIn("data_at", items(plan)["volume", "notes"])
        (node.directory / "wrong").write_text(recovery_code(self.new))
        self.assert_rejected("recovery code", "--recovery-code-file", "wrong")
        (node.directory / "wrong").write_text("test\nwrong\n")
        self.assert_rejected("rejected the given keys", "--credentials-file", "wrong")
        self.assert_rejected(self.server.address, "--endpoint", f"http://{self.server.address}:1")
        self.assert_rejected("s3://backups/other", "--from", "s3://backups/other")
        self.assert_rejected("no backup", "--to-time", "2020-01-01T00:00:00Z")
        repair = self.objects.spoil("prod/cluster/data/")
        self.assert_rejected("cannot read the backup")
        repair()
        node.cli("deploy", "other", "--image", self.new.import_image())
        self.assert_rejected("not empty")
        node.cli("app", "delete", "other", "--yes")
        eventually(lambda: not node.json("app", "ls")["items"], "an empty cluster")

    def copy_an_app_onto_a_full_disk(self):
        node = self.old.network.node(name="drill")
        disk = node.data / "volumes"
        disk.mkdir(parents=True)
        node.data.chmod(0o700)
        run("mount", "-t", "tmpfs", "-o", "size=2m,mode=700", "small", disk)
        self.addCleanup(run, "umount", "--lazy", disk, code=None)
        node.start()
        flags = ["--app", "notes", "--namespace", "team", "--into-namespace", "drill"]
        restore = [*restore_command(node, TARGET, self.code, self.server), *flags]
        self.assertRegex(node.cli(*restore, code=1, timeout=LONG).stderr, "(?i)space|full")
        run("mount", "-o", "remount,size=64m", disk)
        node.cli(*restore, timeout=LONG)
        self.assertEqual((volume_path([node], "notes", "drill") / "all").read_bytes(), self.notes)
        stop_machines([node])

    def restore_with_a_kill_and_missing_objects(self):
        node, leader = self.new[1], self.new.leader()
        repair = self.objects.spoil("prod/volumes/team/data/", delete=True)
        node.cli(*self.restore, "--no-wait", timeout=LONG)
        leader.kill()
        leader.start()
        self.new.settled()

        done = node.cli(*self.restore, "-o", "json", code=1, timeout=LONG)
        self.assertIn("volume `team/notes`", done.stderr)
        self.assertIn("--empty", done.stderr)
        self.assertEqual(items(json.loads(done.stdout))["app", "shop"]["state"], "done")
        self.assertEqual(node.json("ps", "notes", "--namespace", "team")["items"], [])
        why = " ".join(node.cli("why", "notes", "--namespace", "team").stdout.split())
        self.assertIn("waits for the restore of volume `team/notes`", why)
        self.assertNotIn("stopped manually", why)
        leftovers = [each.data / "volumes/team/notes/data" for each in self.new]
        eventually(lambda: not any(path.exists() for path in leftovers), "the failed restore to delete its directory")

        repair()
        report = node.json(*self.restore, timeout=LONG)
        self.assertEqual(node.json(*self.restore, timeout=LONG), report)
        return report

    def rows(self, namespace="default"):
        return set(
            map(int, self.new.sql(f"TABLE {self.writer.table}", "--namespace", namespace, name="shop-db").split())
        )

    def check(self, report):
        self.assertEqual((report["state"], report["owns_target"]), ("done", True))
        reached = seconds(items(report)["database", "shop-db"]["data_at"])
        self.assertGreaterEqual(reached, self.archived_at)
        offset = time.time() - time.monotonic()
        self.expected = {number for number, at in self.writer.acknowledged.items() if at + offset <= reached}
        self.assertGreater(len(self.expected), 10)
        self.assertEqual(self.expected - self.rows(), set())

        reached = seconds(items(report)["volume", "shop-data"]["data_at"])
        self.assertGreaterEqual(reached, int(self.backed_up_at))
        # The kernel's clock for files is a few milliseconds behind.
        expected = {name: text for name, (at, text) in self.files.items() if at < reached - 0.02}
        self.assertGreater(len(expected), 10)
        files = volume_path(self.new.nodes, "shop-data") / "files"
        self.assertEqual({name: (files / name).read_text() for name in expected}, expected)
        self.assertEqual((volume_path(self.new.nodes, "notes", "team") / "all").read_bytes(), self.notes)

        for node in self.new:
            fetch = ["curl", "-sSf", "-m5", "--noproxy", "*", "-H", "Host: shop.test", f"{node.address}/files/1"]
            self.assertEqual(node.run(*fetch).stdout, expected["1"])
        self.assertEqual(self.new[0].cli("exec", "shop/web", "--", "cat", "/run/secrets/word").stdout, "swordfish")
        self.assertTrue(self.new[0].api("GET", "/v1/apps/idle")["stopped"])

    def copy_an_app_with_a_database(self):
        node = self.new[1]
        node.cli(*self.restore, "--app", "shop", "--into-namespace", "drill", timeout=LONG)
        self.assertEqual(self.expected - self.rows("drill"), set())
        # The database's way to the bucket has closed again. The restored state may also have the policy of `staging`.
        policies = node.api("GET", "/v1/egress-policies?namespace=drill")["items"]
        self.assertEqual([policy["name"] for policy in policies], ["copy-shop"])
        self.assertEqual([route["namespace"] for route in node.json("route", "ls")["items"]], ["default"])

    def back_up_the_new_cluster(self):
        node = self.new[1]
        before = time.time()
        # The database of the copy cannot reach the bucket, so the backup has its volume.
        self.assertRegex(node.cli("cluster", "backup", "--now", timeout=LONG).stdout, "drill/shop-db")
        for code in (self.code, recovery_code(self.new)):
            flags = ["--app", "notes", "--namespace", "team", "--into-namespace", "again", "--dry-run"]
            plan = node.json(*restore_command(node, TARGET, code, self.server), *flags)
            self.assertGreaterEqual(seconds(plan["backup"]["at"]), int(before))
