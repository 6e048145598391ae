# SPDX-License-Identifier: Apache-2.0
"""The life of a database in the web UI, with real PostgreSQL and a real S3 server."""

import gzip

from assembled_images import busybox_image
from databases import IMAGE, DatabaseCluster, bucket_server
from nodes import eventually
from postgres.slow_administration import NEW, import_new_image

from page.support import PageTest, in_row

LONG = 300


class Databases(PageTest):
    @classmethod
    def start(cls):
        cls.nodes = cls.enterClassContext(DatabaseCluster(1))
        cls.server = cls.enterClassContext(bucket_server(cls.nodes.network))
        return cls.nodes[0]

    def until(self, look, what):
        return eventually(lambda: look(self.nodes.info()), what, LONG)

    def job(self, kind, after):
        """Waits for the end of a job that is newer than the number `after`."""
        self.until(
            lambda view: "job" in view and view["job"]["id"] > after and not view["job"]["running"], f"the {kind}"
        )
        job = self.nodes.info()["job"]
        self.assertEqual((job["kind"], job.get("error")), (kind, None))
        return job["id"]

    def rows(self):
        return eventually(lambda: self.nodes.sql("SELECT string_agg(n::text, ',' ORDER BY n) FROM t"), "the rows")

    def test_a_database_from_its_creation_to_its_deletion(self):
        page = self.page
        page.go("databases")
        page.press("new-database")
        page.fill_in({"name": "db", "replicas": "2", "image": IMAGE})
        self.assertEqual(page.command(), f"hivemind database create db --replicas 2 --image {IMAGE}")
        page.inspect("new-database")
        page.press("confirm")
        page.shows("drawer", "Healthy", "Synchronous standby", within=LONG)
        for step in (self.connect, self.switch_over, self.back_up_and_restore, self.dump, self.upgrade, self.delete):
            step(page)

    def connect(self, page):
        self.one.cli("image", "import", busybox_image(self.one.directory / "web.tar", "web.test/web:1"))
        self.one.cli("deploy", "web", "--image", "web.test/web:1", "-e", "DATABASE_URL=old", "--", "sleep", "3600")
        page.act("connect-database", {"app": "web"})
        page.shows("connection", "web")
        variable = ["exec", "web", "--", "sh", "-c", "echo $DATABASE_URL"]
        eventually(lambda: "hivemind_app" in self.one.cli(*variable).stdout, "the URL in the app")

    def switch_over(self, page):
        standby = next(member["name"] for member in self.nodes.info()["members"] if member["role"] == "sync")
        page.act(in_row(standby, "switchover"))
        self.until(lambda view: view.get("primary") == standby and view["status"] == "healthy", "the switchover")
        page.act("scale-database", {"replicas": "1"})
        self.until(lambda view: len(view["members"]) == 1 and view["status"] == "healthy", "one member")

    def back_up_and_restore(self, page):
        self.nodes.sql("CREATE TABLE t (n int); INSERT INTO t VALUES (1)")
        page.press("backup-settings")
        page.fill_in({"to": "s3://backups/db", "endpoint": f"http://{self.server.address}:8333"})
        page.press("confirm")
        page.shows("field-error", "Choose a secret")
        page.fill_in({"access_key": "test", "secret_key": "sesame", "keep": "3"})
        page.press("advanced")
        page.fill("test_schedule", "off")
        self.assertNotIn("sesame", page.command())
        page.inspect("database-backup-form")
        page.press("confirm")
        job = self.job("backup", 0)
        self.assertEqual(self.nodes.info()["backup"]["keep"], 3)
        self.nodes.sql("INSERT INTO t VALUES (2)")
        page.press("back-up")
        job = self.job("backup", job)
        first, _ = self.nodes.info()["backups"]
        page.press("verify")
        page.shows("backups", "The backups can be restored", within=LONG)
        page.inspect("database")
        page.on("backups", "e.scrollIntoView()")
        page.inspect("database-backups")

        self.nodes.sql("INSERT INTO t VALUES (3)")
        page.act("restore", {"type-name": "db"})
        job = self.job("restore", job)
        self.assertEqual(self.rows(), "1,2,3")
        self.nodes.wait()
        page.press("restore-backup")
        page.shows("loses", "All later changes are lost")
        page.inspect("database-restore-form")
        page.fill("type-name", "db")
        page.press("confirm")
        self.job("restore", job)
        self.assertEqual(self.rows(), "1,2")
        self.assertIn(first["name"], [file["name"] for file in self.nodes.info()["backups"]])
        self.nodes.wait()
        page.act("end-backups")
        self.until(lambda view: "backup" not in view, "the end of the backups")

    def dump(self, page):
        page.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(self.one.directory))
        page.act("export-dump")
        dump = self.one.directory / "db.sql.gz"
        eventually(dump.exists, "the download")
        self.assertIn(b"CREATE TABLE public.t", gzip.decompress(dump.read_bytes()))
        self.nodes.sql("DROP TABLE t")
        page.act("import-dump", {"file": dump})
        page.shows("toast", "Imported")
        self.assertEqual(self.rows(), "1,2")

    def upgrade(self, page):
        import_new_image(self.one, NEW)
        page.act("upgrade-database", {"image": NEW})
        page.shows("version", "upgrade to", "has succeeded", within=LONG)
        self.assertEqual((self.nodes.wait()["version"], self.rows()), (18, "1,2"))
        page.act("undo-upgrade", {"type-name": "db"})
        page.shows("version", "return to", "has succeeded", within=LONG)
        self.assertEqual(self.nodes.wait()["image"], IMAGE)
        page.act("upgrade-database", {"image": NEW})
        page.shows("version", "upgrade to", "has succeeded", within=LONG)
        page.act("delete-old-data")
        self.until(lambda view: "old_data" not in view, "the deletion of the old data")

    def delete(self, page):
        self.one.cli("app", "delete", "web", "--yes")
        page.act("delete", {"withData": True, "type-name": "db"})
        eventually(lambda: not self.one.api("GET", "/v1/volumes")["items"], "the deletion of the data", LONG)
        page.shows("css main", "No databases yet")
        self.nodes.create("--replicas", "1", name="old")
        page.go("databases/default/old")
        page.act("delete", {"type-name": "old"})
        self.assertTrue(self.one.api("GET", "/v1/volumes")["items"])
        page.act("delete-data", {"name": "old"})
        eventually(lambda: not self.one.api("GET", "/v1/volumes")["items"], "the deletion of the rest", LONG)
