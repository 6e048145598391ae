# SPDX-License-Identifier: Apache-2.0
"""Connectors against real PostgreSQL, MariaDB, MySQL and S3 servers."""

import decimal
import json
import os

import servers
from support import HopsTest, wait_until

TEXT = "a'\"\\,\nü😀"


class DatabaseContract:
    """Subclasses create the database `shop` with a table `users`, and the user `app`, who may do everything."""

    def setUp(self):
        super().setUp()
        self.url = f"jdbc:{self.scheme}://localhost:{self.server.port}/shop"
        self.write("password", servers.PASSWORD + "\n")
        self.create("db", self.url)

    def create(self, name, url, *options):
        self.hops("connector", "create", "jdbc", name, "--url", url, "--user=app", "--password-file=password", *options)

    def query(self, text, *options):
        output = self.hops("connector", "preview", "db", "--query", text, "--json", *options)
        return json.loads(output, parse_float=decimal.Decimal)

    def test_the_source_can_be_browsed(self):
        self.assertIn(self.product, self.hops("connector", "test", "db"))
        self.assertIn({"name": "shop"}, self.json("connector", "databases", "db"))
        self.assertIn(("users", "table"), [(t["name"], t["type"]) for t in self.json("connector", "tables", "db")])
        self.assertEqual(len(self.json("connector", "preview", "db", "--table=users", "--n=2")), 2)
        self.assertEqual(self.query("SELECT id FROM users ORDER BY id DESC -- last", "--n=1"), [{"id": 3}])
        self.assertEqual(self.query("SELECT id FROM users ORDER BY id DESC LIMIT 2;", "--n=1"), [{"id": 3}])
        self.fails("connector", "preview", "db", "--table=nothing", code=6)
        self.fails("connector", "tables", "db", "--database=nothing", code=6)

    def test_types_are_inferred_and_values_stay_exact(self):
        options = ["--connector=db", "--table=users", "--primary-key=id", "--event-time=seen", "--online"]
        group = self.json("fg", "create-external", "users", *options)
        types = "bigint timestamp string decimal(30,10) double boolean date binary".split()
        self.assertEqual([feature["type"] for feature in group["features"]], types)
        full, empty, null = json.loads(self.hops("fg", "preview", "users", "--json"), parse_float=str)
        values = [1, "2024-01-31 08:00:00.000001", TEXT, "12345678901234567890.0123456789", "0.30000000000000004"]
        self.assertEqual(list(full.values()), [*values, True, "2024-02-29", "a\\x00\\xFF"])
        self.assertEqual((empty["name"], empty["active"], empty["photo"]), ("", False, ""))
        self.assertEqual(list(null.values())[2:], [None] * 6)
        self.hops("fv", "create", "view", "--feature-group=users")
        self.assertEqual(self.json("fv", "get", "view", "--entry=id=1", "--entry=id=2")[0]["name"], TEXT)

    def test_given_features_convert_the_columns(self):
        query = "SELECT id, 1.234 AS price, 1.50 AS label, active, name FROM users WHERE id = 1"
        features = "id:string,price:decimal(5,3),label:string,active:boolean"
        self.hops(
            "fg", "create-external", "g", "--connector=db", "--query", query, "--primary-key=id", "--features", features
        )
        self.assertEqual(self.rows("g"), [{"id": "1", "price": 1.234, "label": "1.50", "active": True}])

    def test_the_database_receives_the_limit(self):
        self.hops("fg", "create-external", "g", "--connector=db", "--query", self.series(10**9), "--primary-key=id")
        self.assertEqual(len(self.json("fg", "preview", "g", "--n=17")), 17)
        self.assertIn("LIMIT 17", self.query_log().read_text())

    def test_memory_does_not_grow_with_the_rows(self):
        query = f"SELECT id, repeat('x', 2000) AS padding FROM ({self.series(200000)}) AS numbers"
        self.hops(
            "fg", "create-external", "g", "--connector=db", "--query", query, "--primary-key=id", "--features=id:int"
        )
        process = self.start("fg", "materialize", "g", "--json")
        peaks = []

        def has_ended():
            with open(f"/proc/{process.pid}/status") as status:
                peaks.extend(int(line.split()[1]) for line in status if line.startswith("VmHWM"))
            return process.poll() is not None

        wait_until(has_ended, "the rows are copied", seconds=600)
        output, errors = process.communicate()
        self.assertEqual(process.returncode, 0, errors)
        self.assertEqual(json.loads(output)["rows"], 200000)
        self.assertLess(max(peaks), 150_000)

    def test_queries_cannot_write(self):
        for query in [
            "DELETE FROM users",
            "DROP TABLE users",
            "SELECT 1; DELETE FROM users",
            "SELECT wipe()",
            *self.writes,
        ]:
            with self.subTest(query):
                self.fails("connector", "preview", "db", "--query", query, code=2)
        self.assertEqual(self.server.sql("SELECT count(*) FROM users"), "3")
        self.assertFalse((self.server.directory / "out").exists())

    def test_a_slow_query_ends_at_the_deadline(self):
        self.fails("connector", "preview", "db", "--query", self.sleep, env={"HOPS_CONNECTOR_TIMEOUT": "3s"}, code=10)

    def test_a_wrong_password_is_reported_and_can_be_replaced(self):
        self.hops("connector", "update", "db", "--password=hunter2")
        self.assertNotIn("hunter2", self.fails("connector", "test", "db", code=4))
        self.hops("connector", "update", "db", "--password-file=password")
        self.hops("connector", "test", "db")

    def test_the_password_of_the_reading_process_is_not_used(self):
        self.hops("connector", "create", "jdbc", "bare", "--url", self.url, "--user=app")
        self.fails(
            "connector", "test", "bare", env={"PGPASSWORD": servers.PASSWORD, "MYSQL_PWD": servers.PASSWORD}, code=4
        )

    def test_certificates_are_verified(self):
        self.create("trusted", self.url, "--ca-file", self.server.ca)
        self.create("encrypted", self.url + "?sslmode=require")
        self.create("untrusted", self.url, "--ca-file", self.server.certificate("other")[0])
        self.hops("connector", "test", "trusted")
        self.hops("connector", "test", "encrypted")
        self.assertIn("certificate", self.fails("connector", "test", "untrusted", code=3))


