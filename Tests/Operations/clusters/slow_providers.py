# SPDX-License-Identifier: Apache-2.0
"""One cluster across NAT, public addresses, private networks and a VPN."""

import hashlib
import json
import os
import re
from unittest import mock

import databases
from nodes import CHECKOUT, PROGRAMS, Node, NodeTest, eventually, image_archive, released, run
from upgrades import upgrade_directly

from clusters.providers import Internet, inside, ip, rows, token

IMAGE = "hivemind/hello:1.0"


def start(*nodes):
    for node in [node.start(wait=False) for node in nodes]:
        node.settled()


def deploy(through, node, *flags):
    """Runs an app with the name of its node there. It serves /large, and its image comes from `through`."""
    through.cli("deploy", node.name, "--image", IMAGE, "--constraint", f"node.hostname=={node.name}", *flags)
    through.cli("exec", node.name, "--", "sh", "-c", "head -c 3000000 /dev/zero | tr '\\0' x >/www/large")


def assert_large_calls(through, nodes):
    """Every app fetches a large body from every other one, so full packets pass in both directions."""
    wanted = hashlib.md5(b"x" * 3000000).hexdigest()
    for caller in nodes:
        others = [node.name for node in nodes if node is not caller]
        script = "; ".join(f"timeout 60 wget -qO- http://{name}:8080/large | md5sum" for name in others)
        sums = through.cli("exec", caller.name, "--", "sh", "-c", script, timeout=300).stdout.split()[::2]
        assert sums == [wanted] * len(others), f"{caller.name} calling {others}: {sums}"


def container_mtu(through, node):
    return int(through.cli("exec", node.name, "--", "cat", "/sys/class/net/eth0/mtu").stdout)


def overlay_peers(node):
    return set(re.findall(r"dst (\S+)", node.run("bridge", "fdb", "show", "dev", "hm.vx").stdout))


def dialled(node):
    """The addresses to which the daemon has connections."""
    lines = node.run("ss", "-Htn", "state", "established", "dport = :4484").stdout.splitlines()
    return {line.split()[3].rsplit(":", 1)[0] for line in lines}


def assert_no_findings(node):
    def look():
        done = node.cli("doctor", "-o", "json", code=None)
        assert done.returncode == 0 and not json.loads(done.stdout)["findings"], done.stdout
        return node.cli("network", "doctor")

    eventually(look, "no findings")


