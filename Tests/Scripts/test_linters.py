# SPDX-License-Identifier: Apache-2.0
"""Runs the real linters on planted files, to show that each of them can fail."""

import os
import unittest
from unittest import mock

import planted

# isort: split
from checks import linters, swift_format

SPDX = "SPDX-License-Identifier: Apache-2.0\n"
SHELL, PYTHON, JAVASCRIPT = f"#!/bin/sh\n# {SPDX}", f"#!/usr/bin/env python3\n# {SPDX}", f"// {SPDX}"
WORKFLOW = f"# {SPDX}on: push\njobs:\n  a:\n    runs-on: ubuntu-24.04\n    steps:\n      - run: "
UNTYPED = "def double(n):\n    return 2 * n\n"


class LinterTests(unittest.TestCase):
    def report(self, files, exempt=""):
        return "\n".join(linters.check(planted.tree_of(self, {linters.EXEMPT: f"# {SPDX}{exempt}", **files})))

    def test_clean_files_pass_and_tests_need_no_annotations(self):
        files = {
            "scripts/a": SHELL + 'echo "$1"\n',
            "Tests/a.py": PYTHON + UNTYPED,
            "a.js": JAVASCRIPT + "export const title = document?.title ?? 'none';\n",
            ".github/workflows/a.yml": WORKFLOW + "make\n",
        }
        self.assertEqual(self.report(files), "")

    def test_each_linter_reports_its_planted_fault(self):
        files = {
            "Tests/by-shebang": SHELL + "echo $1\n",
            "by-extension.sh": SHELL + "cd somewhere\nls\n",
            "Tests/unused.py": PYTHON + "import os\n",
            "Tests/unformatted.py": PYTHON + "x  =  1\n",
            "scripts/un-typed": PYTHON + UNTYPED,
            "a.js": JAVASCRIPT + "export const a = missing;\n",
            ".github/workflows/a.yml": WORKFLOW + "echo ${{ github.no_such_key }}\n",
        }
        report = self.report(files)
        for expected in [
            r"by-shebang.*SC2086",
            r"by-extension.sh.*SC2164",
            r"unused.py.*(F401|unused-import)",
            r"unformatted.py",
            r"un-typed.*no-untyped-def",
            r"a.js.*no-undef",
            r"a.yml.*no_such_key",
        ]:
            with self.subTest(expected):
                self.assertRegex(report, expected)

    def test_an_exempt_file_is_skipped(self):
        self.assertEqual(self.report({"old.sh": "echo $1\n"}, exempt="old.sh\n"), "")

    def test_a_stale_exemption_is_found(self):
        report = self.report({"notes.txt": ""}, exempt="gone.sh\nnotes.txt\n")
        self.assertRegex(report, r":2: gone.sh is no longer.*\n.*:3: notes.txt is no longer")

    def test_a_script_without_the_licence_line_is_found(self):
        for path in ["scripts/old", "Makefile", ".ci/run"]:
            self.assertIn(f"{path}:1: none of the first three lines", self.report({path: "true\n"}))
        self.assertIn("new.sh:1: none of the first three lines", self.report({"new.sh": "#!/bin/sh\ntrue\n"}))


class FormatTests(unittest.TestCase):
    def test_a_remembered_result_hides_no_change_of_the_file_or_the_settings(self):
        good = "struct A {\n  var a = 1\n}\n"
        tree = planted.tree_of(self, {".swift-format": '{"version": 1}', "A.swift": good})
        self.enterContext(mock.patch.dict(os.environ, XDG_CACHE_HOME=str(tree.root / "cache")))
        self.assertEqual(swift_format.check(tree), [])
        (tree.root / "A.swift").write_text(good.replace("var a", "var  a"))
        for _ in range(2):
            self.assertIn("A.swift:2", swift_format.check(tree)[0])
        (tree.root / "A.swift").write_text(good)
        (tree.root / ".swift-format").write_text('{"version": 1, "indentation": {"spaces": 4}}')
        self.assertIn("A.swift:2", swift_format.check(tree)[0])
