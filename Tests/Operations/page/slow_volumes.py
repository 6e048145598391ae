# SPDX-License-Identifier: Apache-2.0
"""Volumes in the web UI, with real containers. The page is served by another node than the one that has the volume."""

import os

from assembled_images import busybox_image
from nodes import Cluster, eventually, run
from standbys import cut_power, files, standby

from page.support import MARKUP, PageTest, in_row

IMAGE = "volumes.test/box:1"


class Volumes(PageTest):
    @classmethod
    def start(cls):
        cls.nodes = cls.enterClassContext(Cluster(3, "--min-healthy", "0s", real=True))
        cls.nodes[0].cli("image", "import", busybox_image(cls.nodes[0].directory / "box.tar", IMAGE))
        cls.home = cls.nodes[1]
        return cls.nodes[0]

    def deploy(self, name):
        """An app with a volume of the same name on `home`, which is free to move afterwards."""
        app = ["deploy", name, "--image", IMAGE, "--volume", f"{name}:/data", "--stop-timeout", "1s"]
        self.one.cli(*app, "--constraint", f"node.hostname == {self.home.name}", "--", "sleep", "3600")
        self.one.cli(*app, "--constraint", "node.hostname != none", "--", "sleep", "3600")
        self.addCleanup(self.one.discard, "app", "delete", name, "--yes", "--no-wait")
        self.page.go(f"volumes/default/{name}")
        return files(self.home, name)

    def running(self, name):
        eventually(lambda: self.one.api("GET", f"/v1/apps/{name}")["replicas"]["ready"] == 1, f"{name} to run")

    def test_files_are_uploaded_edited_downloaded_and_deleted(self):
        page, root = self.page, self.deploy("docs")
        os.chown(root, 1000, 1000)
        large = self.one.directory / "large.bin"
        large.write_bytes(os.urandom(5 << 20))
        page.act("upload", {"files": large, "folder": "media"})
        self.assertEqual((root / "media/large.bin").read_bytes(), large.read_bytes())
        self.assertEqual([(root / name).stat().st_uid for name in ("media", "media/large.bin")], [1000, 1000])
        page.press("upload")
        page.fill_in({"files": large, "folder": "media"})
        page.press("confirm")
        page.shows("field-error", "large.bin")
        page.key("Escape")
        page.act("new-file", {"file": MARKUP})
        self.assertEqual((root / MARKUP).read_text(), "")
        page.act("new-file", {"file": "app.ini", "content": "a = 1\n"})

        page.press(in_row("app.ini", "edit-file"))
        self.assertEqual(page.value("content"), "a = 1\n")
        page.fill("content", "a = 2\n")
        page.inspect("edit-file")
        (root / "app.ini").write_text("theirs\n")
        page.press("confirm")
        page.shows("conflict")
        self.assertEqual((root / "app.ini").read_text(), "theirs\n")
        page.press("merge")
        page.shows("field-error", "Someone else")
        page.press("confirm")
        page.lacks("css dialog[open]")
        self.assertEqual(self.one.cli("exec", "docs", "--", "cat", "/data/app.ini").stdout, "a = 2\n")

        page.inspect("volume")
        saved = self.one.directory / "saved"
        page.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(saved))
        page.press(in_row("app.ini", "download"))
        eventually(lambda: (saved / "app.ini").read_text() == "a = 2\n", "the download")
        page.act(in_row("app.ini", "delete-file"))
        self.assertFalse((root / "app.ini").exists())
        page.press("directory-of-volume")
        page.press(in_row("large.bin", "download"))
        eventually(lambda: (saved / "large.bin").read_bytes() == large.read_bytes(), "the large download")

    def test_a_restore_stops_and_starts_the_app_even_if_the_tab_closes(self):
        page, root = self.page, self.deploy("notes")
        (root / "note").write_text("first")
        (target := self.home.directory / "backups").mkdir()
        page.act("schedule-backups", {"directory": str(target), "keep": "2"})
        page.act("edit-schedule", {"schedule": "0 4 1 1 *"})
        rules = [row["rule"] for row in self.one.api("GET", "/v1/volumes/notes/backups")["schedules"]]
        self.assertEqual([(rule["schedule"], rule["keep"]) for rule in rules], [("0 4 1 1 *", 2)])
        page.act("back-up")
        page.press("test-backup")
        page.shows("backups", "passed its test")
        page.on("backups", "e.scrollIntoView()")
        page.inspect("volume-backups")
        (root / "note").write_text("second")
        page.act("restore")
        page.shows("toast", "Restored")
        self.running("notes")
        self.assertEqual((root / "note").read_text(), "first")

        (folder := self.one.directory / "upload").mkdir()
        (folder / "note").write_bytes(b"uploaded" * 400_000)
        run("tar", "-C", folder, "-cf", archive := self.one.directory / "upload.tar", ".")
        page.act("restore-other", {"origin": "file", "file": archive})
        eventually(lambda: (root / "note").read_bytes() == (folder / "note").read_bytes(), "the uploaded files")
        self.running("notes")
        page.act("delete-schedule")
        self.assertFalse(self.one.http("GET", "/v1/volumes/notes/backups")[1].get("schedules"))

        # A client that opens a restore and vanishes.
        self.one.api("POST", "/v1/volumes/notes/files?to=write&stop=true")
        self.assertTrue(self.one.api("GET", "/v1/apps/notes")["stopped"])
        self.running("notes")
        self.assertTrue((root / "note").exists())

    def test_a_volume_is_created_cloned_renamed_moved_and_deleted(self):
        page, root = self.page, self.deploy("pics")
        (root / "a").write_text("a")
        page.act("clone", {"new-name": "copy", "to": "node1"})
        page.shows("toast", "Cloned")
        self.assertEqual((files(self.one, "copy") / "a").read_text(), "a")
        page.act("move", {"to": "node3"})
        eventually(lambda: self.one.api("GET", "/v1/volumes/pics")["node"] == "node3", "the move")
        page.go("volumes")
        page.act("new-volume", {"name": "spare"})
        page.go("volumes/default/spare")
        page.act("rename", {"new-name": "other"})
        self.one.api("GET", "/v1/volumes/other")
        page.act("delete", {"type-name": "other"})
        eventually(lambda: self.one.http("GET", "/v1/volumes/other")[0] == 404, "the deletion")

    def test_with_a_standby_a_lost_volume_fails_over(self):
        page, root = self.page, self.deploy("sql")
        page.act("set-standby", {"every_seconds": "1h", "node": "node3"})
        eventually(lambda: standby(self.one)["status"]["state"] == "current", "the first copy")
        page.act("end-standby")
        self.assertEqual(self.one.http("GET", "/v1/volumes/sql/standby")[0], 404)
        page.act("set-standby", {"every_seconds": "1h", "node": "node3"})
        copied = eventually(lambda: standby(self.one)["status"].get("copied_at"), "the first copy")
        (root / "late").write_text("late")
        page.press("sync-standby")
        eventually(lambda: standby(self.one)["status"]["copied_at"] > copied, "the second copy")
        cut_power(self.home)
        self.addCleanup(self.home.start)
        page.press("fail-over")
        page.shows("loses", "node3", "lacks all writes since")
        page.inspect("fail-over")
        page.press("confirm")
        eventually(lambda: self.one.cli("exec", "sql", "--", "cat", "/data/late").stdout == "late", "the failover")