class Postgres(DatabaseContract, HopsTest):
    scheme, product, sleep = "postgresql", "PostgreSQL", "SELECT pg_sleep(600)"
    writes = ("WITH d AS (DELETE FROM users RETURNING 1) SELECT * FROM d", "SELECT 1) a; COMMIT; SELECT wipe(), (1")

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(servers.Postgres())
        cls.server.sql(f"CREATE DATABASE shop; CREATE USER app SUPERUSER PASSWORD $${servers.PASSWORD}$$", "postgres")
        cls.server.sql(f"""
            CREATE TABLE users (id bigint, seen timestamptz, name text, balance numeric(30,10), score float8,
                active boolean, born date, photo bytea);
            INSERT INTO users VALUES (1, '2024-01-31 17:00:00.000001', $${TEXT}$$, 12345678901234567890.0123456789,
                0.30000000000000004, true, '2024-02-29', '\\x6100ff'), (2, now(), '', 0, 'NaN', false, NULL, '');
            INSERT INTO users VALUES (3, now());
            CREATE FUNCTION wipe() RETURNS int AS 'DELETE FROM users; SELECT 1' LANGUAGE sql;
            CREATE SCHEMA "Odd's"; CREATE VIEW "Odd's"."My ""View" AS SELECT 7 AS n""")

    def series(self, count):
        return f"SELECT generate_series(1, {count}) AS id"

    def query_log(self):
        return self.server.log

    def test_arrays_and_schemas(self):
        query = f"SELECT ARRAY[1.5, NULL]::real[] AS a, ARRAY['NULL', '', $${TEXT}$$] AS b, '{{}}'::int[] AS c, ARRAY[true] AS d"
        self.assertEqual(self.query(query), [{"a": [1.5, None], "b": ["NULL", "", TEXT], "c": [], "d": [True]}])
        self.assertIn("not a valid array<int>", self.fails("conn", "preview", "db", "--query=SELECT ARRAY[[1]] AS a"))
        tables = self.json("connector", "tables", "db", "--schema=Odd's")
        self.assertEqual(tables, [{"name": 'My "View', "schema": "Odd's", "type": "view"}])
        self.assertEqual(self.json("connector", "preview", "db", "--schema=Odd's", '--table=My "View'), [{"n": 7}])


