# SPDX-License-Identifier: Apache-2.0
"""The random views of test_consistency.py, with more seeds, and with Valkey as the online store."""

from servers import PASSWORD, Valkey

from views import test_consistency


class ManySeeds(test_consistency.Consistency):
    seeds = range(3, 7)
    steps = 3


class InValkey(test_consistency.Consistency):
    seeds = (10, 11)
    steps = 6

    def setUp(self):
        super().setUp()
        self.env |= {"HOPS_ONLINE_STORE": self.enterContext(Valkey()).url, "HOPS_ONLINE_PASSWORD": PASSWORD}
