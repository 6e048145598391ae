# SPDX-License-Identifier: Apache-2.0
"""Spark gives the same rows as DuckDB. Each Spark command takes about half a minute, so each covers many cases."""

import datetime
import json
import random
import socket

from cluster import ClusterTest
from support import CACHE, HopsTest

PYTHON = str(CACHE / "hops-spark-tools/bin/python3")
START = datetime.datetime(2024, 3, 31, tzinfo=datetime.UTC)
ALL_TYPES = {
    "tiny:tinyint": [-128, 7],
    "single:float": [0.1, "NaN"],
    "money:decimal(38,10)": ["1234567890123456789012345678.0123456789", "-0.5"],
    "flag:boolean": [True, False],
    "text:string": ["it's `x` ${y}", "\U0001f600\n"],
    "bytes:binary": ["a\\x00\\xFF"],
    "born:date": ["1500-02-28", "2024-02-29"],
    "seen:timestamp": ["1500-01-01 00:00:00.000001", "2024-03-31 02:30:00"],
    "vector:array<float>": [[0.1, None], []],
    "pair:struct<a:int,b:array<string>>": [{"a": 1, "b": ["x"]}, {"a": None, "b": None}],
}
JOINS = [
    "clicks LEFT user c_",
    "visits INNER user v_",
    "profiles LEFT user p_",
    "rates LEFT region r_",
    "empty LEFT user e_",
]


class SparkTables(HopsTest):
    through_server = False

    def create_tables(self):
        """Seeded tables with upserts, ties, null keys, and rows that are exactly as old as the TTL."""
        generator = random.Random(38)

        def time():
            return START + datetime.timedelta(hours=generator.randrange(48), seconds=generator.choice([0, 0, 1]))

        def text_time():
            return f"{time():%F %T}"

        def user():
            return generator.randrange(20)

        def one_of(*values):
            return lambda: generator.choice(values)

        def group(name, columns, options, counts):
            self.hops("fg", "create", name, "--features", ",".join(columns), "--primary-key", *options.split())
            for index, count in enumerate(counts):
                rows = [{key.partition(":")[0]: make() for key, make in columns.items()} for _ in range(count)]
                self.insert(name, rows)
                if index == 1:
                    self.hops("fg", "compact", name)

        value, region = generator.random, one_of("north", "south", "North", "\u00e9")
        orders = {"id:int": one_of(*range(400)), "user:int": one_of(None, *range(23)), "at:timestamp": text_time}
        group("orders", orders | {"region": region, "amount:double": value}, "id --event-time at", [300, 50])
        clicks = {"user:bigint": user, "device": one_of("a", "B", "\u00e9"), "at:timestamp": text_time}
        group("clicks", clicks | {"x:double": value}, "user,device --event-time at --ttl 2h", [400, 300, 200, 100])
        visits = {"user:int": user, "at:bigint": lambda: int(time().timestamp()) * generator.choice([1, 1000, 10**9])}
        group("visits", visits | {"y:double": one_of(None, 1, 2, 3)}, "user --event-time at --ttl 20h", [300])
        types = {column: one_of(None, *values) for column, values in ALL_TYPES.items()}
        group("profiles", {"user:int": one_of(*range(5, 30))} | types, "user", [30, 5, 5])
        rates = {"region": region, "day:date": one_of("2024-03-30", "2024-04-01", "2024-04-02"), "z:double": value}
        group("rates", rates, "region --event-time day", [8])
        group("empty", {"user:int": None, "at:timestamp": None, "w:struct<a:date>": None}, "user --event-time at", [])
        joins = [f"--join={join}" for join in JOINS]
        self.hops("fv", "create", "v", "--feature-group", "orders", *joins, "--transform", "standard_scaler:c_x")

    def assert_same_dataset(self, **options):
        splits = []
        for engine in ("duckdb", "spark"):
            arguments = ["--split", "train:0.7,test:0.3", "--seed", 1, "--filter", "amount > 0.05", "--engine", engine]
            version = self.json("td", "compute", "v", 1, *arguments, timeout=1200, **options)["version"]
            read = ["td", "read", "v", 1, "--td-version", version, "--split"]
            splits.append([self.json(*read, name) for name in ("train", "test")])
        self.assertEqual(*splits)
        matches = [row["c_at"] is not None for row in splits[0][0]]
        self.assertTrue(len(matches) > 100 and any(matches) and not all(matches))


class LocalSparkTest(SparkTables):
    def setUp(self):
        super().setUp()
        self.env |= {"HOPS_PYTHON": PYTHON, "HOPS_SPARK_MASTER": "local[2]", "TZ": "Europe/Berlin"}
        self.create_tables()

    def test_a_training_dataset_and_a_read_of_entities(self):
        self.assert_same_dataset()
        times = [f"{START + datetime.timedelta(hours=hours):%F %T}" for hours in (30, 30, 47)]
        entities = [{"id": number, "at": time, "note": "kept"} for number in range(200) for time in times]
        read = ["fv", "read", "v", "--entities", self.write("entities.json", json.dumps(entities))]
        rows = self.json(*read)
        self.assertGreater(len(rows), 100)
        self.assertEqual(self.json(*read, "--engine", "spark", timeout=1200), rows)
        self.assertEqual(list((self.store / "scratch").iterdir()), [])

    def test_a_derived_group_with_plain_joins(self):
        self.hops("fg", "create", "users", "--primary-key", "user", "--features", "user:smallint,name")
        self.insert("users", [{"user": number, "name": f"n{number}"} for number in (-1, 3, 7, 40)])
        joins = ["--join=profiles FULL user p_", "--join=visits LEFT user v_", "--join=clicks LEFT user c_"]
        joins += ["--join=orders RIGHT user o_"]
        for engine in ("duckdb", "spark"):
            arguments = ["--base", "users", *joins, "--primary-key", "o_id", "--engine", engine]
            self.hops("fg", "derive", f"by_{engine}", *arguments, timeout=1200)
        self.assertGreater(len(self.rows("by_duckdb")), 100)
        self.assertEqual(self.rows("by_spark"), self.rows("by_duckdb"))

    def test_errors_name_what_is_missing(self):
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        for env, message in [
            ({"HOPS_SPARK_MASTER": "yarn"}, "invalid Spark master"),
            ({"HOPS_SPARK_MASTER": f"spark://127.0.0.1:{closed.getsockname()[1]}"}, "cannot connect to the master"),
            ({"HOPS_PYTHON": "python3"}, "pip install pyspark"),
            ({"JAVA_HOME": str(self.directory)}, "cannot find Java"),
        ]:
            self.assertIn(message, self.fails("td", "compute", "v", 1, "--engine", "spark", env=env))
        self.assertEqual(self.json("td", "list", "v", 1), [])


class SparkAppTest(SparkTables, ClusterTest):
    nodes = 3

    def test_workers_on_other_nodes_join_for_a_local_store_and_for_a_store_on_the_cluster(self):
        self.hops("spark", "setup", "--python", PYTHON, "--workers", 2, "--cores", 1, "--memory", "768m", timeout=1800)
        tasks = [task for task in self.hivemind_json("ps")["items"] if task["service"] == "worker"]
        self.assertEqual(len({task["node"] for task in tasks}), 2)
        self.create_tables()
        self.assert_same_dataset()
        self.assertEqual(self.hivemind("logs", "spark", "--tail", 5000).count("Asked to launch executor"), 2)

        self.setup_store("--no-python")
        self.create_tables()
        self.assert_same_dataset()
        self.hops("spark", "delete")
        self.assertIn("hops spark setup", self.fails("td", "compute", "v", 1, "--engine", "spark"))