class MySQLContract(DatabaseContract):
    scheme, sleep = "mysql", "SELECT sleep(600)"

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(getattr(servers, cls.product)())
        out = cls.server.directory / "out"
        cls.writes = (f"SELECT 1 INTO OUTFILE '{out}'", "SET GLOBAL max_connections = 50")
        password = servers.PASSWORD.replace("\\", "\\\\").replace("'", "''")
        user = f"CREATE USER app IDENTIFIED BY '{password}'; GRANT ALL ON *.* TO app"
        cls.server.sql(f"CREATE DATABASE shop; {user}", "mysql")
        cls.server.sql(f"""
            SET sql_mode = 'STRICT_ALL_TABLES';
            CREATE TABLE users (id bigint, seen timestamp(6), name text, balance decimal(30,10), score double,
                active boolean, born date, photo blob);
            INSERT INTO users VALUES (1, '2024-01-31 17:00:00.000001', x'{TEXT.encode().hex()}',
                12345678901234567890.0123456789, 0.30000000000000004, true, '2024-02-29', x'6100ff'),
                (2, now(), '', 0, 0, false, NULL, ''), (3, now(), NULL, NULL, NULL, NULL, '0000-00-00', NULL);
            DELIMITER //
            CREATE FUNCTION wipe() RETURNS int BEGIN DELETE FROM users; RETURN 1; END //""")

    def query_log(self):
        return self.server.directory / "queries"

    def restart_without_tls(self, *options):
        usual = self.server.command
        self.addCleanup(self.server.restart, usual)
        self.server.restart([word for word in usual if not word.startswith("--ssl")] + [self.no_tls, *options])

    def test_the_password_is_never_sent_in_clear_text(self):
        relay = self.enterContext(servers.relay(self.server.port))
        modes = ["disable", "prefer", "require", "verify-ca", "verify-full"]
        for mode in modes:
            options = ["--ca-file", self.server.ca] if mode.startswith("verify") else []
            self.create(mode.replace("-", "_"), f"mysql://localhost:{relay.server_address[1]}?sslmode={mode}", *options)
        for has_tls in (True, False):
            if not has_tls:
                self.restart_without_tls()
            for mode in modes:
                with self.subTest(mode, has_tls=has_tls):
                    # This empties MySQL's cache of logins, so that it asks for the password.
                    self.server.sql("FLUSH PRIVILEGES")
                    relay.sent.clear()
                    if has_tls or mode in ("disable", "prefer"):
                        self.hops("connector", "test", mode.replace("-", "_"))
                        self.assertEqual(b"app\0" in relay.sent, mode == "disable" or not has_tls)
                    else:
                        self.fails("connector", "test", mode.replace("-", "_"), code=3)
                        self.assertEqual(relay.sent, b"")
                    self.assertNotIn(servers.PASSWORD.encode(), relay.sent)

    def test_a_server_without_tls_is_used_unless_tls_is_required(self):
        self.create("encrypted", self.url + "?useSSL=true")
        self.restart_without_tls()
        self.hops("connector", "test", "db")
        self.assertRegex(self.fails("connector", "test", "encrypted", code=3), "TLS|SSL")

    def test_types_that_only_mysql_has(self):
        cases = [
            ("int unsigned", "4294967295", "bigint", 2**32 - 1),
            ("tinyint unsigned", "255", "smallint", 255),
            ("smallint unsigned", "65535", "int", 65535),
            ("mediumint unsigned", "16777215", "int", 2**24 - 1),
            ("bigint unsigned", "18446744073709551615", "decimal(20,0)", 2**64 - 1),
            ("decimal(38,2)", f"-{'9' * 36}.99", "decimal(38,2)", f"-{'9' * 36}.99"),
            ("decimal(4,2) unsigned", "99.99", "decimal(4,2)", "99.99"),
            ("decimal(65,30)", "1.5", "double", "1.5"),
            ("bit(9)", "257", "bigint", 257),
            ("enum('a', 'b')", "'b'", "string", "b"),
            ("set('a', 'b')", "'a,b'", "string", "a,b"),
            ("time", "'30:00:00'", "string", "30:00:00"),
            ("year", "2024", "int", 2024),
            ("datetime(6)", "'2024-01-31 17:00:00.000001'", "timestamp", "2024-01-31 17:00:00.000001"),
            ("json", """'{"ü": [1, "😀", null]}'""", "string", '{"ü": [1, "😀", null]}'),
            ("varchar(9) CHARACTER SET latin1", "'Größe'", "string", "Größe"),
            ("varchar(9) COLLATE utf8mb4_bin", "'東京😀'", "string", "東京😀"),
            ("varbinary(9)", "x'6100ff'", "binary", "a\\x00\\xFF"),
        ]
        definitions, literals, types, values = map(list, zip(*cases, strict=True))
        columns = ", ".join(f"c{index} {definition}" for index, definition in enumerate(definitions))
        self.server.sql(f"CREATE TABLE größen ({columns}); INSERT INTO größen VALUES ({', '.join(literals)})")
        group = self.json("fg", "create-external", "g", "--connector=db", "--table=shop.größen", "--primary-key=c0")
        self.assertEqual([feature["type"] for feature in group["features"]], types)
        (row,) = json.loads(self.hops("fg", "preview", "g", "--json"), parse_float=str)
        self.assertEqual(list(row.values()), values)


