# SPDX-License-Identifier: Apache-2.0
"""The rules against a second mechanism find planted code."""

import unittest

import planted  # noqa: F401

# isort: split
from checks import old_forms
from checks.swift_source import SwiftSource


def found(form, name, text):
    return [str(one) for one in old_forms.check([SwiftSource(form.folder + name, text)], [form])]


class OldFormTests(unittest.TestCase):
    def test_each_rule_finds_its_example(self):
        for form in old_forms.FORMS:
            with self.subTest(form.pattern):
                self.assertIn(f"{form.folder}New.swift:2: {form.advice}", found(form, "New.swift", f"\n{form.example}"))

    def test_comments_and_strings_do_not_count(self):
        form = old_forms.OldForm(r"\bold\(", "use new", "old()")
        self.assertEqual(found(form, "A.swift", '// old()\nlet a = "old()"\n'), [])

    def test_an_exception_must_be_needed(self):
        form = old_forms.OldForm(r"\bold\(", "use new", "old()", exceptions={"A.swift": "a reason"})
        self.assertEqual(found(form, "A.swift", "old()"), [])
        self.assertIn("needs no exception", found(form, "A.swift", "new()")[0])
