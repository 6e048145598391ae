# SPDX-License-Identifier: Apache-2.0
"""The rule against old feature levels and versions outside migrations."""

import unittest

import planted

# isort: split
from checks import old_releases

LEVELS = 'case previous = 8\ncase .previous: "0.5.0"\n// Level 4 is 0.1.0.\n'


class OldReleases(unittest.TestCase):
    def lines(self, text, path="Sources/State/A.swift", levels=LEVELS):
        tree = planted.tree_of(self, {old_releases.LEVELS: levels, path: text})
        return [violation.line for violation in old_releases.check(tree)]

    def test_old_levels_and_versions_are_reported(self):
        for line in ("// From level 7 on.", "level >= .level5", "hasLevel7()", "// Nil from 0.2.0.", '"0.4.0"'):
            self.assertEqual(self.lines(f"\n{line}\n"), [2], line)

    def test_current_ones_and_other_numbers_pass(self):
        self.assertEqual(self.lines("level 8, .level9, 0.5.0, 10.0.1.0/24, 0.0.0.0, /0.1.0/ping, gzip level 1"), [])

    def test_migrations_and_tests_may_name_them(self):
        for path in ("Sources/State/Migration/A.swift", "Sources/Python/replica/migration.py", "Tests/A.swift"):
            self.assertEqual(self.lines("level 4 of 0.1.0", path), [], path)

    def test_the_rule_follows_the_previous_release(self):
        levels = 'case previous = 9\ncase .previous: "0.6.0"\n'
        self.assertEqual(self.lines("level 8\n0.5.0\n", levels=levels), [1, 2])
