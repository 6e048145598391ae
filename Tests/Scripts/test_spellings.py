# SPDX-License-Identifier: Apache-2.0
import unittest

import planted

# isort: split
from checks import spellings


class Spellings(unittest.TestCase):
    def lines(self, path, text):
        tree = planted.tree_of(self, {path: text})
        return sorted(violation.line for violation in spellings.check(tree))

    def test_manual(self):
        self.assertEqual(self.lines("docs/page.md", "hivemind route add a\n`route add`\n"), [1, 2])

    def test_prose_and_other_programs_pass(self):
        text = "Each route adds one. `ip route add`."
        self.assertEqual(self.lines("README.md", text), [])

    def test_messages(self):
        text = 'f("hivemind route "\n + "add")\n'
        self.assertEqual(self.lines("Sources/A.swift", text), [1])

    def test_web_ui(self):
        self.assertEqual(self.lines("Sources/a.js", "command: () => ['route', 'add', name]"), [1])
