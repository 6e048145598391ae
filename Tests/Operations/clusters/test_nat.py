# SPDX-License-Identifier: Apache-2.0
"""Nodes behind NAT form a cluster. slow_providers.py has the overlay network, VPNs and the failures."""

from nodes import NodeTest, eventually

from clusters.providers import Internet, rows, token


class NAT(NodeTest):
    def test_a_node_behind_nat_is_known_by_its_public_address(self):
        internet = self.keep(Internet())
        first = internet.cloud_server("first", "172.31.0.5")
        second = internet.cloud_server("second", "172.31.0.5", network="other")
        for node in [node.start(wait=False) for node in (first, second)]:
            node.settled()
        self.assertIsNone(rows(first)["first"]["public_address"])

        self.assertEqual(first.json("cluster", "init", "--advertise", first.public)["address"], f"{first.public}:4483")
        second.cli("cluster", "join", token(first))
        for node in (first, second):
            row = rows(second)[node.name]
            self.assertEqual((row["address"], row["public_address"]), (node.public, node.public))

        first.cli("node", "set-public-address", "second", "2001:db8::5", "203.0.113.5")
        self.assertEqual(rows(first)["second"]["public_addresses"], ["203.0.113.5", "2001:db8::5"])
        for bad in ("example.com", "127.0.0.1", "203.0.113.5:80"):
            self.assertIn(
                "invalid public address", first.cli("node", "set-public-address", "second", bad, code=2).stderr
            )
        check = first.api("GET", "/v1/domain-checks/" + second.public)
        self.assertEqual(check["node_addresses"], [first.public, "203.0.113.5", "2001:db8::5"])
        first.cli("node", "set-public-address", "second", "--auto")
        eventually(lambda: rows(second)["second"]["public_address"] == second.public, "the detected address")
