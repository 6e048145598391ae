# SPDX-License-Identifier: Apache-2.0
"""Nodes on public addresses encrypt, or the command fails. A simulated node can always encrypt."""

from nodes import NodeTest, eventually

FIRST, SECOND = "203.0.113.1", "203.0.113.2"


class PublicEncryption(NodeTest):
    def pair(self, runtime="simulated"):
        """Each node has a private address, and a public one on the same link."""
        network = self.network()
        nodes = [network.node(runtime=runtime) for _ in range(2)]
        for node, address in zip(nodes, (FIRST, SECOND), strict=True):
            node.run("ip", "address", "add", f"{address}/24", "dev", "eth0")
            node.start(wait=False)
        for node in nodes:
            node.settled()
        return nodes

    def token(self, node):
        return node.json("cluster", "token", "create")["token"]

    def assert_rejected(self, node, *words):
        error = " ".join(node.cli(*words, code=7).stderr.split())
        self.assertIn("is a public address", error)
        self.assertIn("--no-encrypt", error)

    def test_a_cluster_on_public_addresses_encrypts_without_a_flag(self):
        first, second = self.pair()
        first.cli("cluster", "init", "--advertise", FIRST)
        second.cli("cluster", "join", self.token(first), "--advertise", SECOND)
        self.assertEqual(second.api("GET", "/v1/cluster")["encryption"], "wireguard")

    def test_a_kernel_without_wireguard_needs_the_flag_for_init_and_for_join(self):
        first, second = self.pair("containerd")
        if first.run("ip", "link", "add", "probe", "type", "wireguard", code=None).returncode == 0:
            self.skipTest("this kernel has WireGuard")
        self.assert_rejected(first, "cluster", "init", "--advertise", FIRST)
        printed = first.cli("cluster", "init", "--advertise", FIRST, "--no-encrypt").stdout
        *join, flag = printed.split("  hivemind ")[1].split()
        self.assert_rejected(second, *join, "--advertise", SECOND)
        second.cli(*join, flag, "--advertise", SECOND)
        self.assertIn("hivemind cluster set --encrypt", second.cli("doctor", code=1).stdout)

    def test_a_private_cluster_takes_no_public_address_until_it_encrypts(self):
        first, second = self.pair()
        first.cli("cluster", "init", "--advertise", first.address)
        self.assertEqual(first.api("GET", "/v1/cluster")["encryption"], "none")
        self.assert_rejected(first, "node", "set-address", FIRST)
        request = {"token": self.token(first), "advertise": SECOND}
        self.assertEqual(second.http("POST", "/v1/cluster/join", request)[0], 409)
        findings = second.api("POST", "/v1/cluster/join/check", request)["findings"]
        self.assertEqual([finding["check"] for finding in findings], ["encryption"])

        # The public address of a member counts too.
        first.cli("node", "set-address", FIRST, "--no-encrypt")
        self.assert_rejected(second, "cluster", "join", self.token(first), "--advertise", second.address)
        first.cli("cluster", "set", "--encrypt")
        join = ["cluster", "join", self.token(first), "--advertise", SECOND]
        eventually(lambda: second.cli(*join, "--check", code=None).returncode == 0, "the encrypted port")
        second.cli(*join)
        second.cli("node", "set-address", second.address)
        second.cli("node", "set-address", SECOND)
