# SPDX-License-Identifier: Apache-2.0
"""`hops metastore` against a real Hive metastore, whose tables Spark creates."""

from data_servers import Metastore
from stand_in import ServiceTest

TABLES = f"""
CREATE DATABASE empty;
CREATE DATABASE shop;
USE shop;
CREATE TABLE orders (id bigint COMMENT 'Größe, 東京', price decimal(10,2), items array<struct<sku:string,n:int>>)
    PARTITIONED BY (day date) STORED AS PARQUET;
CREATE TABLE users (id bigint, name string, country string) USING parquet PARTITIONED BY (country);
CREATE TABLE clicks (id bigint COMMENT 'Größe', url string, day date) USING csv PARTITIONED BY (day);
CREATE TABLE events (a array<struct<b:tinyint,c:decimal(10,2)>>, m map<smallint,int>) USING json;
CREATE TABLE wide ({", ".join(f"c{index} int" for index in range(200))}) USING csv;
CREATE VIEW prices AS SELECT id, price FROM orders
"""


class MetastoreTest(ServiceTest):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Metastore())
        cls.launcher = cls.server.launcher
        cls.server.spark_sql(TABLES)

    def setUp(self):
        super().setUp()
        self.env["HOPS_METASTORE_URL"] = self.server.url

    def columns(self, table):
        return [(column["name"], column["type"]) for column in self.json("metastore", "describe", "shop", table)]

    def test_databases_and_tables_are_listed(self):
        self.assertEqual(self.json("metastore", "databases"), ["default", "empty", "shop"])
        names = ["clicks", "events", "orders", "prices", "users", "wide"]
        self.assertEqual(self.json("metastore", "tables", "shop"), names)
        self.assertEqual(self.json("metastore", "tables", "empty"), [])

    def test_a_hive_table_has_its_comments_and_partition_columns(self):
        types = ["bigint", "decimal(10,2)", "array<struct<sku:string,n:int>>", "date"]
        self.assertEqual(self.columns("orders"), list(zip(["id", "price", "items", "day"], types, strict=True)))
        self.assertRegex(self.hops("metastore", "describe", "SHOP", "Orders"), "id +bigint +Größe, 東京")

    def test_a_view_has_the_columns_of_its_query(self):
        self.assertEqual(self.columns("prices"), [("id", "bigint"), ("price", "decimal(10,2)")])

    def test_tables_in_sparks_formats_have_their_real_columns(self):
        self.assertEqual(self.columns("users"), [("id", "bigint"), ("name", "string"), ("country", "string")])
        # For a format that Hive cannot read, Spark stores a placeholder, and keeps the columns in a table property.
        self.assertEqual(self.columns("clicks"), [("id", "bigint"), ("url", "string"), ("day", "date")])
        self.assertRegex(self.hops("metastore", "describe", "shop", "clicks"), "id +bigint +Größe")
        nested = [("a", "array<struct<b:tinyint,c:decimal(10,2)>>"), ("m", "map<smallint,int>")]
        self.assertEqual(self.columns("events"), nested)
        # This schema is stored in several parts.
        self.assertEqual(self.columns("wide"), [(f"c{index}", "int") for index in range(200)])

    def test_missing_databases_and_tables_are_not_found(self):
        self.assertIn("`absent`", self.fails("metastore", "tables", "absent", code=6))
        self.assertIn("`shop.absent`", self.fails("metastore", "describe", "shop", "absent", code=6))
        self.fails("metastore", "describe", "absent", "orders", code=6)
