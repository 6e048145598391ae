# SPDX-License-Identifier: Apache-2.0
"""Node discovery against dnsmasq, and labels from a stand-in for the clouds' metadata services.

All DNS and multicast traffic stays on a link between two network namespaces, which have no other route.
"""

import http.server
import re
import shutil
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from nodes import CHECKOUT, Node, NodeTest, eventually, run, temporary_directory

(EXAMPLE,) = re.findall(r"```yaml\n(#cloud-config.*?)```", (CHECKOUT / "docs/guides/servers.md").read_text(), re.S)
# Debian's packages are installed for this interpreter.
PYTHON = "/usr/bin/python3"
# Answers DNS and mDNS with a record that is cut off, and with a name that points to itself.
GARBAGE = """import socket, sys
port, own = int(sys.argv[1]), sys.argv[2]
s = socket.socket(type=socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
s.bind(("", port))
s.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("224.0.0.251") + socket.inet_aton(own))
while True:
    query, sender = s.recvfrom(2000)
    for tail in [b"\\1a\\0\\0\\x21", b"\\xc0\\x0c" * 9]:
        s.sendto(query[:2] + b"\\x84\\0\\0\\0\\0\\1\\0\\0\\0\\0" + tail, sender)
"""


def ip(number):
    return f"198.19.0.{number}"


