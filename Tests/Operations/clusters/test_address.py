# SPDX-License-Identifier: Apache-2.0
"""Nodes change their addresses. slow_address.py has the overlay network, crashes and moves of whole clusters."""

import contextlib
import socket
import threading

from nodes import eventually

from clusters.addresses import AddressTest, add_address, drop_old_address, identities, renumber, rows


class Address(AddressTest):
    def test_a_standalone_node_and_the_only_node_of_a_cluster_move(self):
        node = self.network().node(runtime="simulated").start()
        eventually(lambda: rows(node))
        before = identities(node)
        renumber(node, 10)
        eventually(lambda: rows(node)["node1"]["address"] == node.address, "the node to follow its machine")

        chosen = add_address(node, 10)
        node.cli("node", "set-address", chosen)
        self.assertEqual(node.json("cluster", "init")["address"], f"{chosen}:4483")
        drop_old_address(node, chosen)

        new = renumber(node, 10)
        self.assertIn(f"hivemind node set-address {new}", node.cli("doctor", code=1).stdout)
        view = node.json("node", "set-address", "node1", new)
        self.assertEqual((view["address"], view["is_registered"]), (new, True))
        node.run("curl", "-skf", "--noproxy", "*", f"https://{new}:4483/ready")

        node.config.write_text(f"advertise: {renumber(node, 10)}\n")
        node.restart()
        eventually(lambda: rows(node)["node1"]["address"] == node.address, "the configured address")
        self.assert_rejected(node, [add_address(node)], 7, "`advertise` setting")
        self.assertEqual(identities(node), before)

    def test_members_move_and_bad_addresses_change_nothing(self):
        cluster = self.real_cluster(3, runtime="simulated")
        leader, (follower, other) = cluster.leader(), cluster.followers()
        before = identities(leader)
        follower.run("ip", "address", "add", "198.18.250.1/32", "dev", "eth0")
        for words, code, text in [
            (["10.0.0"], 2, "invalid IPv4 address"),
            ([f"{follower.address}:4484"], 2, "invalid IPv4 address"),
            ([f"{cluster.network.prefix}.77"], 2, "does not have the address"),
            (["127.0.0.1"], 2, "loopback"),
            ([other.address], 7, f"belongs to node `{other.name}`"),
            ([other.address, "--force"], 7, f"belongs to node `{other.name}`"),
            (["198.18.250.1"], 7, "cannot reach this machine"),
            ([other.name, follower.address], 2, "only its own address"),
            ([follower.address, "--peer", "unknown=198.18.250.2"], 6, "no other node named"),
            ([follower.address, "--peer", "node1"], 2, "NAME=ADDRESS"),
        ]:
            with self.subTest(words):
                self.assert_rejected(follower, words, code, text)

        follower.cli("node", "set-address", renumber(follower))
        new = add_address(leader)
        leader.cli("node", "set-address", new)
        drop_old_address(leader, new)
        self.assert_settled(cluster)
        self.assertEqual(identities(other), before)

    def test_clients_that_connect_during_the_restart_do_not_crash_the_daemon(self):
        node, done = self.network().node(runtime="simulated").start(), threading.Event()

        def connect():
            while not done.wait(0.0005):
                with socket.socket(socket.AF_UNIX) as client, contextlib.suppress(OSError):
                    client.settimeout(1)
                    client.connect(str(node.socket))

        threading.Thread(target=connect).start()
        self.addCleanup(done.set)
        for address in [add_address(node), node.address] * 4:
            node.cli("node", "set-address", address)
        self.assertIsNone(node.process.poll())
