# SPDX-License-Identifier: Apache-2.0
"""`up` and the HTTP API store the same project. slow_fronts.py compares all front ends."""

from fronts import API, FrontsTest, Up
from nodes import Cluster


class Simulated(FrontsTest):
    def test_up_and_the_api_store_refuse_and_roll_back_the_same(self):
        self.nodes = self.keep(Cluster(1, "--min-healthy", "0s"))
        self.compare(Up, API)
