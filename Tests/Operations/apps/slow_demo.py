# SPDX-License-Identifier: Apache-2.0
"""`make demo` beside other programs, after failures and with bad settings."""

import re
import shlex
import subprocess

from nodes import eventually, run

from .test_demo import DemoTest


class Demo(DemoTest):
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
