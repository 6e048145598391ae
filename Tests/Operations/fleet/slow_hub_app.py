# SPDX-License-Identifier: Apache-2.0
"""The packaged hub runs as an app behind a domain, as docs/guides/hub.md describes."""

import json
import os

from hubs import connect
from nodes import CHECKOUT, PROGRAMS, NodeTest, eventually, run


class HubAsApp(NodeTest):
    def test_a_cluster_connects_to_the_hub_that_it_runs(self):
        node = self.network().node().start()
        environment = os.environ | {"PACKAGE_DIR": str(node.directory)}
        image = run(CHECKOUT / "packaging/fleet", PROGRAMS, "--quick", env=environment, timeout=600).stdout.split()[-1]
        node.cli("image", "import", image)
        version = run(PROGRAMS / "hivemind-fleet", "--version").stdout.split()[-1]
        flags = ["--volume", "hub:/data", "--health-http", ":4490/health", "--domain", "hub.localhost"]
        node.cli("deploy", "hub", "--image", f"hivemind-fleet:{version}", *flags)

        def hub(*words):
            return node.cli("exec", "hub", "--", "hivemind-fleet", *words).stdout

        def states():
            return {row["name"]: row["status"] for row in json.loads(hub("ls", "--json"))["items"]}

        authority = node.directory / "ca.pem"
        authority.write_text(eventually(lambda: node.cli("route", "acme", "--pem").stdout))
        token = hub("token", "create", "prod").strip()
        eventually(lambda: connect(node, "https://hub.localhost", token, "--role", "operator", "--ca-file", authority))
        eventually(lambda: states() == {"prod": "connected"})

        node.cli("app", "restart", "hub")
        hub("deploy", "second", "--image", f"hivemind-fleet:{version}", "--cluster", "prod")
        self.assertEqual(sorted(app["name"] for app in node.json("app", "ls")["items"]), ["hub", "second"])
