# SPDX-License-Identifier: Apache-2.0
"""Random groups and views: training rows follow a model in plain Python, and online vectors equal offline rows."""

import datetime
import json
import math
import os
import random
import statistics
import urllib.request

from support import HopsTest

EPOCH, HOUR = datetime.datetime(1970, 1, 1), datetime.timedelta(hours=1)
USERS = range(8)
AMOUNTS = [None, "NaN", 0.1, 0.2, -0.3, 1e-7, 123456.789, 1e12]
TIME_TYPES = {
    "timestamp": str,
    "date": lambda time: str(time.date()),
    "bigint": lambda time: int((time - EPOCH).total_seconds()) * 1000,
}
FUNCTIONS = """
@udf(int, mode="python")
def hours_since(now, then):
    return None if now is None or then is None else int((now - then).total_seconds()) // 3600

@udf([str, int])
def mixed(level, flag):
    return level.astype(str), flag.fillna(False).astype(bool) + (level > 1)
"""


class Group:
    """A feature group, and the rows that it must have. Each row keeps its event time as `when`."""

    def __init__(self, test, name, key, features, time_type=None, ttl=None, partition=None):
        self.test, self.name, self.key, self.features = test, name, key, features
        self.time_type, self.ttl, self.partition, self.rows, self.commits = time_type, ttl, partition, {}, 0
        options = ["--features", ",".join([*features, *([f"at:{time_type}"] if time_type else [])]), "--online"]
        for flag, value in {
            "event-time": time_type and "at",
            "ttl": ttl and f"{ttl}h",
            "partition-key": partition,
        }.items():
            options += [f"--{flag}", value] if value else []
        test.hops("fg", "create", name, "--primary-key", key, *options)

    def insert(self, count, hours):
        """The rows come in any order of time, and some correct earlier ones."""
        self.commits += 1
        choose, batch = self.test.random.choice, []
        for _ in range(count):
            row = {name.partition(":")[0]: choose(values) for name, values in self.features.items()}
            when = self.test.now - choose(hours) * HOUR if self.time_type else None
            if self.time_type == "date":
                when = when.replace(hour=0, minute=0, second=0)
            if self.rows and self.test.random.random() < 0.3:
                earlier = choose([*self.rows.values()])
                row[self.key], when = earlier[self.key], earlier["when"]
            if when:
                row["at"] = TIME_TYPES[self.time_type](when)
            self.rows[row[self.key], when, row.get(self.partition)] = row | {"when": when, "commit": self.commits}
            batch.append(row)
        self.test.insert(self.name, batch)

    def delete(self, *options):
        keys = self.test.random.sample(sorted({row[self.key] for row in self.rows.values()}), 2)
        self.test.hops(
            "fg", "delete-rows", self.name, *(f"--entry={self.key}={key}" for key in keys), "--yes", *options
        )
        self.rows = {identity: row for identity, row in self.rows.items() if row[self.key] not in keys}

    def row_at(self, key, time):
        rows = [row for row in self.rows.values() if row[self.key] == key and (row["when"] or time) <= time]
        row = max(rows, key=lambda row: (row["when"] or time, row["commit"], row.get(self.partition)), default={})
        return {} if self.ttl and row and time - row["when"] > self.ttl * HOUR else row

    def window(self, user, time, hours):
        rows = [row for row in self.rows.values() if user is not None and row["user"] == user]
        rows = [row for row in rows if time - hours * HOUR <= row["when"] < time]
        amounts = [row["amount"] for row in rows if row["amount"] not in (None, "NaN")]
        values = {"count": len(rows), "count_amount": len(amounts), "sum_amount": math.fsum(amounts)}
        values["mean_amount"] = values["sum_amount"] / len(amounts) if amounts else None
        values |= {"min_amount": min(amounts, default=None), "sum_items": sum(row["items"] for row in rows)}
        values["max_price"] = max((row["price"] for row in rows), default=None)
        values["stddev_amount"] = statistics.stdev(amounts) if len(amounts) > 1 else None
        values["count_distinct_price"] = len({row["price"] for row in rows})
        present = [row for row in rows if row["amount"] not in (None, "NaN")]
        values["last_amount"] = max(present, key=lambda row: (row["when"], row["id"]), default={}).get("amount")
        return {f"w_{name}_{hours}h": value for name, value in values.items()}


