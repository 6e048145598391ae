# SPDX-License-Identifier: Apache-2.0
"""The overlay's check of senders across an upgrade, and the finding for a public address."""

from nodes import NodeTest, eventually, released, run
from upgrades import upgrade_directly


class Overlay(NodeTest):
    def test_an_upgraded_node_accepts_its_peer_and_no_other_machine(self):
        cluster = self.real_cluster(2, "--min-healthy", "1s", programs=released("0.4.0"))
        first, second = cluster.nodes
        first.cli("deploy", "web", "--image", cluster.import_image(), "--constraint", "node.hostname==node1")
        task = first.api("GET", "/v1/tasks?app=web")["items"][0]
        subnet = first.api("GET", "/v1/nodes/node2")["subnet"]
        device = first.run("ip", "-brief", "link", "show", "hm.vx").stdout.split()[2]
        outsider = cluster.network.node()
        setup = [
            f"link add v0 up type vxlan id 4096 remote {first.address} dstport 4789",
            f"address add {subnet.rsplit('.', 1)[0]}.77/32 dev v0",
            f"route add {task['address']} dev v0",
            f"neighbour add {task['address']} lladdr {device} dev v0",
        ]
        run("ip", "-n", outsider.netns, "-batch", "-", stdin="\n".join(setup) + "\n")

        def delivered():
            """The number of the outsider's datagrams that the container counts, before a request of the other node."""
            count = ("awk", "/^Udp: [0-9]/ { print $3 }", f"/proc/{task['pid']}/net/snmp")
            before = int(run(*count).stdout)
            outsider.run("bash", "-c", f"echo x >/dev/udp/{task['address']}/9")
            self.assertIn("hello", second.get(f"http://{task['address']}:8080/"))
            return int(run(*count).stdout) - before

        eventually(lambda: delivered() == 1, "a datagram through the open port of 0.4.0")
        upgrade_directly(cluster.nodes)
        eventually(lambda: delivered() == 0, "the check of senders")

    def test_the_fix_for_a_public_address_ends_the_finding(self):
        node = self.network().node(runtime="simulated")
        node.run("ip", "address", "add", "203.0.113.5/24", "dev", "eth0")
        node.start().cli("cluster", "init", "--advertise", "203.0.113.5", "--no-encrypt")

        def codes():
            return [finding["code"] for finding in node.json("doctor", code=None)["findings"]]

        eventually(lambda: "overlay_unencrypted" in codes(), "the finding")
        node.cli("node", "set-address", node.address)
        self.assertNotIn("overlay_unencrypted", codes())
