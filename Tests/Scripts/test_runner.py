# SPDX-License-Identifier: Apache-2.0
"""Runs scripts/test in a small checkout with planted tests."""

import os
import shutil
import signal
import subprocess
import sys
import time
import unittest
from pathlib import Path

from planted import ROOT, tree_of

# isort: split
from testing import costs, results

HEAD = "import os, unittest\nclass Case(unittest.TestCase):\n"
COUNTED = HEAD + "    def test_a(self): open('out/runs', 'a').write('x')\n    def test_slow(self): pass\n"
FAILS_ONCE = HEAD + "    def test_a(self): self.assertTrue(os.path.exists('out/repaired'), 'planted')\n"
NEEDS_PROGRAM = f"""{HEAD}
    @classmethod
    def setUpClass(cls): raise unittest.SkipTest("needs Helm, which scripts/setup test installs")
    def test_a(self): pass
    def test_b(self): pass
"""
# Each class passes only while the other one runs.
MEETING = """import os, time, unittest
class Meeting:
    def test_a(self):
        open(f"out/{type(self).__name__}", "w").close()
        end = time.monotonic() + 60
        while not (os.path.exists("out/One") and os.path.exists("out/Two")):
            self.assertLess(time.monotonic(), end)
            time.sleep(0.05)
class One(Meeting, unittest.TestCase): pass
class Two(Meeting, unittest.TestCase): pass
"""
# Like a container, the program is no child of the test. It computes for a second, and its pipe closes when it ends.
ORPHAN = f"""import subprocess, sys, time
{HEAD}
    def test_a(self):
        work = "import os, time\\nif os.fork(): os._exit(0)\\nheld = b'x' * (80 << 20)\\nwhile time.process_time() < 1: pass"
        pid = subprocess.check_output([sys.executable, "-c", work + "\\nprint(os.getpid())"], text=True).strip()
        while os.path.exists(f"/proc/{{pid}}"): time.sleep(0.05)
"""
HANGS = f"""import signal
{HEAD}
    def test_a(self):
        self.addCleanup(os.mkdir, "out/cleaned")
        os.system("setsid sleep 300 & echo $! >out/draft; mv out/draft out/orphan")
        signal.pause()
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
        for file in ("scripts/test", "scripts/lib/test-build.sh", "scripts/lib/build_stop.py"):
            shutil.copy(ROOT / file, self.root / file)
        (self.root / costs.FILE).write_text("")
        self.git("init", "--initial-branch=main")
        self.commit()

    def git(self, *words):
        settings = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", *settings, *words], cwd=self.root, check=True, capture_output=True)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message", "Change")

    def start(self, *words):
        command = [sys.executable, self.root / "scripts/test", "--no-build", "operations", *words]
        env = {"PATH": os.environ["PATH"], "HIVEMIND_BUILD_DIR": "build"}
        runner = self.enterContext(
            subprocess.Popen(command, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        )
        self.addCleanup(runner.terminate)
        return runner

    def wait_for(self, condition):
        end = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), end)
            time.sleep(0.05)

    def run_tests(self, *words, code, last):
        runner = self.start(*words)
        output = runner.communicate(timeout=120)[0]
        self.assertEqual((runner.returncode, output.splitlines()[-1:]), (code, [last]), output)
        return output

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

    @unittest.skipIf(costs.this_machine().megabytes < 8192, "two classes without a record need more memory")
    def test_classes_run_beside_each_other_and_the_summary_has_their_part(self):
        self.checkout(first=MEETING)
        output = self.run_tests("--all", code=0, last="2 passed, 0 failed, 0 skipped")
        self.assertRegex(output, r"by CPU time:\n  operations/first: .* 2 passed, 0 failed, 0 skipped\nbuild")

    def test_a_failed_class_is_named_with_its_log_and_only_it_runs_again(self):
        self.checkout(first=COUNTED + FAILS_ONCE.replace("class Case", "class Cases"))
        output = self.run_tests("--all", "--resume", code=1, last="2 passed, 1 failed, 0 skipped")
        log = "out/operations-first-test_it.Cases.log"
        self.assertIn(f"Failed in operations/first/test_it.Cases ({log}):", output)
        self.assertIn("planted", (self.root / log).read_text())
        (self.root / "out/repaired").touch()
        self.run_tests("--all", "--resume", code=0, last="3 passed, 0 failed, 0 skipped")
        self.assertEqual((self.root / "out/runs").read_text(), "x")

    def test_a_module_with_a_fixture_or_a_broken_import_is_one_job(self):
        self.checkout(first=COUNTED + "def setUpModule(): pass\n", second="import missing_module\n")
        output = self.run_tests("--all", "--list", code=0, last="operations/second/test_it")
        self.assertEqual(output.split()[:-1], ["operations/first/test_it"])
        self.run_tests("--all", code=1, last="2 passed, 1 failed, 0 skipped")

    def test_the_record_includes_orphans_and_is_written_only_on_request(self):
        self.checkout(first=ORPHAN)
        self.run_tests("--all", "--resume", code=0, last="1 passed, 0 failed, 0 skipped")
        self.assertEqual((self.root / costs.FILE).read_text(), "")
        self.run_tests("--all", "--resume", "--record", code=0, last="1 passed, 0 failed, 0 skipped")
        cost = costs.parse((self.root / costs.FILE).read_text())["operations/first/test_it.Case"]
        self.assertGreaterEqual(cost.cpu_seconds, 1)
        self.assertGreaterEqual(cost.megabytes, 80)

    def assert_cleans_up(self, stop):
        bystander = self.enterContext(subprocess.Popen(["sleep", "300"]))
        self.addCleanup(bystander.kill)
        runner = self.start("--all")
        self.wait_for((self.root / "out/orphan").exists)
        orphan = Path("/proc", (self.root / "out/orphan").read_text().strip())
        stop(runner)
        output = runner.communicate(timeout=120)[0]
        self.wait_for(lambda: not orphan.exists())
        self.assertTrue((self.root / "out/cleaned").exists())
        self.assertIsNone(bystander.poll())
        return output

    def test_an_interrupted_run_ends_its_own_processes_and_no_others(self):
        self.checkout(first=HANGS)
        self.assertIn("was interrupted", self.assert_cleans_up(lambda runner: runner.send_signal(signal.SIGINT)))

    def test_the_jobs_of_a_killed_runner_end_too(self):
        self.checkout(first=HANGS)
        self.assert_cleans_up(lambda runner: runner.kill())

    def test_a_class_that_misses_its_deadline_fails(self):
        self.checkout(first=HANGS, second=COUNTED)
        # The deadline grows with the recorded time, so a negative one shortens it.
        (self.root / costs.FILE).write_text("-300 0 0 operations/first/test_it.Case\n")
        self.assertIn("did not end within", self.run_tests("--all", code=1, last="2 passed, 1 failed, 0 skipped"))

    def test_changed_finds_commits_edits_and_new_files(self):
        self.checkout(first=COUNTED, second=COUNTED, third=COUNTED)
        self.run_tests("--changed", code=0, last="The changes touch no slow test.")
        self.git("switch", "--create", "work")
        (self.root / "Tests/Operations/first/test_it.py").write_text(COUNTED + "\n")
        self.commit()
        (self.root / "Tests/Operations/second/test_it.py").write_text(COUNTED + "\n")
        (self.root / "Tests/Operations/third/slow_new.py").write_text(COUNTED)
        self.run_tests("--changed", code=0, last="6 passed, 0 failed, 0 skipped")
        output = self.run_tests("--list", "--changed", "HEAD", code=0, last="operations/third/slow_new.Case")
        self.assertEqual(output.split()[:-1], ["operations/second/test_it.Case"])
        self.run_tests("--changed", "unknown", code=1, last="hint: name parts before --changed")


class SwiftLog(unittest.TestCase):
    def test_each_outcome_is_read(self):
        result = results.parse("part", SWIFT_LOG, expected=3, requires_programs=True)
        self.assertEqual((result.passed, result.failed, result.problems), ([('"works"', 1.5)], ['"breaks"'], []))
        self.assertEqual(result.skipped, [('"encrypts"', "needs a kernel with WireGuard")])
        self.assertTrue(result.issues[0].endswith("first\nsecond"))

    def test_a_test_that_was_dropped_is_a_problem(self):
        result = results.parse("part", SWIFT_LOG, expected=4, requires_programs=False)
        self.assertEqual(result.problems, ["the part has 4 tests, but the run reported 3"])
