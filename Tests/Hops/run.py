# SPDX-License-Identifier: Apache-2.0
"""Runs the test files that match the given patterns, and reports in the format that scripts/test summarises."""

import os
import sys
import time
import unittest
from pathlib import Path


class Report(unittest.TestResult):
    def startTest(self, test):
        super().startTest(test)
        self.started, self.issues_before = time.monotonic(), self.issues()
        print(f'◇ Test "{test.id()}" started.', flush=True)

    def stopTest(self, test):
        outcome = "✔ Test {} passed" if self.issues() == self.issues_before else "✘ Test {} failed"
        print(outcome.format(f'"{test.id()}"'), f"after {time.monotonic() - self.started:.3f} seconds.", flush=True)

    def addError(self, test, err):
        super().addError(test, err)
        lines = self.errors[-1][1].splitlines()
        print(f'✘ Test "{test.id()}" recorded an issue: {err[0].__name__}: {err[1]}', *lines, sep="\n", flush=True)

    addFailure = addError

    def addSubTest(self, test, subtest, err):
        if err:
            self.addError(subtest, err)

    def addSkip(self, test, reason):
        print(f'➜ Test "{test.id()}" skipped: {reason}', flush=True)

    def issues(self):
        return len(self.errors) + len(self.unexpectedSuccesses)


def through_server(suite):
    """The tests that apply to a store behind a server. The stand-in for a file that fails to load is one, too."""
    for test in suite:
        if isinstance(test, unittest.TestSuite):
            yield from through_server(test)
        elif all(getattr(owner, "through_server", True) for owner in (test, getattr(test, test._testMethodName))):
            yield test


def main():
    started, report, folder = time.monotonic(), Report(), Path(__file__).parent
    patterns = [folder / pattern for pattern in sys.argv[1:] or ["test_*.py"]]
    suite = unittest.TestSuite(unittest.TestLoader().discover(str(path.parent), path.name) for path in patterns)
    (unittest.TestSuite(through_server(suite)) if os.environ.get("HOPS_TEST_SERVER") else suite).run(report)
    passed = report.testsRun > 0 and report.issues() == 0
    mark, outcome = ("✔", "passed") if passed else ("✘", "failed")
    print(f"{mark} Test run with {report.testsRun} tests {outcome} after {time.monotonic() - started:.3f} seconds.")
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
