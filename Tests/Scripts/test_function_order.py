# SPDX-License-Identifier: Apache-2.0
"""The profile of the daemon becomes an order of exact symbols."""

import lzma
import unittest

from planted import ROOT

# isort: split
import function_order


class FunctionOrderTests(unittest.TestCase):
    def test_symbols_follow_the_profile_and_appear_once(self):
        symbols = ["start", "read_b", "reader", "read_a", "cold", "start_later", "read_a"]
        order = function_order.matching(["start", "read_*", "gone", "read*"], symbols)
        self.assertEqual(order, ["start", "read_a", "read_b", "reader"])

    def test_the_committed_profile_can_be_read(self):
        patterns = lzma.decompress((ROOT / function_order.PROFILE).read_bytes()).decode().splitlines()
        self.assertEqual(function_order.matching(patterns, ["hm_release_program_pages"]), ["hm_release_program_pages"])
