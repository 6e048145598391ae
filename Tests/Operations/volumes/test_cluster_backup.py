# SPDX-License-Identifier: Apache-2.0
"""`cluster backup` of a standalone node to a directory, read back with restic alone."""

import hashlib
import hmac
import json
import tarfile

from disasters import FILES_IMAGE, import_files_image, volume_path
from nodes import NodeTest, run
from projects import RARELY, Project


def restic(repository, password, *words):
    return run("env", f"RESTIC_PASSWORD={password}", "restic", "--no-cache", "--no-lock", "-r", repository, *words)


def snapshots(repository, password):
    """The IDs by file name, oldest first."""
    listed = json.loads(restic(repository, password, "snapshots", "--json").stdout)
    return {item["paths"][0].lstrip("/"): item["id"] for item in sorted(listed, key=lambda item: item["time"])}


def volumes_password(target, code, namespace="default"):
    name, snapshot = [item for item in snapshots(target / "cluster", code).items() if "manifest" in item[0]][-1]
    key = json.loads(restic(target / "cluster", code, "dump", snapshot, name).stdout)["data_key"]
    return hmac.new(key.encode(), f"volumes/{namespace}".encode(), hashlib.sha256).hexdigest()


def statuses(view):
    return {(piece["kind"], piece["name"]): piece["status"] for piece in view["run"]["pieces"]}


class ClusterBackup(NodeTest):
    def test_a_standalone_node_backs_up_everything_encrypted(self):
        network = self.network()
        node = network.node("--min-healthy", "0s").start()
        target = node.directory / "target"
        import_files_image(node)
        shop = Project(node, "shop", FILES_IMAGE, volumes=["data:/data", "cache:/cache"])
        shop.file["volumes"]["cache"] = {"x-hivemind": {"cluster_backup": False}}
        shop.up()
        (volume_path([node], "shop-data") / "note").write_text("the only copy")

        view = node.json("cluster", "backup", "--to", target, "--schedule", RARELY, "--now")
        code = view["recovery_code"]
        expected = {("state", "cluster"): "done", ("image", FILES_IMAGE): "done"}
        expected |= {("volume", "shop-data"): "done", ("volume", "shop-cache"): "skipped"}
        self.assertEqual(statuses(view), expected)

        stored = b"".join(path.read_bytes() for path in target.rglob("*") if path.is_file())
        for word in ("the only copy", "shop-data", FILES_IMAGE, code):
            self.assertNotIn(word.encode(), stored)
        volumes, password = target / "volumes/default", volumes_password(target, code)
        ((name, snapshot),) = snapshots(volumes, password).items()
        restic(volumes, password, "restore", snapshot, "--target", node.directory / "read")
        with tarfile.open(node.directory / "read" / name) as archive:
            (note,) = [member for member in archive if member.name.endswith("note")]
            self.assertEqual(archive.extractfile(note).read(), b"the only copy")

        self.assertIn("exclude", node.cli("volume", "backup", "shop-data", "--schedule", "off", code=7).stderr)
        shop.up()
        self.assertEqual(list(shop.backups()), [f"restic:{volumes}"])

        stranger = network.node(runtime="simulated").start()
        self.assertIn("another cluster", stranger.cli("cluster", "backup", "--to", target, code=7).stderr)
        self.assertNotIn(code, node.log)
