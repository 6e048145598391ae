# SPDX-License-Identifier: Apache-2.0
"""Real PostgreSQL, Patroni and pgBackRest on three nodes.

With POSTGRES_HOME, all tests use the PostgreSQL of that conda environment.
"""

import json
import os
import shutil
import signal
import time

from databases import BIN, IMAGE, PASSWORD, PORT, DatabaseCluster, Writer
from nodes import NodeTest, eventually, run

SHIFTED_CLOCK = """
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec *now) {
    int status = syscall(SYS_clock_gettime, id, now);
    if (!status && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE)) now->tv_sec += 600;
    return status;
}
"""


class DatabaseTest(NodeTest):
    is_current = "POSTGRES_HOME" in os.environ

    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(DatabaseCluster(disks=True, is_current=cls.is_current))
        cls.nodes.create("--replicas", "3")

    def setUp(self):
        self.addCleanup(lambda: self.nodes.bring_back(*self.nodes.away))
        self.roles = self.nodes.roles()

    def cli(self, *words, **options):
        return self.nodes.witness.cli(*words, timeout=320, **options)

    def discard(self, *words):
        self.nodes.witness.discard(*words)

    def wait_for_failover(self, old):
        eventually(lambda: self.nodes.info().get("primary_node", old.name) != old.name, "another primary")


class RevokedToken(NodeTest):
    def test_a_database_fails_over_after_the_token_that_created_it_is_revoked(self):
        nodes = self.enterContext(DatabaseCluster())
        made = nodes[0].json("auth", "token", "create", "--role", "operator", "--namespace", "default")
        login = ["--server", f"https://{nodes[0].address}:{nodes[0].api_port}", "--token", made["token"]]
        nodes.create("--replicas", "3", *login, "--ca-digest", made["authority_digest"])
        old = nodes.roles()["primary"]
        nodes.sql("CREATE TABLE kept AS SELECT 1 AS n")
        nodes[0].cli("auth", "token", "revoke", made["id"])
        nodes.cut_power(old)
        eventually(lambda: nodes.info().get("primary_node", old.name) != old.name, "another primary")
        eventually(lambda: nodes.sql("UPDATE kept SET n = 2 RETURNING n") == "2", "a write")


