# SPDX-License-Identifier: Apache-2.0
"""The cluster backups and the data IDs in Tests/Released. Tests/Released/record_cluster.py describes their content."""

import json
import platform
import shutil
import sys
import unittest
from pathlib import Path

from disasters import items, restore_command, volume_path
from nodes import CHECKOUT, NodeTest, eventually, run, temporary_directory

sys.path.append(str(CHECKOUT / "Tests/Released"))
from recordings import lacking, unpacked  # noqa: E402

# These describe the node or the moment, and not what was stored.
PASSING = ("version", "node", "path", "proof", "used_bytes", "last_backup_at", "next_at", "reason", "state")


class Recordings(NodeTest):
    def recordings(self, name):
        self.addCleanup(shutil.rmtree, directory := temporary_directory())
        return unpacked(name, directory)

    @unittest.skipUnless(platform.machine() == "x86_64", "the recorded image is for x86-64")
    def test_a_cluster_backup_is_restored_and_continued(self):
        for folder in self.recordings("cluster-backup"):
            with self.subTest(folder.name):
                facts = json.loads((folder / "facts.json").read_text())
                node = self.network().node("--min-healthy", "0s").start()
                restore = restore_command(node, folder / "target", facts["recovery_code"])
                diary = facts.get("project_directory")
                if diary:
                    self.addCleanup(shutil.rmtree, diary, ignore_errors=True)
                # --force saves the wait for a sign of life.
                report = node.json(*restore, "--force", timeout=300)
                self.assertEqual((report["state"], report["owns_target"]), ("done", True))
                self.assertIn("image", [kind for kind, _ in items(report)])
                for path, answer in facts["answers"].items():
                    self.assertEqual(lacking(answer, node.api("GET", path), PASSING), [], path)
                self.check_files(node)
                if diary:
                    self.assertEqual(Path(diary, "pages/one").read_text(), "pages")

                node.cli("cluster", "backup", timeout=300)
                node.cli("cluster", "backup", "--test", timeout=300)
                copy = ["--app", "shop", "--into-namespace", "drill", "--to-time", facts["first_backup_ended"]]
                node.cli(*restore, *copy, timeout=300)
                self.assertEqual((volume_path([node], "shop-data", "drill") / "link").read_text(), "first\n")

    def check_files(self, node):
        (task,) = eventually(lambda: [one for one in node.json("ps", "shop")["items"] if one["state"] == "running"])
        root = Path(f"/proc/{task['pid']}/root")
        texts = [(root / name).read_text() for name in ("run/secrets/word", "motd", "data/link")]
        self.assertEqual(texts, ["swordfish", "welcome", "second\n"])
        self.assertEqual(run("stat", "-c", "%a:%u:%g", root / "data/notes/one").stdout, "640:70:71\n")
        self.assertEqual(list((root / "cache").iterdir()), [])
        self.assertEqual((volume_path([node], "ledger", "team") / "row").read_text(), "42")

    def test_volumes_and_their_backups_keep_their_data_ids(self):
        for folder in self.recordings("data-ids"):
            with self.subTest(folder.name):
                node = self.network().node(name="alpha")
                shutil.move(folder / "alpha", node.data)
                node.start()
                answers = json.loads((folder / "answers.json").read_text())
                self.check_labels(node, answers)
                for name, answer in answers.items():
                    volume = node.api("GET", f"/v1/volumes/{name}")
                    self.assertEqual(lacking(answer | {"lost": None}, volume, ("path", "used_bytes")), [], name)
                self.assertEqual((volume_path([node], "orders") / "row").read_text(), "present data")

                # The name of a backup has the ID of its data.
                *_, earlier, present = sorted((folder / "backups").glob("*.tar"))
                self.assertIn(answers["orders"]["data_id"], present.name)
                node.cli("volume", "restore", "orders", "--from", earlier, "--yes")
                self.assertEqual((volume_path([node], "orders") / "row").read_text(), "earlier data")
                self.assertEqual(node.api("GET", "/v1/volumes/orders")["data_id"], earlier.name.split(".")[-2])

    def check_labels(self, node, answers):
        """The node reads the IDs on its disk: it notices when two volumes have swapped their directories."""
        one, other = (volume_path([node], name).parent for name in ("orders", "renamed"))

        def swap():
            aside = one.rename(node.directory / "aside")
            other.rename(one)
            aside.rename(other)

        def lost():
            return [name for name in answers if node.api("GET", f"/v1/volumes/{name}").get("lost")]

        swap()
        eventually(lambda: lost() == ["orders", "renamed"], "both volumes to be lost")
        swap()
        eventually(lambda: lost() == [], "both volumes to be found")
