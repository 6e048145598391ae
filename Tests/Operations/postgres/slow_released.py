# SPDX-License-Identifier: Apache-2.0
"""A database that runs, and is backed up, while its cluster is upgraded from a release."""

import re
from pathlib import Path

from databases import PORT, DatabaseCluster, Writer, bucket_server
from disasters import KEYS, Objects, delete_data, endpoint, recovery_code, restore_command, stop_machines
from nodes import CHECKOUT, PROGRAMS, eventually, released
from upgrades import (
    LATEST_RELEASE,
    VERSION,
    Load,
    UpgradeTest,
    api_calls,
    upgrade_directly,
    wait_for_newest_level,
    web_call,
)


def sources(folder):
    return {file.name: file.read_bytes() for file in folder.glob("*.py")}


def has_new_tools(cluster):
    """Whether the database is healthy, and every replica runs the Python package of this checkout."""
    node, members = cluster.witness, cluster.wait()["members"]
    pids = [node.api("GET", f"/v1/tasks/{member['task']}")["pid"] for member in members]
    found = [sources(Path(f"/proc/{pid}/root/.hivemind/python/replica")) for pid in pids]
    is_new = all(files == sources(CHECKOUT / "Sources/Python/replica") for files in found)
    is_reported = not any("has_old_tools" in member for member in members)
    return is_new and is_reported and node.api("GET", "/v1/apps/db")["rollout"]["state"] == "succeeded"


class Upgrade(UpgradeTest):
    def upgrade_by_recovery(self, cluster):
        upgrade_directly(cluster.nodes)
        cluster.wait_healthy()

    def upgrade_with_a_package(self, cluster):
        cluster[0].cli("deploy", "web", "--image", cluster.import_image(), "--replicas", "3", "--port", "8080:8080")
        calls = api_calls(cluster) | {f"port of {node.name}": web_call(node, 8080) for node in cluster}
        for call in calls.values():
            eventually(lambda call=call: call() is None, "a first response")
        with Load(calls):
            statuses = self.upgrade(cluster[0], self.package(), "--timeout", "2m")
        self.assertEqual(list(statuses.values()), ["upgraded"] * 3)

    def upgrade_and_restore(self, version, upgrade, is_current=False):
        def own_programs():
            return self.installed_release(version)

        class Installed(DatabaseCluster):
            def new_node(self, **options):
                return super().new_node(programs=own_programs(), **options)

        cluster = self.keep(Installed(is_current=is_current))
        server = self.enterContext(bucket_server(cluster.network))
        first = cluster[0]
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
            upgrade(cluster)
            writer.progress()
            self.assertEqual({row["version"] for row in first.api("GET", "/v1/nodes")["items"]}, {VERSION})
            wait_for_newest_level(first)
            eventually(lambda: has_new_tools(cluster), "the new tools on every replica", within=240)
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

    def test_three_nodes_of_the_latest_release_with_cluster_upgrade(self):
        self.upgrade_and_restore(LATEST_RELEASE, self.upgrade_with_a_package)

    def test_0_3_0_with_backups_of_pgbackrest(self):
        self.upgrade_and_restore("0.3.0", self.upgrade_by_recovery)

    def test_0_3_0_with_backups_of_pg_basebackup(self):
        self.upgrade_and_restore("0.3.0", self.upgrade_by_recovery, is_current=True)

    def test_a_database_comes_back_from_a_cluster_backup_of_the_latest_release(self):
        cluster = self.keep(DatabaseCluster(1, programs=released(LATEST_RELEASE)))
        server = self.enterContext(bucket_server(cluster.network))
        old = cluster[0]
        cluster.create("--replicas", "1")
        cluster.sql("CREATE TABLE steps AS SELECT 1 AS n")
        old.cli("secret", "set", "keys", stdin=KEYS)
        place = ["--to", "s3://backups/prod", "--credentials", "keys", "--endpoint", endpoint(server)]
        old.cli("cluster", "backup", *place, "--schedule", "@yearly", "--now", timeout=600)
        # This row is only in the archived WAL.
        cluster.sql("INSERT INTO steps VALUES (2)")
        last = cluster.sql("SELECT pg_walfile_name(pg_switch_wal())")
        eventually(lambda: any(last in name for name in Objects(server).list()), "the WAL file")
        stop_machines([old])
        delete_data([old])

        new = cluster.new_node(programs=PROGRAMS).start()
        new.cli(*restore_command(new, "s3://backups/prod", recovery_code(cluster), server), "--force", timeout=600)
        # The only replica restarts once more, for the tools of this version.
        eventually(lambda: has_new_tools(cluster), "the new tools", within=240)
        self.assertEqual(cluster.sql("TABLE steps"), "1\n2")

    def test_a_database_whose_uploads_fail_under_0_4_0_is_backed_up_after_the_upgrade(self):
        cluster = self.keep(DatabaseCluster(1, programs=released("0.4.0")))
        server, node = self.enterContext(bucket_server(cluster.network)), cluster[0]
        cluster.create("--replicas", "2")
        cluster.sql("CREATE TABLE steps AS SELECT 1 AS n")
        node.cli("secret", "set", "keys", stdin=KEYS)
        place = ["--to", "s3://backups/prod", "--credentials", "keys", "--endpoint", endpoint(server)]
        node.cli("cluster", "backup", *place, "--schedule", "@yearly", "--now", code=None, timeout=600)
        eventually(lambda: "not signed: content-md5" in server.log, "a rejected upload")
        cluster.sql("INSERT INTO steps VALUES (2); SELECT pg_switch_wal()")

        node.programs = PROGRAMS
        node.restart()
        eventually(lambda: has_new_tools(cluster), "the new tools", within=240)
        eventually(lambda: any("/backup.manifest" in name for name in Objects(server).list()), "a backup", within=240)
        node.cli("cluster", "backup", timeout=600)
        self.assertIn("can be restored", node.cli("database", "verify", "db", timeout=300).stdout)
