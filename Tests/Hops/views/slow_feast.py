# SPDX-License-Identifier: Apache-2.0
"""Point-in-time joins agree with Feast's DuckDB store on seeded random tables. Needs `scripts/setup hops-slow`."""

import os
import subprocess
from pathlib import Path

import numpy as np
import pandas as pd
from support import CACHE
from tables import START, TableTest, random_history, random_hours

PEER = [CACHE / "hops-slow-tools/bin/python3", "-B", Path(__file__).parents[1] / "feast_peer.py"]
TTL_SECONDS = {"recent": 7200, "lasting": 0}


class Feast(TableTest):
    def feast(self, *arguments):
        result = subprocess.run(
            [*PEER, *arguments], cwd=self.directory, env=self.env, capture_output=True, text=True, timeout=900
        )
        self.assertEqual(result.returncode, 0, result.stderr)

    def test_joins_agree_for_ties_ttl_and_unknown_keys(self):
        random = np.random.default_rng(int(os.environ.get("SEED", "1")))
        for name, ttl in TTL_SECONDS.items():
            rows = random_history(random, 6000, 150, 100, f"{name}_value")
            self.assertGreater(rows.duplicated(["key", "ts"]).sum(), 100)
            options = ("--event-time", "ts", *(("--ttl", ttl) if ttl else ()))
            self.create(name, f"key:bigint,ts:timestamp,{name}_value:double", "key", *options)
            self.load(name, rows, commits=3)
            # Feast breaks ties by this column, and hops by the order of insertion.
            rows["created"] = START + pd.to_timedelta(rows.index, unit="s")
            rows.to_parquet(self.directory / f"{name}.parquet")
        entities = pd.DataFrame({"key": random.integers(0, 160, 5000), "ts": random_hours(random, 5000, 110)})
        self.assertGreater(entities.duplicated().sum(), 100)
        path = self.save(entities.reset_index(names="id"))

        self.feast("apply", *(f"{name}={ttl}" for name, ttl in TTL_SECONDS.items()))
        self.feast("join", path, "feast.parquet")
        columns = ["id", "key", "recent_value", "lasting_value"]
        expected = pd.read_parquet(self.directory / "feast.parquet").sort_values("id")[columns]
        self.assertTrue(500 < expected["recent_value"].count() < expected["lasting_value"].count() < 5000)

        self.hops("fv", "create", "features", "--feature-group", "recent", "--join", "lasting LEFT key l_")
        actual = self.table("fv", "read", "features", "--entities", path)
        self.assert_same(actual.rename(columns={"l_lasting_value": "lasting_value"}), expected)

        self.create("events", "id:bigint,key:bigint,ts:timestamp", "id", "--event-time", "ts")
        self.hops("fg", "insert", "events", "--file", path)
        joins = ("--join", "recent LEFT key r_", "--join", "lasting LEFT key l_")
        self.hops("fv", "create", "training", "--feature-group", "events", *joins)
        self.hops("td", "compute", "training", 1)
        names = {"r_recent_value": "recent_value", "l_lasting_value": "lasting_value"}
        self.assert_same(self.table("td", "read", "training", 1).rename(columns=names), expected)
