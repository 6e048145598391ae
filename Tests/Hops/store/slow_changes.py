# SPDX-License-Identifier: Apache-2.0
"""Wider types, new TTLs and filled features keep all stored values."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import sqlite3
import struct
from pathlib import Path

from support import HopsTest, wait_until

from store.changes import ChangeTest

(TENTH,) = struct.unpack("f", struct.pack("f", 0.1))
FILE = """
groups:
  - {name: h, primary_key: id, event_time: at, features: {id: int, at: timestamp, n: int}, online: true, ttl: 1d}
views:
  - {name: w, feature_group: h, windows: [h id 1d max:n], transformations: [impute_mean:n]}
"""


class Widening(ChangeTest):
    def test_old_and_new_files_are_read_together(self):
        self.insert("g", [self.row(4), self.row(5)])
        self.hops("fg", "compact", "g")
        self.hops("fg", "delete-rows", "g", "--entry=id=4", "--yes")
        first = self.insert("g", self.row(6))["commit"]
        self.hops("fg", "update", "g", "--widen=id:bigint,n:double,x:double,price:decimal(30,3),tags:array<bigint>")
        wide = self.row(2**40, n=0.5, x=0.1, price=12345.678, tags=[2**40])
        self.insert("g", [wide, self.row(2**41)])
        self.hops("fg", "delete-rows", "g", f"--entry=id={2**41}", "--yes")
        expected = [self.row(key, x=TENTH) for key in (1, 2, 5, 6)]
        self.assertEqual(self.rows("g", "--commit", first), expected)
        for step in (["materialize-online"], ["delete-rows", "--entry=id=4", "--erase", "--yes"], ["compact"]):
            self.assertEqual(self.rows("g"), [*expected, wide])
            served = self.json("fv", "get", "v", "--entry=id=1", f"--entry=id={2**40}")
            windows = [[row[name] for name in ("x", "g_max_n_1d", "g_sum_x_1d", "g_last_price_1d")] for row in served]
            self.assertEqual(windows, [[TENTH, 7, TENTH, 1.5], [0.1, 0.5, 0.1, 12345.678]])
            self.assertEqual(self.json("fv", "verify", "v")["differences"], [])
            self.hops("fg", step[0], "g", *step[1:])
        self.assertEqual(self.rows("g"), [*expected, wide])

    def test_a_change_that_could_alter_values_is_rejected_whole(self):
        self.hops("fv", "create", "coded", "--feature-group=g", "--transform=label_encoder:n")
        self.hops("fv", "create", "joined", "--feature-group=g", "--window=g price 1d count")
        self.hops("fg", "derive", "d", "--base=g", "--join=g LEFT id o_", "--features=id,at,o_x")
        before = self.json("fg", "info", "g"), self.json("fv", "list")
        for change, cause in [
            ("n:smallint", "not a wider type"),
            ("n:float", "not a wider type"),
            ("n:string", "not a wider type"),
            ("price:decimal(4,2)", "not a wider type"),
            ("id:double", "identifies the rows"),
            ("n:double", "coded:1 takes its values as categories"),
            ("price:decimal(9,2)", "joined:1 joins on it"),
            ("x:double", "derived group d:1"),
        ]:
            with self.subTest(change):
                self.assertIn(cause, self.fails("fg", "update", "g", f"--widen=tags:array<bigint>,{change}", code=7))
        self.assertIn("windows", self.fails("fg", "insert", "g", "--generate=1", "--online-only", code=7))
        self.hops("fv", "delete", "v")
        self.hops("fv", "delete", "joined")
        before = before[0], self.json("fv", "list")
        self.insert("g", self.row(3), "--online-only")
        self.assertIn("materialize", self.fails("fg", "update", "g", "--widen=n:bigint", code=7))
        self.assertEqual((self.json("fg", "info", "g"), self.json("fv", "list")), before)

    def test_apply_widens_and_changes_the_ttl_once(self):
        self.hops("apply", "-f", "-", stdin=FILE)
        self.insert("h", {"id": 1, "at": "2024-01-01", "n": 1})
        self.hops("td", "compute", "w", 1)
        changed = FILE.replace("n: int", "n: bigint").replace("ttl: 1d", "ttl: 36500d")
        self.assertRegex(self.hops("apply", "-f", "-", stdin=changed), "(?s)widen the feature n.*set the TTL")
        self.assertEqual({c["action"] for c in self.json("plan", "-f", "-", stdin=changed)["changes"]}, {"unchanged"})
        self.assertEqual(self.json("fv", "get", "w", "--entry=id=1")["impute_mean_n_"], 1)


class Formats(HopsTest):
    def format(self, command="PRAGMA user_version"):
        with contextlib.closing(sqlite3.connect(self.store / "catalog.sqlite")) as catalog:
            return catalog.execute(command).fetchone()

    def test_only_the_window_functions_that_older_versions_lack_need_format_3(self):
        self.hops("apply", "-f", "-", stdin=FILE)
        self.assertEqual(self.format(), (2,))
        for function in ("last", "stddev", "count_distinct"):
            self.hops("fv", "create", function, "--feature-group=h", f"--window=h id 1d {function}:n")
            self.assertEqual(self.format(), (3,))
            self.format("PRAGMA user_version = 2")
        self.hops("apply", "-f", "-", stdin=FILE.replace("name: w", "name: x").replace("max:n", "last:n"))
        self.assertEqual(self.format(), (3,))

    def test_a_running_server_notices_a_newer_format(self):
        url = self.serve().url
        self.hops("fg", "list", "--host", url)
        self.format("PRAGMA user_version = 99")
        self.assertIn("has format 99", self.fails("fg", "list", "--host", url, code=7))


class NewTTL(ChangeTest):
    def test_a_dataset_keeps_the_ttl_of_its_time(self):
        self.hops("fg", "create", "labels", "--primary-key=id", "--event-time=at", "--features=id:int,at:bigint")
        self.insert("labels", {"id": 1, "at": self.at + 3600})
        self.hops("fv", "create", "w", "--feature-group=labels", "--join=g LEFT id g_")
        for ttl in ("1m", "1d", "2m"):
            shutil.rmtree(Path(self.json("td", "compute", "w", 1)["location"]))
            self.hops("fg", "update", "g", "--ttl", ttl)
        values = [self.json("td", "read", "w", 1, "--td-version", version)[0]["g_n"] for version in (1, 2, 3)]
        self.assertEqual(values, [7, None, 7])
        self.assertIsNone(self.json("fv", "read", "w")[0]["g_n"])
        self.assertIn("between 1 second", self.fails("fg", "update", "g", "--ttl=0", code=2))


class Filling(ChangeTest):
    def fill(self, group, *rows):
        return self.run_hops("fg", "fill", group, stdin=json.dumps(rows))

    def test_a_faulty_fill_changes_nothing(self):
        self.hops("fg", "update", "g", "--add-features=age:int", "--check=age >= 0", "--check=n > 7")
        key, before = {"id": 1, "at": self.at}, self.rows("g")
        for row, cause in [
            ({"id": 1, "age": 3}, "`at`"),
            (key, "no feature to fill"),
            (key | {"agee": 3}, "did you mean `age`"),
            (key | {"age": 1.5}, "`age`"),
            (key | {"age": -1}, "age >= 0"),
            (key | {"id": 9, "age": 3}, "match no row"),
        ]:
            with self.subTest(row):
                self.assertIn(cause, self.fails("fg", "fill", "g", stdin=json.dumps([row]), code=2))
        self.assertEqual(self.rows("g"), before)
        self.assertEqual(self.fill("g", key | {"age": 3}).returncode, 0)
        self.hops("fv", "create", "ages", "--feature-group=g", "--features=n,age")
        self.assertEqual(self.json("fv", "get", "ages", "--entry=id=1"), {"n": 7, "age": 3})
        self.hops("fv", "delete", "v")
        self.insert("g", self.row(1, n=8), "--online-only")
        self.assertIn("materialize", self.fill("g", key | {"age": 4}).stderr)

    def test_a_row_that_moved_to_another_partition_stays_there(self):
        self.hops("fg", "create", "p", "--primary-key=id", "--partition-key=part", "--features=id,part,x:int")
        self.insert("p", [{"id": "a", "part": "z"}, {"id": "b", "part": None}])
        self.insert("p", {"id": "a", "part": "m"})
        self.assertIn("several partitions", self.fill("p", {"id": "a", "x": 1}).stderr)
        self.assertEqual(self.fill("p", {"id": "a", "part": "m", "x": 1}).returncode, 0)
        self.assertEqual(self.fill("p", {"id": "b", "x": 2}).returncode, 0)
        self.assertEqual([row["x"] for row in self.rows("p")], [1, None, 2])


class ConcurrentWrites(ChangeTest):
    def start_insert(self, name, value):
        file = self.write(f"{name}.json", json.dumps({"id": 1, "at": self.at, name: value}))
        return self.start("fg", "insert", "g", "--file", file)

    def test_inserts_of_different_features_keep_each_other(self):
        values = {"n": 8, "x": 0.5, "price": 2, "tags": [3]}
        inserts = [self.start_insert(name, value) for name, value in values.items()]
        self.assertEqual([insert.wait() for insert in inserts], [0] * 4)
        self.assertEqual(self.rows("g")[0], self.row(1, **values))

    def test_an_insert_keeps_a_feature_that_is_added_while_it_runs(self):
        self.insert("g", {"id": 1, "at": self.at, "n": 7})
        lock = os.open(next(self.store.rglob("online-only.lock")), os.O_RDONLY)
        self.addCleanup(os.close, lock)
        fcntl.flock(lock, fcntl.LOCK_EX)
        insert = self.start_insert("x", 0.5)
        waiting = rf"-> FLOCK +\w+ +WRITE +{insert.pid} "
        wait_until(lambda: re.search(waiting, Path("/proc/locks").read_text()), "the insert has read its file")
        self.hops("fg", "update", "g", "--add-features=city", "--widen=n:bigint")
        self.insert("g", self.row(1, city="Oslo", n=2**40))
        fcntl.flock(lock, fcntl.LOCK_UN)
        self.assertEqual(insert.wait(), 0)
        self.assertEqual(self.rows("g")[0], self.row(1, city="Oslo", n=2**40, x=0.5))