class Link:
    """Two namespaces on one link: `servers` has the addresses 1 to 9, and `machines` has 11 to 19."""

    def __init__(self):
        self.directory, self.processes, self.nodes = temporary_directory(), [], []
        self.servers, self.machines = f"{self.directory.name}-s", f"{self.directory.name}-m"
        (self.directory / "resolv.conf").write_text(f"nameserver {ip(9)}\nsearch lan.test\n")

    def __enter__(self):
        for name in self.servers, self.machines:
            run("ip", "netns", "add", name)
        run("ip", "-n", self.servers, "link", "add", "eth0", "type", "veth", "peer", "eth0", "netns", self.machines)
        for name, first in (self.servers, 1), (self.machines, 11):
            lines = "".join(f"address add {ip(first + n)}/24 dev eth0\n" for n in range(9))
            run("ip", "-n", name, "-batch", "-", stdin=lines + "link set lo up\nlink set eth0 up\n")
        return self

    def __exit__(self, *_):
        for process in self.processes:
            self.end(process)
        for node in self.nodes:
            node.remove()
        for name in self.servers, self.machines:
            run("ip", "netns", "delete", name, code=None)
        shutil.rmtree(self.directory)

    def enter(self, number):
        mount = f'mount --bind {self.directory}/resolv.conf /etc/resolv.conf && exec "$@"'
        name = self.servers if number < 10 else self.machines
        return ["nsenter", f"--net=/run/netns/{name}", "--", "unshare", "--mount", "sh", "-c", mount, "sh"]

    def spawn(self, *words):
        command = list(map(str, [*self.enter(1), *words]))
        self.processes.append(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        return self.processes[-1]

    @staticmethod
    def end(process):
        process.kill()
        process.wait()

    def node(self, number, name=None):
        node = type("LinkNode", (Node,), {"enter": self.enter(number)})(name=name or f"node{number}")
        node.address = ip(number)
        self.nodes.append(node)
        return node

    def cluster(self, number):
        node = self.node(number).start()
        node.init = node.json("cluster", "init", "--advertise", node.address)
        return node.wait_ready()


def token_of(node):
    return eventually(lambda: node.api("POST", "/v1/cluster/tokens", {})["token"], "a join token")


def join(node, token, *flags, code=0):
    done = node.cli("cluster", "join", token, "--advertise", node.address, "--discover", *flags, code=code)
    return done.stdout + done.stderr


class TwoClusters(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.link = link = cls.enterClassContext(Link())
        with ThreadPoolExecutor() as pool:
            cls.ours, cls.other = pool.map(link.cluster, [1, 2])
        cls.token, cls.spare = token_of(cls.ours), link.node(11).start()
        # With `many`, the answer does not fit into a datagram.
        domains = {"both": [2, 4, 1], "twins": [1, 3], "fake": [5], "lan": [2]}
        records = [f"--host-record=n{number}.test,{ip(number)}" for number in range(1, 9)]
        records += [f"--srv-host=_hivemind._tcp.{d}.test,n{n}.test,4483" for d, all in domains.items() for n in all]
        records += [f"--srv-host=_hivemind._tcp.many.test,n1.test,{port}" for port in range(4463, 4503)]
        options = ["--keep-in-foreground", "--conf-file=/dev/null", "--pid-file=", "--no-resolv", "--no-hosts"]
        link.spawn("dnsmasq", *options, "--local=/test/", "--bind-interfaces", f"--listen-address={ip(9)}", *records)
        eventually(lambda: cls.spare.run("dig", "+short", "n1.test").stdout.strip() == ip(1), "dnsmasq")

    def refused(self, code, *flags):
        text = join(self.spare, self.token, "--discover-timeout", "0s", *flags, code=code)
        self.assertEqual(self.spare.api("GET", "/v1/authority")["authorities"], [])
        return text


class Discovery(TwoClusters):
    def test_the_cloud_init_example_joins_the_cluster_of_its_token_among_two(self):
        node = self.link.node(12).start()
        line = re.search(r"- hivemind (cluster join .*)", EXAMPLE)[1]
        words = line.replace("JOIN_TOKEN", self.token).replace("CLUSTER_DOMAIN", "both.test").split()
        for _ in range(2):
            self.assertEqual(node.json(*words, "--advertise", node.address)["id"], self.ours.init["id"])
        self.assertNotIn(node.name, self.other.cli("node", "ls", "-o", "name").stdout.split())
        node.cli("cluster", "leave", "--yes")

    def test_wrong_missing_and_malformed_answers_are_clear_errors(self):
        self.addCleanup(self.link.end, self.link.spawn(PYTHON, "-c", GARBAGE, 5300, ip(9)))
        cases = [
            (6, ["--discover-method", "srv"], f"{ip(2)}:4483 has another CA than the token"),
            (6, ["--discover-domain", "none.test"], "_hivemind._tcp.none.test: no such record"),
            (6, ["--dns-server", ip(20)], f"DNS server {ip(20)}:53"),
            (2, ["--discover-domain", "a b"], "invalid domain"),
            (2, ["--dns-server", "dns.test"], "invalid DNS server"),
        ]
        for code, flags, message in cases:
            eventually(lambda m=message, c=code, f=flags: m in self.refused(c, *f), message)
        eventually(lambda: "malformed answer" in self.refused(6, "--dns-server", f"{ip(1)}:5300"))


class MetadataService(http.server.BaseHTTPRequestHandler):
    """Each answer needs the header that the cloud's own service requires."""

    AWS = ("X-aws-ec2-metadata-token", "session")
    ANSWERS = {
        "PUT /aws/latest/api/token": (("X-aws-ec2-metadata-token-ttl-seconds", "60"), "session"),
        "GET /aws/latest/meta-data/placement/availability-zone": (AWS, "eu-central-1b"),
        "GET /aws/latest/meta-data/placement/region": (AWS, "eu-central-1"),
        "GET /gcp/computeMetadata/v1/instance/zone": (("Metadata-Flavor", "Google"), "projects/1/zones/us-west1-a"),
        "GET /azure/metadata/instance/compute?api-version=2021-02-01": (
            ("Metadata", "true"),
            '{"location": "westeurope", "zone": "2", "tagsList": []}',
        ),
        "GET /hetzner/hetzner/v1/metadata/availability-zone": (None, "fsn1-dc14\n"),
        "GET /hetzner/hetzner/v1/metadata/region": (None, "eu-central\n"),
        "GET /digitalocean/metadata/v1/region": (None, "ams3"),
        "GET /openstack/openstack/latest/meta_data.json": (None, '{"availability_zone": "nova"}'),
        "GET /json": (None, '{"zone": "rack-1", "region": "hall"}'),
        "GET /markup": (None, '{"zone": "<b>private</b>"}'),
        "GET /text": (None, "private"),
    }

    def do_GET(self):
        header, text = self.ANSWERS.get(f"{self.command} {self.path}", (None, None))
        self.send_response(404 if text is None else 401 if header and self.headers[header[0]] != header[1] else 200)
        self.send_header("Content-Length", len(text or ""))
        self.end_headers()
        self.wfile.write((text or "").encode())

    do_PUT = do_GET

    def log_message(self, *_):
        pass


class WithMetadata(NodeTest):
    @classmethod
    def setUpClass(cls):
        server = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), MetadataService))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.shutdown)
        cls.url = f"http://127.0.0.1:{server.server_port}"

    def configure(self, node, path, form, *flags):
        node.cli(
            "cluster", "discovery", "set", "--metadata-url", f"{self.url}/{path}", "--metadata-format", form, *flags
        )
        return eventually(lambda: (v := node.api("GET", "/v1/cluster/discovery")["nodes"][-1])["is_current"] and v)


class Labels(WithMetadata):
    def test_a_node_takes_its_labels_from_the_metadata_service(self):
        node, wanted = self.node(), {"zone": "eu-central-1b", "region": "eu-central-1"}
        self.configure(node, "aws", "aws")
        eventually(lambda: node.api("GET", "/v1/nodes/node1")["labels"] == wanted, "the labels")
