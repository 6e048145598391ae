# SPDX-License-Identifier: Apache-2.0
"""The delegated cluster domain, with NSD above it, Unbound, Pebble and Zonemaster."""

import json
import signal
import sys
import time

from nodes import Cluster, NodeTest, eventually
from page.acme import RESOLVER

from clusters.delegation import DOMAIN, Internet, dig, status, values

# Zonemaster rejects the ranges for tests. These addresses exist only on the bridge, which has no route out.
PUBLIC = ["11.0.1.1", "11.0.1.2", "11.0.2.3"]

BURST = """
import collections, socket, sys
import dns.message
sender = socket.socket(type=socket.SOCK_DGRAM)
sender.settimeout(0.02)
query, counts = dns.message.make_query(sys.argv[2], "A").to_wire(), collections.Counter()
for _ in range(100):
    for _ in range(20):
        sender.sendto(query, (sys.argv[1], 53))
    try:
        while reply := sender.recv(512):
            counts[bool(reply[2] & 2)] += 1
    except TimeoutError:
        pass
print(counts[False], counts[True])
"""


class Delegated(NodeTest):
    """Three real nodes. The third is behind NAT, which the visitor's machine performs."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3, "--min-healthy", "1s", real=True))
        cls.first, cls.second, cls.third = cls.cluster.nodes
        cls.internet = cls.enterClassContext(Internet(cls.cluster))
        cls.visitor = cls.internet.visitor
        cls.connect_public_addresses()
        cls.first.cli("cluster", "set", "--domain", DOMAIN)
        cls.records = cls.first.json("cluster", "set", "--serve-dns")["dns_records"]
        cls.first.cli("deploy", "shop", "--image", cls.cluster.import_image(), "--replicas", "3")
        cls.first.cli("route", "create", f"shop.{DOMAIN}", "--app", "shop", "--port", "8080", "--https", "off")

    @classmethod
    def connect_public_addresses(cls):
        for machine in cls.cluster.network.nodes:
            machine.run("ip", "route", "add", "11.0.1.0/24", "dev", "eth0")
            via = ["dev", "eth0"] if machine is cls.visitor else ["via", cls.visitor.address]
            machine.run("ip", "route", "add", PUBLIC[2], *via)
        for node, address in zip(cls.cluster.nodes, PUBLIC, strict=True):
            if node is not cls.third:
                node.run("ip", "address", "add", f"{address}/32", "dev", "eth0")
            node.cli("node", "set-public-address", node.name, address)
        chains = "".join(
            f"chain {hook} {{ type nat hook {hook} priority -100; ip daddr {PUBLIC[2]} dnat to {cls.third.address}; }}\n"
            for hook in ("prerouting", "output")
        )
        back = "chain back { type nat hook postrouting priority 100; ct status dnat masquerade; }"
        cls.visitor.run("nft", "-f", "-", stdin=f"table ip nat {{\n{chains}{back}\n}}\n")
        cls.visitor.run("sysctl", "net.ipv4.ip_forward=1", "net.ipv4.conf.all.send_redirects=0")

    def setUp(self):
        self.internet.publish(self.records, f"www.example.com. CNAME {DOMAIN}.")
        self.resolves_to(PUBLIC)

    def resolves_to(self, addresses):
        eventually(lambda: self.internet.lookup(f"shop.{DOMAIN}") == addresses, f"the addresses {addresses}")

    def findings(self):
        found = self.first.json("doctor", code=None)["findings"]
        return [f"{one['message']}; {one['fix']}" for one in found if one["code"] == "dns_delegation"]

    def test_zonemaster_finds_no_error_and_another_domain_follows_by_a_cname(self):
        flags = ["--hints", self.internet.hints, "--no-ipv6", "--level", "NOTICE", "--json", "--no-progress"]
        report = self.visitor.run("zonemaster-cli", *flags, DOMAIN, timeout=600).stdout
        messages = json.loads(report)
        messages = messages["results"] if isinstance(messages, dict) else messages
        self.assertTrue(messages)
        self.assertEqual([one for one in messages if one["level"] in ("ERROR", "CRITICAL")], [])
        self.assertEqual(self.internet.lookup("www.example.com"), [*PUBLIC, f"{DOMAIN}."])

    def test_visitors_leave_a_dead_node_within_30_seconds(self):
        def page():
            address = self.internet.lookup(f"shop.{DOMAIN}")[-1]
            return self.visitor.run("curl", "-sSf", "-H", f"Host: shop.{DOMAIN}", f"http://{address}/").stdout

        self.assertIn("hello", page())
        self.third.run("ip", "link", "set", "eth0", "down")
        self.addCleanup(self.cluster.settled)
        self.addCleanup(self.third.run, "ip", "route", "add", "11.0.1.0/24", "dev", "eth0")
        self.addCleanup(self.third.run, "ip", "link", "set", "eth0", "up")
        start = time.monotonic()
        self.resolves_to(PUBLIC[:2])
        self.assertIn("hello", page())
        print(f"the dead node left the resolver's answers after {time.monotonic() - start:.1f} s", file=sys.stderr)
        self.assertLess(time.monotonic() - start, 30)

    def test_a_node_whose_proxy_hangs_leaves_the_answers(self):
        sockets = self.second.run("ss", "-Htlnp", "sport = 80").stdout
        proxy = sockets.split("pid=")[1].split(",")[0]
        self.second.run("kill", f"-{signal.SIGSTOP}", proxy)
        self.addCleanup(self.second.run, "kill", f"-{signal.SIGCONT}", proxy, code=None)
        expected = [PUBLIC[0], PUBLIC[2]]
        eventually(lambda: values(self.visitor, PUBLIC[1], DOMAIN) == expected, "the answer without the second node")

    def test_a_node_that_restarts_without_a_quorum_answers(self):
        self.addCleanup(self.cluster.settled)
        for node in self.cluster.nodes:
            node.kill()
        self.addCleanup(self.second.start, wait=False)
        self.addCleanup(self.third.start, wait=False)
        self.first.start(wait=False)
        eventually(lambda: values(self.visitor, PUBLIC[0], DOMAIN) == PUBLIC[:1], "an answer")

    def test_a_wildcard_certificate_needs_no_hook(self):
        visitor = self.visitor
        flags = "req -x509 -newkey rsa:2048 -nodes -subj /CN=pebble -keyout pebble.key -out pebble.crt"
        visitor.run("openssl", *flags.split(), "-addext", f"subjectAltName=IP:{visitor.address}")
        settings = {"listenAddress": f"{visitor.address}:14000", "managementListenAddress": "127.0.0.1:15000"}
        settings |= {"certificate": "pebble.crt", "privateKey": "pebble.key", "httpPort": 80, "tlsPort": 443}
        (visitor.directory / "pebble.json").write_text(json.dumps({"pebble": settings}))
        pebble = ["pebble", "-config", "pebble.json", "-dnsserver", f"{RESOLVER}:53"]
        self.internet.start(visitor, "env", "PEBBLE_VA_NOSLEEP=1", *pebble)
        eventually(lambda: visitor.run("curl", "-sSkf", "-o", "root.pem", "https://127.0.0.1:15000/roots/0"), "Pebble")
        server = ["--directory", f"https://{visitor.address}:14000/dir", "--ca-file", visitor.directory / "pebble.crt"]
        self.first.cli("route", "acme", "--email", "ops@example.com", *server)
        self.first.cli("route", "create", f"*.team.{DOMAIN}", "--app", "shop", "--port", "8080")
        request = ["curl", "-sSf", "--cacert", "root.pem", f"https://blue.team.{DOMAIN}/"]
        self.assertIn("hello", eventually(lambda: visitor.run(*request).stdout, "a trusted certificate"))
        challenge = f"_acme-challenge.team.{DOMAIN}"
        eventually(lambda: values(visitor, PUBLIC[1], challenge, "TXT") == [], "the end of the challenge")
        # The names below a wildcard share its certificate, also those below the cluster domain.
        for name in ("red.team", "blog"):
            self.first.cli("route", "create", f"{name}.{DOMAIN}", "--app", "shop", "--port", "8080")
            check = ["curl", "-sSfv", "--cacert", "root.pem", f"https://{name}.{DOMAIN}/"]
            eventually(
                lambda check=check: "matched cert's \"*." in visitor.run(*check).stderr, f"a wildcard for {name}"
            )
            self.assertNotIn(f"domain={name}.{DOMAIN}", self.first.log + self.second.log)

    def test_doctor_and_route_check_name_the_record_that_is_wrong(self):
        self.assertEqual(self.findings(), [])
        self.assertIn("is delegated to the nodes", self.first.cli("route", "check", f"shop.{DOMAIN}").stdout)
        name = f"ns-11-0-1-2.{DOMAIN}"
        others = [record for record in self.records if name not in (record["name"], record["value"])]
        cases = [
            ([], [], f"the zone `example.com` has no NS record for `{DOMAIN}`"),
            (others, [], f"the record `{DOMAIN} NS {name}` is missing"),
            (others, [f"{DOMAIN}. NS {name}."], f"the glue record `{name} A 11.0.1.2` is missing"),
            (others, [f"{DOMAIN}. NS {name}.", f"{name}. A 11.0.1.9"], f"`{name} A 11.0.1.9` does not have the"),
            (self.records, [f"{DOMAIN}. NS ns.example.com."], f"the record `{DOMAIN} NS ns.example.com` points to"),
        ]
        for records, lines, expected in cases:
            self.internet.publish(records, *lines)
            (finding,) = self.findings()
            self.assertIn(expected, finding)
            self.assertIn(expected, self.first.cli("route", "check", f"shop.{DOMAIN}", code=None).stdout)

        self.internet.publish(self.records)
        rule = "chain input { type filter hook input priority 0; tcp dport 53 drop; }"
        self.second.run("nft", f"table ip cloud {{ {rule}; }}")
        self.addCleanup(self.second.run, "nft", "delete table ip cloud")
        (finding,) = self.findings()
        self.assertIn(f"node `node2` does not answer for `{DOMAIN}` on TCP port 53 of 11.0.1.2", finding)

    def test_the_rate_over_udp_is_limited_and_the_zone_cannot_be_copied(self):
        start = time.monotonic()
        answered, truncated = map(
            int, self.visitor.run("/usr/bin/python3", "-c", BURST, PUBLIC[1], DOMAIN).stdout.split()
        )
        self.assertLess(answered, 201 + 100 * (time.monotonic() - start))
        self.assertGreater(min(answered, truncated), 100)
        self.assertEqual(values(self.visitor, PUBLIC[1], DOMAIN, "A", "+tcp"), PUBLIC)
        self.assertIn("Transfer failed", dig(self.visitor, PUBLIC[1], DOMAIN, "AXFR"))
        self.assertEqual(status(dig(self.visitor, PUBLIC[1], "shop.hive.internal", "+tcp"))[0], "REFUSED")


class Port53(NodeTest):
    def test_a_taken_port_is_rejected_and_the_stub_resolver_is_no_obstacle(self):
        cluster = self.real_cluster(2, runtime="simulated")
        first, second = cluster.nodes
        with Internet(cluster) as machines:
            holder = "import socket, sys, time; s = socket.create_server((sys.argv[1], 53)); time.sleep(600)"
            programs = [
                machines.start(second, "python3", "-c", holder, host) for host in (second.address, "127.0.0.53")
            ]
            eventually(lambda: second.run("ss", "-Htln", "sport = 53").stdout.count("\n") == 2, "the programs")
            failed = first.cli("cluster", "set", "--domain", DOMAIN, "--serve-dns", code=None)
            self.assertIn(f"node `node2` cannot listen on port 53 of {second.address}", failed.stderr)
            self.assertNotIn("domain", first.api("GET", "/v1/cluster"))

            programs[0].terminate()
            programs[0].wait()
            first.cli("cluster", "set", "--domain", DOMAIN, "--serve-dns")
            self.assertTrue(values(first, second.address, DOMAIN))
            first.cli("cluster", "set", "--no-serve-dns")
            eventually(lambda: second.address not in second.run("ss", "-Htuln", "sport = 53").stdout, "a free port")
