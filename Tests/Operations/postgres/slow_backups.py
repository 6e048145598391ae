# SPDX-License-Identifier: Apache-2.0
"""Backups, restores and verifications of databases, with real PostgreSQL and pgBackRest and a real S3 server."""

import json
import os
import shutil
import sys
import time
from datetime import datetime

from databases import IMAGE, PORT, DatabaseCluster, Writer, bucket_server, image_archive
from nodes import CHECKOUT, NodeTest, eventually
from projects import Project

sys.path.append(str(CHECKOUT / "Sources/Python"))
from replica.bucket import Bucket  # noqa: E402

VOLUME = "/var/lib/postgresql/data"


class BackupTest(NodeTest):
    count, is_current = 1, "POSTGRES_HOME" in os.environ

    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(DatabaseCluster(cls.count, is_current=cls.is_current))
        cls.server = cls.enterClassContext(bucket_server(cls.nodes.network))
        cls.nodes[0].cli("secret", "set", "keys", stdin="test\nsesame\n")
        cls.endpoint = f"http://{cls.server.address}:8333"
        cls.access = ["--endpoint", cls.endpoint, "--credentials", "keys"]

    def cli(self, *words, **options):
        return self.nodes.witness.cli(*words, timeout=320, **options)

    def create(self, name, replicas=1, port=PORT):
        """Returns a function that runs SQL."""
        self.nodes.create("--replicas", str(replicas), name=name, port=port)
        self.addCleanup(self.nodes.witness.discard, "database", "rm", name, "--volumes", "--yes")
        return lambda text, *flags: self.nodes.sql(text, *flags, name=name)

    def back_up(self, name, *flags, **options):
        """Without scheduled verifications, which would read the bucket while a test changes it."""
        place = ["--to", "s3://backups", *self.access, "--test-schedule", "off"]
        return self.cli("database", "backup", name, *place, *flags, **options)

    def bucket(self, prefix):
        keys = {"id": "test", "key": "sesame"}
        return Bucket("backups", prefix, "us-east-1", self.server.address, 8333, False, None, keys)

    def archive(self, sql, bucket, statement):
        """Returns the WAL file that ends with the statement, and its object."""
        sql(statement)
        file = sql("SELECT pg_walfile_name(pg_switch_wal())")
        names = eventually(lambda: [name for name in bucket.names("archive") if f"{file}-" in name], "the WAL file")
        return file, f"archive/{names[0]}"

    def alerts(self):
        return self.cli("alert", "ls").stdout


class BucketInProject(BackupTest):
    def test_a_database_reaches_the_private_project_that_its_endpoint_names(self):
        relay = f"nc -ll -p 9000 -e nc {self.server.address} 8333"
        Project(self.nodes[0], "minio", self.nodes.import_image("sleeper"), command=relay, stop_signal="SIGKILL").up()
        self.create("db")
        self.back_up("db", "--endpoint", "http://minio:9000")
        (policy,) = self.nodes[0].json("network", "policy", "ls")["items"]
        self.assertEqual((policy["to"].removesuffix("/tcp"), policy["from"]), ("minio/web:9000", ["db/db"]))


