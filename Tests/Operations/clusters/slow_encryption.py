# SPDX-License-Identifier: Apache-2.0
"""`cluster set --encrypt` with nodes that are down, crash or join. Tests/VM has the real traffic."""

import signal

from nodes import NodeTest, eventually


def state(node):
    view = node.api("GET", "/v1/cluster")
    return view.get("encryption_stage") or view["encryption"]


class Encryption(NodeTest):
    def test_nothing_changes_while_a_node_is_down(self):
        cluster = self.cluster()
        cluster[2].kill()
        failed = eventually(lambda: cluster[0].cli("cluster", "set", "--encrypt", code=7), "a leader's answer")
        self.assertIn("nothing was changed: node `node3`: it does not respond", failed.stderr)
        self.assertEqual(state(cluster[0]), "none")
        cluster[2].start()
        cluster.settled()
        cluster[0].cli("cluster", "set", "--encrypt")

    def test_nothing_changes_if_a_real_node_lacks_wireguard_or_its_port(self):
        cluster = self.real_cluster(2)
        cluster[1].run("ip", "link", "add", "other", "up", "type", "vxlan", "id", "7", "dstport", "4486")
        failed = cluster[0].cli("cluster", "set", "--encrypt", "--down-after", "9s", code=7)
        self.assertRegex(failed.stderr, "nothing was changed: .*(does not support WireGuard|`node2`: UDP port 4486)")
        self.assertEqual((state(cluster[0]), cluster[0].api("GET", "/v1/cluster")["down_after"]), ("none", "5s"))

    def test_it_continues_after_a_crash_of_all_nodes_and_a_join_waits_for_it(self):
        cluster = self.cluster()
        late = cluster.new_node().start()
        token = cluster[0].api("POST", "/v1/cluster/tokens", {})["token"]
        leader, paused = cluster[0], cluster[2]
        self.assertEqual(leader.api("PATCH", "/v1/cluster", {"encrypt": True})["encryption_stage"], "testing")
        paused.process.send_signal(signal.SIGSTOP)
        for words in (
            ["cluster", "join", token, *cluster.address_flags(late)],
            ["cluster", "set", "--overlay-port", "4790"],
        ):
            refused = (late if "join" in words else leader).cli(*words, code=None)
            self.assertIn("the cluster is turning on encryption", refused.stderr)

        for node in cluster.nodes[:3]:
            node.kill()
        for node in cluster.nodes[:3]:
            node.start(wait=False)
        for node in cluster.nodes[:3]:
            eventually(lambda node=node: state(node) == "wireguard", f"encryption on {node.name}")
        cluster.join(late)
        eventually(lambda: late.api("GET", "/v1/nodes/node4").get("encryption"), "the key of the new node")

    def test_it_is_undone_if_a_node_dies_before_the_test(self):
        cluster = self.cluster()
        cluster[0].api("PATCH", "/v1/cluster", {"encrypt": True})
        cluster[2].kill()
        failed = cluster[0].cli("cluster", "set", "--encrypt", code=7)
        self.assertIn("nothing was changed: node `node3`", failed.stderr)
        self.assertEqual(state(cluster[0]), "none")
        self.assertFalse(any(row.get("encryption") for row in cluster[0].api("GET", "/v1/nodes")["items"]))
