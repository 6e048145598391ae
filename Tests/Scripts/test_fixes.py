# SPDX-License-Identifier: Apache-2.0
"""The rule against fixes in plain text."""

import unittest

import planted  # noqa: F401

# isort: split
from checks import fixes
from checks.swift_source import SwiftSource

KINDS = SwiftSource(fixes.KINDS, 'case appRollback = "app.rollback"\ncase volumeBackup = "volume.backup"\n')
FIX = r'"back it up: hivemind volume backup \(key.argument)"'


def lines_of(text, path="Sources/Daemon/A.swift"):
    return [violation.line for violation in fixes.check([KINDS, SwiftSource(path, text)])]


class Fixes(unittest.TestCase):
    def test_a_command_with_its_object_is_reported(self):
        for line in (FIX, r'"run `hivemind app rollback \(name)`"', r'"hivemind rollback \(name) --to 2"'):
            self.assertEqual(lines_of(f"\n{line}\n"), [2], line)

    def test_mentions_other_commands_and_clients_pass(self):
        for line in ('"see `hivemind volume backup`"', r'"hivemind volume backup ls \(name)"', f"// {FIX}"):
            self.assertEqual(lines_of(line), [], line)
        self.assertEqual(lines_of(FIX, "Sources/CLI/A.swift"), [])