class Faults(DatabaseTest):
    def test_an_isolated_primary_acknowledges_nothing_even_if_patroni_is_frozen(self):
        old = self.roles["primary"]
        address = next(member["address"] for member in self.nodes.info()["members"] if member["role"] == "primary")
        with Writer(self.nodes) as writer:
            self.nodes.signal(old, "agent", signal.SIGSTOP)
            self.nodes.isolate(old)
            insert = f"INSERT INTO {writer.table} VALUES (-1)"
            attempt = old.run(
                BIN / "psql", "-h", address, "-U", "postgres", "-c", insert, env={"PGPASSWORD": PASSWORD}, code=2
            )
            self.assertIn("server closed the connection", attempt.stderr)
            self.wait_for_failover(old)
            self.nodes.why("isolated by a network partition; it was the primary")
            self.assertIn("partition", old.cli("why", "database", "db").stdout)
            self.nodes.bring_back(old)
            self.nodes.wait()
            self.assertEqual(
                self.nodes.sql(f"SELECT count(*) FROM {writer.table} WHERE n < 0", "--replica", old.name), "0"
            )

    def test_a_replica_that_may_lack_commits_is_not_promoted_after_two_failures(self):
        tasks = {member["role"]: member["name"] for member in self.nodes.info()["members"]}
        with Writer(self.nodes):
            self.cli("pause", tasks["primary"], tasks["sync"])
            self.nodes.why("is known to have every acknowledged commit")
            time.sleep(3)
            self.assertEqual(self.nodes.sql("SELECT pg_is_in_recovery()", "--replica", tasks["replica"]), "t")
            self.cli("unpause", tasks["sync"])
            self.wait_for_failover(self.roles["primary"])
            self.cli("unpause", tasks["primary"])
            self.nodes.wait()

    def test_a_forced_switchover_promotes_the_last_replica_and_the_others_rejoin(self):
        tasks = {member["role"]: member["name"] for member in self.nodes.info()["members"]}
        self.cli("pause", tasks["primary"], tasks["sync"])
        self.nodes.why("--force")
        switchover = ["database", "switchover", "db", "--to", tasks["replica"]]
        self.cli(*switchover, code=7)
        self.assertIn("commits wait", self.cli(*switchover, "--force", "--yes").stderr)
        self.cli("unpause", tasks["primary"], tasks["sync"])
        with Writer(self.nodes):
            self.assertEqual(self.nodes.wait()["primary"], tasks["replica"])

    def test_a_power_cut_of_two_nodes_loses_nothing(self):
        with Writer(self.nodes):
            for role in ("primary", "sync"):
                self.nodes.cut_power(self.roles[role])
            self.nodes.why("lost its quorum")
            self.nodes.bring_back(*self.nodes.away)
            self.nodes.wait()

    def test_a_standby_with_a_full_disk_is_named_and_copies_the_primary_if_its_wal_is_gone(self):
        filler = self.roles["sync"].data / "filler"
        self.addCleanup(filler.unlink, missing_ok=True)
        with Writer(self.nodes) as writer:
            run("fallocate", "-l", shutil.disk_usage(filler.parent).free - (8 << 20), filler)
            self.nodes.why(f"on node `{self.roles['sync'].name}` has a full disk")
            self.nodes.sql("CREATE TABLE ballast AS SELECT repeat('x', 1000) FROM generate_series(1, 20000)")
            writer.outrun_slots()
            self.nodes.sql("DROP TABLE ballast; CHECKPOINT")
            writer.progress()
            filler.unlink()
            last = f"SELECT count(*) FROM {writer.table} WHERE n = {max(list(writer.acknowledged))}"
            eventually(lambda: self.nodes.sql(last, "--replica", self.roles["sync"].name) == "1", "it to catch up")
            self.nodes.wait()

    def test_daemon_restarts_and_a_lost_quorum_cause_no_failover(self):
        started = self.nodes.sql("SELECT pg_postmaster_start_time()")
        with Writer(self.nodes) as writer:
            self.roles["primary"].restart()
            self.nodes.wait()
            # This is longer than the lease without the standbys' promise.
            self.roles["primary"].kill()
            time.sleep(4.5)
            self.nodes.bring_back(self.roles["primary"])
            self.nodes.wait()
            for node in self.nodes.nodes:
                node.kill()
            time.sleep(12)
            writer.progress()
            self.nodes.bring_back(*self.nodes.nodes)
            self.nodes.wait()
        self.assertEqual(self.nodes.sql("SELECT pg_postmaster_start_time()"), started)

    def test_with_a_clock_ten_minutes_ahead_on_the_leader_the_lease_holds_and_expires(self):
        node = self.roles["sync"]
        node.run("clang", "-shared", "-fPIC", "-o", "clock.so", "-xc", "-", stdin=SHIFTED_CLOCK)
        node.env["LD_PRELOAD"] = str(node.directory / "clock.so")
        self.addCleanup(node.restart)
        with Writer(self.nodes) as writer:
            node.restart()
            del node.env["LD_PRELOAD"]
            self.nodes.why("clock")
            eventually(lambda: self.nodes.leader() is node or self.cli("cluster", "transfer-leader", node.name))
            self.assertIs(self.nodes.roles()["primary"], self.roles["primary"])
            self.nodes.isolate(self.roles["primary"])
            self.wait_for_failover(self.roles["primary"])
            writer.progress()
            self.nodes.bring_back(self.roles["primary"])


