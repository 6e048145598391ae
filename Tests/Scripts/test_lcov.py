# SPDX-License-Identifier: Apache-2.0
import unittest

import planted  # noqa: F401

# isort: split
import lcov
from checks.manifest import Manifest, Module


def record(path, *counts):
    return f"SF:{path}\n" + "".join(f"DA:{line},{count}\n" for line, count in enumerate(counts, 1)) + "end_of_record\n"


class LcovTests(unittest.TestCase):
    def test_only_handwritten_sources_are_kept_with_paths_of_the_checkout(self):
        paths = [
            "Tests/T.swift",
            "Sources/A/A.swift",
            ".build/x/Sources/X.swift",
            "Sources/Runtime/ContainerdAPI/G.swift",
        ]
        records = lcov.own_records("".join(record(f"/mirror/{path}", 1) for path in paths), "/mirror")
        self.assertEqual(list(records.values()), [record("Sources/A/A.swift", 1)])

    def test_lines_are_summed_by_module(self):
        manifest = Manifest({"A": Module("A", "Sources/A", excluded=["B"]), "B": Module("B", "Sources/A/B")}, {})
        counts = {"Sources/A/1.swift": [10, 0], "Sources/A/2.swift": [0], "Sources/A/B/3.swift": [3]}
        rows = lcov.table({path: record(path, *lines) for path, lines in counts.items()}, manifest)
        self.assertEqual(
            [row.split() for row in rows][1:],
            [["A", "3", "1", "33.3%"], ["B", "1", "1", "100.0%"], ["total", "4", "2", "50.0%"]],
        )