class Providers(NodeTest):
    def internet(self, runtime="containerd"):
        return self.keep(Internet("--min-healthy", "1s", runtime=runtime))

    def test_one_cluster_spans_three_providers(self):
        internet = self.internet()
        # The hoster's private network has the cloud's range, and b1 has the address of a2.
        a1, a2 = internet.cloud_server("a1", "172.31.0.5"), internet.cloud_server("a2", "172.31.0.6")
        b1, b2 = internet.public_server("b1", "172.31.0.6"), internet.public_server("b2", "172.31.0.7")
        home, visitor = internet.home_server("home"), internet.public_server("visitor")
        nodes = [a1, a2, b1, b2, home]
        start(*[internet.add_vpn(node) for node in nodes])

        a1.cli("cluster", "init", "--advertise", a1.public)
        a1.cli("cluster", "set", "--down-after", "20s")
        a1.cli("image", "import", image_archive())
        deploy(a1, a1, "--port", "8080:8080")
        self.assertEqual(container_mtu(a1, a1), 1410)
        a2.cli("cluster", "join", token(a1), "--advertise", a2.public)
        for node in (b1, b2, home):
            node.cli("cluster", "join", token(a1))
        addresses = {name: (row["address"], row["public_address"]) for name, row in rows(a1).items()}
        self.assertEqual(addresses, {n.name: (n.public, n.public) for n in nodes[:4]} | {"home": (home.vpn, None)})

        ways = {
            a1: {"172.31.0.6", b1.public, b2.public, home.vpn},
            b2: {"172.31.0.6", a1.public, a2.public, home.vpn},
            home: {node.vpn for node in nodes[:4]},
        }
        for node, wanted in ways.items():
            eventually(lambda node=node, wanted=wanted: overlay_peers(node) == wanted, f"the ways of {node.name}")
            self.assertLessEqual(dialled(node), wanted)

        # Only a1 has the image, and its container was running before the smaller MTU came.
        for node in nodes[1:]:
            deploy(a1, node)
        self.assertEqual({container_mtu(a1, node) for node in nodes}, {1230})
        assert_large_calls(a1, nodes)
        self.assertIn(f"http://{a1.public}:8080", a1.cli("app", "info", "a1").stdout)
        assert_no_findings(a1)

        self.check_outside_view(visitor, a1, [a1, a2, b1, b2])
        self.check_database_failover(a1, [a2, b1, home])

    def check_outside_view(self, visitor, through, nodes):
        task = through.api("GET", "/v1/tasks?app=b1")["items"][0]
        scan = (
            "import socket, sys\n"
            "print([p for p in range(1, 65536) if (s := socket.socket()).connect_ex((sys.argv[1], p)) == 0 or s.close()])"
        )
        # One node of each provider.
        for node in nodes[::2]:
            self.assertEqual(visitor.run("python3", "-c", scan, node.public).stdout.strip(), "[4483, 4484, 8080]")
        for node in nodes:
            self.assertIn("hello", visitor.get(f"http://{node.public}:8080/cgi-bin/index.cgi"))

        # Neither a route to the container nor the overlay's port leads to it.
        target, subnet = nodes[2], rows(through)["a1"]["subnet"]
        device = target.run("ip", "-brief", "link", "show", "hm.vx").stdout.split()[2]
        ip(
            visitor.netns,
            f"link add v0 up type vxlan id 4096 remote {target.public} dstport 4789",
            f"address add {subnet.rsplit('.', 1)[0]}.77/32 dev v0",
            f"route add {task['address']} dev v0",
            f"neighbour add {task['address']} lladdr {device} dev v0",
        )
        pid = target.api("GET", f"/v1/tasks/{task['id']}")["pid"]
        count = ("awk", "/^Udp: [0-9]/ { print $3 }", f"/proc/{pid}/net/snmp")
        before = int(run(*count).stdout)
        visitor.run("bash", "-c", f"echo x >/dev/udp/{task['address']}/9")
        through.run("bash", "-c", f"echo x >/dev/udp/{task['address']}/9")
        self.assertIn("hello", through.get(f"http://{task['address']}:8080/cgi-bin/index.cgi"))
        self.assertEqual(int(run(*count).stdout) - before, 1)

    def check_database_failover(self, witness, hosts):
        for node in hosts:
            witness.cli("node", "label", node.name, "db=yes")
        witness.cli("image", "import", databases.image_archive())
        flags = ["--engine", "postgres", "--image", databases.IMAGE, "--constraint", "node.labels.db==yes"]
        witness.cli("database", "create", "db", *flags, "--replicas", "3", timeout=600)

        def sql(text):
            return witness.cli("database", "shell", "db", "--", "-Atqc", text).stdout.strip()

        def primary():
            members = witness.api("GET", "/v1/databases/db")["members"]
            return next((member["node"] for member in members if member["role"] == "primary"), None)

        sql("create table t as select repeat(md5(n::text), 20) as body from generate_series(1, 5000) n")
        old = primary()
        lost = next(node for node in hosts if node.name == old)
        ip(lost.netns, "link set eth0 down", "link set tailscale0 down")
        lost.run("ip", "link", "set", "ens10", "down", code=None)
        eventually(lambda: primary() not in (old, None), "another primary", within=300)
        eventually(lambda: sql("insert into t values ('after'); select count(*) from t") == "5001", "a write")

    def test_nodes_follow_a_private_network_that_fails_and_returns(self):
        internet = self.internet()
        nodes = first, second = [internet.public_server(f"b{n}", f"172.31.0.{n}") for n in (1, 2)]
        start(*nodes)
        first.cli("cluster", "init")
        second.cli("cluster", "join", token(first))
        first.cli("cluster", "set", "--down-after", "60s")
        first.cli("image", "import", image_archive())
        for node in nodes:
            deploy(first, node)
        self.assertEqual((overlay_peers(first), container_mtu(first, first)), ({"172.31.0.2"}, 1400))
        self.assertEqual(rows(first)["b1"]["private_peers"], ["b2"])

        ip(internet.switch("hoster"), "link set b2 nomaster")
        eventually(lambda: overlay_peers(first) == {second.public}, "the public address")
        eventually(lambda: {container_mtu(first, node) for node in nodes} == {1450}, "the larger MTU")
        assert_large_calls(first, nodes)

        ip(internet.switch("hoster"), "link set b2 master lan")
        for node in nodes:
            node.restart(wait=False)
        eventually(lambda: overlay_peers(first) == dialled(first) == {"172.31.0.2"}, "the private address")
        eventually(lambda: {container_mtu(first, node) for node in nodes} == {1400}, "the smaller MTU")
        assert_large_calls(first, nodes)

    def test_the_printed_command_joins_over_a_vpn(self):
        internet = self.internet()
        nodes = first, second = [internet.add_vpn(internet.home_server(f"h{n}", f"192.168.1.{n}")) for n in (5, 6)]
        start(*nodes)
        printed = first.cli("cluster", "init", "--advertise", first.vpn).stdout
        second.cli(*re.search(r"hivemind (cluster join \S+)", printed)[1].split())
        # The user chose the VPN, so the nodes do not use the network that they also share.
        self.assertEqual((rows(first)["h6"]["address"], overlay_peers(second)), (second.vpn, {first.vpn}))
        first.cli("image", "import", image_archive())
        for node in nodes:
            deploy(first, node)
        assert_large_calls(first, nodes)
        assert_no_findings(first)

        # A route of the VPN into our range loses too, also after a restart and after someone has removed our rules.
        ip(first.netns, f"route add {rows(first)['h6']['subnet']} dev tailscale0 table 52")
        first.restart()
        ip(first.netns, "rule delete pref 99", "rule delete pref 99")
        eventually(lambda: first.run("ip", "rule", "show", "pref", "99").stdout.count("lookup main") == 2, "the rules")
        assert_large_calls(first, nodes)

    def test_a_machine_without_inbound_connections_is_told_of_a_vpn(self):
        internet = self.internet()
        first, home = internet.public_server("first"), internet.home_server("home")
        start(first, home)
        first.cli("cluster", "init")
        for flags, code in (([], 7), (["--advertise", home.public], 2)):
            error = " ".join(home.cli("cluster", "join", token(first), *flags, code=code).stderr.split())
            for words in ("accepts no inbound connection", home.public, "VPN"):
                self.assertIn(words, error)
        self.assertEqual(list(rows(first)), ["first"])

    def test_a_node_behind_nat_gets_another_public_address(self):
        internet = self.internet("simulated")
        a1, a2 = internet.cloud_server("a1", "172.31.0.5"), internet.cloud_server("a2", "172.31.0.6")
        other = internet.public_server("other")
        start(a1, a2, other)
        a1.cli("cluster", "init", "--advertise", a1.public)
        a2.cli("cluster", "join", token(a1))
        self.assertEqual(rows(a1)["a2"]["address"], a2.address)
        self.assertIn(
            "set-address PUBLIC_ADDRESS", " ".join(other.cli("cluster", "join", token(a1), code=7).stderr.split())
        )
        a2.cli("node", "set-address", a2.public)
        eventually(lambda: rows(a1)["a1"].get("private_peers") == ["a2"], "the private network")
        other.cli("cluster", "join", token(a1))

        old, a2.public = a2.public, a2.public.rsplit(".", 1)[0] + ".66"
        self.assertIn("cannot reach", a2.cli("node", "set-address", a2.public, code=7).stderr)
        self.assertEqual(rows(a1)["a2"]["address"], old)
        internet.map_address(a2)
        a2.cli("node", "set-address", a2.public)
        eventually(lambda: rows(other)["a2"]["public_address"] == a2.public, "the new address")

    def test_a_new_node_avoids_the_ranges_of_its_machine(self):
        node = self.internet().cloud_server("vm", "10.211.55.4")
        ip(node.netns, "route add 10.210.0.0/20 dev eth0")
        node.start().cli("image", "import", image_archive())
        node.cli("deploy", "vm", "--image", IMAGE, "--port", "8080:8080")
        subnet = rows(node)["vm"]["subnet"]
        self.assertFalse(subnet.startswith(("10.210.", "10.211.")), subnet)
        node.restart()
        self.assertEqual(rows(node)["vm"]["subnet"], subnet)
        eventually(lambda: "hello" in node.get("http://127.0.0.1:8080/cgi-bin/index.cgi"), "the app")

    def test_route_check_names_public_addresses_of_both_families(self):
        node = self.internet("simulated").cloud_server("vm", "172.31.0.5")
        (hosts := node.directory / "hosts").write_text("2001:db8::5 six.invalid\n")
        own_hosts = ["unshare", "--mount", "sh", "-c", f'mount --bind {hosts} /etc/hosts && exec "$@"', "sh"]
        with mock.patch.object(Node, "enter", [*node.enter, *own_hosts]):
            node.start()
        node.cli("deploy", "web", "--image", IMAGE)
        node.cli("route", "create", "shop.invalid", "--app", "web", "--port", "8080", "--https", "off")

        def name_step():
            steps = node.json("route", "check", "shop.invalid", code=None)["steps"]
            return json.dumps(next(step for step in steps if "resolve" in json.dumps(step)))

        self.assertIn("set-public-address", name_step())
        self.assertNotIn(node.address, name_step())
        inside(node.netns, "ip", "address", "add", "2001:db8::5/64", "dev", "eth0", "nodad")
        eventually(lambda: "2001:db8::5" in name_step(), "the IPv6 address")
        check = node.api("GET", "/v1/domain-checks/six.invalid")
        self.assertEqual((check["addresses"], check["reaches_node"]), (["2001:db8::5"], True))
        node.cli("node", "set-public-address", "vm", node.public)
        self.assertIn(node.public, name_step())

    def test_a_cluster_of_0_4_0_gains_its_private_network(self):
        internet = self.internet()
        old = released("0.4.0")
        nodes = first, second = [internet.public_server(f"b{n}", f"172.31.0.{n}", programs=old) for n in (1, 2)]
        start(*nodes)
        first.cli("cluster", "init")
        second.cli("cluster", "join", token(first))
        first.cli("cluster", "set", "--down-after", "60s")
        for node in nodes:
            node.cli("image", "import", image_archive())
            deploy(first, node)

        upgrade_directly(nodes)
        cloud = internet.cloud_server("cloud", "172.31.0.5", mtu=1500).start()
        cloud.cli("cluster", "join", token(first), "--advertise", cloud.public)
        deploy(first, cloud)
        eventually(lambda: overlay_peers(first) == {"172.31.0.2", cloud.public}, "the private network")
        eventually(lambda: {container_mtu(first, node) for node in [*nodes, cloud]} == {1400}, "its MTU")
        assert_large_calls(first, [*nodes, cloud])


