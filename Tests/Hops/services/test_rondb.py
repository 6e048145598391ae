# SPDX-License-Identifier: Apache-2.0
"""`hops rondb` on the store's online tables, and with servers that are not MySQL."""

import json
import time

from stand_in import ServiceTest


class OnlineTables:
    """Checks that hold for every kind of store."""

    def query(self, sql, *options):
        return self.json("rondb", "query", sql, "--timeout=5m", *options)

    def test_the_tables_have_the_rows_that_are_served(self):
        features = "id:bigint,at:timestamp,price:decimal(20,4),note:string,tags:array<int>,raw:binary"
        options = ["--primary-key=id", "--event-time=at", "--features", features]
        self.hops("fg", "create", "rides", *options, "--online", "--ttl=1h")
        self.hops("fg", "create", "rides", "--version=2", "--primary-key=id", "--online")
        self.hops("fg", "create", "offline", "--primary-key=id")
        now, earlier, expired = (time.strftime("%F %T", time.gmtime(time.time() - age)) for age in (0, 60, 3660))
        newest = {"id": 1, "at": now, "price": 1.25, "note": "=a,`b`", "tags": [1, None], "raw": "a\\x00"}
        self.insert("rides", [newest, {"id": 1, "at": earlier}, {"id": 2, "at": expired}], "--version=1")
        result = self.run_hops("rondb", "query", "SELECT * FROM `RIDES_1` WHERE note = '=a,`b`';", "--json")
        self.assertEqual(json.loads(result.stdout), [newest])
        self.assertIn("the store's online tables", result.stderr)
        self.assertEqual(
            self.hops("rondb", "query", "SELECT id, note FROM rides_1", "--csv"), 'id,note\n1,"\'=a,`b`"\n'
        )
        self.assertEqual(self.query("SHOW TABLES"), [{"name": "rides_1"}, {"name": "rides_2"}])
        status = self.json("rondb", "status")
        tables = [(table["name"], table["rows"], table["expiredRows"]) for table in status["tables"]]
        self.assertEqual((status["source"], sorted(tables)), ("store", [("rides_1", 1, 1), ("rides_2", 0, 0)]))
        self.assertEqual(self.query(f'SELECT count(*) AS n FROM "{status["project"]}".rides_2'), [{"n": 0}])
        self.assertIn("rides_1", self.fails("rondb", "query", "SELECT * FROM offline_1", code=6))
        self.assertIn("read-only", self.fails("rondb", "query", "DELETE FROM rides_1", "--confirm", code=2))
        self.assertIn("write the name", self.fails("rondb", "query", "FROM query_table('rides' || '_1')", code=2))


class OnlineTablesTest(OnlineTables, ServiceTest):
    def test_a_query_reads_only_the_online_tables_of_its_project(self):
        self.hops("fg", "create", "pay", "--primary-key=id", "--online", "--project=other")
        self.insert("pay", [{"id": "a"}], "--project=other")
        self.assertEqual(self.query("FROM pay_1", "--project=other"), [{"id": "a"}])
        self.fails("rondb", "query", "FROM pay_1", code=6)
        for sql in (f"FROM '{next(self.store.rglob('*.parquet'))}'", "SELECT 1; SELECT 2", "COPY (SELECT 1) TO 'x'"):
            self.fails("rondb", "query", sql, "--project=other", code=2)

    def test_a_slow_query_ends_at_the_deadline(self):
        self.assertIn("--timeout", self.fails("rondb", "query", "SELECT sleep_ms(600000)", "--timeout=1", code=10))


class OtherServersTest(ServiceTest):
    def test_servers_that_are_absent_slow_or_not_mysql(self):
        cases = [
            (self.closed_port(), "1m", 3, "cannot reach MySQL"),
            (self.raw_server(None), "0.2", 10, "did not answer"),
            (self.raw_server(b"HTTP/1.1 400 Bad Request\r\n\r\n", speaks_first=True), "1m", 1, "MySQL protocol"),
        ]
        for port, timeout, code, words in cases:
            for verb in (["status"], ["query", "SELECT 1"]):
                url = f"mysql://ann:hunter2@127.0.0.1:{port}/shop"
                errors = self.fails("rondb", *verb, "--url", url, "--timeout", timeout, code=code)
                self.assertRegex(errors, rf"\Aerror: .*{words}.*\nhint: .*\n\Z")
                self.assertNotIn("hunter2", errors)

    def test_source_chooses_between_the_server_and_the_store(self):
        self.fails("rondb", "status", "--source=mysql", code=3)
        self.env["HOPS_RONDB_URL"] = url = f"mysql://127.0.0.1:{self.closed_port()}"
        self.assertEqual(self.json("rondb", "query", "SELECT 1 AS n", "--source=store"), [{"n": 1}])
        self.assertEqual(self.json("rondb", "status", "--source=store")["source"], "store")
        self.fails("rondb", "status", "--source=store", "--url", url, code=2)

    def test_bad_arguments(self):
        for words in (
            [" ;"],
            ["SELECT 1", "--csv", "--json"],
            ["SELECT 1", "--output=a.txt"],
            ["SELECT 1", "--timeout=0"],
        ):
            self.fails("rondb", "query", *words, code=2)
