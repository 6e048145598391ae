# SPDX-License-Identifier: Apache-2.0
"""`cluster restore` from a directory, with one real node before and after."""

import time

from disasters import (
    FILES_IMAGE,
    delete_data,
    import_files_image,
    items,
    recovery_code,
    restore_command,
    seconds,
    stop_machines,
    volume_path,
)
from nodes import NodeTest, eventually


class Disaster(NodeTest):
    def test_one_command_brings_back_apps_secrets_images_and_files(self):
        cluster = self.real_cluster(1, "--min-healthy", "0s")
        old, new = cluster[0], cluster.network.node("--min-healthy", "0s", name="other").start()
        target = old.directory / "target"
        target.mkdir()
        import_files_image(old)
        old.cli("secret", "set", "word", stdin="swordfish")
        flags = ["--image", FILES_IMAGE, "--secret", "word", "--port", "8080:8080"]
        old.cli("deploy", "web", *flags, "--volume", "data:/data")
        old.cli("deploy", "idle", "--image", FILES_IMAGE)
        old.cli("stop", "idle")
        (volume_path([old], "data") / "note").write_text("the only copy")
        before = time.time()
        old.cli("cluster", "backup", "--to", target, "--now")

        restore = restore_command(new, target, recovery_code(cluster))
        self.assertIn("still running", new.cli(*restore, code=7).stderr)
        stop_machines([old])
        delete_data([old])
        # This saves the wait for a sign of life, which slow_disaster.py covers.
        restore.append("--force")
        self.assertEqual(new.json(*restore, "--dry-run")["state"], "planned")
        self.assertEqual(new.json("app", "ls")["items"], [])

        report = new.json(*restore)
        self.assertEqual((report["state"], report["owns_target"]), ("done", True))
        self.assertGreaterEqual(seconds(items(report)["volume", "data"]["data_at"]), int(before))
        self.assertEqual(eventually(lambda: new.get(f"http://{new.address}:8080/note")), "the only copy")
        self.assertEqual(new.cli("exec", "web", "--", "cat", "/run/secrets/word").stdout, "swordfish")
        self.assertTrue(new.api("GET", "/v1/apps/idle")["stopped"])
        self.assertEqual(new.json(*restore), report)
        self.assertNotIn(recovery_code(cluster), new.log + new.cli("audit", "export").stdout)