class ImagesOfALargeCluster(NodeTest):
    def test_a_node_finds_the_imports_of_the_others(self):
        cluster = self.real_cluster(3)
        cluster[1].cli("image", "import", image_archive())
        while len(cluster.nodes) < 12:
            cluster.join(cluster.new_node().start())
        cluster.settled()
        entries = {"sql": "SELECT count(*) FROM feature_records WHERE kind = 'node_images'"}
        eventually(lambda: cluster[0].api("POST", "/v1/query", entries)["rows"] == [[12]], "an entry for each node")
        cluster[10].cli("deploy", "early", "--image", IMAGE, "--replicas", "3")
        cluster[11].cli("image", "import", image_archive(tag="2.0"))
        cluster[9].cli("deploy", "late", "--image", "hivemind/hello:2.0", "--replicas", "3")
        cluster[11].cli("image", "tag", "hivemind/hello:2.0", "tagged:1")
        cluster[8].cli("deploy", "tagged", "--image", "tagged:1", "--replicas", "3")
        self.assertEqual([task["state"] for task in cluster[0].json("ps")["items"]], ["running"] * 9)


class Growth(NodeTest):
    def test_the_counts_are_the_same_at_twenty_and_at_a_hundred_nodes(self):
        env = os.environ | {"BINARIES": str(PROGRAMS), "SIZES": "20 100"}
        table = run(CHECKOUT / "Benchmarks/run", "node-counts", env=env, timeout=3600).stdout
        self.assertIn("100 nodes: writes of a join, two networks", table)