class MariaDB(MySQLContract, HopsTest):
    product, no_tls = "MariaDB", "--skip-ssl"

    def series(self, count):
        return f"SELECT seq AS id FROM seq_1_to_{count}"

    def test_a_login_that_asks_for_clear_text_needs_tls(self):
        self.restart_without_tls("--plugin-load-add=auth_pam_v1", "--pam-use-cleartext-plugin")
        self.server.sql("CREATE USER pam IDENTIFIED VIA pam")
        relay = self.enterContext(servers.relay(self.server.port))
        url = f"mysql://localhost:{relay.server_address[1]}"
        self.hops("connector", "create", "jdbc", "pam", "--url", url, "--user=pam", "--password-file=password")
        self.assertIn("needs TLS", self.fails("connector", "test", "pam", code=4))
        self.assertNotIn(servers.PASSWORD.encode(), relay.sent)


class MySQL(MySQLContract, HopsTest):
    product, no_tls = "MySQL", "--tls-version="

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        rows = ", ".join(f"({number})" for number in range(1000))
        cls.server.sql(f"CREATE TABLE thousand (n int PRIMARY KEY); INSERT INTO thousand VALUES {rows}")

    def series(self, count):
        tables = f"thousand a, thousand b, thousand c WHERE a.n * 1000 + b.n < {count // 1000}"
        return f"SELECT (a.n * 1000 + b.n) * 1000 + c.n AS id FROM {tables}"

    def test_the_default_authentication_works_with_and_without_tls(self):
        self.assertEqual(
            self.server.sql("SELECT plugin FROM user WHERE user = 'app'", "mysql"), "caching_sha2_password"
        )
        self.create("plain", self.url + "?sslmode=disable")
        for name in ("db", "plain"):
            # The first login sends the password, with TLS or RSA. The second is checked against the server's cache.
            self.server.sql("FLUSH PRIVILEGES")
            self.hops("connector", "test", name)
            self.hops("connector", "test", name)


class S3(HopsTest):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(servers.S3())

    def create(self, name, *options, secret=servers.S3.secret_key):
        keys = {"AWS_ACCESS_KEY_ID": servers.S3.access_key, "AWS_SECRET_ACCESS_KEY": secret}
        self.hops("connector", "create", "s3", name, "--endpoint", self.server.endpoint, *options, env=keys)

    def test_objects_are_tables_and_changes_are_seen(self):
        self.server.put("shop/a b&c+ü.csv", b"id,v\n1,old\n")
        self.server.put("shopping/other.csv", b"id\n2\n")
        self.create("lake", "--bucket=lake", "--path=shop")
        self.hops("connector", "test", "lake")
        self.assertEqual([table["name"] for table in self.json("connector", "tables", "lake")], ["a b&c+ü.csv"])
        self.hops("fg", "create-external", "g", "--connector=lake", "--table=a b&c+ü", "--primary-key=id")
        self.assertEqual(self.rows("g"), [{"id": 1, "v": "old"}])
        self.server.put("shop/a b&c+ü.csv", b"id,v\n1,new\n")
        self.assertEqual(self.rows("g"), [{"id": 1, "v": "new"}])
        self.fails("connector", "preview", "lake", "--table=../shopping/other.csv")

    def test_a_preview_downloads_one_part_of_a_long_listing(self):
        self.create("lake", "--bucket=s3://lake/many")
        self.hops("connector", "preview", "lake", "--query=FROM range(2) t(id)", "--output=part.parquet")
        for number in range(1100):
            self.server.put(f"many/events/day={number}/0.parquet", (self.directory / "part.parquet").read_bytes())
        self.assertEqual(len(self.json("connector", "tables", "lake")), 1100)
        self.assertEqual(self.json("connector", "preview", "lake", "--table=events", "--n=1"), [{"id": 0, "day": 0}])
        self.assertEqual(sum(len(files) for _, _, files in os.walk(self.store / "files")), 1)
        total = self.json("connector", "preview", "lake", "--query=SELECT count(*) AS n, max(day) AS last FROM events")
        self.assertEqual(total, [{"n": 2200, "last": 1099}])

    def test_wrong_settings_are_reported(self):
        self.create("wrong", "--bucket=lake", secret="hunter2")
        self.create("anonymous", "--bucket=lake", "--anonymous")
        self.create("missing", "--bucket=nothing")
        self.assertNotIn("hunter2", self.fails("connector", "test", "wrong", code=4))
        self.fails("connector", "test", "anonymous", code=5)
        self.fails("connector", "test", "missing", code=6)
