# SPDX-License-Identifier: Apache-2.0
"""Windows over hard numbers and over every type equal an exact computation, online and offline."""

import json
import math
import random
import statistics
import time

from support import HopsTest


class Windows(HopsTest):
    def read(self, kind, values_by_key, functions):
        """Each value is one second later than the one before. Returns the equal rows of both stores."""
        name, start = f"g{len(self.json('fg', 'list'))}", int(time.time()) - 10_000
        schema = ["--primary-key=key", "--event-time=at", f"--features=key:int,at:bigint,x:{kind}", "--online"]
        self.hops("fg", "create", name, *schema)
        keys = range(len(values_by_key))
        self.insert(name, [{"key": k, "at": start + n, "x": x} for k in keys for n, x in enumerate(values_by_key[k])])
        window = f"--window={name} key 1d {','.join(f + ':x' for f in functions)} w_"
        self.hops("fv", "create", name, "--feature-group", name, "--features=key", window)
        online = self.json("fv", "get", name, *(f"--entry=key={key}" for key in keys))
        table = self.write("e.json", json.dumps([{"key": key, "at": start + 9_000} for key in keys]))
        offline = self.json("fv", "read", name, "--entities", table)
        online, offline = ([[row[f"w_{f}_x_1d"] for f in functions] for row in rows] for rows in (online, offline))
        self.assertEqual(online, offline)
        return online

    def test_the_deviation_of_large_and_close_numbers_is_accurate(self):
        fractions = [[1e9 + n / 7 for n in range(900)], [0.1] * 77, [65535.9999, 65536.0001], [-3.5, 1e-7, 2e13]]
        fractions += [[1e17, 1e17 + 16, 1e17 + 32], [1e15 + n / 8 for n in range(3)], [1e23] * 99, [1e-8 / 3] * 99]
        fractions += [[base * (1 + n % 7 * 2**-52) for n in range(500)] for base in (1e-8, math.pi, -1.7e18, 1e24)]
        integers = [[2**47 + n for n in range(50)], [-5, 5], [7] * 3, [10**15 + n for n in range(3)]]
        integers.append([17 * 10**17 + n * n * 256 for n in range(500)])
        for kind, lists in [("double", fractions), ("bigint", integers)]:
            for values, (deviation,) in zip(lists, self.read(kind, lists, ["stddev"]), strict=True):
                self.assertTrue(math.isclose(deviation, statistics.stdev(values), rel_tol=1e-11), (deviation, values))
            for values, (total,) in zip(lists, self.read(kind, lists[:4], ["sum"]), strict=False):
                self.assertTrue(math.isclose(total, math.fsum(values), rel_tol=1e-15), (total, values))

    def test_periods_with_thousands_of_rows_equal_a_plain_computation(self):
        rng = random.Random(1)
        features = "--features=id:int,key:int,at:bigint,x:int"
        self.hops("fg", "create", "g", "--primary-key=id", "--event-time=at", "--time-unit=s", features)
        events = [(rng.randrange(200), n, rng.choice([1] * 9 + [2]), rng.randrange(3000) or None) for n in range(6000)]
        self.insert("g", [dict(zip(("at", "id", "key", "x"), event, strict=True)) for event in events])
        window = "--window=g key 2s,120s min:x,max:x,last:x,count_distinct:x,sum:x w_"
        self.hops("fv", "create", "v", "--feature-group=g", "--features=key", window)
        labels = [{"key": rng.choice([1, 1, 2, 3, None]), "at": rng.randrange(-5, 330)} for _ in range(600)]
        labels += [{"key": 1, "at": None, "file_row_number": 0}] * 2
        rows = self.json("fv", "read", "v", "--entities", self.write("e.json", json.dumps(labels)))
        events.sort()
        for label, row in zip(labels, rows, strict=True):
            for period in (2, 120):
                times = range(label["at"] - period, label["at"]) if label["at"] is not None else ()
                xs = [x for at, _, key, x in events if key == label["key"] and at in times and x]
                expected = {"min": min(xs, default=None), "max": max(xs, default=None), "last": (xs or [None])[-1]}
                expected |= {"count_distinct": len(set(xs)), "sum": sum(xs)}
                self.assertEqual({name: row[f"w_{name}_x_{period}s"] for name in expected}, expected, label)

    def test_an_extreme_number_changes_no_other_key(self):
        lists = [["Infinity", 1], [1e300, 1e300], [1e-30], [0.5, 0.25, 0.75], [None, "NaN"]]
        rows = self.read("double", lists, ["sum", "mean", "stddev"])
        self.assertEqual([row[0] for row in rows[1:]], [2e300, 1e-30, 1.5, 0])
        self.assertEqual(rows[2:], [[1e-30, 1e-30, None], [1.5, 0.5, 0.25], [0, None, None]])

    def test_last_and_count_distinct_take_each_plain_type(self):
        for kind, first, second, distinct in [
            ("string", "\u00e9", "e\u0301", 2),
            ("string", "a", "", 2),
            ("boolean", True, False, 2),
            ("float", 1.5, 0.1, 2),
            ("double", -0.0, 0.0, 1),
            ("bigint", 2**62, 2**62 + 1, 2),
            ("decimal(4,2)", 1, -0.25, 2),
            ("date", "2024-01-02", "1969-01-01", 2),
            ("timestamp", "2024-01-02 00:00:00", "2024-01-01 00:00:00.5", 2),
        ]:
            with self.subTest(kind):
                rows = self.read(kind, [[second, first, second, None], [None]], ["last", "count_distinct"])
                self.assertEqual(rows, [[second, distinct], [None, 0]])
