# SPDX-License-Identifier: Apache-2.0
"""Address changes with real containers, lost quorums and crashes."""

import subprocess
import time

from nodes import eventually, image_archive

from clusters.addresses import AddressTest, add_address, drop_old_address, identities, renumber, rows


def tasks(node):
    found = node.api("GET", "/v1/tasks?app=web")["items"]
    return {
        task["node"]: (task["id"], task["address"], task["restarts"]) for task in found if task["state"] == "running"
    }


class Containers(AddressTest):
    def move_both_of_two_nodes(self, *init):
        cluster = self.real_cluster(2, "--min-healthy", "1s", init=init)
        first, second = cluster.nodes
        # The tasks of a node that is down would be replaced.
        first.cli("cluster", "set", "--down-after", "10m")
        first.cli("deploy", "web", "--image", cluster.import_image(), "--replicas", "2", "--port", "8080:8080")
        before = eventually(lambda: len(found := tasks(first)) == 2 and found, "a task on each node")

        def check_traffic():
            self.assert_settled(cluster)
            for node, other in [(first, second), (second, first)]:
                eventually(lambda n=node, o=other: n.get(f"http://{before[o.name][1]}:8080/"), "overlay traffic")
                eventually(lambda n=node, o=other: n.get(f"http://{o.address}:8080/"), "the published port")
                eventually(lambda n=node: n.cli("exec", before[n.name][0], "--", "wget", "-qO-", "http://web:8080/"))
                rules = node.run("nft", "list", "table", "inet", "hivemind").stdout
                self.assertIn(f"ip daddr {node.address} ", rules)
            self.assertEqual(tasks(first), before)

        second.cli("node", "set-address", renumber(second))
        check_traffic()
        first.stop()
        first.flags += ["--advertise", renumber(first)]
        first.start()
        check_traffic()

    def test_containers_keep_running_and_reach_each_other(self):
        self.move_both_of_two_nodes()

    def test_containers_reach_each_other_with_encryption(self):
        if self.network().node().run("ip", "link", "add", "wg0", "type", "wireguard", code=None).returncode != 0:
            self.skipTest("this kernel has no WireGuard")
        self.move_both_of_two_nodes("--encrypt")

    def test_the_only_node_keeps_its_container_and_volume_and_accepts_a_node(self):
        cluster = self.real_cluster(1, "--min-healthy", "1s")
        node = cluster[0]
        node.cli("deploy", "web", "--image", cluster.import_image(), "--port", "8080:8080", "--volume", "data:/data")
        self.assertIn("visits 1", node.get(f"http://{node.address}:8080/"))
        before = tasks(node)
        node.cli("node", "set-address", renumber(node))
        self.assertIn("visits 2", node.get(f"http://{node.address}:8080/"))
        self.assertEqual(tasks(node), before)
        cluster.join(cluster.new_node().start())
        self.assert_settled(cluster)

    def test_a_cluster_that_was_created_on_loopback_accepts_a_node_after_the_change(self):
        network = self.network()
        first, second = network.node("--min-healthy", "1s").start(), network.node("--min-healthy", "1s").start()
        first.cli("cluster", "init", "--advertise", "127.0.0.1")
        for node in first, second:
            node.cli("image", "import", image_archive())
        first.cli("deploy", "web", "--image", "hivemind/hello:1.0")
        before = tasks(first)
        first.cli("node", "set-address", first.address)
        second.cli("cluster", "join", first.api("POST", "/v1/cluster/tokens", {})["token"])
        eventually(lambda: second.get(f"http://{before['node1'][1]}:8080/"), "overlay traffic")
        self.assertEqual(tasks(first), before)


