# SPDX-License-Identifier: Apache-2.0
"""Loads pandas tables into feature groups, and compares results with them."""

import numpy as np
import pandas as pd
from support import HopsTest

START = pd.Timestamp("2024-01-01").as_unit("us")


def random_hours(random, count, hours):
    """Whole hours, so that equal times and ages of exactly the TTL are common."""
    return (START + pd.to_timedelta(random.integers(0, hours, count), unit="h")).as_unit("us")


def random_history(random, count, keys, hours, value):
    """Rows of `key`, `ts` and a value that is sometimes null. Some rows repeat a key and a time."""
    values = np.where(random.random(count) < 0.1, np.nan, random.random(count))
    return pd.DataFrame(
        {"key": random.integers(0, keys, count), "ts": random_hours(random, count, hours), value: values}
    )


def records(table):
    """The rows as lists, with None for every kind of null."""
    return [[None if pd.isna(cell) else cell for cell in row] for row in table.itertuples(index=False)]


class TableTest(HopsTest):
    def create(self, group, features, key, *options):
        self.hops("fg", "create", group, "--features", features, "--primary-key", key, *options)

    def save(self, table):
        path = self.directory / "table.parquet"
        table.to_parquet(path, index=False)
        return path

    def load(self, group, table, commits=1):
        """Inserts the rows in their order."""
        for rows in np.array_split(np.arange(len(table)), commits):
            self.hops("fg", "insert", group, "--file", self.save(table.iloc[rows]))

    def table(self, *arguments):
        path = self.directory / "result.parquet"
        self.hops(*arguments, "--output", path)
        return pd.read_parquet(path)

    def assert_same(self, actual, expected):
        """Compares the columns of `expected`, row by row."""
        self.assertEqual(len(actual), len(expected))
        for number, (got, wanted) in enumerate(zip(records(actual[expected.columns]), records(expected), strict=True)):
            self.assertEqual(got, wanted, f"row {number} of {list(expected.columns)}")
