# SPDX-License-Identifier: Apache-2.0
"""The identity of volume data on real directories, and across an upgrade."""

import shutil

from nodes import PROGRAMS, NodeTest, eventually, released
from projects import RARELY
from standbys import files
from upgrades import LATEST_RELEASE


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

    def test_a_volume_and_its_backups_get_an_id_in_an_upgrade(self):
        node = self.node(programs=released(LATEST_RELEASE))
        (target := node.directory / "backups").mkdir()
        node.cli("volume", "create", "orders")
        (files(node, "orders") / "row").write_text("42")
        schedule = ["volume", "backup", "orders", "--schedule", RARELY, "--keep", "1", "--to", target, "--now"]
        node.cli(*schedule)
        [old] = eventually(lambda: node.api("GET", "/v1/volumes/orders/backups")["files"], "the first backup")
        node.programs = PROGRAMS
        node.restart()
        data = eventually(lambda: volume(node, "orders").get("data_id"), "the ID")
        self.assertEqual(node.api("GET", "/v1/volumes/orders/backups")["files"], [old | {"data_id": data}])
        node.cli("volume", "restore", "orders", "--from", "latest", "--yes")
        self.assertEqual(((files(node, "orders") / "row").read_text(), volume(node, "orders")["data_id"]), ("42", data))
        node.cli(*schedule)
        eventually(lambda: [data in file.name for file in target.glob("*.tar")] == [True], "the old backup to expire")
