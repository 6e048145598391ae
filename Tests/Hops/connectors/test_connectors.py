# SPDX-License-Identifier: Apache-2.0
"""The file connector, external feature groups, and the errors of connectors that need no real server."""

import json
import socket

from support import HopsTest, through_server

SALES = "id,at,zip,amount\n1,2024-01-01T10:00:00Z,007,1.50\n2,2024-01-02 10:00:00,0150,2.25\n3,2024-01-03,9,3\n"


class Files(HopsTest):
    def setUp(self):
        super().setUp()
        (self.directory / "data").mkdir()
        self.write("data/sales.csv", SALES)
        (self.directory / "offered").mkdir()
        (self.directory / "offered/default").symlink_to("../data")
        path = "." if self.is_remote else "data"
        self.hops("conn", "create", "file", "my-data", "--path", path, "--description", "Exports")

    def external(self, name, *options):
        return self.json("fg", "create-external", name, "--connector=my-data", "--primary-key=id", *options)

    def preview(self, *options):
        return self.json("connector", "preview", "my-data", *options)

    @through_server
    def test_files_and_folders_are_tables(self):
        for zip_code in ("007", "9"):
            (self.directory / f"data/parts/zip={zip_code}").mkdir(parents=True)
            self.write(f"data/parts/zip={zip_code}/p[0].json", '{"n": [1.5]}')
        self.write("data/parts/_SUCCESS.json", "")
        self.preview("--table=sales.csv", "--output=data/copy.parquet")
        self.assertRegex(self.hops("connector", "list"), r"NAME +TYPE +DESCRIPTION\n.*\nmy-data +FILE +Exports")
        self.assertEqual(self.json("connector", "test", "my-data")["status"], "ok")
        self.assertEqual(self.json("connector", "databases", "my-data"), [{"name": "parts"}])
        self.assertEqual(len(self.json("connector", "tables", "my-data")), 4)
        self.assertEqual(self.preview("--table=parts"), [{"n": [1.5], "zip": "007"}, {"n": [1.5], "zip": "9"}])
        query = "WITH big AS (FROM 'c*.parquet' WHERE amount > 2) SELECT id, n FROM big JOIN parts USING (zip);"
        self.assertEqual(self.preview("--query", query), [{"id": 3, "n": [1.5]}])
        self.assertIn("sales.csv", self.fails("connector", "preview", "my-data", "--table=sale.csv", code=6))
        self.fails("connector", "preview", "my-data", code=2)
        self.write("data/cut.parquet", (self.directory / "data/copy.parquet").read_bytes()[:-1])
        self.assertIn("cut.parquet", self.fails("connector", "preview", "my-data", "--table=**.parquet", code=2))

    def test_an_external_group_follows_its_source(self):
        group = self.external("sales", "--table=sales", "--event-time=at")
        self.assertEqual([f["type"] for f in group["features"]], ["bigint", "timestamp", "string", "double"])
        self.write("data/sales.csv", SALES + "3,2024-01-03,9,4\n")
        self.assertEqual(
            [(r["zip"], r["amount"]) for r in self.rows("sales")], [("007", 1.5), ("0150", 2.25), ("9", 4)]
        )
        statistics = self.json("fg", "stats", "sales", "--features=amount")["featureDescriptiveStatistics"]
        self.assertEqual(statistics[0]["max"], 4)
        self.hops("fg", "create", "visits", "--primary-key=id", "--event-time=t", "--features=id:bigint,t:timestamp")
        self.insert("visits", [{"id": 1, "t": "2024-01-02"}, {"id": 2, "t": "2024-01-02"}])
        self.hops("fv", "create", "view", "--feature-group=visits", "--join=sales LEFT id")
        self.assertEqual({row["id"]: row["amount"] for row in self.json("fv", "read", "view")}, {1: 1.5, 2: None})
        self.assertEqual(self.json("fg", "materialize", "sales")["rows"], 3)
        self.write("data/sales.csv", SALES + "4,2024-01-03,9,many\n")
        self.assertRegex(self.fails("fg", "materialize", "sales", code=2), "amount.*many")
        self.assertEqual(len(self.json("fg", "commits", "sales")), 1)
        self.assertIn("sales", self.fails("connector", "delete", "my-data", code=7))

    def test_a_training_dataset_keeps_its_copy_of_the_source(self):
        self.external("sales", "--table=sales", "--event-time=at")
        self.hops("fv", "create", "v", "--feature-group=sales", "--transform=min_max_scaler:amount")
        self.hops("td", "create", "v", 1, "--split=train:..2024-01-03,test:2024-01-03..")
        self.write("data/sales.csv", SALES + "4,2024-01-01,9,100\n")
        self.hops("td", "compute", "v", 1, "--td-version=1")
        self.assertEqual([row["min_max_scaler_amount_"] for row in self.json("td", "read", "v", 1)], [0, 1, 2])

    def test_a_query_keeps_text_and_options_settle_ambiguous_files(self):
        self.write("data/codes.csv", "id;code;day;price\n1;1,10;01/02/2024;1.234\n")
        options = ("--features=id:int,code:string,day:date,price:double", "--decimal=,", "--date-format=%d/%m/%Y")
        for name, source in {"a": "--table=codes", "b": "--query=SELECT * FROM codes"}.items():
            self.external(name, source, *options)
            self.assertEqual(self.rows(name), [{"id": 1, "code": "1,10", "day": "2024-02-01", "price": 1234}])

    def test_a_wrong_definition_creates_nothing(self):
        create = ["fg", "create-external", "g", "--connector=my-data", "--primary-key=id"]
        self.assertIn("amount", self.fails(*create, "--table=sales", "--features=id:int,amout:double", code=2))
        self.assertIn("1.5", self.fails(*create, "--query=FROM sales", "--features=id:int,amount:int", code=2))
        self.assertIn("null", self.fails(*create, "--query=SELECT NULL::INT AS id", code=2))
        self.assertIn("cannot be a feature", self.fails(*create, "--query=SELECT 1 AS id, 1 + 1", code=2))
        self.assertEqual(self.json("fg", "list"), [])

    @through_server
    def test_a_query_reads_only_the_files_of_its_connector(self):
        other = self.write("other.csv", "word\nprivate\n")
        for query in [
            f"FROM read_csv('{other}')",
            f"FROM '{other}'",
            "FROM '../other.csv'",
            f"FROM glob('{self.store}/*')",
            f"COPY (SELECT 1) TO '{other}'",
            "SELECT 1; SELECT 2",
        ]:
            self.assertNotIn("private", self.fails("connector", "preview", "my-data", "--query", query))
        self.assertEqual(other.read_text(), "word\nprivate\n")


