# SPDX-License-Identifier: Apache-2.0
"""`admin profile` samples a running daemon, also through another node."""

import concurrent.futures
import contextlib
import time
from pathlib import Path
from xml.etree import ElementTree

from nodes import Cluster, NodeTest, eventually
from security.test_rotation import call


@contextlib.contextmanager
def load(node):
    """Keeps the node's GraphQL parser busy, which nothing else in an idle daemon uses."""
    fields = " ".join(f"a{number}: __typename" for number in range(200))
    body, is_over = {"query": f"{{ {fields} }}"}, False

    def work():
        while not is_over:
            node.api("POST", "/graphql", body)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        worker = pool.submit(work)
        try:
            yield
        finally:
            is_over = True
        worker.result()


def amount(graph, text=""):
    lines = Path(graph["folded"]).read_text().splitlines()
    return sum(int(line.rpartition(" ")[2]) for line in lines if text in line)


def check_load_appears(test, asked, profiled):
    def record():
        result = asked.json("admin", "profile", "out/new", "--node", profiled.name, "--duration", "2s")
        # On a busy machine, the load may hardly run during a profile.
        return amount(result["graphs"][0], ";Gateways.") >= 20 and result

    with load(profiled):
        result = eventually(record, "samples of the load")
    graphs = {graph["name"]: graph for graph in result["graphs"]}
    test.assertEqual((result["node"], list(graphs)), (profiled.name, ["cpu", "memory", "retained"]))
    for name, graph in graphs.items():
        test.assertEqual(amount(graph), graph["total"], name)
        test.assertLessEqual(amount(graph, "$s"), graph["total"] / 10, "names are demangled")
        titles = [title.text for title in ElementTree.parse(graph["svg"]).findall(".//{*}title")]
        if name != "retained":
            test.assertGreater(amount(graph, ";Gateways."), graph["total"] / 50, name)
            test.assertTrue(any(title.startswith("Gateways.") for title in titles), name)
    test.assertLess(amount(graphs["retained"], ";Gateways."), amount(graphs["memory"], ";Gateways.") / 2)


def is_sampling(node):
    with contextlib.suppress(FileNotFoundError):
        return any("perf_event" in str(link.readlink()) for link in Path(f"/proc/{node.process.pid}/fd").iterdir())
    return is_sampling(node)


class Profiles(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(2))

    def test_a_known_load_on_another_node_appears_in_the_graphs(self):
        check_load_appears(self, self.nodes[0], self.nodes[1])
        self.assertFalse(is_sampling(self.nodes[1]))

        def audited():
            rows = self.nodes[0].api("GET", "/v1/audit")["items"]
            return any((row["kind"], row["name"]) == ("profile", "node2") for row in rows)

        eventually(audited, "the audit record")

    def test_a_node_records_one_profile_at_a_time(self):
        node = self.nodes[0]
        request, start = ("POST", "/v1/nodes/node1/profile", {"seconds": 2, "type": "cpu"}), time.monotonic()

        def overlap():
            with concurrent.futures.ThreadPoolExecutor() as pool:
                replies = sorted(pool.map(lambda n: n.http(*request), self.nodes.nodes), key=lambda reply: reply[0])
            return [status for status, _ in replies] == [200, 409] and replies

        (_, profile), (_, problem) = eventually(overlap, "two requests that overlap")
        self.assertEqual(problem["detail"], "node `node1` is already recording a profile")
        self.assertEqual([graph["name"] for graph in profile["graphs"]], ["cpu"])
        self.assertGreater(time.monotonic() - start, 2)
        self.assertFalse(is_sampling(node))

    def test_bad_requests_and_other_roles_are_rejected(self):
        node = self.nodes[0]
        for flags in (["--duration", "0s"], ["--duration", "3m"], ["--duration", "soon"], ["--type", "disk"]):
            node.cli("admin", "profile", *flags, code=2)
        node.cli("admin", "profile", "unused/new", "--node", "absent", code=6)
        self.assertFalse((node.directory / "unused").exists())
        self.assertIn("cannot write", node.cli("admin", "profile", "daemon.yaml", code=1).stderr)
        for seconds in (0, -1, 121, 2**62):
            self.assertEqual(node.http("POST", "/v1/nodes/node1/profile", {"seconds": seconds})[0], 400)
        token = node.json("auth", "token", "create", "--role", "operator")["token"]
        self.assertEqual(call(node, token, "POST", "/v1/nodes/node1/profile")[0], 403)
