# SPDX-License-Identifier: Apache-2.0
import unittest

import planted

# isort: split
from checks import wording


class Wording(unittest.TestCase):
    def found(self, path, text):
        violations = wording.check(planted.tree_of(self, {path: text}))
        return [(violation.line, violation.message.split('"')[1]) for violation in violations]

    def test_manual(self):
        text = "# Title\nIt starts anew.\n`anew` is rejected.\n[Remote access](use-a-cluster-from-elsewhere.md)\n"
        self.assertEqual(self.found("docs/how-to/page.md", text), [(2, "anew")])
        self.assertEqual(self.found("README.md", "Nobody asks."), [(1, "Nobody")])

    def test_plain_uses_pass(self):
        text = "The certificate authority allows no more than two. It is well known that one node is enough."
        self.assertEqual(self.found("README.md", text), [])

    def test_swift_literals_but_not_comments(self):
        text = '// anew\nlet anew = "starts \\(anew) by itself"\nlet help = """\n  one\n  two processors\n  """\n'
        self.assertEqual(self.found("Sources/CLI/A.swift", text), [(2, "by itself"), (5, "processors")])
        self.assertEqual(self.found("Tests/CLI/A.swift", text), [])

    def test_literal_inside_an_interpolation(self):
        self.assertEqual(self.found("Sources/A.swift", 'let a = "\\(b ? "it is well" : "")"'), [(1, "is well")])

    def test_released_text_is_exempt(self):
        text = '// Released wording: 0.2.0 stores it.\nlet a = "nobody asks"\n\n\n\nlet b = "nobody asks"\n'
        self.assertEqual(self.found("Sources/A.swift", text), [(6, "nobody")])

    def test_web_ui(self):
        text = "// nobody\nconst a = h('button', 'I look after it');\nconst b = `${nobody} goes on`;\n"
        self.assertEqual(
            self.found("Sources/Daemon/Server/Page/Assets/a.js", text), [(2, "look after"), (3, "goes on")]
        )
