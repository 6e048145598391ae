# SPDX-License-Identifier: Apache-2.0
"""Windows, request values, `fv verify`, and cases in which training and serving could differ."""

import datetime
import json
import re
import sqlite3
from contextlib import closing

from support import HopsTest, through_server

NOW = datetime.datetime.now(datetime.UTC).replace(tzinfo=None, microsecond=0)


def ago(**period):
    return str(NOW - datetime.timedelta(**period))


class SkewTest(HopsTest):
    def group(self, name, features, rows, *options):
        """The first feature is the primary key, and `at` is the event time."""
        names = [feature.partition(":")[0] for feature in re.split(r",(?!\d)", features)]
        time = ["--event-time=at"] * ("at" in names)
        self.hops("fg", "create", name, "--features", features, "--primary-key", names[0], *time, *options)
        self.insert(name, [dict(zip(names, row, strict=True)) for row in rows])

    def column(self, name, *command):
        return [row[name] for row in self.json(*command)]

    def test_a_new_event_needs_only_its_request_values(self):
        rows = [(1, 7, ago(hours=30), 10, 0), (2, 7, ago(hours=6), 30, 0), (3, 7, ago(hours=2), 5, 1)]
        self.group("pay", "id:int,user:int,at:timestamp,amount:decimal(6,2),fraud:int", rows, "--online")
        create = ("fv", "create", "v", "--feature-group=pay", "--labels=fraud")
        for option, message in {
            "--window=pay user 1d": "invalid window",
            "--window=pay user 1D,3M count": "months or minutes",
            "--window=pay user 0s count": "between 1 second",
            "--window=pay user 1d median:amount": "median",
            "--window=pay user 1d sum:at": "cannot compute the sum",
            "--window=pay user=at 1d count": "cannot join",
            "--window=pay user 1d count,count": "twice",
            "--request=device": "give its type",
            "--request=amount:int": "decimal(6,2)",
            "--request=fraud": "label",
            "--request=at": "event time",
        }.items():
            self.assertIn(message, self.fails(*create, option, code=2))
        self.hops(*create, "--features=user,at", "--request=amount", "--window=pay user 1d count,mean:amount,max:at")
        self.assertIn("Window: pay:1 ON user = user: pay_count_1d", self.hops("fv", "info", "v"))
        # A row does not count itself, and does count one that is exactly a day older.
        self.assertEqual(self.column("pay_mean_amount_1d", "fv", "read", "v"), [None, 10, 30])

        vector = self.json("fv", "get", "v", "--entry=user=7,amount=900", env={"HOPS_DUCKDB": "/no/engine"})
        self.assertGreaterEqual(vector.pop("at"), str(NOW))
        windows = {"pay_count_1d": 2, "pay_mean_amount_1d": 17.5, "pay_max_at_1d": ago(hours=2)}
        self.assertEqual(vector, {"user": 7, "amount": 900} | windows)
        self.assertEqual(self.json("fv", "get", "v", "--entry=user=8,amount=")["pay_count_1d"], 0)
        self.assertIn("lacks the request value `amount`", self.fails("fv", "get", "v", "--entry=id=1", code=2))
        self.assertIn("not a valid decimal", self.fails("fv", "get", "v", "--entry=user=7,amount=0.001", code=2))

    def test_windows_lose_erased_keys_and_go_with_their_view(self):
        self.group(
            "pay", "id:int,email,at:timestamp", [(1, "gone@x", ago(hours=1)), (2, "b", ago(hours=1))], "--online"
        )
        self.hops("fv", "create", "v", "--feature-group=pay", "--window=pay email 1d count")
        self.hops("fg", "delete-rows", "pay", "--entry=id=1", "--erase", "--yes")
        self.assertEqual([path for path in self.store.rglob("*.sqlite*") if b"gone@x" in path.read_bytes()], [])
        self.hops("fv", "delete", "v")
        with closing(sqlite3.connect(self.store / "online.sqlite")) as online:
            self.assertEqual(online.execute("SELECT count(*) FROM loaded").fetchone(), (1,))

    @through_server
    def test_a_dataset_from_a_table_of_labels_keeps_its_request_values(self):
        self.group("users", "user:int,at:timestamp,score:int", [(1, "2024-01-01", 5), (1, "2024-03-01", 6)], "--online")
        self.hops("fv", "create", "v", "--feature-group=users", "--request=km:double", "--transform=min_max_scaler:km")
        self.assertIn("--entities", self.fails("td", "compute", "v", 1, code=2))
        labels = self.write("labels.csv", "km,user,at,late\n10,1,2024-02-01,0\n30,1,2024-04-01,1\n")
        self.hops("td", "create", "v", 1, "--entities", labels)
        labels.unlink()
        self.hops("td", "compute", "v", 1, "--td-version=1")
        self.assertEqual(
            [(row["late"], row["score"], row["min_max_scaler_km_"]) for row in self.json("td", "read", "v", 1)],
            [(0, 5, 0), (1, 6, 1)],
        )
        self.assertEqual(self.json("fv", "get", "v", "--entry=user=1,km=15")["min_max_scaler_km_"], 0.25)
        self.assertEqual(self.json("fv", "verify", "v")["numEntries"], 2)

    def test_transformations_get_the_time_of_the_read_for_the_event_time(self):
        self.hops("tf", "create", "--code", '@udf(int, mode="python")\ndef days(a, b): return (a - b) // 86400')
        now = int(NOW.replace(tzinfo=datetime.UTC).timestamp())
        self.group("visits", "user:int,at:bigint", [(1, now - 30 * 86400)], "--online")
        self.group("orders", "user:int,at:bigint", [(1, now - 40 * 86400), (1, now - 5 * 86400)], "--online")
        self.hops(
            "fv", "create", "v", "--feature-group=visits", "--join=orders LEFT user o_", "--transform=days:at,o_at"
        )
        self.assertEqual(self.column("days_at_o_at_", "fv", "read", "v"), [10])
        online = self.json("fv", "get", "v", "--entry=user=1")
        self.assertEqual((online["at"], online["days_at_o_at_"]), (now - 30 * 86400, 5))
        for time in (f"at\n1,{now}", f"event_timestamp\n1,{NOW}"):
            entities = self.write("e.csv", f"user,{time}\n")
            self.assertEqual(self.column("days_at_o_at_", "fv", "read", "v", "--entities", entities), [5])

    def test_verify_reports_differences_and_leaks(self):
        self.group("scores", "user:int,at:timestamp,score:int", [(1, "2024-12-31", 99)], "--online")
        self.group("users", "user:int,city", [(1, "Oslo")], "--online")
        self.group("loans", "id:int,user:int,at:timestamp", [(1, 1, "2024-03-01")], "--online")
        self.hops("fg", "derive", "timed", "--base=scores", "--join=users LEFT user", "--primary-key=user", "--online")
        self.hops("fv", "create", "v", "--feature-group=loans", "--join=timed LEFT user r_")
        self.assertEqual(self.column("r_score", "fv", "read", "v"), [None])
        self.assertIn("Compared 1 key (1 with features): 0 different", self.hops("fv", "verify", "v"))

        self.insert("users", [{"user": 1, "city": "Rome"}])
        self.assertIn("hops fg materialize timed", self.run_hops("fv", "get", "v", "--entry=id=1").stderr)
        self.insert("loans", [{"id": 2, "user": 1, "at": "2024-03-01"}], "--online-only")
        result = self.run_hops("fv", "verify", "v", "--json")
        self.assertEqual(result.returncode, 8)
        difference = {"entry": {"id": 2}, "feature": "user", "online": 1, "offline": None}
        self.assertEqual(json.loads(result.stdout)["differences"], [difference])

        self.hops("fg", "derive", "untimed", "--base=users", "--join=scores LEFT user", "--online")
        leaky = self.fails("fv", "create", "leaky", "--feature-group=loans", "--join=untimed LEFT user r_", code=2)
        self.assertIn("does not keep the event time of scores:1", leaky)
        self.hops("fv", "create", "now", "--feature-group=untimed")
        labels = self.write("e.csv", "user,event_timestamp\n1,2024-03-01\n")
        self.assertIn("after its time", self.fails("td", "compute", "now", 1, "--entities", labels, code=2))

    def test_nan_and_moved_partitions_and_the_datasets_of_the_last_release(self):
        self.group("users", "user:int,country", [(1, "NO")], "--partition-key=country", "--online")
        self.insert("users", [{"user": 1, "country": "IT"}])
        self.group("orders", "id:int,user:int,x:double", [(7, 1, 500), (8, 1, "NaN")], "--online")
        self.hops("fv", "create", "v", "--feature-group=orders", "--join=users LEFT user")
        self.hops("td", "create", "v", 1, "--filter=x > 100")
        self.assertEqual(self.json("td", "read", "v", 1), [self.json("fv", "get", "v", "--entry=id=7")])
        self.assertEqual(self.column("id", "fv", "read", "v", "--filter=x == null"), [8])
        self.hops("fv", "create", "users", "--feature-group=users")
        self.assertIn("more than one partition", self.fails("td", "create", "users", 1, code=7))

        with closing(sqlite3.connect(self.store / "catalog.sqlite")) as catalog, catalog:
            catalog.execute("UPDATE records SET json = json_remove(json, '$.rules', '$.isStrict')")
        self.assertEqual(self.column("id", "td", "read", "v", 1), [7, 7, 8, 8])
        self.assertIn("more than one partition", self.json("td", "create", "users", 1)["warnings"][0])

    def test_a_future_row_counts_only_for_an_entry_that_names_it(self):
        rows = [(1, ago(days=1), 5), (1, ago(days=-1), 6)]
        self.group("prices", "item:int,at:timestamp,price:int", rows, "--online")
        self.group("items", "item:int", [(1,)], "--online")
        self.hops("fv", "create", "v", "--feature-group=items", "--join=prices LEFT item")
        self.assertEqual(self.column("price", "fv", "read", "v"), [5])
        # Version 0.3.0 stored only the last row.
        with closing(sqlite3.connect(self.store / "online.sqlite")) as online, online:
            online.execute("UPDATE group_1 SET json = json_remove(CAST(json AS TEXT), '$._hops_earlier')")
        self.assertEqual(self.json("fv", "get", "v", "--entry=item=1")["price"], 5)

        self.group("plan", "item:int,at:timestamp,price:int", rows, "--online", "--primary-key=at")
        self.hops("fv", "create", "plan", "--feature-group=plan")
        self.assertEqual(self.json("fv", "get", "plan", f"--entry=item=1,at={rows[1][1]}")["price"], 6)
        self.assertEqual(self.json("fv", "verify", "plan")["numFound"], 1)

    def test_the_time_of_a_label_must_be_clear(self):
        self.group("g", "id:int,at:timestamp,x:int", [(1, "2024-01-01", 1), (1, "2024-01-03", 3)])
        self.hops("fv", "create", "v", "--feature-group=g", "--features=x")

        def read(rows):
            return "fv", "read", "v", "--entities", self.write("e.csv", "id,event_timestamp,at\n" + rows)

        self.assertIn("--time-column", self.fails(*read("1,2024-01-02,2024-01-04\n"), code=2))
        self.assertEqual(self.column("x", *read("1,2024-01-02,2024-01-04\n"), "--time-column=event_timestamp"), [1])
        self.assertIn("null in 1 of 2 rows", self.run_hops(*read("1,2024-01-02,2024-01-02\n1,,\n")).stderr)

    def test_a_python_function_gives_a_row_the_same_value_in_any_batch(self):
        rows = [(1, 150, True, True, 2.675), (2, None, False, None, 10), (3, 151, True, False, -8)]
        self.group("g", "id:int,zip:int,a:boolean,b:boolean,x:double", rows, "--online")
        code = "@udf([str, int, int, float])\ndef f(zip, a, x): return zip.astype(str), a + a, ~a, round(x, 2)\n"
        self.hops("tf", "create", "--code", code + "@udf(float)\ndef centered(x): return x - x.mean()")
        self.hops("fv", "create", "v", "--feature-group=g", "--transform=f:zip,a,x")
        self.assertNotIn("warnings", self.json("td", "compute", "v", 1))
        training = self.json("td", "read", "v", 1)
        self.assertEqual([*training[0].values()][-4:], ["150", 1, 0, 2.68])
        self.assertEqual(self.json("fv", "get", "v", "--entry=id=1"), training[0])
        self.assertEqual(self.json("fv", "get", "v", "--entry=id=1", "--entry=id=2"), training[:2])
        self.hops("fv", "create", "c", "--feature-group=g", "--transform=centered:x")
        self.assertIn("another value alone than in a batch", self.fails("td", "compute", "c", 1, code=2))