class FilesOnAServer(HopsTest):
    def test_a_project_reads_only_its_own_files(self):
        for project in ("one", "one-more"):
            (self.directory / "offered" / project).mkdir(parents=True)
            self.write(f"offered/{project}/t.csv", f"owner\n{project}\n")
        (self.directory / "offered/one/link").symlink_to(self.directory / "offered/one-more")
        self.env |= {"HOPS_PROJECT": "one", "HOPS_FILE_ROOT": str(self.directory / "offered")}
        # A connector that was created without the server must not open more files either.
        self.hops("connector", "create", "file", "local", "--path=offered")
        host = ["--host", self.serve().url]
        self.fails("connector", "tables", "local", *host, code=5)
        for path in ["..", "../one-more", "link", self.store, "absent"]:
            self.fails("connector", "create", "file", "x", "--path", path, *host, code=5)
        self.hops("connector", "create", "file", "own", "--path=.", *host)
        self.assertEqual(self.json("connector", "preview", "own", "--table=**", *host), [{"owner": "one"}])
        self.fails("connector", "preview", "own", "--table=link/t.csv", *host, code=6)

    def test_a_server_offers_no_files_by_default_and_never_the_store(self):
        create = ["connector", "create", "file", "x", "--path=.", "--project=store", "--host"]
        self.assertIn("HOPS_FILE_ROOT", self.fails(*create, self.serve().url, code=5))
        self.env["HOPS_FILE_ROOT"] = str(self.directory)
        self.assertIn("overlaps", self.fails(*create, self.serve().url, code=5))


class Settings(HopsTest):
    @through_server
    def test_credentials_are_stored_apart_and_never_shown(self):
        url = "jdbc:postgresql://127.0.0.1:1/shop"
        s3 = ["--bucket=b", "--endpoint=http://127.0.0.1:1", "--access-key=hunter2id"]
        shown = self.hops("connector", "create", "jdbc", "a", f"--connection-string={url}?password=hunter2", "--json")
        self.hops("connector", "create", "jdbc", "b", "--url", url, "--arguments=user=u,password=hunter2")
        self.hops("connector", "create", "mysql", "c", "--url=mysql://u:hunter2@127.0.0.1:1")
        self.hops("connector", "create", "postgres", "d", "--hostname=127.0.0.1", env={"PGPASSWORD": "hunter2"})
        self.hops("connector", "create", "s3", "e", *s3, "--secret-key-file=-", stdin="hunter2\n")
        self.hops("connector", "update", "b", "--password-env=NEW", env={"NEW": "hunter22"})
        shown += json.dumps(self.json("connector", "list")) + self.hops("connector", "info", "c")
        for bad in [f"{url}?password=x&hunter2", "mysql://u:hunter2", "jdbc:oracle:thin:u/hunter2", f"{url}?sslkey=/k"]:
            shown += self.fails("connector", "create", "jdbc", "x", "--url", bad, code=2)
        shown += self.fails("connector", "create", "jdbc", "a", "--url", url, "--password=hunter2", code=7)
        self.assertNotIn("hunter2", shown)

        def holders():
            return [path for path in self.store.rglob("*") if path.is_file() and b"hunter2" in path.read_bytes()]

        self.assertEqual([(p.parent.name, p.stat().st_mode & 0o777) for p in holders()], [("credentials", 0o600)] * 5)
        for name in "abcde":
            self.hops("connector", "delete", name)
        self.assertEqual(holders(), [])

    def test_a_store_leaves_other_files_in_its_directory_alone(self):
        (self.store / "credentials").mkdir(parents=True, exist_ok=True)
        mine = self.write("store/credentials/mine.txt", "kept")
        self.hops("connector", "create", "postgres", "d", "--hostname=127.0.0.1")
        self.assertEqual(mine.read_text(), "kept")

    def test_unsupported_products_are_named(self):
        self.assertIn("Snowflake", self.fails("connector", "create", "snowflake", "s", "--url", "x", code=2))
        self.assertIn("BigQuery", self.fails("connector", "create", "bigquery", "b", "--dataset=x", code=2))
        self.assertIn("Snowflake", self.fails("connector", "create", "jdbc", "s", "--url=jdbc:snowflake://x", code=2))

    def test_a_server_that_does_not_answer_is_an_error(self):
        port = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        self.hops("connector", "create", "s3", "s3", "--bucket=b", f"--endpoint=http://127.0.0.1:{port}")
        for kind in ("postgres", "mysql"):
            self.hops("connector", "create", kind, kind, "--hostname=127.0.0.1", "--port", port)
        self.env["HOPS_CONNECTOR_TIMEOUT"] = "1s"
        for name in ("s3", "postgres", "mysql"):
            self.assertIn(f"127.0.0.1:{port}", self.fails("connector", "test", name))