class Failover(BackupTest):
    count = 3

    def test_restore_to_a_time_across_a_failover_and_back(self):
        sql = self.create("db", replicas=3)
        self.cli("secret", "set", "wrong", stdin="test\nguess\n")
        wrong = ["--to", "s3://backups", "--endpoint", self.endpoint, "--credentials", "wrong"]
        self.assertIn("rejects the secret key", self.cli("database", "backup", "db", *wrong, code=1).stderr)
        self.assertNotIn("backup", self.nodes.info())
        sql("CREATE TABLE steps AS SELECT 1 AS n")
        self.back_up("db", "--keep", "1")
        sql("INSERT INTO steps VALUES (2)")
        second, primary = sql("SELECT now()"), self.nodes.roles()["primary"]
        self.nodes.signal(primary, "postgres -D")
        eventually(lambda: self.nodes.info().get("primary_node", primary.name) != primary.name, "another primary")
        sql("INSERT INTO steps VALUES (3)")
        third = sql("SELECT now()")
        self.nodes.wait()
        # As if that primary had been lost before it archived the file.
        bucket = self.bucket("default.db")
        history = eventually(lambda: [name for name in bucket.names("archive") if name.endswith(".history")])[-1]
        bucket.delete(f"archive/{history}")
        eventually(lambda: history in bucket.names("archive"), "the history file")
        self.assertIn("can be restored", self.cli("database", "verify", "db").stdout)
        view = self.nodes.info()
        self.assertNotEqual(f"db.{view['verification']['replica']}", view["primary"])

        restore = ["database", "restore", "db", "--yes", "--to-time"]
        self.assertIn("earliest time", self.cli(*restore, "2020-01-01T00:00:00Z", code=1).stderr)
        self.assertIn("future", self.cli(*restore, "2200-01-01T00:00:00Z", code=1).stderr)
        for moment, rows in [(second, "1\n2"), (third, "1\n2\n3")]:
            self.cli(*restore, moment)
            self.assertEqual([sql("TABLE steps", "--replica", replica) for replica in "123"], [rows] * 3)
        for _ in range(2):
            self.cli("database", "backup", "db")
        self.assertEqual(len(self.nodes.info()["backups"]), 1)

        copy = self.create("copy", port=PORT + 2)
        secure = ["database", "restore", "copy", "--yes", "--source", "db", "--from", "s3://backups"]
        secure += ["--credentials", "keys", "--endpoint", f"https://{self.server.address}:8443"]
        self.assertIn("certificate", self.cli(*secure, code=1).stderr)
        self.cli(*secure, "--ca-file", self.server.directory / "ca")
        self.assertEqual(Writer(self.nodes, PORT + 2).query("TABLE steps"), [1, 2, 3])

        sql("DELETE FROM steps WHERE n = 3")
        self.cli("database", "restore", "copy", "--yes", "--source", "db", "--to-time", sql("SELECT now()"))
        self.assertEqual(copy("TABLE steps"), "1\n2")

        self.server.kill()
        sql("INSERT INTO steps VALUES (4); SELECT pg_switch_wal()")
        self.nodes.why("cannot connect to")


class Disaster(BackupTest):
    is_current = False

    def test_the_loss_of_all_nodes_costs_less_than_a_minute_of_commits(self):
        self.nodes.create("--replicas", "1")
        self.back_up("db")
        writer, bucket = Writer(self.nodes), self.bucket("default.db")
        with writer:
            count = len(bucket.names("archive"))
            eventually(lambda: len(bucket.names("archive")) > count, "a WAL file")
            # The worst moment is just before the next file.
            end = time.monotonic() + 36
            eventually(lambda: max(list(writer.acknowledged.values())) > end, "more commits")
        self.nodes.cut_power(self.nodes[0])

        new = self.nodes.network.node().start()
        new.cli("image", "import", image_archive())
        new.cli("secret", "set", "keys", stdin="test\nsesame\n")
        new.cli("database", "create", "db", "--image", IMAGE, "--replicas", "1", timeout=320)
        new.cli("database", "restore", "db", "--yes", "--from", "s3://backups", *self.access, timeout=320)
        rows = new.cli("database", "shell", "db", "--", "-Atqc", f"TABLE {writer.table}").stdout.split()
        lost = [at for number, at in writer.acknowledged.items() if str(number) not in rows]
        seconds = max(writer.acknowledged.values()) - min(lost) if lost else 0
        print(f"lost {len(lost)} of {len(writer.acknowledged)} commits, those of the last {seconds:.1f} s")
        self.assertLess(seconds, 60)


class EachVersion:
    """These read WAL records and pages, which differ between the versions of PostgreSQL."""

    def test_a_dropped_database_comes_back_and_the_restore_names_its_backup_and_time(self):
        sql = self.create("drop")
        sql("CREATE DATABASE shop")
        self.back_up("drop")
        (result,) = self.nodes[0].json("database", "verify", "drop", timeout=320)["verification"]["results"]
        # Only the current image has the extension amcheck.
        self.assertEqual(result["check"], "pg_amcheck" if self.is_current else "full read")
        before = datetime.fromisoformat(sql("SELECT date_trunc('second', now())"))
        sql("CREATE TABLE steps AS SELECT 1 AS n")
        moment = sql("SELECT now()")
        sql("DROP DATABASE shop")
        (backup,) = self.nodes.info("drop")["backups"]
        said = self.cli("database", "restore", "drop", "--yes", "--to-time", moment).stdout
        reached = self.nodes.info("drop")["job"]["result"]["reached_at"]
        self.assertTrue(backup["name"] in said and reached in said, said)
        self.assertTrue(before <= datetime.fromisoformat(reached) <= datetime.fromisoformat(moment), reached)
        self.assertEqual(sql("SELECT datconnlimit FROM pg_database WHERE datname = 'shop'; TABLE steps"), "-1\n1")

    def test_a_page_that_was_damaged_before_the_backup_fails_verify_but_not_a_restore(self):
        sql = self.create("page")
        sql("CREATE TABLE steps AS SELECT generate_series(1, 1000) AS n")
        sql("VACUUM FREEZE steps")
        sql("CHECKPOINT")
        table = sql("SELECT pg_relation_filepath('steps')")
        (file,) = self.nodes[0].data.glob(f"volumes/default/page-data-1/data/*/{table}")
        with file.open("r+b") as pages:
            pages.write(b"\xff" * 64)
        self.back_up("page")
        said = self.cli("database", "verify", "page", code=1).stderr
        self.assertIn(f"{'pg_amcheck' if self.is_current else 'pg_dumpall'} has found damage", said)
        said = self.cli("database", "restore", "page", "--yes").stderr
        # Only the current version has page checksums by default.
        self.assertEqual("pages with a wrong checksum" in said, self.is_current, said)


