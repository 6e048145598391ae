# SPDX-License-Identifier: Apache-2.0
"""`hops rondb` against a real MariaDB server, and on online tables in Valkey."""

import csv
import io
import resource
import subprocess

import servers
from stand_in import ServiceTest
from support import wait_until

from services import test_rondb

SCHEMA = r"""
CREATE DATABASE shop; USE shop;
CREATE USER admin, reader IDENTIFIED BY '{password}'; ALTER USER admin IDENTIFIED BY '{password}';
GRANT ALL ON *.* TO admin; GRANT SELECT ON shop.* TO reader;
CREATE TABLE rides (id INT PRIMARY KEY, note TEXT); INSERT INTO rides VALUES (1, 'a'), (2, 'into outfile');
CREATE TABLE plain (id INT) ENGINE=MyISAM; CREATE SEQUENCE tickets;
INSERT INTO mysql.func VALUES ('loadable', 2, 'absent.so', 'function');
DELIMITER //
CREATE FUNCTION tune() RETURNS INT BEGIN SET GLOBAL max_connections = 77; RETURN 1; END //
CREATE FUNCTION append() RETURNS INT BEGIN INSERT INTO plain VALUES (1); RETURN 1; END //
CREATE VIEW appending AS SELECT append() AS n //
CREATE VIEW tuning AS SELECT tune() AS n //
CREATE VIEW mysql.outer_view AS SELECT * FROM shop.tuning //
CREATE VIEW notes_only AS SELECT upper(note) FROM rides //
CREATE PROCEDURE twice() BEGIN SELECT 1 AS a; SELECT 2 AS b; END //
"""


