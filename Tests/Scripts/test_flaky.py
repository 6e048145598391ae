# SPDX-License-Identifier: Apache-2.0
"""The rules against flaky tests find their patterns, and accept the replacements."""

import unittest

from planted import tree_of

# isort: split
from checks import flaky

REJECTED = [
    ("py", 'eventually(lambda: node.api("GET", "/v1/cluster")["feature_level"] >= 6)'),
    ("py", "def free_ports(count):"),
    ("py", 'eventually(look, "a leader", within=5)'),
    ("py", 'self.addCleanup(node.cli, "app", "delete", "web", "--yes")'),
    ("py", "@unittest.expectedFailure"),
    ("swift", 'try await eventually("a leader", within: .seconds(20)) { true }'),
    ("swift", "#expect(try await process.wait(within: .seconds(5)) == 0)"),
    ("swift", "func stop(within limit: Duration = .milliseconds(500)) {}"),
    ("swift", "#expect(ContinuousClock.now - start < .milliseconds(500))"),
    ("swift", "withKnownIssue(isIntermittent: true) {}"),
    ("swift", "guard case .events(let events, _) = page else { return }"),
]
ACCEPTED = [
    ("py", 'eventually(look, "a restore", within=300)'),
    ("swift", 'try await eventually("a restore", within: .seconds(120)) { true }'),
    ("swift", "#expect(median(times) < .milliseconds(200))"),
    ("swift", "#expect(ContinuousClock.now - start < .seconds(60))"),
    ("swift", "#expect(backoff.delay <= .seconds(2))"),
    ("swift", "guard case .events(let events, _) = page else { return [] }"),
]


class FlakyRules(unittest.TestCase):
    def lines_reported(self, extension, line):
        return [found.line for found in flaky.check(tree_of(self, {f"Tests/A/a.{extension}": f"\n{line}\n"}))]

    def test_each_pattern_is_found_on_its_line(self):
        for extension, line in REJECTED:
            self.assertEqual(self.lines_reported(extension, line), [2], line)

    def test_the_replacements_pass(self):
        for extension, line in ACCEPTED:
            self.assertEqual(self.lines_reported(extension, line), [], line)
