# SPDX-License-Identifier: Apache-2.0
"""The rule against polling for leadership finds planted loops."""

import unittest

import planted  # noqa: F401

# isort: split
from checks import leadership
from checks.swift_source import SwiftSource

LOOP = "while true {\n    guard backend.core.consensus.status.isReady else { continue }\n}\n"


def found(path, code, exceptions=None):
    return [(one.path, one.line) for one in leadership.polling([SwiftSource(path, code)], exceptions or {})]


class LeadershipTests(unittest.TestCase):
    def test_each_way_to_test_for_leadership_is_found(self):
        path = "Sources/Daemon/Apps/A.swift"
        self.assertEqual(found(path, LOOP), [(path, 2)])
        for code in ["core.status.consensus.isReady", "core.status.isLeader", "core.consensus.status\n    .isReady"]:
            self.assertEqual(found(path, code), [(path, 1)], code)

    def test_replication_comments_and_other_readiness_pass(self):
        self.assertEqual(found("Sources/Daemon/Core/Replication/A.swift", LOOP), [])
        self.assertEqual(found("Sources/Daemon/Apps/A.swift", "// status.isReady\nmodel.isReady"), [])

    def test_an_exception_holds_only_while_it_is_used(self):
        path, exceptions = "Sources/Daemon/Apps/A.swift", {"Apps/A.swift": "a lease"}
        self.assertEqual(found(path, LOOP, exceptions), [])
        self.assertEqual(found(path, "", exceptions), [(path, 1)])