class Restores(EachVersion, BackupTest):
    def test_a_restore_fails_at_a_gap_and_a_new_backup_follows_an_undone_archive_command(self):
        sql, bucket = self.create("gap"), self.bucket("default.gap")
        self.back_up("gap")
        sql("CREATE TABLE steps AS SELECT 1 AS n")
        early = sql("SELECT now()")
        self.archive(sql, bucket, "INSERT INTO steps VALUES (2)")
        file, name = self.archive(sql, bucket, "INSERT INTO steps VALUES (3)")
        self.archive(sql, bucket, "INSERT INTO steps VALUES (4)")
        late = sql("SELECT now()")
        bucket.delete(name)
        eventually(lambda: name.removeprefix("archive/") in bucket.names("archive"), "the file from pg_wal")
        # Otherwise the primary would find the gap, and bridge it with a new backup.
        self.cli("database", "backup", "gap", "--off")
        next(self.nodes[0].data.glob(f"volumes/default/gap-data-1/data/pgdata/pg_wal/{file}")).unlink()
        bucket.delete(name)
        restore = ["database", "restore", "gap", "--yes"]
        for flags in ([], ["--to-time", late]):
            self.assertIn(file, self.cli(*restore, "--from", "s3://backups", *self.access, *flags, code=1).stderr)
        self.assertEqual(sql("SELECT count(*) FROM steps"), "4")

        self.assertIn(f"the WAL file {file} is missing", " ".join(self.back_up("gap").stderr.split()))
        count = len(self.nodes.info("gap")["backups"])
        sql("ALTER SYSTEM SET archive_command = 'exit 0'")
        sql("SELECT pg_reload_conf()")
        eventually(lambda: len(self.nodes.info("gap")["backups"]) > count, "a backup after the undone setting")
        self.archive(sql, bucket, "INSERT INTO steps VALUES (5)")
        self.cli(*restore)
        self.assertEqual(sql("SELECT count(*) FROM steps"), "5")
        self.cli(*restore, "--to-time", early)
        self.assertEqual(sql("TABLE steps"), "1")

    def test_a_new_database_with_the_name_of_a_lost_one_finds_and_keeps_its_backups(self):
        sql = self.create("again")
        sql("CREATE TABLE steps AS SELECT 1 AS n")
        self.back_up("again")
        moment, old = sql("SELECT now()"), self.nodes.info("again")["data_id"]
        self.archive(sql, self.bucket("default.again"), "INSERT INTO steps VALUES (2)")
        self.cli("database", "rm", "again", "--volumes", "--yes")
        eventually(lambda: self.nodes[0].http("GET", "/v1/secrets/again.url")[0] == 404, "the removal of the state")

        self.create("again")
        restore = ["database", "restore", "again", "--yes"]
        self.assertIn(f"--source again --data-id {old}", self.back_up("again", "--keep", "1").stderr)
        self.cli("database", "backup", "again")
        self.assertIn(f"--data-id {old}", self.cli(*restore).stderr)
        self.cli(*restore, "--to-time", moment)
        self.assertEqual(sql("TABLE steps"), "1")

        # The other database's rule has the endpoint.
        copy = self.create("other", port=PORT + 1)
        place = ["--from", "s3://backups", "--credentials", "keys", "--source", "again", "--data-id", old]
        said = self.cli("database", "restore", "other", "--yes", *place).stderr
        self.assertIn("hivemind database backup other --to s3://backups --credentials keys", said)
        self.assertEqual(copy("TABLE steps"), "1\n2")

    def test_verify_finds_damage_and_missing_files_cause_a_new_backup(self):
        sql, bucket = self.create("check"), self.bucket("default.check")
        self.back_up("check", "--test-schedule", "@daily")
        eventually(lambda: self.nodes.info("check").get("verification", {}).get("results"), "the first verification")
        started, before = sql("SELECT pg_postmaster_start_time()"), sql("SELECT date_trunc('milliseconds', now())")
        sql("CREATE TABLE steps AS SELECT 1 AS n")
        (result,) = self.nodes[0].json("database", "verify", "check", timeout=320)["verification"]["results"]
        self.assertGreaterEqual(datetime.fromisoformat(result["reached_at"]), datetime.fromisoformat(before))

        name = next(f"backup/{name}" for name in bucket.names("backup") if "/bundle/" in name)
        content = bucket.get(name)
        bucket.put(name, bytes(len(content)))
        self.cli("database", "verify", "check", code=1)
        self.cli("database", "restore", "check", "--yes", code=1)
        eventually(lambda: "backup_test_failed" in self.alerts(), "the alert", within=150)
        self.assertEqual(sql("SELECT pg_postmaster_start_time()"), started)
        self.assertEqual(list(self.nodes[0].data.glob("volumes/default/check-data-1/data/*ing")), [])

        (first,) = self.nodes.info("check")["backups"]
        bucket.delete(name)
        eventually(lambda: self.nodes.info("check")["backups"] not in ([], [first]), "a new backup", within=150)
        self.assertIn(
            f"backup {first['name']} are missing", " ".join(self.cli("database", "info", "check").stdout.split())
        )
        eventually(lambda: "backup_test_failed" not in self.alerts(), "the end of the alert", within=150)

    def test_deleted_catalogs_are_repaired_and_keep_the_backups(self):
        sql, bucket = self.create("catalog"), self.bucket("default.catalog")
        self.back_up("catalog")
        self.archive(sql, bucket, "CREATE TABLE steps AS SELECT 1 AS n")
        backups = self.nodes.info("catalog")["backups"]

        def delete(part):
            for name in bucket.names(part):
                if f"/{part}.info" in name:
                    bucket.delete(f"{part}/{name}")

        delete("archive")
        self.archive(sql, bucket, "INSERT INTO steps VALUES (2)")
        self.cli("database", "backup", "catalog", "--off")
        restore = ["database", "restore", "catalog", "--yes", "--from", "s3://backups", *self.access]
        for part in ("backup", "archive"):
            delete(part)
            self.assertIn(f"/{part}.info and its copy", self.cli(*restore, code=1).stderr)
        moment = sql("SELECT now()")
        self.back_up("catalog")
        self.assertEqual(self.nodes.info("catalog")["backups"][:1], backups)
        self.assertIn(backups[0]["name"], self.cli(*restore, "--to-time", moment).stdout)
        self.assertEqual(sql("TABLE steps"), "1\n2")

    def test_a_database_without_its_data_is_lost_until_a_restore_or_an_empty_start(self):
        sql, node = self.create("lost"), self.nodes[0]
        sql("CREATE TABLE steps AS SELECT 1 AS n")
        self.back_up("lost", "--keep", "1")
        identity = self.nodes.info("lost")["data_id"]
        self.assertIn("not lost", self.cli("database", "restore", "lost", "--empty", "--yes", code=7).stderr)

        volume = node.data / "volumes/default/lost-data-1/data"

        def lose(pattern, damage=lambda path: shutil.rmtree(path) if path.is_dir() else path.unlink()):
            self.cli("app", "stop", "lost")
            eventually(lambda: all("task" not in one for one in self.nodes.info("lost")["members"]), "the stop")
            for path in list(volume.glob(pattern)):
                damage(path)
            self.cli("app", "start", "lost", "--no-wait")
            eventually(lambda: self.nodes.info("lost")["lost"], "the loss")

        lose("*")
        self.nodes.why("its data is lost", "lost")
        self.assertIn("is lost", self.cli("database", "backup", "lost", code=7).stderr)
        self.cli("database", "restore", "lost", "--yes")
        self.assertEqual(sql("TABLE steps"), "1")

        lose("pgdata/global/pg_control", lambda path: path.write_bytes(bytes(8192)))
        self.nodes.why("damaged pg_control", "lost")
        self.cli("database", "restore", "lost", "--yes")
        self.assertEqual(sql("TABLE steps"), "1")
        self.assertTrue(list(volume.glob("other-data-*/PG_VERSION")))

        lose("pgdata/global/pg_control")
        self.cli("database", "restore", "lost", "--empty", "--yes")
        self.assertTrue(list(volume.glob("before-restore-*/PG_VERSION")))
        self.assertEqual(sql("SELECT to_regclass('steps') IS NULL"), "t")
        for _ in range(2):
            self.cli("database", "backup", "lost")
        self.cli("database", "restore", "lost", "--yes", "--data-id", identity)
        self.assertEqual(sql("TABLE steps"), "1")

    def test_a_compose_file_declares_the_backups(self):
        rule = {"to": "s3://backups/shop", "schedule": "* * * * *", "credentials": "keys", "endpoint": self.endpoint}
        service = {"image": IMAGE, "volumes": [f"data:{VOLUME}"]}
        service["x-hivemind"] = {"database": {"engine": "postgres", "replicas": 1}}

        def up(volume):
            project = {"name": "shop", "services": {"db": service}, "volumes": {"data": volume}}
            (self.nodes[0].directory / "compose.yaml").write_text(json.dumps(project))
            return self.cli("up", "--yes")

        self.addCleanup(self.nodes[0].discard, "down", "--volumes", "--yes")
        up({"x-hivemind": {"backup": rule}})
        eventually(lambda: len(self.nodes.info("shop-db")["backups"]) > 1, "a scheduled backup", within=150)
        self.assertIn("declared by app", self.cli("database", "backup", "shop-db", "--off", code=7).stderr)
        self.assertIn("s3://backups/shop", self.cli("app", "export", "shop").stdout)
        done = up({})
        self.assertIn("loses its backups", done.stdout + done.stderr)
        eventually(lambda: "backup" not in self.nodes.info("shop-db"), "the end of the backups")
        self.back_up("shop-db")
        done = up({"x-hivemind": {"backup": rule}})
        self.assertIn("replaces the manual backup settings", done.stdout + done.stderr)


