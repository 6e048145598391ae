# SPDX-License-Identifier: Apache-2.0
"""The cases of Tests/VM that `make test-all` runs, on Debian 13 with cgroup v2, systemd, AppArmor and WireGuard."""

import os
import signal
import subprocess
import unittest

from nodes import CHECKOUT, PROGRAMS


class Case(unittest.TestCase):
    def run_cases(self, *names):
        env = os.environ | {"SUITE": "trixie", "HIVEMIND_BIN": str(PROGRAMS), "KEEP": "", "STEPS": ""}
        with subprocess.Popen([CHECKOUT / "scripts/vm-test", *names], env=env, start_new_session=True) as script:
            try:
                self.assertEqual(script.wait(), 0, "the output above names the step that failed")
            finally:
                # The script removes its VM when it is terminated.
                if script.poll() is None:
                    os.killpg(script.pid, signal.SIGTERM)


class Server(Case):
    def test_a_project_with_a_build_limits_and_a_database_survives_a_power_cut_and_a_reboot(self):
        self.run_cases("server")


class Encryption(Case):
    def test_a_new_and_a_running_cluster_encrypt_their_traffic(self):
        self.run_cases("encryption", "encrypt-running")
