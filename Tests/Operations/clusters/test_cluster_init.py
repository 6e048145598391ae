# SPDX-License-Identifier: Apache-2.0
"""A new node, and the node that ran `cluster init`."""

import http.client
import ssl
import threading

from nodes import Cluster, NodeTest, eventually, free_port, level_of


class NewNode(NodeTest):
    def test_it_has_the_newest_feature_level_once_it_has_settled(self):
        view = self.node().api("GET", "/v1/cluster/upgrade")
        (row,) = view["nodes"]
        self.assertEqual(level_of(row["version"]), row["report"]["newest_level"], "add the release to nodes.LEVELS")
        self.assertEqual(view["feature_level"], row["report"]["newest_level"])


class ClusterInit(NodeTest):
    def test_it_prints_the_recovery_code_although_an_open_request_delays_the_restart(self):
        port = free_port()
        node = self.node("--listen", f"127.0.0.1:{port}")
        node.api_port = port
        token = node.json("auth", "token", "create", "--role", "admin")["token"]
        client = http.client.HTTPSConnection("127.0.0.1", port, timeout=60, context=ssl._create_unverified_context())
        self.addCleanup(client.close)
        eventually(lambda: client.connect() is None, "the TCP port")
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json", "Content-Length": "9"}
        client.request("PUT", "/v1/configs/unfinished", "{", headers)
        threading.Timer(2, client.close).start()
        made = node.json("cluster", "init", *Cluster.address_flags(node))
        self.assertTrue(made["recovery_code"] and made["token"])

    def test_after_a_restart_the_first_node_accepts_those_that_joined(self):
        cluster = self.real_cluster()
        cluster[0].cli("deploy", "web", "--image", cluster.import_image(), "--replicas", "6")
        before = len(cluster[0].log)
        # A peer connects during the start in only some of the rounds.
        for _ in range(10):
            cluster[0].restart()
            cluster.wait_healthy()
        self.assertNotIn("is not a member", cluster[0].log[before:])
