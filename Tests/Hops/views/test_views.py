# SPDX-License-Identifier: Apache-2.0
"""Feature views, and the agreement of their online and offline reads."""

import os

import numpy as np
import pandas as pd
from support import through_server
from tables import START, TableTest, random_history

SEED = int(os.environ.get("SEED", "1"))


class Views(TableTest):
    def test_online_equals_offline(self):
        random = np.random.default_rng(SEED)
        now = pd.Timestamp.now("UTC").tz_localize(None).floor("s")

        def history(count, keys, value):
            """The rows are 1, 3, ... 11 days old, so none is near the TTL of 4 days."""
            rows = random_history(random, count, keys, 6, value)
            return rows.assign(ts=(now - (rows["ts"] - START) * 48 - pd.Timedelta("1D")).dt.as_unit("us"))

        users = history(120, 30, "score").assign(shop=random.integers(0, 12, 120), part=random.integers(0, 3, 120))
        time = ("--event-time", "ts", "--ttl", "4d", "--online")
        self.create(
            "users", "key:int,ts:timestamp,score:float,shop:int,part:int", "key", *time, "--partition-key", "part"
        )
        self.create("shops", "key:bigint,ts:timestamp,rent:double", "key", *time)
        self.create("names", "key:int,name,price:decimal(6,2),tags:array<int>", "key", "--online")
        self.load("users", users, commits=2)
        self.load("shops", history(25, 10, "rent"), commits=2)
        self.insert("names", [{"key": key, "name": f"n{key}", "price": "0.50", "tags": [key]} for key in range(25)])
        entries = [word for key in range(33) for word in ("--entry", f"key={key}")]
        entities = self.save(pd.DataFrame({"key": range(33), "event_timestamp": now}))
        for kind in ("LEFT", "INNER"):
            joins = ("--join", f"shops {kind} shop=key s_", "--join", "names LEFT key")
            scale = ("--transform", "min_max_scaler:s_rent") if kind == "LEFT" else ()
            self.hops("fv", "create", kind, "--feature-group", "users", *joins, *scale)
            if scale:
                self.hops("td", "compute", kind, 1, "--entities", entities)
            online = self.json("fv", "get", kind, *entries)
            offline = {row["key"]: row for row in self.json("fv", "read", kind, "--entities", entities)}
            self.assertEqual(len(offline) == 33, kind == "LEFT")
            self.assertTrue(3 < sum(row["s_ts"] is not None for row in online) < 30)
            for key, row in enumerate(online):
                expected = offline.get(key, dict.fromkeys(row) | {"key": key})
                expected.pop("event_timestamp", None)
                self.assertEqual(row, expected, kind)

    @through_server
    def test_keys_of_several_columns_and_labels(self):
        self.create("visits", "city,day:date,bought:boolean", "city,day")
        self.create("weather", "city,day:date,rain:double", "city,day", "--online")
        key = {"city": "Washington, D.C.", "day": "2024-02-29"}
        self.insert("visits", [key | {"bought": True}])
        self.insert("weather", [key | {"rain": 1.5}])
        create = ("fv", "create", "v", "--feature-group", "visits", "--join", "weather LEFT city")
        self.assertEqual(self.json(*create, "--labels", "bought")["label"], ["bought"])
        self.assertIn("LEFT JOIN weather:1 ON city = city AND day = day", self.hops("fv", "info", "v"))
        self.assertEqual(self.json("fv", "read", "v"), [key | {"rain": 1.5}])
        self.assertEqual(self.json("fv", "read", "v", "--with-labels"), [key | {"bought": True, "rain": 1.5}])

        # The group with the labels is not online, and does not have to be.
        get = ("fv", "get", "v", "--entry")
        entry = "city=Washington, D.C.,day=2024-02-29"
        self.assertEqual(self.hops(*get, entry), "city: Washington, D.C.\nday: 2024-02-29\nrain: 1.5\n")
        self.assertEqual(self.json(*get, entry, env={"HOPS_DUCKDB": "/no/engine"}), key | {"rain": 1.5})
        unknown = self.run_hops(*get, '{"city": "a,b=c", "day": "2024-02-29"}')
        self.assertEqual((unknown.returncode, unknown.stdout), (0, "city: a,b=c\nday: 2024-02-29\nrain: NULL\n"))
        self.assertIn("no features found", unknown.stderr)
        for bad, message in {
            "city=Oslo": "lacks the key `day`",
            "city=Oslo,day=today": "not a valid date",
            "city=Oslo,rain=1": "`rain` is not a key",
            "city=a,city=b": "twice",
            "Oslo": "invalid entry",
        }.items():
            self.assertIn(message, self.fails(*get, bad, code=2))

        self.hops(*create, "--version", 2)
        self.assertIn(
            "`visits` is not online, but the view needs its `bought`", self.fails(*get, entry, "--version", 2)
        )
        self.assertNotIn("bought", self.json(*get, entry))
        self.fails(*create, code=7)
        self.fails("fg", "delete", "weather", code=7)
        self.hops("fv", "delete", "v")
        self.assertEqual(self.hops("fv", "list"), "(none)\n")

    def test_a_key_that_is_another_groups_event_time(self):
        now = pd.Timestamp.now("UTC").tz_localize(None).floor("s")
        days = [str((now - pd.Timedelta(days=age)).date()) for age in (1, 9)]
        self.create("visits", "city,day:date,n:int", "city,day", "--online")
        self.create("weather", "city,day:date,rain:int", "city,day", "--online", "--event-time=day")
        for group, name in [("visits", "n"), ("weather", "rain")]:
            self.insert(group, [{"city": "Oslo", "day": day, name: number} for number, day in enumerate(days)])
        create = ("fv", "create", "v", "--feature-group=visits", "--join=weather LEFT city,day")
        self.hops(*create)
        stored = [{"city": "Oslo", "day": day, "n": number, "rain": number} for number, day in enumerate(days)]
        keys = pd.DataFrame({"city": "Oslo", "day": days})
        self.assertEqual(self.json("fv", "read", "v", "--entities", self.save(keys)), stored)

        online = self.json("fv", "get", "v", *(f"--entry=city=Oslo, day = {day}" for day in days))
        self.assertEqual(online, stored)
        offline = self.json("fv", "read", "v", "--entities", self.save(keys.assign(event_timestamp=now)))
        self.assertEqual(offline, [{"event_timestamp": str(now)} | row for row in online])

        # A TTL would apply online, but not in training.
        self.assertIn("TTL of `weather`", self.fails("fg", "update", "weather", "--ttl=4d", code=7))
        self.hops("fv", "delete", "v")
        self.hops("fg", "update", "weather", "--ttl=4d")
        self.assertIn("TTL of `weather`", self.fails(*create, code=7))

    def test_a_binary_key_has_several_spellings(self):
        self.create("g", "id:binary,v:int", "id", "--online")
        self.insert("g", {"id": "A'\\xFF", "v": 1})
        self.hops("fv", "create", "v", "--feature-group=g")
        self.assertEqual(self.json("fv", "get", "v", "--entry=id=\\x41'\\xff")["v"], 1)

    def test_bad_entity_tables_are_rejected(self):
        self.create("users", "id:int,ts:timestamp,score:double", "id", "--event-time", "ts")
        self.hops("fv", "create", "v", "--feature-group", "users")
        for text, message in {
            "id,when\n1,2024-01-01\n": "no time column",
            "key,ts\n1,2024-01-01\n": "`id`",
            "id,ts\n1,soon\n": "soon",
            "id,ts,score\n1,2024-01-01,2\n": "`score`, which is also a feature",
        }.items():
            self.assertIn(message, self.fails("fv", "read", "v", "--entities", self.write("e.csv", text), code=2))
        entities = self.write("e.csv", "id,when\n1,2024-01-01\n")
        self.assertEqual(
            self.json("fv", "read", "v", "--entities", entities, "--time-column", "when"),
            [{"when": "2024-01-01 00:00:00", "id": 1, "ts": None, "score": None}],
        )
