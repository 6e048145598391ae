# SPDX-License-Identifier: Apache-2.0
"""Node discovery with python-zeroconf, restored clusters and false answers, and labels in the web UI."""

import json
import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from nodes import Node, eventually, run
from page.support import Page

from clusters.test_discovery import EXAMPLE, GARBAGE, PYTHON, TwoClusters, WithMetadata, ip, join, token_of

ZEROCONF = """import socket, sys, time, zeroconf as z
zc, T = z.Zeroconf(interfaces=[sys.argv[1]]), "_hivemind._tcp.local."
"""
BROWSE = """names = []
z.ServiceBrowser(zc, T, handlers=[lambda name, **_: names.append(name)])
end = time.time() + float(sys.argv[2])
while not names and time.time() < end: time.sleep(0.05)
for info in [zc.get_service_info(T, name, 30_000) for name in names]:
    print(*info.parsed_addresses(), info.port, info.properties[b"node"].decode())
"""
PUBLISH = """address = socket.inet_aton(sys.argv[2])
zc.register_service(z.ServiceInfo(T, "Some Node." + T, 4483, addresses=[address], server="some.local."))
time.sleep(600)
"""
# Has a copy of the cluster's CA certificate, but no key. It records the requests that it gets.
IMPOSTOR = """import http.server, ssl, sys
address, pem, answer, log = sys.argv[1:]
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        with open(log, "a") as file: print(self.requestline, file=file)
        self.send_response(200); self.send_header("Content-Length", len(answer)); self.end_headers()
        self.wfile.write(answer.encode())
    do_POST = do_GET
server, tls = http.server.HTTPServer((address, 4483), Handler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(pem)
server.socket = tls.wrap_socket(server.socket, server_side=True)
server.serve_forever()
"""
# Never answers on the first address. On the second, it cuts its answer in the middle of a record and has no TCP port.
SILENT_AND_CUT = """import socket, sys
silent, cut = socket.socket(type=socket.SOCK_DGRAM), socket.socket(type=socket.SOCK_DGRAM)
silent.bind((sys.argv[1], 53)); cut.bind((sys.argv[2], 53))
while True:
    query, sender = cut.recvfrom(2000)
    cut.sendto(query[:2] + bytes([0x83, 0x80, 0, 1, 0, 1, 0, 0, 0, 0]) + query[12:] + bytes([0xC0, 12, 0]), sender)
"""


class Discovery(TwoClusters):
    def test_nodes_answer_mdns_only_while_it_is_on(self):
        def browse(seconds):
            return self.spare.run(PYTHON, "-c", ZEROCONF + BROWSE, self.spare.address, seconds).stdout.split()

        def listeners():
            return self.ours.run("ss", "-Huln", "sport = 5353").stdout

        self.assertEqual(listeners(), "")
        self.assertTrue(self.ours.json("cluster", "discovery", "set", "--mdns")["mdns"])
        self.assertEqual(browse(60), [ip(1), "4483", "node1"])
        self.other.cli("cluster", "discovery", "set", "--mdns")
        node = self.link.node(14).start()
        flags = ["--discover-method", "mdns", "--discover-timeout", "90s"]
        self.assertIn(self.other.init["id"], join(node, token_of(self.other), *flags))
        node.cli("cluster", "leave", "--yes")
        for member in self.ours, self.other:
            member.cli("cluster", "discovery", "set", "--no-mdns", "--no-wait")
        eventually(lambda: not listeners(), "the responders to stop")

    def test_the_examples_pass_the_schema_check_of_cloud_init(self):
        cache = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"))
        env = {"PYTHONPATH": str(cache / "hivemind/cloud-init/usr/lib/python3/dist-packages")}
        check = "import sys, cloudinit.config.schema as s; s.validate_cloudconfig_file(sys.argv[1], s.get_schema())"
        file = self.link.directory / "user-data"
        for text, code in (EXAMPLE, 0), ("#cloud-config\nruncmd: 5\n", 1):
            file.write_text(text)
            self.spare.run(PYTHON, "-B", "-c", check, file, env=env, code=code)

    def test_a_silent_server_is_skipped_and_a_cut_answer_leads_to_tcp(self):
        self.addCleanup(self.link.end, self.link.spawn(PYTHON, "-c", SILENT_AND_CUT, ip(6), ip(7)))
        eventually(lambda: f"cannot connect to {ip(7)}:53" in self.refused(6, "--dns-server", ip(7)))
        file = self.link.directory / "resolv.conf"
        self.addCleanup(file.write_text, file.read_text())
        file.write_text(f"nameserver {ip(6)}\nnameserver {ip(9)}\nsearch a.test b.test c.test both.test\n")
        flags = ["--discover-method", "srv", "--discover-timeout", "60s", "--check"]
        self.assertIn("can join", join(self.spare, self.token, *flags))

    def test_a_long_answer_is_fetched_over_tcp(self):
        self.assertIn("can join", join(self.spare, self.token, "--discover-domain", "many.test", "--check"))

    def test_a_server_with_a_copy_of_the_ca_certificate_never_gets_the_secret(self):
        pem, log = self.link.directory / "fake.pem", self.link.directory / "fake.log"
        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=node1"]
        run("openssl", "req", "-x509", *key, "-keyout", pem, "-out", pem)
        self.link.spawn(PYTHON, "-c", IMPOSTOR, ip(5), pem, json.dumps(self.ours.api("GET", "/v1/authority")), log)
        eventually(lambda: "no certificate from the token's CA" in self.refused(6, "--discover-domain", "fake.test"))
        self.assertEqual(set(log.read_text().splitlines()), {"GET /v1/authority HTTP/1.1"})

    def test_a_restored_copy_needs_an_explicit_choice(self):
        twin, backup = self.link.node(3, "node1"), self.link.directory / "cluster.backup"
        self.ours.cli("admin", "backup", backup)
        flags = ["--data-dir", twin.data, "--node", "node1", "--advertise", twin.address, "--recovery-code-file", "-"]
        twin.cli("admin", "restore", backup, *flags, stdin=self.ours.init["recovery_code"])
        self.addCleanup(twin.remove)
        chosen = twin.start().api("GET", "/v1/cluster")["id"]
        error = self.refused(7, "--discover-domain", "twins.test")
        for part in "2 clusters have the CA of the token", chosen, self.ours.init["id"], "--cluster-id":
            self.assertIn(part, error)
        # The token has only the address of the original, so this also shows that its addresses do not matter.
        node = self.link.node(13).start()
        self.assertIn(chosen, join(node, self.token, "--discover-domain", "twins.test", "--cluster-id", chosen))

    def test_a_record_of_another_mdns_responder_is_found_among_malformed_answers(self):
        self.addCleanup(self.link.end, self.link.spawn(PYTHON, "-c", GARBAGE, 5353, ip(9)))
        eventually(lambda: "malformed answers" in self.refused(6, "--discover-method", "mdns"))
        self.addCleanup(self.link.end, self.link.spawn(PYTHON, "-c", ZEROCONF + PUBLISH, ip(8), ip(1)))
        self.assertIn("can join", join(self.spare, self.token, "--check", "--discover-timeout", "90s"))