class MariaDBTest(ServiceTest):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(servers.MariaDB())
        password = servers.PASSWORD.replace("\\", "\\\\").replace("'", "''")
        cls.server.sql(SCHEMA.format(password=password), "mysql")

    def setUp(self):
        super().setUp()
        self.env["HOPS_RONDB_URL"] = f"mysql://127.0.0.1:{self.server.port}/shop"
        self.env |= {"HOPS_RONDB_USER": "admin", "HOPS_RONDB_PASSWORD": servers.PASSWORD}

    def query(self, sql, *options):
        return self.json("rondb", "query", sql, *options)

    def test_status(self):
        status = self.json("rondb", "status")
        self.assertEqual((status["source"], status["health"], status["tls"]), ("mysql", "healthy", True))
        self.assertIn("MariaDB", status["version"])
        self.assertIn("shop", [database["name"] for database in status["databases"]])
        self.assertIn("not part of an NDB cluster", status["missing"][0])
        self.assertIn("Health: healthy", self.hops("rondb", "status", env={"HOPS_RONDB_USER": "reader"}))

    def test_a_plain_server_is_no_fault_and_a_missing_database_has_a_hint(self):
        result = self.run_hops("rondb", "status")
        self.assertEqual(result.stderr, "")
        self.assertRegex(result.stdout, "NDB cluster: +no")
        url = f"mysql://127.0.0.1:{self.server.port}"
        self.assertIn("--source store", self.fails("rondb", "query", "SELECT * FROM sales_1", "--url", url))

    def test_status_reads_tables_like_those_of_ndbinfo(self):
        self.addCleanup(self.server.sql, "DROP DATABASE ndbinfo")
        self.server.sql("""CREATE DATABASE ndbinfo; USE ndbinfo;
            CREATE TABLE nodes SELECT 1 node_id, 90000 uptime, 'STARTED' status;
            CREATE TABLE config_nodes SELECT 1 node_id, 'NDB' node_type, 'a' node_hostname
                UNION SELECT 2, 'NDB', 'b' UNION SELECT 65, 'MGM', 'c';
            CREATE TABLE memoryusage SELECT 1 node_id, 'Long message buffer' memory_type, 1 used, 2 total
                UNION SELECT 1, 'Data memory', 1024, 4096""")
        text = self.hops("rondb", "status")
        self.assertIn("Health: degraded", text)
        self.assertRegex(text, r"\n1 +a +STARTED +1d1h +1.0 KiB +3.0 KiB\n2 +b +DOWN +- +- +-\n\n")

    def test_values_keep_their_meaning_in_every_format(self):
        self.addCleanup(self.server.sql, "DROP TABLE kinds")
        self.server.sql(r"""
            CREATE TABLE kinds (z INT(5) ZEROFILL, u BIGINT UNSIGNED, d DECIMAL(30,10), f DOUBLE, b BIT(9), r BLOB,
                t TEXT, e TEXT, n INT, day DATE, formula TEXT, minus INT);
            INSERT INTO kinds VALUES (7, ~0, 0.1, 1e300, 257, x'61005cff', 'é"\\,\n\Z😀', '', NULL, 0, '=1', -1)""")
        row = {"z": 7, "u": 2**64 - 1, "d": 0.1, "f": 1e300, "b": 257, "r": r"a\x00\x5C\xFF", "t": 'é"\\,\n\x1a😀'}
        row |= {"e": "", "n": None, "day": "0000-00-00", "formula": "=1", "minus": -1}
        self.assertEqual(self.query("SELECT * FROM kinds"), [row])
        cells = [
            "7",
            str(row["u"]),
            "0.1000000000",
            "1e300",
            "257",
            row["r"],
            row["t"],
            "",
            "",
            row["day"],
            "'=1",
            "-1",
        ]
        text = self.hops("rondb", "query", "SELECT * FROM kinds", "--csv")
        self.assertEqual(list(csv.reader(io.StringIO(text))), [list(row), cells])
        # The first 1,000 rows of a table take another path than the later ones.
        lines = self.hops("rondb", "query", "SELECT kinds.*, e AS last FROM kinds, seq_1_to_1002").splitlines()
        self.assertEqual((len(lines), len(set(lines[2:]))), (1004, 1))
        self.assertIn(r'é"\,\n\u{1a}😀', lines[-1])
        self.assertEqual(self.query("SELECT 1 a, 2 a, 3 a_1"), [{"a": 1, "a_2": 2, "a_1": 3}])
        self.assertEqual(self.query("SELECT 1 FROM rides WHERE false"), [])
        self.assertEqual(self.query("SELECT id FROM rides", "--output=ids.csv")["rows"], 2)
        self.fails("rondb", "query", "SELECT missing", "--output=ids.csv", code=2)
        self.assertEqual((self.directory / "ids.csv").read_text(), "id\n1\n2\n")

    def test_a_result_larger_than_the_memory_limit_is_streamed(self):
        def limit():
            resource.setrlimit(resource.RLIMIT_DATA, (128 << 20, 128 << 20))

        sql = "SELECT seq, repeat('x', 300) AS filler FROM seq_1_to_500000"
        for options, other_lines in (([], 2), (["--json"], 2), (["--csv"], 1)):
            process = self.start("rondb", "query", sql, *options, preexec_fn=limit)
            counted = subprocess.run(["wc", "-lc"], stdin=process.stdout, capture_output=True, text=True, check=True)
            self.assertEqual(process.wait(), 0, process.stderr.read())
            lines, size = map(int, counted.stdout.split())
            self.assertEqual(lines, 500_000 + other_lines)
            self.assertGreater(size, 128 << 20)

    def test_reading_statements_run_without_confirm(self):
        for sql in (
            "select * from rides where note = 'into outfile';",
            "/* why */ (SELECT 1) UNION (SELECT 2) # into",
            "WITH x AS (SELECT count(*) AS `into`, 'it\\'s into' FROM rides) SELECT * FROM x",
            "SELECT replace(note, 'a', '/*!'), insert(note, 1, 1, ';') AS dumpfile FROM rides",
            "SHOW TABLES",
            "SHOW CREATE FUNCTION tune",
            "DESC rides",
            "SELECT * FROM notes_only",
            "EXPLAIN SELECT * FROM rides",
            "VALUES (1)",
        ):
            for user in ("admin", "reader")[: 1 if "tune" in sql else 2]:
                self.assertTrue(self.json("rondb", "query", sql, env={"HOPS_RONDB_USER": user}), sql)

    def test_nothing_changes_without_confirm(self):
        target = self.server.directory / "written"
        state = "SELECT @@max_connections, count(*) FROM rides; SELECT * FROM plain; SELECT * FROM tickets; SHOW TABLES"
        before = self.server.sql(state)
        statements = f"""
            DELETE FROM rides
            DROP TABLE rides
            CREATE TEMPORARY TABLE t (a INT)
            SET GLOBAL max_connections = 77
            KILL USER reader
            SHUTDOWN
            FLUSH LOGS
            CALL twice()
            DO tune()
            EXECUTE IMMEDIATE 'SET GLOBAL max_connections = 77'
            BEGIN NOT ATOMIC SET GLOBAL max_connections = 77; END
            SET STATEMENT tx_read_only = 0 FOR DELETE FROM rides
            ANALYZE DELETE FROM rides
            LOAD DATA LOCAL INFILE '{self.write("rows", "9")}' INTO TABLE plain
            /*!SET GLOBAL max_connections = 77 */
            /*M!100000 SET GLOBAL max_connections = */ (SELECT 77)
            SELECT 1 /*!INTO OUTFILE '{target}' */
            SELECT 1 INTO OUTFILE '{target}'
            SELECT 1e0into/**/dumpfile'{target}'
            SELECT 1.into outfile '{target}'
            SELECT 1--1 INTO OUTFILE '{target}'
            SELECT '\\'' INTO OUTFILE '{target}' #'
            WITH x AS (SELECT 1) SELECT * FROM x INTO OUTFILE '{target}'
            SELECT 1; DELETE FROM rides
            SELECT * FROM rides FOR UPDATE
            SELECT * FROM rides LOCK IN SHARE MODE
            SELECT tune()
            SELECT `shop` . `TÜNE` /**/ ()
            SHOW TABLES WHERE tune()
            SELECT * FROM mysql.outer_view
            SELECT loadable()
            SELECT nextval(tickets)
            SELECT * FROM appending"""
        for sql in map(str.strip, statements.strip().splitlines()):
            with self.subTest(sql):
                self.assertRegex(self.fails("rondb", "query", sql), "--confirm|one statement")
        self.addCleanup(self.server.sql, "SET GLOBAL sql_mode = DEFAULT")
        for mode, start in (("NO_BACKSLASH_ESCAPES", "'\\'"), ("ANSI_QUOTES", '1 AS "\\"'), ("MSSQL", "1 AS [']")):
            self.server.sql(f"SET GLOBAL sql_mode = '{mode}'")
            self.assertIn("--confirm", self.fails("rondb", "query", f"SELECT {start}, tune()", code=2))
        self.assertEqual(self.server.sql(state), before)
        self.assertFalse(target.exists())

    def test_confirm_allows_one_statement(self):
        self.addCleanup(self.server.sql, "DROP TABLE notes; SET GLOBAL autocommit = 1")
        self.server.sql("SET GLOBAL autocommit = 0")
        self.query("CREATE TABLE notes (id INT)", "--confirm")
        self.assertEqual(self.query("INSERT INTO notes VALUES (1), (2)", "--confirm"), {"affectedRows": 2})
        self.assertEqual(self.query("CALL twice()", "--confirm"), [{"a": 1}])
        self.fails("rondb", "query", "DELETE FROM notes; SELECT 1", "--confirm", code=2)
        self.fails("rondb", "query", f"LOAD DATA LOCAL INFILE '{self.write('n', '3')}' INTO TABLE notes", "--confirm")
        self.assertEqual(self.server.sql("SELECT count(*) FROM notes"), "2")

    def test_a_slow_query_ends_at_the_deadline_also_on_the_server(self):
        for sql in ("SELECT sleep(600)", "SELECT sleep(0.01), repeat('x', 20000) FROM seq_1_to_100000"):
            # The login counts too, and a busy machine needs seconds for it.
            self.assertIn("--timeout", self.fails("rondb", "query", sql, "--timeout=15s", "--json", code=10))
        busy = "SELECT count(*) FROM seq_1_to_10000000 WHERE sleep(1) + seq = 0"
        self.assertIn("sent no rows for 30s", self.fails("rondb", "query", busy, code=10))
        self.assertIn("KILL QUERY", (self.server.directory / "queries").read_text(errors="replace"))
        running = "SELECT count(*) FROM information_schema.processlist WHERE user = 'admin'"
        wait_until(lambda: self.server.sql(running) == "0", "the server has ended the queries")

    def test_logins_and_tls(self):
        errors = self.fails("rondb", "status", env={"HOPS_RONDB_PASSWORD": "hunter2"}, code=4)
        self.assertRegex(errors, r"\Aerror: .*Access denied.*\nhint: .*hops terminal.*HOPS_RONDB_PASSWORD\n\Z")
        self.fails("rondb", "query", "SELECT * FROM mysql.user", env={"HOPS_RONDB_USER": "reader"}, code=5)
        self.fails("rondb", "query", "SELECT 1", "--database=absent", code=6)
        url = f"--url=mysql://localhost:{self.server.port}"
        self.assertTrue(self.json("rondb", "status", url, env={"HOPS_RONDB_CA_FILE": str(self.server.ca)})["tls"])
        self.assertIn("certificate", self.fails("rondb", "status", url + "?sslmode=verify-full", code=3))
        self.assertFalse(self.json("rondb", "status", url + "?sslmode=disable")["tls"])


class ValkeyTablesTest(test_rondb.OnlineTables, ServiceTest):
    def setUp(self):
        super().setUp()
        valkey = self.enterContext(servers.Valkey())
        self.env |= {"HOPS_ONLINE_STORE": valkey.url, "HOPS_ONLINE_PASSWORD": servers.PASSWORD}