class CurrentRestores(EachVersion, BackupTest):
    is_current = True


class ClusterTarget(BackupTest):
    def test_the_cluster_target_is_encrypted_keyless_and_independent_of_the_own_bucket(self):
        sql = self.create("db")
        sql("CREATE TABLE steps AS SELECT 1 AS n")
        self.cli("cluster", "backup", "--to", "s3://backups/all", *self.access, "--schedule", "@daily", "--now")
        (target,) = self.nodes.info()["targets"]
        cluster, own = self.bucket(target["url"].removeprefix("s3://backups/")), self.bucket("default.db")
        catalog = next(name for name in cluster.names("backup") if name.endswith("backup.info"))
        self.assertNotIn(b"backrest", cluster.get(f"backup/{catalog}"))
        files = 'for f in /dev/shm/hivemind/*.conf; do while read -r line; do echo "$line"; done <$f; done'
        configuration = self.cli("exec", "db", "--", "/bin/sh", "-c", files).stdout
        self.assertTrue("aes-256-cbc" in configuration and "sesame" not in configuration)

        self.cli("secret", "set", "own", stdin="test\nsesame\n")
        self.cli(
            "database", "backup", "db", "--to", "s3://backups", "--endpoint", self.endpoint, "--credentials", "own"
        )
        self.cli("secret", "set", "own", stdin="test\nguess\n")
        for number in (2, 3):
            before = sql("SELECT now()")
            file, _ = self.archive(sql, cluster, f"INSERT INTO steps VALUES ({number})")

        def is_reported():
            failing, working = self.nodes.info()["targets"]
            assert "rejects the secret key" in failing.get("fault", "") and "fault" not in working, (failing, working)
            times = [datetime.fromisoformat(one["restorable_until"]) for one in (failing, working)]
            return times[0] < datetime.fromisoformat(before) < times[1]

        eventually(is_reported, "the state of both targets")
        copy = self.create("copy", port=PORT + 1)
        sql("INSERT INTO steps VALUES (4)")
        self.cli("database", "restore", "copy", "--yes", "--source", "db", "--from", "cluster")
        self.assertEqual(copy("TABLE steps"), "1\n2\n3\n4")

        self.cli("secret", "set", "own", stdin="test\nsesame\n")
        eventually(lambda: any(file in name for name in own.names("archive")), "the own bucket to catch up")
        verification = self.nodes[0].json("database", "verify", "db", timeout=320)["verification"]
        self.assertEqual([one["url"] for one in verification["results"]], ["s3://backups", target["url"]])
