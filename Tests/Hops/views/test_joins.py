# SPDX-License-Identifier: Apache-2.0
"""Joins agree with pandas on seeded random tables."""

import os

import numpy as np
import pandas as pd
from tables import START, TableTest, random_history, random_hours

SEED = int(os.environ.get("SEED", "1"))


def as_of(left, right, on, by, prefix, ttl=None):
    """Of tied right rows, `merge_asof` takes the last, which is the one that was inserted last."""
    right = right.sort_values("ts", kind="stable").add_prefix(prefix)
    keys = [prefix + name for name in by]
    known = left.dropna(subset=[*on, "ts"]).astype(dict(zip(on, right[keys].dtypes, strict=True)))
    known = known[[*on, "ts"]].sort_values("ts")
    joined = pd.merge_asof(known, right, left_on="ts", right_on=prefix + "ts", left_by=on, right_by=keys, tolerance=ttl)
    return left.join(joined.set_index(known.index)[right.columns.drop(keys)])


class PointInTime(TableTest):
    def test_chained_joins_agree_with_merge_asof(self):
        random = np.random.default_rng(SEED)
        events = random_history(random, 600, 25, 60, "amount").reset_index(names="id")
        events["key"] = events["key"].astype("Int64").mask(random.random(600) < 0.05)
        events["region"] = random.choice(["north", "south", "o'brien"], 600)
        users = random_history(random, 500, 20, 60, "score").assign(shop=random.integers(0, 6, 500))
        shops = random_history(random, 200, 5, 60, "rent").assign(region=random.choice(["north", "o'brien"], 200))
        time = ("--event-time", "ts")
        self.create("events", "id:int,key:int,ts:timestamp,amount:double,region", "id", *time)
        self.create("users", "key:bigint,ts:timestamp,score:double,shop:bigint", "key", *time, "--ttl", "2h")
        self.create("shops", "key:bigint,ts:timestamp,rent:double,region", "key,region", *time)
        self.load("events", events)
        self.load("users", users, commits=3)
        self.load("shops", shops, commits=2)
        expected = as_of(events, users, ["key"], ["key"], "u_", pd.Timedelta("2h"))
        expected = as_of(expected, shops, ["u_shop", "region"], ["key", "region"], "s_")
        ages = expected["ts"] - expected["u_ts"]
        self.assertEqual((ages.min(), ages.max()), (pd.Timedelta(0), pd.Timedelta("2h")))

        # The second join names half of its key. `region` completes it.
        create = ("fv", "create", "--feature-group", "events")
        self.hops(*create, "left", "--join", "users LEFT key u_", "--join", "shops left u_shop=key s_")
        self.assert_same(self.table("fv", "read", "left"), expected)
        self.hops(*create, "inner", "--join", "users INNER key u_", "--join", "shops INNER u_shop=key,region s_")
        self.assert_same(self.table("fv", "read", "inner"), expected.dropna(subset="s_ts"))

        # For few left rows, hops drops unreachable right rows first, and DuckDB has another algorithm.
        self.hops("fv", "create", "users", "--feature-group", "users")
        for count in (30, 400):
            entities = pd.DataFrame({"key": random.integers(0, 22, count), "ts": random_hours(random, count, 8)})
            entities = pd.concat([entities, entities[:5]], ignore_index=True).assign(note="kept")
            entities["ts"] = entities["ts"].mask(entities.index == 7)
            entities["key"] = entities["key"].astype("Int64").mask(entities.index == 8)
            wanted = as_of(entities, users, ["key"], ["key"], "u_", pd.Timedelta("2h")).drop(columns="u_ts")
            actual = self.table("fv", "read", "users", "--entities", self.save(entities))
            self.assert_same(actual, wanted.rename(columns={"u_score": "score", "u_shop": "shop"}))
        split = "--split=train:..2024-01-02,test:2024-01-02.."
        lost = self.fails("td", "compute", "users", 1, "--entities", self.save(entities), split, code=2)
        self.assertIn("`ts` is null in 1 of 405 rows", lost)

    def test_a_few_events_around_1970_find_their_rows(self):
        random = np.random.default_rng(SEED)
        shift = START - pd.Timestamp(0) + pd.Timedelta("20h")
        history = random_history(random, 5000, 400, 40, "value").assign(ts=lambda rows: rows["ts"] - shift)
        events = random_history(random, 90, 400, 40, "amount").assign(ts=lambda rows: rows["ts"] - shift)
        time = ("--event-time", "ts")
        self.create("events", "id:int,key:int,ts:timestamp,amount:double", "id", *time)
        self.load("events", events.reset_index(names="id"))
        for name, ttl in {"recent": ("--ttl", "3h"), "lasting": ()}.items():
            self.create(name, "key:int,ts:timestamp,value:double", "key", *time, *ttl)
            self.load(name, history)
        joins = ("--join", "recent LEFT key r_", "--join", "lasting LEFT key l_")
        self.hops("fv", "create", "v", "--feature-group", "events", *joins)
        expected = as_of(events, history, ["key"], ["key"], "r_", pd.Timedelta("3h"))
        self.assert_same(self.table("fv", "read", "v"), as_of(expected, history, ["key"], ["key"], "l_"))

    def test_the_later_commit_wins_among_rows_that_differ_in_other_keys(self):
        self.create("days", "city,day:date", "city", "--event-time", "day")
        self.create("readings", "sensor:int,city,at:bigint,value:int", "sensor", "--event-time", "at")
        self.insert("days", [{"city": "Oslo", "day": "2024-01-01"}])
        midnight = 1704067200
        self.insert("readings", [{"sensor": 2, "city": "Oslo", "at": midnight, "value": 1}])
        later = [(1, midnight * 1000, 2), (3, midnight * 1000 + 1, 3)]
        self.insert("readings", [{"sensor": s, "city": "Oslo", "at": at, "value": value} for s, at, value in later])
        self.hops("fv", "create", "v", "--feature-group", "days", "--join", "readings LEFT city", "--features", "value")
        self.assertEqual(self.json("fv", "read", "v"), [{"value": 2}])
        self.hops("fg", "compact", "readings")
        self.assertEqual(self.json("fv", "read", "v"), [{"value": 2}])


