# SPDX-License-Identifier: Apache-2.0
"""Runs the built `hops` against a temporary store."""

import json
import os
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[2]
sys.path.append(str(CHECKOUT / "Tests/Harness"))
from reserved import free_port as free_port
from reserved import free_subnet as free_subnet

BUILD = CHECKOUT / os.environ.get("HIVEMIND_BUILD_DIR", ".build/release")
HOPS = BUILD / "hops"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "hivemind"
TOOLS = CACHE / "hops-tools" / "bin"


def wait_until(condition, what, seconds=60, pause=0.05):
    """Returns the first true result of `condition`."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out waiting until {what}")
        time.sleep(pause)
    return result


def through_server(test):
    """Marks a test of a file test_*.py that runs a second time, with its store behind `hops serve`.

    A server runs the same handlers as a local command. Mark one test for each operation, and the tests that depend on
    uploads, downloads, or a process that keeps the store open.
    """
    test.through_server = True
    return test


class HopsTest(unittest.TestCase):
    """Each test has its own `directory`, which is also HOME and the working directory, and its own `store`."""

    # With HOPS_TEST_SERVER=1, only the tests marked `through_server` run.
    is_remote = bool(os.environ.get("HOPS_TEST_SERVER"))
    # A command that runs `hops`, such as nsenter.
    launcher = ()

    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="hops-test-")))
        self.store = self.directory / "store"
        self.env = {
            "PATH": f"{TOOLS}:{BUILD}:{os.environ['PATH']}",
            "HOME": str(self.directory),
            "HOPS_STORE": str(self.store),
            # Idle threads of NumPy spin, and take CPU time from other tests.
            "OPENBLAS_NUM_THREADS": "1",
        }
        if self.is_remote:
            self.env["HOPS_HOST"] = self.serve(env={"HOPS_FILE_ROOT": str(self.directory / "offered")}).url
            del self.env["HOPS_STORE"]

    def serve(self, *arguments, **options):
        """Starts `hops serve` on a free port. The process has a `url`, and logs to the file `log`."""
        log = self.directory / f"server-{os.urandom(4).hex()}.log"
        store = [] if "--host" in arguments else ["--store", self.store]
        listen = [] if "--listen" in arguments else ["--listen", "127.0.0.1:0"]
        with log.open("w") as errors:
            process = self.start("serve", *store, *listen, "--json", *arguments, stderr=errors, **options)
        line = process.stdout.readline()
        self.assertTrue(line, log.read_text())
        process.url, process.log = json.loads(line)["url"], log
        return process

    def start(self, *arguments, env=None, **options):
        """Starts `hops`. The process is killed at the end of the test."""
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        command = [*self.launcher, HOPS, *map(str, arguments)]
        environment = self.env | (env or {})
        process = subprocess.Popen(command, env=environment, cwd=self.directory, text=True, **(pipes | options))
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def run_hops(self, *arguments, stdin="", timeout=300, **options):
        process = self.start(*arguments, **options)
        stdout, stderr = process.communicate(stdin, timeout=timeout)
        return subprocess.CompletedProcess(arguments, process.returncode, stdout, stderr)

    def hops(self, *arguments, **options):
        """Expects success and returns standard output."""
        result = self.run_hops(*arguments, **options)
        self.assertEqual(result.returncode, 0, f"hops {arguments}: {result.stderr}")
        return result.stdout

    def json(self, *arguments, **options):
        return json.loads(self.hops(*arguments, "--json", **options))

    def fails(self, *arguments, code=None, **options):
        """Expects an error message and returns standard error."""
        result = self.run_hops(*arguments, **options)
        self.assertIn(result.returncode, [code] if code else range(1, 11), f"hops {arguments}: {result.stderr}")
        self.assertRegex(result.stderr, r"(?m)^error: ")
        return result.stderr

    def write(self, name, content):
        path = self.directory / name
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        return path

    def offered_folder(self):
        """Creates a folder that file connectors can read, also through a server."""
        folder = self.directory / "offered/default"
        folder.mkdir(parents=True)
        return folder

    def insert(self, group, rows, *arguments):
        return self.json("fg", "insert", group, *arguments, stdin=json.dumps(rows))

    def rows(self, group, *arguments):
        """All rows, sorted by primary key and event time."""
        return self.json("fg", "preview", group, "--n", 10**9, *arguments)
