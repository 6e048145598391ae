# SPDX-License-Identifier: Apache-2.0
"""`cluster restore` onto a standalone node: each kind of target, an earlier time, and a second disaster."""

import contextlib
import itertools
import json
import os
import subprocess
import time
from datetime import UTC, datetime

from databases import CACHE, IMAGE, PASSWORD, DatabaseCluster, bucket_server, image_archive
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
    volume_path,
)
from nodes import Network, NodeTest, eventually, run
from projects import RARELY, Project

LONG = 300


def sql(node, text, name="db"):
    return node.cli("database", "shell", name, "--", "-Atqc", text).stdout.strip()


def note(*nodes, volume="data"):
    return volume_path(nodes, volume) / "note"


def back_up(node, *flags):
    return node.json("cluster", "backup", *flags, timeout=LONG)


class RestoreTest(NodeTest):
    def machine(self, name):
        return self.keep(self.net.node("--min-healthy", "0s", name=name)).start()

    def first_machine(self, has_database):
        node = self.machine("first")
        import_files_image(node)
        node.cli("deploy", "web", "--image", FILES_IMAGE, "--volume", "data:/data")
        node.cli("secret", "set", "keys", stdin=KEYS)
        note(node).write_text("first")
        if has_database:
            node.cli("image", "import", image_archive())
            node.cli(
                "database", "create", "db", "--engine", "postgres", "--image", IMAGE, "--replicas", 1, timeout=LONG
            )
            sql(node, "CREATE TABLE steps AS SELECT 1")
        return node

    def replace(self, old, name):
        stop_machines(old)
        delete_data(old)
        return self.machine(name)

    def restore(self, node, target, code, *flags, server=None):
        """--force saves the wait for a sign of life, which slow_disaster.py covers."""
        report = node.json(*restore_command(node, target, code, server), "--force", *flags, timeout=LONG)
        self.assertEqual((report["state"], report["owns_target"]), ("done", True))
        return report