class PlainJoins(TableTest):
    def test_all_kinds_agree_with_merge(self):
        random = np.random.default_rng(SEED)
        left = pd.DataFrame({"id": range(40), "key": random.integers(0, 20, 40)})
        right = random_history(random, 60, 20, 10, "value").assign(key=lambda rows: rows["key"] + 8)
        self.create("l", "id:int,key:int", "id")
        self.create("r", "key:bigint,ts:timestamp,value:double", "key", "--event-time", "ts")
        self.load("l", left)
        self.load("r", right, commits=2)
        newest = right.sort_values("ts", kind="stable").drop_duplicates("key", keep="last")
        for kind, how in {"INNER": "inner", "LEFT": "left", "RIGHT": "right", "FULL": "outer"}.items():
            with self.subTest(kind):
                self.hops("fv", "create", kind, "--feature-group", "l", "--join", f"r {kind} key")
                expected = left.merge(newest, how, "key").sort_values(["id", "key"])
                self.assert_same(self.table("fv", "read", kind), expected)

    def test_derive_stores_the_join_and_its_lineage(self):
        self.create("users", "id:int,name", "id")
        self.create("orders", "number:int,user:int,total:double", "number")
        self.insert("users", [{"id": 1, "name": "Ada"}, {"id": 2, "name": "Bo"}])
        self.insert("orders", [{"number": 7, "user": 1, "total": 5}, {"number": 8, "user": 1, "total": 6}])
        derive = ("fg", "derive", "sales", "--base", "users:1", "--join")
        error = self.fails(*derive, "orders LEFT id=user", "--primary-key", "number", code=2)
        self.assertIn("primary key must not be null", error)
        self.fails("fg", "info", "sales", code=6)

        options = ("--primary-key", "number", "--features", "name,total", "--online")
        group = self.json(*derive, "orders INNER id=user", *options)
        self.assertEqual([parent["name"] for parent in group["parents"]], ["users", "orders"])
        self.assertIn("orders", group["description"])
        rows = [{"name": "Ada", "total": 5, "number": 7}, {"name": "Ada", "total": 6, "number": 8}]
        self.assertEqual(self.rows("sales"), rows)
        self.fails(*derive, "orders INNER id=user", code=7)
        self.assertIn("sales", self.fails("fg", "delete", "orders", code=7))

        self.assertIn("has 2 rows, but only 1", self.fails(*derive, "orders INNER id=user", "--version", 2))

    def test_a_derived_group_inherits_the_event_time_and_reports_newer_parents(self):
        self.create("a", "id:int,ts:date", "id", "--event-time=ts")
        self.create("b", "id:int,x:int", "id")
        self.assertEqual(self.json("fg", "derive", "d", "--base=a", "--join=b LEFT id", "--ttl=90d")["eventTime"], "ts")
        self.assertIn("TTL: 90d", self.hops("fg", "info", "d"))
        self.hops("fv", "create", "v", "--feature-group=d")
        self.assertIn("only 1 of 2 rows", self.insert("a", [{"id": 1, "ts": "2024-01-01"}] * 2)["warnings"][0])
        self.assertIn("hops fg materialize d", self.json("td", "create", "v", 1)["warnings"][0])
        self.hops("fg", "materialize", "d")
        self.assertNotIn("warnings", self.json("td", "create", "v", 1))

    def test_bad_joins_are_rejected(self):
        self.create("a", "id:int,ts:timestamp,x:double", "id", "--event-time", "ts")
        self.create("b", "id:int,at:timestamp,x:double,code", "id", "--event-time", "at")
        for join, message in {
            "b LEFT id": "have a feature `x`",
            "b RIGHT id b_": "point-in-time",
            "b FULL id b_": "point-in-time",
            "b LEFT id=code b_": "cannot join",
            "b LEFT nope b_": "`nope`",
            "b LEFT id=nope b_": "`nope`",
            "b LEFT id,id b_": "twice",
            "b LEFT id, b_": "`b_`",
            "b CROSS id": "invalid join",
            "b": "invalid join",
            "b:2 LEFT id": "not found",
            'b LEFT id";--': "invalid",
            f"b LEFT id {'p' * 62}": "63",
        }.items():
            with self.subTest(join):
                self.assertIn(message, self.fails("fv", "create", "v", "--feature-group", "a", "--join", join))
        self.assertEqual(self.json("fv", "list"), [])
