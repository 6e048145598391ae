# SPDX-License-Identifier: Apache-2.0
import unittest

import planted

# isort: split
from checks import spellings

TABLE = """
        "node remove": "node rm",
        "policy": "admission",
        "secret link --refresh": "--every",
"""


class Spellings(unittest.TestCase):
    def lines(self, path, text):
        tree = planted.tree_of(self, {spellings.TABLE: TABLE, path: text})
        return sorted(violation.line for violation in spellings.check(tree))

    def test_manual(self):
        text = "hivemind node remove a\n`node remove`\nhivemind policy ls\nsecret link a \\\n --refresh 1h\n"
        self.assertEqual(self.lines("docs/page.md", text), [1, 2, 3, 4])

    def test_prose_and_other_programs_pass(self):
        text = "Each node removes it. A `policy` key. `ip route add`, `hivemind network policy ls`."
        self.assertEqual(self.lines("README.md", text), [])

    def test_messages_but_not_released_text(self):
        text = 'f("hivemind node "\n + "remove")\nworded("a", was: "hivemind node remove")\n'
        self.assertEqual(self.lines("Sources/A.swift", text), [1])

    def test_web_ui(self):
        self.assertEqual(self.lines("Sources/a.js", "command: () => ['node', 'remove', name]"), [1])