class Directory(RestoreTest):
    def test_a_project_survives_two_disasters_with_single_backups(self):
        old = self.keep(DatabaseCluster(2))
        self.net, code, target = old.network, recovery_code(old), old[0].directory / "target"
        import_files_image(old[0])
        shop = Project(old[0], "shop", "shop:1", volumes=["data:/data", "cache:/cache"], ports=["8080:8080"])
        shop.web["build"] = {"dockerfile_inline": f"FROM {FILES_IMAGE}\nRUN echo built >/built"}
        shop.web["deploy"] = {"placement": {"constraints": ["node.hostname == node2"]}}
        shop.file["volumes"] |= {"rows": {}, "cache": {"x-hivemind": {"cluster_backup": False}}}
        shop.file["services"]["db"] = {
            "image": IMAGE,
            "environment": {"POSTGRES_PASSWORD": PASSWORD},
            "volumes": ["rows:/var/lib/postgresql/data"],
            "x-hivemind": {"database": "postgres"},
        }
        shop.up(timeout=LONG)
        old.wait(name="shop-db")
        sql(old[0], "CREATE TABLE steps AS SELECT 1", "shop-db")
        for volume in ("shop-data", "shop-cache"):
            note(*old, volume=volume).write_text("first")
        before = int(time.time())
        back_up(old[0], "--to", target)

        second = self.replace(old.nodes, "second")
        report = self.restore(second, target, code)
        self.assertIn("node.hostname == node2", " ".join(report["notes"]))
        self.assertGreaterEqual(seconds(items(report)["database", "shop-db"]["data_at"]), before)
        self.assertIn("starts empty", items(report)["volume", "shop-cache"]["reason"]["message"])
        self.assertFalse(note(second, volume="shop-cache").exists())
        self.assertEqual(second.get(f"http://{second.address}:8080/note"), "first")
        self.assertEqual(sql(second, "INSERT INTO steps VALUES (2); TABLE steps", "shop-db"), "1\n2")
        note(second, volume="shop-data").write_text("second")
        back_up(second, "--now")

        third = self.replace([second], "third")
        self.restore(third, target, code)
        self.assertEqual(third.get(f"http://{third.address}:8080/note"), "second")
        self.assertEqual(third.cli("exec", "shop/web", "--", "cat", "/built").stdout, "built\n")
        self.assertEqual(sql(third, "TABLE steps", "shop-db"), "1\n2")

    def test_an_app_waits_for_its_node_label_and_its_copy_does_not_reach_it(self):
        self.net = self.network()
        first = self.first_machine(has_database=False)
        first.cli("node", "label", "first", "disk=fast")
        flags = ["--constraint", "node.labels.disk==fast", "--env", "WEB=web.default"]
        first.cli("deploy", "picky", "--image", FILES_IMAGE, "--volume", "picky:/data", *flags)
        note(first, volume="picky").write_text("first")
        code = back_up(first, "--to", target := first.directory / "target")["recovery_code"]

        copy = ["--app", "picky", "--into-namespace", "drill"]
        notes = " ".join(first.json(*restore_command(first, target, code), *copy, timeout=LONG)["notes"])
        self.assertIn("variable `WEB` names the original `web.default`", notes)
        self.assertIn("hivemind network policy rm copy-picky --namespace drill --yes", notes)
        self.assertEqual(first.json("ps", "picky", "--namespace", "drill")["items"], [])

        second = self.replace([first], "second")
        report = self.restore(second, target, code)
        self.assertIn("hivemind node label second disk=fast", items(report)["app", "picky"]["reason"]["message"])
        self.assertEqual(note(second, volume="picky").read_text(), "first")
        second.cli("node", "label", "second", "disk=fast")
        eventually(lambda: second.cli("exec", "picky", "--", "true"), "the app on its labelled node")

    def test_the_files_of_a_removed_database_come_back(self):
        self.net = self.network()
        first = self.first_machine(has_database=True)
        first.cli("database", "rm", "db", "--yes", timeout=LONG)
        note(first, volume="db-data-1").write_text("kept")
        code = back_up(first, "--to", target := first.directory / "target")["recovery_code"]
        second = self.replace([first], "second")
        self.assertEqual(items(self.restore(second, target, code))["volume", "db-data-1"]["state"], "done")
        self.assertEqual(note(second, volume="db-data-1").read_text(), "kept")

    def test_a_full_disk_fails_the_backup_and_keeps_the_earlier_one(self):
        self.net = self.network()
        node = self.first_machine(has_database=False)
        (disk := self.net.node().directory / "disk").mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=8m", "small", disk)
        self.addCleanup(run, "umount", "--lazy", disk, code=None)
        code = back_up(node, "--to", disk)["recovery_code"]
        (volume_path([node], "data") / "large").write_bytes(large := os.urandom(16 << 20))
        self.assertIn("space", node.cli("cluster", "backup", code=1, timeout=LONG).stderr)
        copy = ["--app", "web", "--into-namespace", "drill"]
        node.cli(*restore_command(node, disk, code), *copy, timeout=LONG)
        self.assertEqual([path.name for path in volume_path([node], "data", "drill").glob("[nl]*")], ["note"])

        run("mount", "-o", "remount,size=64m", disk)
        back_up(node)
        second = self.replace([node], "second")
        self.restore(second, disk, code)
        self.assertEqual((volume_path([second], "data") / "large").read_bytes(), large)


