# SPDX-License-Identifier: Apache-2.0
import sys
import unittest

import planted

sys.path.append(str(planted.ROOT / "Benchmarks"))

import tables
from levelling import trend

from checks import figures
from checks.tree import CheckError

PRINTED = figures.cells("""commit 1; load average 0.1

| what | unit | n | Hivemind: median (min - max) | peer: median (min - max) | ratio | aim |
|---|---|---|---|---|---|---|
| put of 256 bytes, 64 clients: p99 | ms | 5 | 88.0 (47.0 - 120.0) | etcd: 49.0 (29.0 - 80.0) | 1.81 |  |
| put of 256 bytes, 64 clients | 1/s | 5 | 4000 (3900 - 4100) | etcd: 3200 (1904 - 4356) | 1.250 | >= 1.0 x |
| Daemon's RSS with 50 containers | MB | 1 | 56.2 (56.2 - 56.2) | - | - |  |
| 10 nodes: start 500 tasks | s | 1 | 2.5 (2.5 - 2.5) | - | - |  |
| 100 nodes: start 5,000 tasks | s | 3 | 31 (30 - 32) | - | - |  |
""")
WANTED = [row for row in tables.RESULTS if row.title.startswith(("Write throughput", "Daemon's RSS with 50"))]


def document(name, content=""):
    return figures.replaced(f"before\n<!-- {name}: begin -->\nold\n<!-- {name}: end -->\nafter\n", name, content)


class Tables(unittest.TestCase):
    def test_a_table_without_peers_has_every_row(self):
        lines = tables.without_peers(PRINTED).splitlines()
        self.assertEqual((len(lines), lines[2]), (7, "| put of 256 bytes, 64 clients: p99 | ms | 5 | 88 (47–120) |"))

    def test_rows_are_selected_and_judged(self):
        self.assertEqual(
            tables.results(PRINTED, WANTED).splitlines()[2:],
            [
                "| Write throughput, 64 clients | 1/s | 5 | 4,000 (3,900–4,100) | etcd: 3,200 (1,904–4,356) | 1.25 "
                "| ≥ 1.1 ×: met |",
                "| Daemon's RSS with 50 containers | MB | 1 | 56.2 | | | ≤ 45: **missed** |",
            ],
        )

    def test_a_missing_row_or_peer_is_an_error(self):
        self.assertRaises(LookupError, tables.results, PRINTED)
        self.assertRaises(LookupError, tables.verdict, "≤ 0.8 ×", "12", "-")

    def test_each_size_of_a_cluster_gets_a_column(self):
        rows = figures.cells(tables.growth(PRINTED, tables.GROWTH[1:2]))
        self.assertEqual([row[2:] for row in rows], [["10 nodes", "100 nodes"], ["2.5", "31"]])


class Readme(unittest.TestCase):
    def test_a_figure_that_differs_from_the_table_is_reported(self):
        table = document(figures.TABLE, tables.results(PRINTED, WANTED))
        readme = figures.refreshed(document("figures"), table)
        self.assertIn("the daemon uses 56.2 MB. The cluster state takes 1.25 times", readme)
        self.assertEqual(list(figures.check(readme, table)), [])
        self.assertEqual([found.line for found in figures.check(readme.replace("56.2", "50"), table)], [2])
        self.assertRaises(CheckError, list, figures.check("no markers", table))

    def test_each_sentence_names_one_row_of_the_table(self):
        for title, _ in figures.FIELD.findall(" ".join(figures.SENTENCES)):
            self.assertEqual(sum(row.title.startswith(title) for row in tables.RESULTS), 1, title)


class Levelling(unittest.TestCase):
    def test_a_warm_up_and_single_peaks_are_level(self):
        self.assertTrue(trend([10, 40, 70, 80, 80, 81, 80, 200, 81], noise=1).is_level)

    def test_slow_steady_growth_is_not_level(self):
        self.assertFalse(trend([500 + minute / 10 for minute in range(120)], noise=1).is_level)

    def test_a_small_rise_that_slows_down_is_level(self):
        self.assertEqual([trend([60, 60, 80, 80, last, last], 1).is_level for last in (82, 85)], [True, False])

    def test_small_values_may_rise_by_their_noise(self):
        self.assertEqual([trend([5, 5, 5, 5, 7, 7], noise).is_level for noise in (1, 2)], [False, True])

    def test_too_few_readings_are_rejected(self):
        self.assertRaises(ValueError, trend, [1, 1, 1], 1)
