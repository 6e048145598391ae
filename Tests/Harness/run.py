# SPDX-License-Identifier: Apache-2.0
"""Runs Python test modules, and reports in the format of Swift Testing, which scripts/test summarises."""

import argparse
import collections
import importlib
import json
import os
import re
import signal
import sys
import time
import traceback
import unittest


class Report(unittest.TestResult):
    """Prints exactly one outcome for each test, also if the set-up of its class fails or skips it."""

    def __init__(self, tests):
        super().__init__()
        self.waiting = [test.id() for test in tests]
        self.failed = False

    def startTest(self, test):
        super().startTest(test)
        self.waiting.remove(test.id())
        self.started, self.issues_before, self.skip_reason = time.monotonic(), len(self.errors), None
        print(f'◇ Test "{test.id()}" started.', flush=True)

    def stopTest(self, test):
        self.finish(test.id(), len(self.errors) > self.issues_before, self.skip_reason, time.monotonic() - self.started)

    def finish(self, name, failed, skip_reason=None, seconds=0.0):
        self.failed |= failed
        if failed:
            print(f'✘ Test "{name}" failed after {seconds:.3f} seconds.', flush=True)
        elif skip_reason is not None:
            print(f'➜ Test "{name}" skipped: {skip_reason}', flush=True)
        else:
            print(f'✔ Test "{name}" passed after {seconds:.3f} seconds.', flush=True)

    def take_waiting(self, fixture):
        """The tests that do not start because of a fixture with an id such as `setUpClass (module.Class)`."""
        owner = re.fullmatch(r"setUp\w+ \((.*)\)", fixture.id())
        names = [name for name in self.waiting if owner and name.startswith(f"{owner[1]}.")]
        self.waiting = [name for name in self.waiting if name not in names]
        return names

    def addError(self, test, err):
        # unittest would cut the traceback at its own first frame, which comes before the test's in a `NodeTest`.
        entries = [entry for entry in traceback.format_exception(*err) if "/unittest/" not in entry.partition("\n")[0]]
        lines = "".join(entries).splitlines()
        super().addError(test, err)
        print(f'✘ Test "{test.id()}" recorded an issue: {err[0].__name__}: {err[1]}', *lines, sep="\n", flush=True)
        if err[0] is SystemExit:
            self.stop()
        if not isinstance(test, unittest.TestCase):
            for name in self.take_waiting(test) or [test.id()]:
                self.finish(name, True)

    addFailure = addError

    def addSubTest(self, test, subtest, err):
        if err:
            self.addError(subtest, err)

    def addSkip(self, test, reason):
        if isinstance(test, unittest.TestCase):
            self.skip_reason = reason
        else:
            for name in self.take_waiting(test):
                self.finish(name, False, reason)


def tests_of(name):
    """A module's own tests, and whether it loaded. The classes that it imports run with their own module."""
    try:
        module = importlib.import_module(name)
    except Exception as error:

        def fail(cause=error):
            raise cause

        broken = unittest.FunctionTestCase(fail)
        broken.id = lambda: name
        return [broken], False
    suites = unittest.defaultTestLoader.loadTestsFromModule(module)
    return [test for suite in suites for test in suite if type(test).__module__ == name], True


def is_selected(test, arguments):
    owners = (test, getattr(test, test._testMethodName))
    if os.environ.get("HOPS_TEST_SERVER") and not any(getattr(owner, "through_server", False) for owner in owners):
        return False
    return re.search(arguments.filter, test.id()) and not test.id().startswith(tuple(arguments.skip))


def count_tests(arguments):
    """The number of tests of each class, for the modules whose classes can run in separate processes."""
    counts = {}
    for name in arguments.modules:
        found, loaded = tests_of(name)
        if loaded and not any(hasattr(sys.modules[name], fixture) for fixture in ("setUpModule", "tearDownModule")):
            classes = (type(test).__qualname__ for test in found if is_selected(test, arguments))
            counts[name] = collections.Counter(classes)
    return counts


def stop_once(*_):
    """After Ctrl-C, scripts/test also sends SIGTERM, which must not interrupt the clean-up."""
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: None)
    sys.exit("the run was stopped")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", help="the folder that has the harness, such as Tests/Operations")
    parser.add_argument("modules", nargs="+", help="such as kubernetes.test_helm")
    parser.add_argument("--filter", default="", metavar="REGEX", help="run only the tests whose identifier matches")
    parser.add_argument("--skip", action="append", default=[], metavar="PREFIX", help="leave out these identifiers")
    parser.add_argument("--count", action="store_true", help="only print the classes and their sizes, as JSON")
    arguments = parser.parse_args()
    sys.path.insert(0, os.path.abspath(arguments.folder))
    if arguments.count:
        print(f"\n{json.dumps(count_tests(arguments))}")
        return 0
    started, tests = time.monotonic(), []
    for name in arguments.modules:
        found, loaded = tests_of(name)
        if loaded:
            tests += [test for test in found if is_selected(test, arguments)]
        elif re.search(arguments.filter, name):
            tests += found
        else:
            print(f"note: {name} cannot be imported, so the filter did not search it")
    # The running test then fails with a traceback that shows where it waited, and cleans up.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, stop_once)
    report = Report(tests)
    unittest.TestSuite(tests).run(report)
    mark, outcome = ("✘", "failed") if report.failed else ("✔", "passed")
    print(f"{mark} Test run with {len(tests)} tests {outcome} after {time.monotonic() - started:.3f} seconds.")
    return int(report.failed)


if __name__ == "__main__":
    sys.exit(main())
