# SPDX-License-Identifier: Apache-2.0
"""The tutorial with all flights as `make demo-hops` runs it, and with some of them on three nodes."""

import contextlib
import json
import re
import subprocess
import sys

from cluster import ClusterTest
from support import BUILD, CHECKOUT, wait_until

from views import test_tutorial


class DemoTest(test_tutorial.TutorialSteps):
    def test_the_demo_trains_a_useful_model_and_leaves_nothing(self):
        self.env["TMPDIR"] = str(self.directory)
        self.env["HIVEMIND_BIN"] = str(BUILD)
        output = self.run_program(sys.executable, CHECKOUT / "scripts/demo-hops")
        self.assertIn("336776 rows", output)
        self.assertGreater(float(re.search(r"Metrics: auc=(.*)", output)[1]), 0.6)
        self.assertIn('"predictions"', output)
        self.assertEqual(list(self.directory.iterdir()), [])


class ThreeNodeTest(ClusterTest, test_tutorial.TutorialSteps):
    nodes = 3

    def ready_nodes(self, app):
        tasks = self.hivemind_json("ps", app)["items"]
        return [task["node"] for task in tasks if task["ready"] and task["state"] == "running"]

    @contextlib.contextmanager
    def without(self, name):
        """Takes the network link of a node down, and sends commands to another node."""
        lost = next(node for node in self.cluster.nodes if node["name"] == name)
        socket = next(node["socket"] for node in self.cluster.nodes if node != lost)
        self.env |= {"HIVEMIND_SOCKET": socket, "HOPS_HOST": f"hivemind://{self.namespace}?socket={socket}"}
        ip = ["ip", "-netns", lost["netns"]]
        links = json.loads(subprocess.check_output([*ip, "-json", "address", "show", "to", lost["address"]]))
        link = next(link["ifname"] for link in links if "ifname" in link)
        subprocess.run([*ip, "link", "set", link, "down"], check=True)
        try:
            wait_until(lambda: self.node_states()[name] != "ready", "the cluster has noticed the loss", 300)
            yield
        finally:
            subprocess.run([*ip, "link", "set", link, "up"], check=True)
            wait_until(lambda: set(self.node_states().values()) == {"ready"}, "the node is back", 300)

    def node_states(self):
        # There is no answer while the cluster elects a leader.
        output = wait_until(lambda: self.hivemind("node", "ls", "-o", "json", check=False), "a node answers", 120)
        return {node["name"]: node["state"] for node in json.loads(output)["items"]}

    def test_the_model_answers_on_three_nodes_and_after_the_loss_of_one(self):
        del self.env["HOPS_STORE"]
        self.get_some_flights()
        self.run_sections(8, 2, 3, 4, 5, 6, 9)
        keys, predictions = self.expected_predictions()
        self.assertEqual(self.predict(keys), predictions)
        (store,) = self.ready_nodes("hops")
        self.assertEqual(len(self.ready_nodes("delays")), 3)
        vector = self.json("fv", "get", "delays", "--entry", json.dumps(keys[0]))

        lost = next(name for name in self.ready_nodes("delays") if name != store)
        with self.without(lost):
            self.assertEqual(self.predict(keys), predictions)
            wait_until(lambda: sum(name != lost for name in self.ready_nodes("delays")) == 3, "it is replaced", 600)
            self.assertEqual(self.predict(keys), predictions)

        with self.without(store):
            self.assertEqual(self.predict(vector), predictions[:1])
            self.fails("deployment", "predict", "delays", json.dumps(keys[0]), code=3)
        wait_until(lambda: self.ready_nodes("hops"), "the store is back", 300)
        self.run_sections(7)
