# SPDX-License-Identifier: Apache-2.0
"""A node on a public address: what listens there, and the way to encryption."""

import ipaddress
import re

from nodes import CHECKOUT, NodeTest, eventually


def documented_ports():
    """The ports in the table of requirements.md, such as ("tcp", 4483)."""
    section = (CHECKOUT / "docs/guides/requirements.md").read_text().split("\n## Ports\n")[1].split("\n## ")[0]
    rows = re.findall(r"^\| ((?:TCP|UDP)[^|]*)\|", section, re.M)
    return {
        (kind.lower(), int(n)) for row in rows for kind in re.findall("TCP|UDP", row) for n in re.findall(r"\d+", row)
    }


def open_ports(node):
    """The ports of all sockets, also the kernel's, that listen on a public address or on every address."""
    ports = set()
    for line in node.run("ss", "-Htuln").stdout.splitlines():
        kind, _, _, _, local = line.split()[:5]
        host, port = local.rsplit(":", 1)
        address = ipaddress.ip_address(host.split("%")[0].strip("[]").replace("*", "::"))
        if not (address.is_loopback or address.is_link_local):
            ports.add((kind, int(port)))
    return ports


class PublicAddress(NodeTest):
    def test_only_the_documented_ports_are_open_and_init_warns(self):
        node = self.network().node()
        node.run("ip", "address", "add", "10.9.0.5/24", "dev", "eth0")
        node.run("ip", "address", "add", "203.0.113.5/24", "dev", "eth0")
        node.start()
        self.assertEqual(open_ports(node), set())

        warning = node.cli("cluster", "init", "--advertise", "203.0.113.5", "--no-encrypt").stderr
        self.assertIn("203.0.113.5 is a public address", warning)
        self.assertIn("hivemind cluster set --encrypt", warning)
        self.assertIn("hivemind node set-address 10.9.0.5", warning)
        node.settled()
        self.assertEqual(open_ports(node), {("tcp", 4483), ("tcp", 4484), ("udp", 4789)})

        node.cli("cluster", "set", "--domain", "apps.example.com", "--serve-ui", "--serve-dns")
        # WireGuard's port needs a kernel module: Tests/VM/encrypt-running.sh checks it.
        expected = documented_ports() - {("udp", 4486)}
        eventually(lambda: self.assertEqual(open_ports(node), expected) is None, "the documented ports")

    def test_a_running_cluster_turns_on_encryption(self):
        cluster = self.cluster(2)
        view = cluster[1].json("cluster", "set", "--encrypt")
        self.assertEqual((view["encryption"], view.get("encryption_stage")), ("wireguard", None))
        keys = {row["encryption"]["public_key"] for row in cluster[1].api("GET", "/v1/nodes")["items"]}
        self.assertEqual(len(keys), 2)
        self.assertIn("is encrypted", cluster[0].cli("cluster", "set", "--encrypt").stdout)
        self.assertEqual(cluster[0].http("PATCH", "/v1/cluster", {"encrypt": False})[0], 409)
