# SPDX-License-Identifier: Apache-2.0
"""A site whose domain still points to its old server, and then moves."""

import json

from nodes import NodeTest, eventually
from page.acme import CertificateServer

SITE = "shop.example.org"


class MovedDomain(NodeTest):
    def test_route_check_sees_who_answers_and_the_certificate_follows_the_record(self):
        cluster = self.real_cluster(1)
        node, old = cluster[0], f"{cluster.network.prefix}.200"
        ca = self.enterContext(CertificateServer(cluster))
        # Nothing answers at the old address.
        node.run("ip", "address", "add", f"{old}/32", "dev", "lo")
        node.run(
            "nft", f"table ip old {{ chain input {{ type filter hook input priority -300; ip daddr {old} reject; }}; }}"
        )
        ca.add_record(SITE, old)
        node.cli("route", "acme", "--email", "ops@example.com", "--directory", ca.directory, "--ca-file", ca.server_ca)
        node.cli("deploy", "shop", "--image", cluster.import_image(), "--port", "8080", "--domain", SITE, "--no-wait")
        # The pause after the second failure is five minutes.
        eventually(lambda: node.log.count("cannot obtain certificate") >= 2, "two failed orders", 180)
        self.assertIn("nothing answers HTTPS requests", node.cli("route", "check", SITE, code=None).stdout)

        node.run("curl", "-sSf", "-d", json.dumps({"host": SITE}), "http://127.0.0.1:8055/clear-a")
        ca.add_record(SITE, node.address)
        eventually(lambda: node.run("curl", "-sSf", "--cacert", ca.root, f"https://{SITE}/"), "the certificate", 60)
        self.assertIn("requests reach this cluster", node.cli("route", "check", SITE).stdout)
