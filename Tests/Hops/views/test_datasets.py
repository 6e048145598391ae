# SPDX-License-Identifier: Apache-2.0
"""Training datasets: splits, filters, statistics and reproducibility."""

import hashlib
import shutil
from pathlib import Path

import pandas as pd
from support import through_server
from tables import START, TableTest

COMPUTE, READ = ("td", "compute", "v", 1), ("td", "read", "v", 1)


class Datasets(TableTest):
    def setUp(self):
        super().setUp()
        features = "id:int,ts:timestamp,x:double,city,y:int"
        self.create("events", features, "id", "--event-time", "ts", "--online")
        cities = ["Oslo", "it's AND more"]
        self.events = pd.DataFrame(
            {"id": n, "ts": START + pd.Timedelta(days=n), "x": float(n), "city": cities[n % 2], "y": n % 3}
            for n in range(100)
        )
        self.load("events", self.events)

    def create_view(self, *options):
        self.hops("fv", "create", "v", "--feature-group", "events", "--labels", "y", *options)

    @through_server
    def test_random_splits_follow_the_seed_and_survive_later_writes(self):
        self.create_view()
        self.load("events", self.events[:10])
        dataset = self.json(*COMPUTE, "--split", "train:0.29,val:0.205,test:0.505", "--seed", 7, "--format", "csv")
        sizes = [(split["name"], split["numRows"]) for split in dataset["splits"]]
        self.assertEqual(sizes, [("train", 29), ("validation", 20), ("test", 51)])

        # Datasets of earlier releases are reproducible only while this order stays the same.
        def position(row):
            return hashlib.md5(f"7\x1f{row.id}\x1f{row.ts}".encode()).digest()[::-1]

        shuffled = self.events.iloc[[row.id for row in sorted(self.events.itertuples(), key=position)]]
        self.assert_same(self.table(*READ, "--td-version", 1, "--split", "val"), shuffled[29:49])

        self.load("events", self.events.assign(x=-1.0))
        self.hops("fg", "compact", "events")
        shutil.rmtree(dataset["location"])
        self.assert_same(self.table(*READ, "--td-version", 1), shuffled)
        self.hops(*COMPUTE, "--td-version", 1)
        self.assertEqual(list(pd.read_csv(Path(dataset["location"], "train.csv"))["x"]), list(shuffled["x"][:29]))
        self.assertIn("cannot change", self.fails(*COMPUTE, "--td-version", 1, "--seed", 8))

        self.hops("td", "create", "v", 1, 5)
        self.load("events", self.events[:1])
        self.assertEqual(self.json(*READ, "--td-version", 5, "--n", 1)[0]["x"], -1)
        self.hops("td", "delete", "v", 1, 1)
        self.assertFalse(Path(dataset["location"]).exists())
        self.assertEqual([item["version"] for item in self.json("td", "list", "v", 1)], [5])
        self.fails(*READ, "--td-version", 1, code=6)

    def test_statistics_come_from_the_training_split(self):
        self.create_view("--transform", "min_max_scaler:x")
        get = ("fv", "get", "v", "--entry", "id=60")
        self.assertIn("td compute", self.fails(*get))
        # Day 31 starts February.
        self.hops(*COMPUTE, "--split", "test:2024-02-01..2024-02-03 00:00:01,train:..2024-02-01")
        test = self.json(*READ, "--split", "test")
        self.assertEqual([(row["id"], row["min_max_scaler_x_"]) for row in test], [(n, n / 30) for n in (31, 32, 33)])
        experiment = self.json(*COMPUTE, "--start-time", "2024-01-11", "--end-time", "2024-01-22")
        self.assertIn("keep using the statistics of training dataset 1", experiment["warnings"][0])
        self.assertEqual(self.json(*get)["min_max_scaler_x_"], 2)
        self.assertEqual(self.json(*get, "--td-version", 2)["min_max_scaler_x_"], 5)
        (row,) = self.json("fv", "read", "v", "--td-version", 1, "--filter", "x == 60")
        self.assertEqual(row["min_max_scaler_x_"], 2)
        self.assertIn("now use the statistics of training dataset 2", self.run_hops("td", "delete", "v", 1, 1).stderr)

    def test_filters_are_read_from_left_to_right(self):
        self.create_view("--features", "id")
        for condition, ids in {
            "id == 1 OR x<4 and city = Oslo": [0, 2],
            "city == 'it''s AND more' AND ts <= 2024-01-04 00:00:00": [1, 3],
            "city == \"x' OR '1'='1\" or y == null": [],
        }.items():
            self.assertEqual([row["id"] for row in self.json("fv", "read", "v", "--filter", condition)], ids)
        self.assertEqual(self.json(*COMPUTE, "--filter", "y != 0 AND id >= 90")["numRows"], 6)

        for option, value, message in [
            ("--filter", "x > 1; DROP TABLE t", "cannot compare"),
            ("--filter", "(x > 1)", "invalid filter"),
            ("--filter", "x > 1 AND", "invalid filter"),
            ("--filter", "z > 1", "`z`"),
            ("--split", "train:0.8,test:0.3", "add up"),
            ("--split", "train:nan", "share"),
            ("--split", "train:0.5,train:0.5", "twice"),
            ("--split", "test:1", "`train`"),
            ("--split", "train:..2024-02-02,test:2024-02-01..", "overlap"),
            ("--split", "train:2024-02-02..2024-02-01", "not before"),
            ("--start-time", "01/02/2024", "invalid time"),
            ("--format", "tfrecord", "tfrecord"),
        ]:
            self.assertIn(message, self.fails(*COMPUTE, option, value, code=2))
        self.assertEqual(len(self.json("td", "list", "v", 1)), 1)
        self.hops("fv", "delete", "v")
        self.assertEqual(list((self.store / "datasets").iterdir()), [])
