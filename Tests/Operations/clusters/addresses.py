# SPDX-License-Identifier: Apache-2.0
"""Changes the addresses of nodes in network namespaces."""

import json

from nodes import NodeTest, eventually


def add_address(node, offset=100):
    """Gives the machine a second address in its network, and returns it."""
    prefix, _, last = node.address.rpartition(".")
    address = f"{prefix}.{int(last) + offset}"
    # Without this, deleting the first address of a subnet also deletes the others.
    node.run("sh", "-c", "echo 1 >/proc/sys/net/ipv4/conf/eth0/promote_secondaries")
    node.run("ip", "address", "add", f"{address}/24", "dev", "eth0")
    return address


def drop_old_address(node, new):
    node.run("ip", "address", "delete", f"{node.address}/24", "dev", "eth0")
    node.address = new


def renumber(node, offset=100):
    """Replaces the machine's address, as a new DHCP lease does."""
    drop_old_address(node, add_address(node, offset))
    return node.address


def rows(node):
    return {row["name"]: row for row in node.api("GET", "/v1/nodes?consistency=local")["items"]}


def identities(node):
    return {name: (row["id"], row["subnet"]) for name, row in rows(node).items()}


def saved_address(node):
    saved = json.loads((node.data / "node.json").read_text())
    return saved.get("place"), saved.get("standalone_address")


class AddressTest(NodeTest):
    def assert_settled(self, cluster):
        """Every running node knows every address, and can write."""
        wanted = {node.name: node.address for node in cluster.nodes}
        for node in cluster.running():
            eventually(
                lambda node=node: {name: row["address"] for name, row in rows(node).items()} == wanted,
                f"{node.name} to know {wanted}",
            )
            eventually(lambda node=node: node.cli("node", "label", node.name, f"at={node.address}"), "a write")
        cluster.wait_healthy()

    def assert_rejected(self, node, words, code, text):
        before = saved_address(node)
        error = node.cli("node", "set-address", *words, code=code).stderr
        self.assertIn(text, error)
        self.assertIn("hint:", error)
        self.assertEqual(saved_address(node), before)

    def assert_start_fails(self, node, address, text):
        """The daemon rejects `--advertise address`, and starts again without it."""
        node.stop()
        before, flags = saved_address(node), node.flags
        node.flags = [*flags, "--advertise", address]
        self.assertNotEqual(node.start(wait=False).process.wait(120), 0)
        self.assertIn(text, node.log[-1000:])
        self.assertEqual(saved_address(node), before)
        node.flags = flags
        node.start()