class Labels(WithMetadata):
    def test_each_format_gives_labels_and_a_bad_answer_gives_none(self):
        def read(case):
            with Node() as node:
                return self.configure(node, *case).get("metadata_error"), node.api("GET", "/v1/nodes/node1")["labels"]

        labels = {
            "gcp": {"zone": "us-west1-a", "region": "us-west1"},
            "azure": {"zone": "westeurope-2", "region": "westeurope"},
            "hetzner": {"zone": "fsn1-dc14", "region": "eu-central"},
            "digitalocean": {"region": "ams3"},
            "openstack": {"zone": "nova"},
        }
        errors = {"markup": "not a valid label value", "text": "not in the format json", "missing": "status 404"}
        with ThreadPoolExecutor(8) as pool:
            good, bad = (
                pool.map(read, [(form, form) for form in labels]),
                pool.map(read, [(path, "json") for path in errors]),
            )
            self.assertEqual(list(good), [(None, wanted) for wanted in labels.values()])
            for (error, found), wanted in zip(bad, errors.values(), strict=True):
                self.assertTrue(wanted in error and "private" not in error and not found, (error, found))

    def test_a_new_node_gets_labels_that_yield_to_a_users_and_show_in_the_web_ui(self):
        cluster = self.cluster(1)
        first = cluster[0]
        self.assertNotIn("metadata", first.json("cluster", "discovery", "status"))
        for url in "ftp://127.0.0.1", "http://user:password@127.0.0.1", "http://":
            first.cli("cluster", "discovery", "set", "--metadata-url", url, "--metadata-format", "aws", code=2)
        operator = first.json("auth", "token", "create", "--role", "operator")["token"]
        remote = ["-sk", "-H", f"Authorization: Bearer {operator}", "-X", "PATCH", "--json", "{}"]
        denied = first.run("curl", *remote, f"https://127.0.0.1:{first.api_port}/v1/cluster/discovery").stdout
        self.assertEqual(json.loads(denied)["status"], 403)
        self.configure(first, "aws", "aws")
        cluster.join(cluster.new_node().start())
        wanted = {"zone": "eu-central-1b", "region": "eu-central-1"}
        eventually(lambda: first.api("GET", "/v1/nodes/node2")["labels"] == wanted, "the labels of the new node")
        first.cli("node", "label", "node2", "zone=mine")
        status = self.configure(first, "json", "json", "--node", "node2")
        self.assertEqual(status["labels"], {"zone": "mine", "region": "hall"})
        self.assertEqual(first.api("GET", "/v1/nodes/node1")["labels"], wanted)
        with Page(first.directory) as page:
            page.log_in(first)
            page.go("nodes/node2")
            page.shows("discovery", "Off", "hall (from the metadata service)", "set by hand", "rack-1")
            page.on("discovery", "e.scrollIntoView()")
            page.inspect("node-discovery")
            self.assertEqual(page.problems, [])
