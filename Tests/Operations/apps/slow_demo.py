# SPDX-License-Identifier: Apache-2.0
"""`make demo`, with the built programs."""

import unittest

from nodes import CHECKOUT, PROGRAMS, run


class Demo(unittest.TestCase):
    def test_it_prints_no_warning(self):
        script = 'ip link set lo up && HIVEMIND_BIN="$1" exec "$0" --built'
        done = run("unshare", "--net", "sh", "-c", script, CHECKOUT / "scripts/demo", PROGRAMS, timeout=300)
        self.assertIn("== done", done.stdout)
        self.assertNotRegex(done.stdout + done.stderr, "(?m)^(warning|error):")
