# SPDX-License-Identifier: Apache-2.0
"""Checks on insert, units of event times, files that need an option, and drift."""

import decimal
import json
import random
import resource

import pyarrow as pa
import pyarrow.parquet as pq
from support import HopsTest, through_server


class Quality(HopsTest):
    def create(self, features, *arguments, name="g"):
        self.hops("fg", "create", name, "--primary-key=id", "--features", features, *arguments)

    def test_checks_reject_the_whole_insert_or_warn(self):
        rules = ["x not null", "x between 0 and 0.1", "city in (Oslo, 'St. John''s')", "at <= now"]
        self.create(
            "id:int,x:float,city,at:date,n:int", "--online", "--warn=n>0", *(f"--check={rule}" for rule in rules)
        )
        good = {"id": 1, "x": 0.1, "city": "St. John's", "at": "2024-01-01", "n": 1}
        bad = [{"x": "NaN"}, {"x": 0.11}, {"city": "oslo"}, {"at": "2204-01-01"}]
        for rule, change, options in zip(rules, bad, [[], ["--online-only"], [], []], strict=True):
            message = self.fails(
                "fg", "insert", "g", *options, stdin=json.dumps([good, good | change | {"id": 2}]), code=2
            )
            self.assertIn(f"`{rule}` fails in 1 of 2 rows, first in data row 2 (id=2, ", message)
        self.assertEqual(self.rows("g"), [])
        self.assertNotIn("warnings", self.insert("g", [good, good | {"id": 2, "city": None, "n": None}]))
        self.assertIn("`n>0` fails", self.insert("g", good | {"n": 0})["warnings"][0])
        for rule in [
            "n",
            "n > a",
            "city > a",
            "city in ()",
            "city in (a b)",
            "n between 1",
            "city in 'a",
            "m not null",
        ]:
            self.fails("fg", "update", "g", "--check", rule, code=2)

    def test_an_integer_date_needs_a_unit(self):
        self.create("id:int,day:int,price:int", "--event-time=day", "--online", name="prices")
        self.create("id:int,sold:timestamp", "--event-time=sold")
        self.insert("g", {"id": 1, "sold": "2024-03-01 12:00:00"})
        self.hops("fv", "create", "view", "--feature-group=g", "--join=prices LEFT id")
        prices = "id,day,price\n1,20240101,10\n1,20241231,99\n"
        self.assertIn("--time-unit yyyymmdd", self.fails("fg", "insert", "prices", stdin=prices, code=2))
        self.hops("fg", "insert", "prices", "--time-unit=yyyymmdd", stdin=prices)
        self.assertEqual(self.json("fv", "read", "view")[0]["price"], 10)
        self.assertIn("unit yyyymmdd", self.fails("fg", "insert", "prices", stdin="id,day\n1,20240230\n", code=2))
        self.fails("fg", "insert", "prices", "--time-unit=s", stdin=prices, code=7)

    def test_a_late_unit_corrects_the_online_store(self):
        self.create("id:int,day:int", "--event-time=day", "--online", "--ttl=36500d")
        self.hops("fv", "create", "view", "--feature-group=g")
        self.assertIn("--time-unit", self.fails("fg", "insert", "g", stdin="id,day\n1,19783\n", code=2))
        self.insert("g", {"id": 1, "day": 10**9})
        self.fails("fg", "update", "g", "--time-unit=yyyymmdd", code=2)
        self.hops("fg", "update", "g", "--time-unit=ms")
        self.insert("g", {"id": 1, "day": 2 * 10**9})
        self.assertEqual(self.json("fv", "get", "view", "--entry=id=1")["day"], 2 * 10**9)

    def test_an_insert_warns_about_the_future_and_needs_one_version(self):
        self.create("id:int,at:date", "--event-time=at", "--online")
        self.assertIn("future", self.insert("g", {"id": 1, "at": "2204-03-01"})["warnings"][0])
        self.create("id:int", "--version=2")
        self.assertIn("--version", self.fails("fg", "insert", "g", stdin="id\n1\n", code=2))
        self.assertNotIn("warnings", self.insert("g", {"id": 1}, "--version=2"))

    def test_an_error_names_the_option_that_reads_the_file(self):
        self.create("id:int,at:timestamp")
        time, exact = "2024-03-01 12:00:00.123456", pa.array([1709294400123456789], pa.timestamp("ns"))
        pq.write_table(pa.table({"id": [1], "at": [time], "x": [[1]]}), self.directory / "wide.parquet")
        pq.write_table(pa.table({"id": [1], "at": exact}), self.directory / "exact.parquet")
        pq.write_table(
            pa.table({"id": [1], "at": exact.cast(pa.timestamp("ns", "CET"))}), self.directory / "zone.parquet"
        )
        self.write("wide.csv", f"id,a note,at\n1,x,{time}\n")
        self.write("index.csv", f",id,at\n0,1,{time}\n")
        self.write("wide.json", json.dumps({"x": {"y": ["}"]}, "id": 1, "z": 5, "at": time}))
        self.write("exact.csv", f"id,at\n1,{time}789\n")
        for option, files in [
            ("--ignore-unknown-columns", ["wide.csv", "index.csv", "wide.json", "wide.parquet"]),
            ("--truncate-times", ["exact.csv", "exact.parquet", "zone.parquet"]),
        ]:
            for file in files:
                with self.subTest(file):
                    self.assertIn(option, self.fails("fg", "insert", "g", "--file", file, code=2))
                    self.hops("fg", "insert", "g", "--file", file, option)
                    self.assertEqual(self.rows("g"), [{"id": 1, "at": time}])

    def test_parquet_maps_become_json_and_an_unknown_encoding_is_explained(self):
        folder, kind = self.offered_folder(), pa.map_(pa.string(), pa.int32())
        maps = {"m": pa.array([[("a", 3)]], kind), "l": pa.array([[[("b", 4)]]], pa.list_(kind))}
        pq.write_table(pa.table({"id": [1], **maps}), folder / "maps.parquet")
        split = {"use_dictionary": False, "column_encoding": {"x": "BYTE_STREAM_SPLIT"}}
        pq.write_table(pa.table({"id": [1], "x": [decimal.Decimal("1.25")]}), folder / "split.parquet", **split)
        self.hops("connector", "create", "file", "files", "--path", folder)
        self.hops("fg", "create-external", "maps", "--connector=files", "--table=maps.parquet", "--primary-key=id")
        self.assertEqual(self.rows("maps"), [{"id": 1, "m": '{"a":3}', "l": '[{"b":4}]'}])
        self.create("id:int,x:decimal(3,2)")
        message = self.fails("fg", "insert", "g", "--file", folder / "split.parquet", code=2)
        self.assertRegex(message, "split.parquet`, column `x`: .*\nhint: ")
        self.assertRegex(
            self.fails("connector", "preview", "files", "--table=split.parquet"), "split.parquet.*\nhint: "
        )

    def test_the_time_for_statistics_is_linear_in_the_columns(self):
        seconds = []
        for width in (25, 200):
            self.create("id:int," + ",".join(f"c{n}:double" for n in range(width)), name=f"g{width}")
            self.hops("fg", "insert", f"g{width}", "--generate=100")
            start = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
            self.assertEqual(len(self.json("fg", "stats", f"g{width}")["featureDescriptiveStatistics"]), width + 1)
            seconds.append(sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - start)
        self.assertLess(seconds[1], 12 * seconds[0])

    @through_server
    def test_drift_compares_new_rows_with_the_training_dataset(self):
        generator = random.Random(3)

        def insert(day, shift=0, cities="ab", missing=0):
            rows = [
                {"id": n, "at": f"2024-01-0{day}", "x": generator.gauss(shift, 1), "city": generator.choice(cities)}
                | {"y": None if generator.random() < missing else 7, "same": generator.random(), "mail": f"{day}{n}"}
                for n in range(400)
            ]
            self.insert("g", rows)

        self.create("id:int,at:date,x:double,city,y:int,same:float,mail", "--event-time=at")
        self.hops("fv", "create", "view", "--feature-group=g")
        insert(1)
        self.fails("fv", "drift", "view", code=6)
        self.hops("td", "compute", "view", 1)
        self.assertIn("0 of 5 features drifted", self.hops("fv", "drift", "view"))
        insert(2)
        self.assertEqual(self.json("fv", "drift", "view")["currentRows"], 400)
        insert(3, shift=1, cities="abc", missing=0.3)
        result = self.run_hops("fv", "drift", "view", "--start-time=2024-01-03", "--json")
        drifted = [feature["name"] for feature in json.loads(result.stdout)["features"] if feature["drifted"]]
        self.assertEqual((result.returncode, drifted), (8, ["x", "city", "y"]))
        self.hops("fv", "drift", "view", "--threshold=9")
        for day, code in [(2, 0), (3, 8)]:
            log = self.write("log.csv", "id,at\n" + "".join(f"{n},2024-01-0{day}\n" for n in range(400)))
            self.assertEqual(self.run_hops("fv", "drift", "view", "--entities", log).returncode, code)
        self.assertIn("no rows", self.fails("fv", "drift", "view", "--since=1d", code=6))
