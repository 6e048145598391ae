# SPDX-License-Identifier: Apache-2.0
"""Volumes after `admin restore`, on a simulated node."""

import shutil

from nodes import NodeTest, eventually


class ClusterRestore(NodeTest):
    def test_a_volume_without_its_data_is_lost_until_it_is_restored(self):
        node = self.node("--min-healthy", "0s")
        for name in ("kept", "gone"):
            node.cli("deploy", name, "--image", "restore.test/web:1", "--volume", f"{name}:/data")
        node.cli("admin", "backup", node.directory / "cluster.backup")
        node.stop()
        old = node.data.rename(node.directory / "old")
        shutil.copytree(old / "volumes/default/kept", node.data / "volumes/default/kept")
        node.cli("admin", "restore", node.directory / "cluster.backup", "--data-dir", node.data)
        node.start()

        def running(app):
            return [task for task in node.json("ps", app)["items"] if task["state"] == "running"]

        eventually(lambda: running("kept"), "the app whose data is there")
        self.assertNotIn("lost", node.api("GET", "/v1/volumes/kept"))
        for command in (["why", "gone"], ["doctor"]):
            eventually(
                lambda command=command: (
                    "volume `gone` is lost" in " ".join(node.cli(*command, code=None).stdout.split())
                ),
                f"`{command[0]}` to name the volume",
            )
        self.assertEqual(running("gone"), [])
        self.assertFalse((node.data / "volumes/default/gone").exists())
        node.cli("volume", "restore", "gone", "--empty", "--yes")
        eventually(lambda: running("gone"), "the app on its empty volume")
