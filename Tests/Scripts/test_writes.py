# SPDX-License-Identifier: Apache-2.0
"""The rules for writes find a planted unguarded write, and a planted `default`."""

import unittest

import planted

# isort: split
from checks import writes
from checks.swift_source import SwiftSource
from checks.tree import CheckError

DECLARATIONS = [
    SwiftSource(path, (planted.ROOT / path).read_text())
    for path in ("Sources/State/Machine/Command.swift", "Sources/State/Machine/ChangeImpact.swift")
]
FEATURE = "Sources/Daemon/Apps/Feature/Keeper.swift"
ROUTES = "Sources/Daemon/Apps/Feature/FeatureRoutes.swift"


def lines(path, code):
    return [found.line for found in writes.check([*DECLARATIONS, SwiftSource(path, code)])]


def switch(*cases):
    return "\n".join(["    switch value {", *(f"    {case}" for case in cases), "    }"])


class Switches(unittest.TestCase):
    def test_a_default_among_commands_is_reported(self):
        for rest in ("default: nil", "case _: nil", "@unknown default: nil"):
            with self.subTest(rest):
                self.assertEqual(lines(FEATURE, switch("case .putApp(let body): body", "case .putJob: 1", rest)), [4])

    def test_a_default_among_the_facts_of_a_change_is_reported(self):
        for case in ("case .deployApp: 1", "case .replicas: 1", "case .autoscale: 1"):
            with self.subTest(case):
                self.assertEqual(lines("Sources/State/Quotas/New.swift", switch(case, "default: 0")), [3])

    def test_other_enums_may_have_a_default(self):
        self.assertEqual(lines(FEATURE, switch("case .putApp: 1", "case .somethingElse: 2", "default: 0")), [])

    def test_no_enum_has_a_default_where_permissions_are_decided(self):
        code = switch("case .exec: .exec", "default: nil")
        self.assertEqual(lines("Sources/Daemon/Server/HTTP/Access/New.swift", code), [3])

    def test_a_default_of_an_inner_switch_is_not_that_of_the_outer(self):
        inner = ["    switch body.step {", "    case .begin: 1", "    default: 0", "    }"]
        self.assertEqual(lines(FEATURE, switch("case .restoreVolume(let body):", *inner)), [])

    def test_the_check_fails_when_it_cannot_find_the_commands(self):
        with self.assertRaisesRegex(CheckError, "cannot find enum Change"):
            list(writes.check(DECLARATIONS[1:]))


class UnguardedWrites(unittest.TestCase):
    def test_only_the_backend_declares_a_change_guarded(self):
        code = "try await core.propose(\n    guarded: change, as: authority)\nother.propose(guarded: change)"
        self.assertEqual(lines(FEATURE, code), [2, 3])
        self.assertEqual(lines("Sources/Daemon/Core/Backend/NodeBackend.swift", code), [])

    def test_a_feature_makes_no_raw_proposal(self):
        self.assertEqual(lines(FEATURE, "let raw = Proposal(token: 1, payload: bytes)"), [1])

    def test_a_handler_writes_only_for_its_caller(self):
        code = 'backend.core.propose(change, as: own)\nAuthority.duty("x")\nAuthority.leader(term: 1)\nbackend.write(x)'
        for path in (ROUTES, "Sources/Daemon/Server/Docker/New.swift", "Sources/Daemon/Core/Backend/Apps/New.swift"):
            with self.subTest(path):
                self.assertEqual(lines(path, code), [1, 2, 3])
        self.assertEqual(lines(FEATURE, code), [])