class Members(AddressTest):
    def test_all_nodes_move_at_once(self):
        cluster = self.real_cluster(3, runtime="simulated")
        first, before = cluster[0], identities(cluster[0])
        for node in cluster.nodes:
            renumber(node)
        self.assert_rejected(first, [first.address], 7, "no other node responds")
        self.assertIn(
            f"--peer node1={first.address}", first.cli("node", "set-address", first.address, "--force").stderr
        )
        for node in cluster.nodes[1:]:
            node.cli("node", "set-address", node.address, "--peer", f"node1={first.address}")
        self.assert_settled(cluster)
        self.assertEqual(identities(first), before)
        # The cluster state is now sufficient to find the others.
        for node in cluster.nodes:
            eventually(lambda node=node: "moved_peers" not in (node.data / "node.json").read_text())
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.start(wait=False)
        self.assert_settled(cluster)

    def test_doctor_names_a_lost_address_before_the_missing_leader(self):
        node = self.real_cluster(3, runtime="simulated").followers()[0]
        renumber(node)
        eventually(lambda: "fix this node's address first" in node.cli("doctor", code=None).stdout, "the advice")
        problems = [item["problem"] for item in node.json("doctor", code=1)["items"]]
        self.assertIn("does not have the address", problems[0])
        self.assertEqual([text for text in problems if text.startswith("no leader:")], [])

    def test_a_majority_restarts_at_new_addresses(self):
        cluster = self.real_cluster(3, runtime="simulated")
        for node in cluster.nodes[:2]:
            node.kill()
        for node in cluster.nodes[:2]:
            node.flags += ["--advertise", renumber(node)]
            node.start(wait=False)
        self.assert_settled(cluster)

    def test_a_leader_that_lost_its_address_comes_back_after_the_cluster_went_on(self):
        cluster = self.real_cluster(3, runtime="simulated")
        node, other = cluster.leader(), cluster.followers()[0]
        renumber(node)
        eventually(lambda: rows(other)[node.name]["state"] == "down", "the node to be down")
        other.cli("deploy", "web", "--image", "nginx", "--no-wait")
        node.restart(wait=False)
        eventually(lambda: node.http("GET", "/health")[0] == 200)
        self.assertTrue(node.json("node", "set-address", node.address)["is_registered"])
        self.assert_settled(cluster)
        self.assertEqual(node.api("GET", "/v1/apps/web?consistency=local")["name"], "web")

    def test_two_nodes_swap_addresses(self):
        cluster = self.real_cluster(3, runtime="simulated")
        one, two = cluster.nodes[1:]
        renumber(one, 1)
        renumber(two, -1)
        cluster[0].run("ip", "neighbour", "flush", "all")
        self.assert_rejected(one, [one.address], 7, "--force")
        for node in (one, two):
            node.cli("node", "set-address", node.address, "--force")
        self.assert_settled(cluster)

    def test_an_observer_moves_and_finds_voters_that_moved_while_it_was_down(self):
        cluster = self.real_cluster(1, runtime="simulated")
        voter, observer = cluster[0], cluster.join(cluster.new_node().start(), "--role", "observer")
        observer.cli("node", "set-address", renumber(observer))
        self.assert_settled(cluster)
        self.assertEqual(rows(voter)["node2"]["role"], "observer")
        observer.stop()
        voter.cli("node", "set-address", renumber(voter), "--force")
        observer.start()
        self.assert_settled(cluster)

    def test_a_node_that_is_killed_during_the_change_starts_at_one_of_the_addresses(self):
        cluster = self.real_cluster(3, runtime="simulated")
        before = identities(cluster[0])
        for delay in (None, 0, 0.05, 0.3, 1):
            node = cluster.leader()
            new = add_address(node, 10)
            command = [*node.enter, node.programs / "hivemind", "node", "set-address", new]
            with subprocess.Popen(command, env=node.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as cli:
                if delay is not None:
                    eventually(lambda n=node, a=new: f'"{a}"' in (n.data / "node.json").read_text(), "the new address")
                    time.sleep(delay)
                node.kill()
                cli.kill()
            self.assertIn(node.start().api("GET", "/v1/cluster/address")["address"], (node.address, new))
            node.cli("node", "set-address", new)
            drop_old_address(node, new)
            self.assert_settled(cluster)
        self.assertEqual(identities(cluster[0]), before)

    def test_the_daemon_rejects_bad_addresses(self):
        cluster = self.real_cluster(2, runtime="simulated")
        self.assert_start_fails(cluster[1], "nonsense", "expected an IPv4 address")
        self.assert_start_fails(cluster[1], f"{cluster.network.prefix}.77", "does not have the address")
        self.assert_start_fails(cluster[1], cluster[0].address, "belongs to node `node1`")
        self.assert_settled(cluster)

    def test_the_configured_address_is_checked_against_the_configured_ranges(self):
        node = self.network().node(
            "--advertise", "10.210.9.9", "--container-subnet", "10.99.0.0/16", runtime="simulated"
        )
        node.run("ip", "address", "add", "10.210.9.9/32", "dev", "eth0")
        node.start()
        eventually(lambda: rows(node).get("node1", {}).get("address") == "10.210.9.9")
