# SPDX-License-Identifier: Apache-2.0
"""The budget counts hand-written source, and fails above its limit."""

import unittest

from planted import tree_of

# isort: split
from checks import size
from checks.tree import CheckError

FILES = {
    "Sources/A.swift": "func a() {\n\n        b()\n}\n",
    "Sources/page.js": "\tc();",
    "Sources/Runtime/ContainerdAPI/generated.swift": "let generated = 1\n",
    "Tests/ATests.swift": "let test = 1\n",
}


class SizeTests(unittest.TestCase):
    def found(self, limit):
        return [str(one) for one in size.check(tree_of(self, FILES | {size.BUDGET_FILE: f"# Bytes.\n{limit}\n"}))]

    def test_indentation_generated_code_and_tests_do_not_count(self):
        self.assertEqual(size.source_size(tree_of(self, FILES)), len("func a() {\nb()\n}\nc();\n"))

    def test_joining_lines_gains_nothing(self):
        self.assertEqual(size.text_size(b"if a {\n    b()\n}\n"), size.text_size(b"if a { b() }\n"))

    def test_one_byte_over_the_limit_fails(self):
        self.assertEqual(self.found(22), [])
        self.assertIn("1 bytes over its budget", self.found(21)[0])

    def test_the_manual_counts_without_generated_pages_and_decisions(self):
        pages = dict.fromkeys(["guides/a", "reference/cli/app", "decisions/0001-a"], "word " * size.MANUAL_WORDS_MAX)
        files = {f"docs/{name}.md": text for name, text in pages.items()} | {size.BUDGET_FILE: "0"}
        self.assertEqual(list(size.check(tree_of(self, files))), [])
        (found,) = size.check(tree_of(self, files | {"docs/guides/b.md": "two more"}))
        self.assertIn("2 words too long", str(found))

    def test_a_limit_that_is_no_number_is_an_error(self):
        with self.assertRaisesRegex(CheckError, "one number of bytes"):
            self.found("14 MB")