class Bucket(RestoreTest):
    """The tests share the S3 server, and each has its own folder in the bucket."""

    @classmethod
    def setUpClass(cls):
        cls.net, cls.numbers = cls.enterClassContext(Network()), itertools.count()
        cls.server = cls.enterClassContext(bucket_server(cls.net))
        cls.access = ["--credentials", "keys", "--endpoint", endpoint(cls.server)]

    def setUp(self):
        self.folder = f"prod{next(self.numbers)}"
        self.target = f"s3://backups/{self.folder}"

    def test_an_earlier_time_is_kept_and_a_database_falls_back_to_its_own_bucket(self):
        first, target = self.first_machine(has_database=True), self.target
        first.cli("database", "backup", "db", "--to", "s3://backups/own", *self.access, timeout=LONG)
        code = back_up(first, "--to", target, *self.access, "--schedule", RARELY, "--now")["recovery_code"]
        # The database has no commit after this time.
        then = datetime.now(UTC).isoformat()
        note(first).write_text("a mistake")
        back_up(first)

        second, before = self.replace([first], "second"), time.time()
        self.restore(second, target, code, "--to-time", then, server=self.server)
        self.assertEqual(note(second).read_text(), "first")
        self.assertEqual(sql(second, "INSERT INTO steps VALUES (2); TABLE steps"), "1\n2")
        second.cli("database", "backup", "db", timeout=LONG)

        def is_protected():
            pieces = second.json("cluster", "backup", "ls")["pieces"]
            assert all(piece["status"] == "done" and seconds(piece["at"]) > before for piece in pieces), pieces
            return True

        eventually(is_protected, "backups of the restored data", within=LONG)
        third = self.replace([second], "third")
        Objects(self.server).spoil(f"{self.folder}/databases/", delete=True)
        report = self.restore(third, target, code, server=self.server)
        self.assertIn("its own bucket", items(report)["database", "db"]["reason"]["message"])
        self.assertEqual((note(third).read_text(), sql(third, "TABLE steps")), ("first", "1\n2"))

    def test_the_database_of_a_copy_reaches_the_bucket_only_for_its_restore(self):
        node = self.first_machine(has_database=True)
        node.cli("deploy", "web", "--image", FILES_IMAGE, "--secret", "db.url", "--yes")
        back_up(node, "--to", self.target, *self.access, "--schedule", RARELY, "--now")
        node.cli("cluster", "restore", "--app", "web", "--into-namespace", "drill", "--yes", timeout=LONG)
        query = ["database", "shell", "db", "--namespace", "drill", "--", "-Atqc", "TABLE steps"]
        self.assertEqual(node.cli(*query).stdout, "1\n")
        node.cli("exec", "web", "--namespace", "drill", "--", "nc", "-w2", "db", 5432, "-e", "true")
        policies = node.api("GET", "/v1/egress-policies")["items"]
        self.assertEqual([policy["name"] for policy in policies], ["copy-db", "copy-web"])

    def test_a_deleted_app_returns_with_its_database_at_one_moment(self):
        node = self.first_machine(has_database=True)
        node.cli("deploy", "web", "--image", FILES_IMAGE, "--volume", "data:/data", "--secret", "db.url", "--yes")
        back_up(node, "--to", self.target, *self.access, "--schedule", RARELY, "--now")
        # A dry run expects the database to reach the cluster's last sign of life, which is written every 10 seconds.
        # It advises a time only if that sign is some seconds newer than the whole backup.
        objects, later = Objects(self.server), time.time() + 4

        def sign_of_life():
            return seconds(json.loads(objects.request(f"/{self.folder}/alive.json").stdout)["at"])

        eventually(lambda: sign_of_life() > later, "a later sign of life")
        sql(node, "INSERT INTO steps VALUES (2)")
        file = sql(node, "SELECT pg_walfile_name(pg_switch_wal())")
        eventually(lambda: any(f"{self.folder}/" in name and file in name for name in objects.list()), "the WAL file")

        def delete(*, volumes):
            node.cli("app", "rm", "web", "db", "--yes", timeout=LONG)
            if volumes:
                node.cli("volume", "rm", *[volume["name"] for volume in node.json("volume", "ls")["items"]], "--yes")
                eventually(lambda: not node.json("volume", "ls")["items"], "the deletion of the volumes")

        delete(volumes=True)
        restore = ["cluster", "restore", "--app", "web"]
        [web] = [app for app in node.json(*restore, "--dry-run", timeout=LONG)["apps"] if app["name"] == "web"]
        self.assertGreaterEqual(web["gap_seconds"], 4)
        self.assertIn(f"--to-time {web['to_time']}", node.cli(*restore, "--dry-run", timeout=LONG).stderr)
        alerts = node.json("alert", "ls", "--all")["items"]
        node.cli(*restore, "--to-time", web["to_time"], timeout=LONG)
        raised = [alert["rule"] for alert in node.json("alert", "ls", "--all")["items"] if alert not in alerts]
        self.assertNotIn("volume_lost", raised)
        self.assertEqual((note(node).read_text(), sql(node, "TABLE steps")), ("first", "1"))

        # Volumes that were not deleted keep their newer data.
        note(node).write_text("second")
        sql(node, "INSERT INTO steps VALUES (3)")
        delete(volumes=False)
        node.cli(*restore, timeout=LONG)
        self.assertEqual(note(node).read_text(), "second")
        self.assertEqual(eventually(lambda: sql(node, "TABLE steps")), "1\n3")

    def test_the_next_deploy_creates_a_route_that_the_restore_left_out(self):
        node = self.first_machine(has_database=False)
        deploy = ["--image", FILES_IMAGE, "--volume", "data:/data", "--port", "18080:8080", "--domain", "shop.test"]
        node.cli("deploy", "web", *deploy)
        back_up(node, "--to", self.target, *self.access, "--schedule", RARELY, "--now")
        node.cli("app", "rm", "web", "--yes")
        node.cli("deploy", "other", "--image", FILES_IMAGE)
        node.cli("route", "create", "shop.test", "--app", "other", "--port", "8080", "--https", "off")
        self.assertIn("is left out", node.cli("cluster", "restore", "--app", "web", timeout=LONG).stderr)
        node.cli("route", "rm", "shop.test", "--yes")
        node.cli("deploy", "web", *deploy)
        self.assertEqual([route["app"] for route in node.json("route", "ls")["items"]], ["web"])

    def test_the_keys_of_the_restore_replace_those_of_the_old_cluster(self):
        first, target = self.first_machine(has_database=False), self.target
        code = back_up(first, "--to", target, *self.access, "--schedule", RARELY, "--now")["recovery_code"]
        second, change = self.replace([first], "second"), "backups now use the credentials in the secret"
        (second.directory / "spare").write_text("spare\nsesame\n")
        self.restore(second, target, code, "--credentials-file", "spare", server=self.server)
        back_up(second, "--schedule", RARELY, "--now")
        self.assertNotIn(change, second.log)
        second.cli("secret", "set", "keys", stdin=f"# Rotated.\n{KEYS}")
        eventually(lambda: change in second.log, "the keys that were set after the restore")

    def test_a_single_backup_waits_for_room_in_the_bucket(self):
        first, target = self.first_machine(has_database=True), self.target
        with self.full_bucket():
            done = first.cli("cluster", "backup", "--to", target, *self.access, code=None, timeout=LONG)
            self.assertRegex(done.stderr, "(?s)error: .*s3://backups.*hint: ")
        code = back_up(first, "--to", target, *self.access)["recovery_code"]

        second = self.replace([first], "second")
        with self.full_bucket():
            done = second.cli(*restore_command(second, target, code, self.server), "--force", code=1, timeout=LONG)
            self.assertIn("cannot take over the target", done.stderr)
            self.assertEqual((note(second).read_text(), sql(second, "TABLE steps")), ("first", "1"))
        self.restore(second, target, code, server=self.server)

    @contextlib.contextmanager
    def full_bucket(self):
        """SeaweedFS makes a bucket read-only when it exceeds its quota."""
        shell = ["nsenter", "--mount", "--target", self.server.process.pid]
        shell += [CACHE / "backup-tools/bin/weed", "shell", f"-master={self.server.address}:9333"]
        command = "fs.configure -locationPrefix=/buckets/backups/ -apply"
        self.server.run(*shell, stdin=f"{command} -readOnly\n")
        try:
            yield
        finally:
            self.server.run(*shell, stdin=f"{command} -delete\n")

    def test_restic_reaches_the_target(self):
        first = self.first_machine(has_database=False)
        target = f"restic:s3:{endpoint(self.server)}/backups/{self.folder}"
        code = back_up(first, "--to", target, "--credentials", "keys", "--schedule", RARELY, "--now")["recovery_code"]
        second = self.replace([first], "second")
        self.restore(second, target, code, "--credentials-file", "keys")
        self.assertEqual(note(second).read_text(), "first")
        back_up(second)

    def test_a_database_is_copied_to_a_loopback_endpoint(self):
        def forward(node):
            relay = f"busybox nc -ll -p 8333 -e busybox nc {self.server.address} 8333".split()
            self.addCleanup(self.enterContext(subprocess.Popen([*node.enter, *relay])).kill)
            eventually(lambda: node.run("curl", "-s", "--noproxy", "*", local[1]), "the forwarder")
            return node

        target, local = self.target, ["--endpoint", "http://127.0.0.1:8333"]
        first = forward(self.first_machine(has_database=True))
        code = back_up(first, "--to", target, "--credentials", "keys", *local, "--schedule", RARELY, "--now")
        second = forward(self.replace([first], "second"))
        self.restore(second, target, code["recovery_code"], "--credentials-file", "keys", *local)
        self.assertEqual((note(second).read_text(), sql(second, "TABLE steps")), ("first", "1"))
