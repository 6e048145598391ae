# SPDX-License-Identifier: Apache-2.0
"""The rule against decisions that read the text of an error."""

import unittest

import planted  # noqa: F401

# isort: split
from checks import error_text
from checks.swift_source import SwiftSource

READING = 'if error.message.hasPrefix("no secret ") { return }'


def lines_of(text, path="Sources/CLI/Deploy.swift"):
    return [violation.line for violation in error_text.check(SwiftSource(path, text))]


class ErrorText(unittest.TestCase):
    def test_searching_or_comparing_the_text_is_reported(self):
        for line in (
            READING,
            'let isOurs = problem.hint?.contains("app scale") == true',
            "guard let range = detail.firstRange(of: mark) else { return }",
            'reason.message.lowercased().hasByteSuffix("x")',
            'reason.message == "the service was scaled down"',
            "told.contains(where: $0.message.hasSuffix)",
            'error.description.containsBytes("x")',
            r'"\(error)".contains("x")',
        ):
            self.assertEqual(lines_of(f"let a = 1\n{line}\n"), [2], line)

    def test_a_copy_of_the_text_is_followed_to_the_end_of_its_scope(self):
        for binding, search in (
            ("let text = task.reason?.message", 'text.containsBytes("x")'),
            ("let text = reason.message; let lower: String = text.lowercased()", 'lower == "x"'),
            ("let texts: [String] = reasons.compactMap { $0?.message }", 'texts.first { $0.hasBytePrefix("x") }'),
        ):
            lines = binding.replace("; ", "\n")
            found = lines_of(f"func f() {{\n{lines}\n{search}\n}}\n{search}\n")
            self.assertEqual(found, [3 + lines.count("\n")], binding)
        self.assertEqual(lines_of('let text = line.text\ntext.contains("x")\n'), [])

    def test_codes_comments_and_tests_are_allowed(self):
        self.assertEqual(lines_of(f'error.cause == .unknownPath\nhint == ""\n// {READING}\n'), [])
        self.assertEqual(lines_of(READING, "Tests/CLI/DeployTests.swift"), [])

    def test_a_marked_exception_ends_at_the_next_empty_line(self):
        for mark in ("Foreign text", "Display only"):
            self.assertEqual(lines_of(f"// {mark}: why.\n{READING}\n\n{READING}\n"), [4], mark)
