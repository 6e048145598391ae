# SPDX-License-Identifier: Apache-2.0
"""`hops certs` on a node that belongs to no cluster."""

import json

from nodes import PROGRAMS, NodeTest


class Standalone(NodeTest):
    def test_an_admin_sees_the_certificates_of_routes(self):
        node = self.node()
        node.cli("deploy", "web", "--image", "web:1", "--no-wait")
        node.cli("route", "add", "shop.test", "--app", "web", "--port", "80")
        done = node.run(PROGRAMS / "hops", "certs", "status", "--json")
        self.assertEqual([(item["kind"], item["name"]) for item in json.loads(done.stdout)], [("route", "shop.test")])
        self.assertIn("hivemind cluster init", done.stderr)
