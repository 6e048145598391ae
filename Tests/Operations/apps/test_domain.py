# SPDX-License-Identifier: Apache-2.0
"""Names below the cluster domain. slow_domain.py has more cases, and page/slow_domain.py the web UI at its name."""

from nodes import NodeTest


class Domain(NodeTest):
    def test_a_host_gets_the_cluster_domain_and_nothing_else_becomes_public(self):
        node = self.node("--min-healthy", "0s")
        deploy = ["deploy", "--image", "web:1", "--port", "8080"]

        def urls():
            return sorted(route["url"] for route in node.json("route", "ls")["items"])

        self.assertIn("the cluster has no domain", node.cli(*deploy, "old", "--route", code=7).stderr)
        node.cli(*deploy, "old", "--domain", "intranet")
        node.cli("cluster", "set", "--domain", "Apps.Example.com.")
        node.cli(*deploy, "old", "--domain", "intranet", "--domain", "localhost")
        self.assertEqual(urls(), ["https://intranet", "https://localhost"])

        done = node.cli(*deploy, "shop", "--route")
        self.assertIn("hivemind route acme --email", done.stderr)
        node.cli("route", "add", "store/api", "--app", "shop", "--rate", "5")
        node.cli("route", "add", "store/api", "--app", "shop", "--maintenance")
        self.assertEqual(node.api("GET", "/v1/routes/store.apps.example.com/api")["requests_per_second"], 5)
        self.assertIn("reserved", node.cli("route", "add", "hivemind", "--app", "shop", code=7).stderr)
        node.cli("route", "rm", "store/api", "intranet", "localhost", "--yes")
        self.assertEqual(urls(), ["https://shop.apps.example.com"])
