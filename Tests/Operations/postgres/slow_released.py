# SPDX-License-Identifier: Apache-2.0
"""A database that runs, and is backed up, while its cluster is upgraded from the latest release."""

import re

from databases import PORT, DatabaseCluster, Writer, bucket_server
from disasters import Objects
from nodes import PROGRAMS, NodeTest, eventually, released
from upgrades import LATEST_RELEASE, newest_level


class Upgrade(NodeTest):
    def upgrade_and_restore(self, is_current):
        cluster = self.keep(DatabaseCluster(is_current=is_current, programs=released(LATEST_RELEASE)))
        server, first = self.enterContext(bucket_server(cluster.network)), cluster[0]
        # On a busy machine a restart can take longer than the default, after which tasks move.
        first.cli("cluster", "set", "--down-after", "60s")
        cluster.create("--replicas", "2")
        first.cli("secret", "set", "keys", stdin="test\nsesame\n")
        place = ["--endpoint", f"http://{server.address}:8333", "--credentials", "keys"]
        cluster.sql("CREATE TABLE steps AS SELECT 1 AS n")
        first.cli("database", "backup", "db", "--to", "s3://backups", *place, timeout=300)
        (old_backup,) = cluster.info()["backups"]
        cluster.sql("INSERT INTO steps VALUES (2)")
        before_upgrade = cluster.sql("SELECT now()")

        with Writer(cluster) as writer:
            for node in [*cluster.followers(), cluster.leader()]:
                node.programs = PROGRAMS
                node.restart()
                cluster.wait_healthy()
                writer.progress()
            eventually(lambda: first.api("GET", "/v1/cluster")["feature_level"] == newest_level(first), "the level")

            def has_new_tools():
                view = cluster.wait()
                rollout = first.api("GET", "/v1/apps/db")["rollout"]
                return rollout["state"] == "succeeded" and not any("has_old_tools" in one for one in view["members"])

            eventually(has_new_tools, "the new tools on every replica", within=240)
            primary = cluster.roles()["primary"]
            first.cli("database", "switchover", "db", "--yes")
            self.assertIsNot(cluster.roles()["primary"], primary)
        cluster.sql("INSERT INTO steps VALUES (3)")
        after_upgrade = cluster.sql("SELECT now()")
        # Recovery stops only at a commit after its target, so the archive must have one.
        cluster.sql("INSERT INTO steps VALUES (4)")
        last = cluster.sql("SELECT pg_walfile_name(pg_switch_wal())")
        eventually(lambda: cluster.sql("SELECT last_archived_wal FROM pg_stat_archiver") >= last, "the archive")

        # A new database has the tools of this version. Only the release's backup can reach the first time.
        cluster.create("--replicas", "1", name="copy", port=PORT + 2)
        restore = ["database", "restore", "copy", "--yes", "--source", "db", "--from", "s3://backups", *place]
        for moment, rows in [(before_upgrade, "1\n2"), (after_upgrade, "1\n2\n3")]:
            first.cli(*restore, "--to-time", moment, timeout=300)
            self.assertEqual(cluster.sql("TABLE steps", name="copy"), rows)
        first.cli("database", "backup", "db", timeout=300)
        self.assertIn(old_backup, cluster.info()["backups"][:-1])

        # Without the later backups, the release's backup needs the WAL of both versions.
        objects = Objects(server)
        for name in objects.list():
            if re.search(r"/backup/[^/]+/\d+-\d+F[^/]*/", name) and f"/{old_backup['name']}/" not in name:
                objects.request(f"/{name}", "-X", "DELETE")
        self.assertIn(old_backup["name"], first.cli(*restore, "--to-time", after_upgrade, timeout=300).stdout)
        self.assertEqual(cluster.sql("TABLE steps", name="copy"), "1\n2\n3")

    def test_with_backups_of_pgbackrest(self):
        self.upgrade_and_restore(is_current=False)

    def test_with_backups_of_pg_basebackup(self):
        self.upgrade_and_restore(is_current=True)
