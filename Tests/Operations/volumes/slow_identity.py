# SPDX-License-Identifier: Apache-2.0
"""The identity of volume data on real directories, and across an upgrade."""

import shutil

from nodes import PROGRAMS, NodeTest, eventually, released, run
from projects import RARELY, Project
from standbys import files


def volume(node, name):
    return node.api("GET", f"/v1/volumes/{name}")


class Identity(NodeTest):
    def test_other_data_in_the_directory_is_never_used_and_never_deleted(self):
        node = self.network().node()
        node.start()
        (target := node.directory / "backups").mkdir()
        for name in ("orders", "other"):
            node.cli("volume", "create", name)
            (files(node, name) / "row").write_text(name)
        data = volume(node, "orders")["data_id"]
        node.cli("volume", "backup", "orders", "--to", target)
        shutil.rmtree(files(node, "orders").parent)
        shutil.copytree(files(node, "other").parent, files(node, "orders").parent)
        eventually(lambda: "holds other data" in volume(node, "orders").get("lost", {}).get("message", ""))
        node.cli("volume", "delete", "orders", "--yes", code=7)
        node.cli("volume", "restore", "orders", "--from", "latest", "--yes")
        self.assertEqual((files(node, "orders") / "row").read_text(), "orders")
        self.assertEqual(volume(node, "orders")["data_id"], data)
        [copy] = [item["name"] for item in node.api("GET", "/v1/volumes")["items"] if item.get("old_copy_of")]
        self.assertEqual((files(node, copy) / "row").read_text(), "other")

    def test_latest_skips_the_backups_of_new_volumes_until_they_have_files(self):
        node = self.network().node().start()
        (target := node.directory / "backups").mkdir()

        def create(*names):
            node.discard("volume", "delete", "orders", "--yes")
            node.cli("volume", "create", "orders")
            for name in names:
                (files(node, "orders") / name).touch()
            node.cli("volume", "backup", "orders", "--to", target)

        def restore():
            done = node.cli("volume", "restore", "orders", "--from", "latest", "--yes")
            self.assertIn("also holds backups of other data", done.stderr)
            return [file.name for file in files(node, "orders").iterdir()]

        create("first")
        create()
        create()
        self.assertEqual(restore(), ["first"])
        create("second")
        self.assertEqual(restore(), ["second"])

    def test_a_failed_backup_is_repeated_before_its_next_scheduled_time(self):
        node = self.network().node().start()
        (target := node.directory / "backups").mkdir()
        node.cli("volume", "create", "orders")
        schedule = ["volume", "backup", "orders", "--schedule", "@yearly", "--to", target, "--now"]
        node.cli(*schedule)

        # The target passes the check of the command, and the backup finds no space.
        run("mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", target)
        try:
            (files(node, "orders") / "row").write_bytes(b"1" * 100_000)
            node.cli(*schedule, code=1)
        finally:
            run("umount", target)
        node.restart()
        eventually(lambda: "reason" not in node.api("GET", "/v1/volumes/orders/backups"), "the retry", within=90)
        self.assertEqual(len(list(target.glob("*.tar"))), 2)

    def test_down_finishes_without_a_dead_node_and_up_names_it(self):
        cluster = self.cluster(2, "--min-healthy", "0s")
        first, home = cluster.nodes
        home.cli("volume", "create", "shop-data")
        shop = Project(first, "shop", volumes=["data:/data"])
        shop.up()
        home.kill()
        eventually(lambda: volume(first, "shop-data").get("lost"))
        shop.cli("down")
        self.assertEqual(first.http("GET", "/v1/apps/shop")[0], 404)
        self.assertIn("needs node `node2`, which is down", shop.up(code=10).stderr)
        home.start()
        cluster.wait_healthy()
        shop.up()

    def test_a_volume_and_its_backups_get_an_id_in_an_upgrade(self):
        node = self.network().node(programs=released("0.3.0")).start()
        (target := node.directory / "backups").mkdir()
        node.cli("volume", "create", "orders")
        (files(node, "orders") / "row").write_text("42")
        schedule = ["volume", "backup", "orders", "--schedule", RARELY, "--keep", "1", "--to", target, "--now"]
        node.cli(*schedule)
        [old] = eventually(lambda: node.api("GET", "/v1/volumes/orders/backups")["files"], "the first backup")
        node.programs = PROGRAMS
        node.restart().settled()
        data = eventually(lambda: volume(node, "orders").get("data_id"), "the ID")
        self.assertEqual(node.api("GET", "/v1/volumes/orders/backups")["files"], [old | {"data_id": data}])
        node.cli("volume", "restore", "orders", "--from", "latest", "--yes")
        self.assertEqual(((files(node, "orders") / "row").read_text(), volume(node, "orders")["data_id"]), ("42", data))
        node.cli(*schedule)
        eventually(lambda: [data in file.name for file in target.glob("*.tar")] == [True], "the old backup to expire")