class Rewinds(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.old = self.roles["primary"]
        self.writer = self.enterContext(Writer(self.nodes))
        self.nodes.isolate(self.old)
        self.wait_for_failover(self.old)
        self.writer.progress()

    def test_a_former_primary_rejoins_if_its_source_loses_power_during_the_rewind(self):
        # Without large packets, pg_rewind waits for its first file and has nothing to send.
        chain = "chain input { type filter hook input priority 0; meta l4proto udp meta length > 1000 drop; }"
        self.old.run("nft", f"table inet stall {{ {chain}; }}")
        self.nodes.bring_back(self.old)
        reads = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'SELECT pg_read_binary_file%'"
        eventually(lambda: self.nodes.sql(reads) == "1", "pg_rewind to ask for a file")
        source = self.roles["sync"]
        self.nodes.cut_power(source)
        self.old.run("nft", "delete table inet stall")
        self.nodes.bring_back(source)
        self.nodes.wait()

    def test_a_former_primary_rejoins_if_the_wal_since_the_failover_is_gone(self):
        self.writer.outrun_slots()
        self.nodes.sql("CHECKPOINT")
        self.nodes.bring_back(self.old)
        self.nodes.wait(within=240)


class Operations(DatabaseTest):
    def test_a_closed_port_is_reported_without_the_elapsed_time(self):
        check = ["--health-http", ":8008/serving", "--health-interval", "1s", "--health-start-period", "5m"]
        self.cli("deploy", "closed", "--image", IMAGE, *check, "--no-wait", "--", "sleep", "600")
        self.addCleanup(self.discard, "app", "rm", "closed", "--yes")
        self.nodes.why("GET /serving: cannot connect to port 8008", "closed")

    def test_alter_system_cannot_end_synchronous_commits(self):
        sql = self.nodes.sql
        self.addCleanup(sql, "ALTER SYSTEM RESET work_mem")
        for setting in ("work_mem = '7MB'", "synchronous_standby_names = ''", "synchronous_commit = off"):
            sql(f"ALTER SYSTEM SET {setting}")
            sql("SELECT pg_reload_conf()")
        for words in ("SET synchronous_standby_names", "SET synchronous_commit", "does not count as synchronous"):
            eventually(lambda words=words: words in self.cli("logs", "db").stdout, f"the log line with {words!r}")
        self.assertIn("sync", self.nodes.roles())
        self.assertEqual(sql("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync'"), "1")
        self.assertEqual(sql("SHOW synchronous_commit; SHOW work_mem"), "on\n7MB")

    def test_switchover_and_drain_hand_over_first(self):
        target = self.roles["replica"]
        with Writer(self.nodes) as writer:
            start = time.monotonic()
            self.cli("database", "switchover", "db", "--to", target.name)
            self.assertIs(self.nodes.roles()["primary"], target)
            self.cli("node", "drain", target.name)
            second = self.nodes.info()["primary_node"]
            self.assertNotEqual(second, target.name)
            self.assertIn("could not accept writes", self.cli("node", "drain", second, code=7).stderr)
            self.cli("node", "uncordon", target.name, second)
            self.nodes.wait()
            self.assertLess(writer.longest_pause(start), 8, "as long as a failover")

    def test_updates_and_scaling_keep_the_rows_and_a_bad_update_is_rolled_back(self):
        with Writer(self.nodes):
            self.cli("image", "tag", IMAGE, f"{IMAGE}.1")
            self.cli("app", "update", "db", "--image", f"{IMAGE}.1", "--", "postgres", "-c", "max_connections=120")
            self.assertEqual(self.nodes.sql("SHOW max_connections"), "120")
            primary = self.nodes.wait()["primary"]
            self.cli("app", "update", "db", "--", "postgres", "-c", "work_mem=lots", code=8)
            self.assertEqual(self.nodes.wait()["primary"], primary)
            self.cli("database", "switchover", "db", "--to", "3")
            self.cli("app", "scale", "db", "1")
            eventually(lambda: len(self.nodes.wait()["members"]) == 1, "one replica")
            self.cli("app", "scale", "db", "3")
            self.nodes.wait()

    def test_a_rollback_lowers_max_connections(self):
        self.nodes.create("--replicas", "1", name="single", port=PORT + 2)
        self.addCleanup(self.discard, "database", "rm", "single", "--volumes", "--yes")
        with Writer(self.nodes):
            for name in ("single", "db"):
                for limit in (110, 210):
                    self.cli("app", "update", name, "--", "postgres", "-c", f"max_connections={limit}")
                self.cli("rollback", name)
                self.assertEqual(self.nodes.sql("SHOW max_connections", name=name), "110")
                self.nodes.wait(name=name)

    def test_two_replicas_continue_alone_and_a_removed_node_is_replaced(self):
        self.nodes.create("--replicas", "2", name="pair", port=PORT + 1)
        self.addCleanup(self.discard, "database", "rm", "pair", "--volumes", "--yes")
        lost = self.nodes.roles("pair")["primary"]
        with Writer(self.nodes, PORT + 1) as writer:
            self.nodes.cut_power(lost)
            self.nodes.away.clear()
            writer.progress()
            self.nodes.why("stored only on the primary", "pair")
            self.cli("node", "rm", lost.name, "--yes")
            self.assertNotIn(lost, self.nodes.roles("pair").values())
            self.nodes.why("was lost with its node")
            self.nodes.join(self.nodes.new_node().start())
            self.nodes.wait()

    def test_a_compose_service_keeps_its_name_its_scripts_and_its_data(self):
        node = self.nodes.witness
        (node.directory / "init").mkdir(exist_ok=True)
        (node.directory / "init/1.sql").write_text("CREATE TABLE notes (text text);")
        (node.directory / "init/2.sh").write_text("psql -U $POSTGRES_USER -c \"INSERT INTO notes VALUES ('seed')\"")
        store = {
            "image": IMAGE,
            "environment": {"POSTGRES_USER": "shop", "POSTGRES_PASSWORD": "p@ss", "POSTGRES_DB": "orders"},
            "volumes": ["data:/var/lib/postgresql/data", "./init:/docker-entrypoint-initdb.d"],
            "x-hivemind": {"database": "postgres"},
        }
        web = {
            "image": IMAGE,
            "command": "sleep 3600",
            "stop_signal": "SIGKILL",
            "depends_on": {"store": {"condition": "service_healthy"}},
        }
        (node.directory / "compose.yaml").write_text(
            json.dumps({"name": "shop", "services": {"store": store, "web": web}, "volumes": {"data": {}}})
        )

        def ask(host, text):
            return self.cli(
                "exec", "shop/web", "--", "psql", f"postgresql://shop:p%40ss@{host}/orders", "-Atqc", text
            ).stdout.split()

        self.cli("up")
        ask("store", "INSERT INTO notes VALUES ('kept')")
        self.assertEqual(ask("store-ro", "SELECT pg_is_in_recovery()"), ["t"])
        self.cli("database", "switchover", "shop/store")
        self.cli(
            "exec", "shop-store", "--", "psql", "-h", "/dev/shm/hivemind", "-c", "CREATE TABLE t ()", "orders", "shop"
        )
        self.assertIn("ran /docker-entrypoint-initdb.d/1.sql", self.cli("logs", "shop-store").stdout)
        self.cli("down")
        self.cli("up")
        self.assertEqual(ask("store", "TABLE notes"), ["seed", "kept"])
        self.cli("down", "--volumes")
        self.assertNotIn("shop", self.cli("volume", "ls").stdout)

    def test_another_app_connects_with_the_secret_after_a_new_password(self):
        self.addCleanup(self.cli, "secret", "set", "db.password", stdin=PASSWORD)
        self.cli("secret", "set", "db.password", stdin="n/e:w")
        script = 'read -r url </run/secrets/db.url; psql "$url" -Atc "SELECT 1"; PGPASSWORD=n/e:w psql -h db-ro -U postgres -Atc "SELECT 2"'
        words = ["run", "--rm", "--secret", "db.url", IMAGE, "--", "sh", "-c", script]
        eventually(lambda: self.cli(*words).stdout.split() == ["1", "2"], "both names to accept the password")


class Disaster(DatabaseTest):
    def test_the_last_node_accepts_writes_once_the_other_two_are_removed(self):
        last, lost = self.roles["replica"], [self.roles["sync"], self.roles["primary"]]
        self.nodes.sql("CREATE TABLE steps AS SELECT 1 AS n")
        eventually(lambda: self.nodes.sql("TABLE steps", "--replica", last.name))
        for fault in (self.nodes.isolate, self.nodes.cut_power):
            for node in lost:
                fault(node)
        self.nodes.away.clear()
        last.stop()
        last.cli("cluster", "recover", "--data-dir", last.data, "--yes")
        last.start()
        self.nodes.why("--force")
        self.assertIn("node rm", self.cli("database", "switchover", "db", "--to", last.name, "--force", "--yes").stderr)
        for node in lost:
            eventually(lambda node=node: self.cli("node", "rm", node.name, "--yes"))
        self.assertEqual(self.nodes.sql("INSERT INTO steps VALUES (2); TABLE steps"), "1\n2")
        self.nodes.why("stored only on the primary")
        self.assertNotIn("volume restore", self.cli("why", "db").stdout)
