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

from nodes import CHECKOUT, DEADLINE, PROGRAMS, run, temporary_directory


class DemoTest(unittest.TestCase):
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


class Demo(DemoTest):
    def test_it_deploys_updates_and_breaks_an_app(self):
        output = self.demo()
        self.assert_complete(output)
        self.assert_removed(output)
