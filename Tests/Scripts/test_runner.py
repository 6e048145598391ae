# SPDX-License-Identifier: Apache-2.0
"""Runs scripts/test in a small checkout with planted tests."""

import os
import shutil
import subprocess
import sys
import unittest

from planted import ROOT, tree_of

# isort: split
from testing import results

HEAD = "import os, unittest\nclass Case(unittest.TestCase):\n"
COUNTED = HEAD + "    def test_a(self): open('out/runs', 'a').write('x')\n    def test_slow(self): pass\n"
FAILS_ONCE = HEAD + "    def test_a(self): self.assertTrue(os.path.exists('out/repaired'), 'planted')\n"
NEEDS_PROGRAM = f"""{HEAD}
    @classmethod
    def setUpClass(cls): raise unittest.SkipTest("needs Helm, which scripts/setup test installs")
    def test_a(self): pass
    def test_b(self): pass
"""
SWIFT_LOG = """◇ Test run started.
◇ Suite Deploy started.
◇ Test "works" started.
◇ Test case passing 1 argument path → "a" to "works" started.
✔ Test "works" with 2 test cases passed after 1.500 seconds.
➜ Test "encrypts" skipped: "needs a kernel with WireGuard"
◇ Test "breaks" started.
✘ Test "breaks" recorded an issue at A.swift:1:1: Caught error: first
second
✘ Test "breaks" failed after 0.100 seconds with 1 issue.
✘ Suite Deploy failed after 1.600 seconds with 1 issue.
✘ Test run with 3 tests in 1 suite failed after 1.600 seconds with 1 issue.
"""


class Runner(unittest.TestCase):
    def checkout(self, **topics):
        files = {f"Tests/Operations/{topic}/test_it.py": text for topic, text in topics.items()}
        files |= {"Tests/slow.txt": "first.test_it.Case.test_slow\n", ".gitignore": "out\n__pycache__\n"}
        self.root = tree_of(self, files | {"build/hivemindd": ""}).root
        (self.root / "build/hivemindd").chmod(0o755)
        for folder in ("scripts/lib/testing", "Tests/Harness"):
            shutil.copytree(ROOT / folder, self.root / folder)
        for file in ("scripts/test", "scripts/lib/test-build.sh"):
            shutil.copy(ROOT / file, self.root / file)
        self.git("init")
        self.commit()

    def git(self, *words):
        settings = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", *settings, *words], cwd=self.root, check=True, capture_output=True)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message", "Change")

    def run_tests(self, *words, code, last):
        command = [sys.executable, self.root / "scripts/test", "--no-build", "operations", *words]
        env = {"PATH": os.environ["PATH"], "HIVEMIND_BUILD_DIR": "build"}
        done = subprocess.run(command, env=env, capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual((done.returncode, done.stdout.splitlines()[-1:]), (code, [last]), done.stdout + done.stderr)
        return done.stdout

    def test_a_missing_program_is_named_and_fails_only_with_all(self):
        self.checkout(first=COUNTED, second=NEEDS_PROGRAM)
        output = self.run_tests(code=0, last="1 passed, 0 failed, 2 skipped")
        self.assertIn('"second.test_it.Case.test_b": needs Helm', output)
        self.run_tests("--all", code=1, last="2 passed, 2 failed, 0 skipped")

    def test_a_run_resumes_only_on_the_same_unchanged_commit(self):
        self.checkout(first=COUNTED, second=FAILS_ONCE)
        self.assertIn("planted", self.run_tests("--all", "--resume", code=1, last="2 passed, 1 failed, 0 skipped"))
        (self.root / "out/repaired").touch()

        def runs_after_resuming():
            self.run_tests("--all", "--resume", code=0, last="3 passed, 0 failed, 0 skipped")
            return len((self.root / "out/runs").read_text())

        self.assertEqual(runs_after_resuming(), 1)
        (self.root / "changed").touch()
        self.assertEqual(runs_after_resuming(), 2)
        self.commit()
        self.assertEqual(runs_after_resuming(), 3)

    def test_a_crash_a_broken_import_and_an_empty_selection_fail(self):
        self.checkout(first=HEAD + "    def test_a(self): os._exit(0)\n", second="import missing_module\n")
        output = self.run_tests(code=1, last="0 passed, 2 failed, 0 skipped")
        self.assertIn('test "first.test_it.Case.test_a" did not end', output)
        self.assertIn("missing_module", output)
        shutil.rmtree(self.root / "Tests/Operations/second")
        self.run_tests("--filter", "unknown", code=1, last="0 passed, 1 failed, 0 skipped")

    def test_sigterm_stops_the_tests_and_names_them(self):
        test = "    def test_a(self): os.kill(os.getppid(), 15); __import__('signal').pause()\n"
        self.checkout(first=HEAD + test)
        self.assertIn("the run was interrupted", self.run_tests(code=1, last="0 passed, 1 failed, 0 skipped"))


class SwiftLog(unittest.TestCase):
    def test_each_outcome_is_read(self):
        result = results.parse("part", SWIFT_LOG, expected=3, requires_programs=True)
        self.assertEqual((result.passed, result.failed, result.problems), ([('"works"', 1.5)], ['"breaks"'], []))
        self.assertEqual(result.skipped, [('"encrypts"', "needs a kernel with WireGuard")])
        self.assertTrue(result.issues[0].endswith("first\nsecond"))

    def test_a_test_that_was_dropped_is_a_problem(self):
        result = results.parse("part", SWIFT_LOG, expected=4, requires_programs=False)
        self.assertEqual(result.problems, ["the part has 4 tests, but the run reported 3"])
