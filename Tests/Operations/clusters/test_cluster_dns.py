# SPDX-License-Identifier: Apache-2.0
"""The nodes' DNS server for the cluster domain."""

from nodes import NodeTest, eventually

from clusters.delegation import DOMAIN, dig, status, values


class ClusterDNS(NodeTest):
    def test_the_nodes_answer_only_for_the_domain_and_leave_out_a_drained_or_dead_node(self):
        cluster = self.real_cluster(2, runtime="simulated")
        first, second = cluster.nodes
        both = [first.address, second.address]
        wildcard = first.json("cluster", "set", "--domain", DOMAIN)["dns_records"]
        self.assertEqual(wildcard, [{"name": f"*.{DOMAIN}", "type": "A", "value": address} for address in both])

        records = first.json("cluster", "set", "--serve-dns")["dns_records"]
        servers = [f"{record['value']}." for record in records if record["type"] == "NS"]
        for address in both:
            self.assertEqual(values(first, address, DOMAIN, "NS"), servers)
            self.assertEqual(values(first, address, servers[1], "A", "+tcp"), [second.address])
            self.assertEqual(status(dig(first, address, f"a.b.{DOMAIN.upper()}")), ("NOERROR", ["qr", "aa", "rd"]))
            for name in ("example.com", f"x{DOMAIN}", "node1.hive.internal", "node1"):
                self.assertEqual(status(dig(first, address, name)), ("REFUSED", ["qr", "rd"]), name)

        def answers(expected):
            eventually(lambda: values(first, first.address, f"shop.{DOMAIN}") == expected, f"the answer {expected}")

        answers(both)
        first.cli("node", "drain", "node1")
        answers([second.address])
        # The cluster loses its quorum, and its only node that takes visitors.
        second.kill()
        answers([first.address])

    def test_a_removed_node_answers_no_query_and_accepts_no_token(self):
        first, second = self.real_cluster(2, runtime="simulated").nodes
        first.cli("cluster", "set", "--domain", DOMAIN, "--serve-dns")
        token = first.json("auth", "token", "create", "--role", "viewer")["token"]

        def is_answering():
            return second.run("dig", f"@{second.address}", "+tries=1", "+time=1", DOMAIN, code=None).returncode == 0

        def read():
            url, bearer = f"https://{second.address}:4483/v1/whoami", f"Authorization: Bearer {token}"
            return second.run("curl", "-sk", "--noproxy", "*", "-w", " %{http_code}", "-H", bearer, url).stdout

        eventually(lambda: is_answering() and read().endswith(" 200"), "answers of the second node")
        first.cli("node", "rm", second.name, "--yes")
        eventually(lambda: not is_answering(), "the end of its DNS server")
        self.assertRegex(read(), r"(?s)was removed.* 503$")
