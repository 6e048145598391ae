# SPDX-License-Identifier: Apache-2.0
"""The rule for child processes finds those that bypass the runner."""

import unittest

import planted  # noqa: F401

# isort: split
from checks import children
from checks.swift_source import SwiftSource

START = 'let x = 1\nlet pid = try ProgramStart("git", []).begin()\n'


def found(path, code):
    return [one.line for one in children.outside_runner([SwiftSource(path, code)])]


class ChildrenTests(unittest.TestCase):
    def test_a_child_process_or_a_yaml_parser_in_the_daemon_is_found(self):
        self.assertEqual(found("Sources/Daemon/Apps/A.swift", START), [2])
        self.assertEqual(found("Sources/Daemon/Apps/A.swift", "internal import Yams\n"), [1])

    def test_unpacking_an_archive_in_the_daemon_is_found(self):
        self.assertEqual(found("Sources/Daemon/Apps/A.swift", "try TarReader.read(to: path)\n"), [1])

    def test_the_runner_an_exception_and_the_cli_pass(self):
        for folder in ["Daemon/Core/Support/Runner", "Daemon/Node/Upgrade", "CLI"]:
            self.assertEqual(found(f"Sources/{folder}/A.swift", START), [], folder)
