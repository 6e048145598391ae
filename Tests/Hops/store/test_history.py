# SPDX-License-Identifier: Apache-2.0
"""After a random series of writes, every kind of read agrees with a model of the store."""

import datetime
import json
import random

from support import HopsTest

KEYS, TTL = 6, datetime.timedelta(days=4)


class History(HopsTest):
    seeds = (1,)
    steps = 6

    def test_all_reads_agree_with_a_model(self):
        for seed in self.seeds:
            with self.subTest(seed=seed):
                self.env["HOPS_PROJECT"] = f"seed{seed}"
                self.check(random.Random(seed))

    def check(self, generator):
        now = datetime.datetime.now(datetime.UTC).replace(tzinfo=None, microsecond=0)
        # No time is near the TTL as seen from now, but ages of exactly the TTL between rows are common.
        times = [now - datetime.timedelta(days=days) for days in (1, 3, 5, 7, 9)]
        time = ("--event-time=t", "--primary-key=id")
        options = ("--features=id:int,t:timestamp,part:int,v:int", "--partition-key=part", "--embedding=e:1")
        self.hops("fg", "create", "users", *time, *options, "--ttl=4d")
        self.hops("fg", "create", "events", *time, "--features=id:int,t:timestamp,user:int")
        self.hops("fv", "create", "users", "--feature-group=users", "--features=id,v")
        joined = ("--feature-group=events", "--join=users LEFT user=id u_", "--features=id,t,u_v")
        self.hops("fv", "create", "events", *joined)
        users, events, datasets = {}, {}, []

        def value(key, at):
            rows = [(t, *row) for (user, t, _), row in users.items() if user == key and at - TTL <= t <= at]
            return max(rows)[-1] if rows else None

        def expected_events():
            return [{"id": key, "t": str(t), "u_v": value(user, t)} for (key, t), user in sorted(events.items())]

        for step in range(self.steps):
            rows = []
            for _ in range(30):
                key, t, part = generator.randrange(KEYS), generator.choice(times), generator.randrange(3)
                v = generator.randrange(10**6)
                users[key, t, part] = (step, part, v)
                rows.append({"id": key, "t": str(t), "part": part, "v": v, "e": [v]})
            self.insert("users", rows)
            key, t, user = generator.randrange(4), generator.choice(times), generator.randrange(KEYS + 1)
            events[key, t] = user
            self.insert("events", {"id": key, "t": str(t), "user": user})
            # The first three commits stay apart, because reads resolve upserts differently from the third on.
            if step < 2:
                continue
            if step > 2 and generator.random() < 0.3:
                self.hops("fg", "compact", generator.choice(["users", "events"]))
            if step == 2 or generator.random() < 0.3:
                self.hops("fg", "materialize-online", "users")
            if step == 2 or generator.random() < 0.3:
                self.hops("td", "create", "events", 1, "--split=train:0.5,test:0.5")
                datasets.append(expected_events())
            newest = [{"id": key, "v": value(key, now)} for key in range(KEYS + 1)]
            self.assertEqual(self.json("fv", "get", "users", *(f"--entry=id={row['id']}" for row in newest)), newest)
            self.assertEqual(self.json("fv", "read", "events"), expected_events())
            found = [row["v"] for row in self.json("fg", "search", "users", "--vector=0")]
            self.assertEqual(found, sorted(row["v"] for row in newest if row["v"] is not None))

        entities = [{"id": key, "event_timestamp": str(t)} for key in range(KEYS + 1) for t in [now, *times]]
        self.assertEqual(
            [row["v"] for row in self.json("fv", "read", "users", "--entities=-", stdin=json.dumps(entities))],
            [value(key, t) for key in range(KEYS + 1) for t in [now, *times]],
        )
        for version, expected in enumerate(datasets, 1):
            rows = self.json("td", "read", "events", 1, "--td-version", version)
            self.assertEqual(sorted(rows, key=lambda row: (row["id"], row["t"])), expected)