class Consistency(HopsTest):
    seeds = (int(os.environ.get("SEED", "1")),)
    steps = 2

    def test_training_and_serving_agree(self):
        self.server = self.serve("--no-python-sandbox").url
        for seed in self.seeds:
            with self.subTest(seed=seed):
                self.env["HOPS_PROJECT"] = f"seed{seed}"
                self.random = random.Random(seed)
                # Rows are whole hours apart, so ties and exact limits are common, and none is near a limit now.
                self.now = datetime.datetime.now(datetime.UTC).replace(tzinfo=None, microsecond=0) - HOUR / 2
                self.create_groups()
                self.create_view()
                for _ in range(self.steps):
                    self.change()
                    self.check_online()
                self.check_training()
                report = self.json("fv", "verify", "v")
                self.assertEqual((report["differences"], report["leaks"]), ([], []))
                self.assertGreater(report["numFound"], 0)

    def create_groups(self):
        choose = self.random.choice
        labels = {"id:int": range(60), "user:int": [None, *USERS, 99], "spent:double": [1.5, 20, None], "y:int": [0, 1]}
        self.labels = Group(self, "labels", "id", labels, "timestamp")
        profiles = {"user:bigint": USERS, "level:int": [None, 1, 2], "flag:boolean": [None, True, False]}
        profiles |= {"shop:int": [None, 0, 1, 2], "part:int": [0, 1]}
        self.profiles = Group(
            self, "profiles", "user", profiles, "timestamp", choose([None, 20]), choose([None, "part"])
        )
        shops = {"shop:smallint": range(4), "city": ["Oslo", "Rome", None], "part:int": [0, 1]}
        self.shops = Group(self, "shops", "shop", shops, choose([None, *TIME_TYPES]), None, choose([None, "part"]))
        payments = {"id:int": range(150), "user:smallint": [None, *USERS], "amount:double": AMOUNTS}
        payments |= {"items:int": range(-2, 9), "price:decimal(6,2)": [0.5, -0.25, 10, 9.75]}
        self.payments = Group(self, "payments", "id", payments, choose([*TIME_TYPES]), choose([None, 1]))
        for group, count in [(self.labels, 60), (self.profiles, 25), (self.shops, 8), (self.payments, 150)]:
            group.insert(count, range(0 if group is self.labels else -6, 60))

    def create_view(self):
        self.kind, self.periods = self.random.choice(["LEFT", "INNER"]), self.random.sample([1, 5, 24, 48], 2)
        functions = "count,count:amount,sum:amount,mean:amount,min:amount,sum:items,max:price"
        functions += ",stddev:amount,count_distinct:price,last:amount"
        options = [f"--join=profiles {self.kind} user p_", "--join=shops LEFT p_shop=shop s_", "--labels=y"]
        options += [f"--window=payments user {self.periods[0]}h,{self.periods[1]}h {functions} w_", "--request=spent"]
        transforms = ["hours_since:at,p_at", "mixed:p_level,p_flag", "label_encoder:mixed_p_level_p_flag_0"]
        transforms += ["impute_mean:spent", self.random.choice(["one_hot_encoder", "label_encoder"]) + ":s_city"]
        transforms += [f"standard_scaler:w_sum_amount_{self.periods[0]}h"]
        self.hops("tf", "create", "--code", FUNCTIONS)
        self.hops("fv", "create", "plain", "--feature-group=labels", *options)
        self.hops("fv", "create", "v", "--feature-group=labels", *options, *(f"--transform={t}" for t in transforms))
        self.hops("td", "compute", "v", 1, "--split=train:0.7,test:0.3", "--seed=1")

    def change(self):
        # Some rows are dated in the future.
        self.payments.insert(self.random.choice([2, 30]), range(-3, 60))
        group = self.random.choice([self.profiles, self.shops, self.payments, self.payments])
        action = self.random.choice(["insert", "delete", "delete", "erase", "compact"])
        if action == "compact":
            self.hops("fg", "compact", group.name)
        elif action == "insert" or len({row[group.key] for row in group.rows.values()}) < 3:
            group.insert(6, range(-6, 60))
        else:
            group.delete(*["--erase"] * (action == "erase"))

    def expected(self, user, time):
        """None if the INNER join drops the row."""
        profile = self.profiles.row_at(user, time)
        shop = self.shops.row_at(profile.get("shop"), time)
        if self.kind == "INNER" and not profile:
            return None
        values = {f"p_{name}": profile.get(name) for name in ("at", "level", "flag")} | {"s_city": shop.get("city")}
        return (
            values
            | self.payments.window(user, time, self.periods[0])
            | self.payments.window(user, time, self.periods[1])
        )

    def assert_follows_model(self, row, time):
        for name, value in self.expected(row["user"], time).items():
            if isinstance(value, float):
                self.assertTrue(math.isclose(row[name], value, rel_tol=1e-15), f"{name} is not {value} in {row}")
            else:
                self.assertEqual(row[name], value, f"{name} in {row}")

    def check_training(self):
        """The model knows only rows up to each label's time, so equal values contain nothing from later."""
        self.hops("td", "compute", "plain", 1)
        rows = self.json("td", "read", "plain", 1)
        kept = [row for row in self.labels.rows.values() if self.expected(row["user"], row["when"])]
        self.assertEqual([(row["id"], row["at"]) for row in rows], sorted((row["id"], row["at"]) for row in kept))
        for row in rows:
            self.assert_follows_model(row, datetime.datetime.fromisoformat(row["at"]))

    def check_online(self):
        entries = [
            {"id": key, "spent": self.random.choice([None, 7.25])} for key in sorted({k[0] for k in self.labels.rows})
        ]
        for view in ("plain", "v"):
            headers = {"Content-Type": "application/json", "Hops-Project": self.env["HOPS_PROJECT"]}
            body = json.dumps({"entries": entries}).encode()
            request = urllib.request.Request(f"{self.server}/v1/views/{view}/vectors", body, headers)
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120) as response:
                reply = json.load(response)
            online = [row for index, row in enumerate(reply["rows"]) if index not in reply["unknown"]]
            table = self.write("e.json", json.dumps([entry | {"event_timestamp": reply["time"]} for entry in entries]))
            offline = self.json("fv", "read", view, "--entities", table)
            self.assertEqual(online, [{k: v for k, v in row.items() if k != "event_timestamp"} for row in offline])
            for row in online if view == "plain" else []:
                self.assert_follows_model(row, datetime.datetime.fromisoformat(reply["time"].rstrip("Z")))
