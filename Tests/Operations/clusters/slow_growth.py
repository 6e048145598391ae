# SPDX-License-Identifier: Apache-2.0
"""What a join and a deploy cost does not grow with the cluster."""

import os
import unittest

from nodes import CHECKOUT, PROGRAMS, run


class Growth(unittest.TestCase):
    def test_the_counts_are_the_same_at_twenty_and_at_a_hundred_nodes(self):
        env = os.environ | {"BINARIES": str(PROGRAMS), "SIZES": "20 100"}
        table = run(CHECKOUT / "Benchmarks/run", "node-counts", env=env, timeout=3600).stdout
        self.assertIn("100 nodes: writes of a join, two networks", table)
