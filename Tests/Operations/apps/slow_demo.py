# SPDX-License-Identifier: Apache-2.0
"""`make demo`, with the built programs. A network namespace without a route out stands for the user's machine."""

import os
import re
import shlex
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from nodes import CHECKOUT, DEADLINE, PROGRAMS, eventually, run, temporary_directory


class Demo(unittest.TestCase):
    def setUp(self):
        self.folder = temporary_directory()
        self.addCleanup(shutil.rmtree, self.folder)
        netns = f"{self.folder.name}-node"
        run("ip", "netns", "add", netns)
        self.addCleanup(run, "ip", "netns", "delete", netns)
        run("ip", "-n", netns, "link", "set", "lo", "up")
        path = f"/run/netns/{netns}"
        self.enter = ["nsenter", f"--net={path}"]
        self.addCleanup(run, CHECKOUT / "scripts/sweep", "--data-dir", self.folder, "--netns", path)

    def start(self, **variables):
        environment = os.environ | {"HIVEMIND_BIN": str(PROGRAMS), "KEEP": "", "PORT": ""} | variables
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        command = [*self.enter, CHECKOUT / "scripts/demo", "--built"]
        demo = subprocess.Popen(command, env=environment, text=True, start_new_session=True, **streams)
        self.addCleanup(self.interrupt, demo)
        return demo

    def interrupt(self, demo):
        if demo.poll() is None:
            os.killpg(demo.pid, signal.SIGINT)
            demo.communicate(timeout=DEADLINE)

    def demo(self, code=0, **variables):
        demo = self.start(**variables)
        output = demo.communicate(timeout=300)[0]
        if removal := re.search("To remove them: (.*)", output):
            self.addCleanup(run, *self.enter, *shlex.split(removal[1]))
        self.assertEqual(demo.returncode, code, output)
        return output

    def programs_with(self, case):
        """A folder whose `hivemind` first runs a branch of a shell `case` on its arguments."""
        wrapper = self.folder / "hivemind"
        wrapper.write_text(f'#!/bin/sh\nreal="{PROGRAMS}/hivemind"\ncase "$*" in {case};; esac\nexec "$real" "$@"\n')
        wrapper.chmod(0o755)
        return str(self.folder)

    def assert_removed(self, output):
        directory = re.search(r"/tmp/hivemind-demo\.\w+", output)[0]
        self.assertFalse(Path(directory).exists())
        self.assertNotIn(directory, Path("/proc/self/mountinfo").read_text())
        self.assertEqual(run("pgrep", "-af", directory, code=None).stdout, "")

    def assert_complete(self, output):
        self.assertRegex(output, r"[1-9]\d* got the old page, [1-9]\d* got the new page, 0 failed")
        self.assertIn("needs `/public`", output)
        self.assertIn("\nVersion 2 from Hivemind\n\n== done", output)
        self.assertNotRegex(output, "(?m)^(warning|error):")
        self.assertLessEqual(len(output.splitlines()), 80, output)
        # The instructions after it contain the paths of this checkout.
        self.assertEqual([line for line in output.split("== done")[0].splitlines() if len(line) > 120], [])

    def test_it_fits_two_screens_and_runs_beside_a_web_server_and_a_kept_node(self):
        server = subprocess.Popen([*self.enter, "busybox", "httpd", "-f", "-p", "80", "-h", self.folder])
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        eventually(lambda: run(*self.enter, "curl", "-s", "--noproxy", "*", "http://127.0.0.1/"), "the web server")
        self.assertIn("error: port 80 is in use", self.demo(code=1, KEEP="1", PORT="80"))

        kept = self.demo(KEEP="1")
        self.assert_complete(kept)
        self.assertIn("another Hivemind node uses it", self.demo(code=1, KEEP="1"))

        output = self.demo(HIVEMIND_CONTEXT="production", HIVEMIND_OUTPUT="name", COMPOSE_FILE="other.yaml")
        self.assert_complete(output)
        self.assert_removed(output)

        request = shlex.split(re.search(r"\$ (curl .*)", kept)[1])
        self.assertEqual(run(*self.enter, *request, "--noproxy", "*").stdout, "Version 2 from Hivemind\n")
        instructions = re.search("(?m)^export .*\ncd .*", kept)[0]
        self.assertIn("shop", run("bash", "-ec", f"{instructions}\nhivemind app ls").stdout)
        run(*self.enter, *shlex.split(re.search("To remove them: (.*)", kept)[1]))
        self.assert_removed(kept)
        self.assertEqual(run(*self.enter, "nft", "list", "tables").stdout, "")

    def test_it_fails_if_a_request_fails_during_the_update(self):
        # The proxy holds requests during a short outage, so this one lasts until a request has failed.
        failure = 'until grep -qv "from Hivemind" ../responses; do sleep 0.1; done'
        outage = f'"up --build") "$real" app stop shop && {failure} && "$real" app start shop'
        output = self.demo(code=1, HIVEMIND_BIN=self.programs_with(outage))
        self.assertIn("error: requests failed during the update", output)
        self.assert_removed(output)

    def test_it_fails_if_why_does_not_name_the_cause(self):
        output = self.demo(code=1, HIVEMIND_BIN=self.programs_with('why*) echo "no problem found" && exit'))
        self.assertIn("error: 'hivemind why' did not name the cause", output)
        self.assert_removed(output)

    def test_ctrl_c_during_the_update_removes_everything(self):
        demo = self.start()
        output = ""
        while "hivemind up --build" not in output:
            line = demo.stdout.readline()
            self.assertTrue(line, output)
            output += line
        self.interrupt(demo)
        self.assertEqual(demo.returncode, 130)
        self.assert_removed(output)

    def test_bad_settings_are_rejected(self):
        self.assertIn("error: invalid PORT 'http'", self.demo(code=1, PORT="http"))
        self.assertIn("has no program 'hivemind'", self.demo(code=1, HIVEMIND_BIN=str(self.folder)))
