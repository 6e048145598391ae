# SPDX-License-Identifier: Apache-2.0
"""A stand-in for Kafka brokers, written from the protocol guide. It has the admin calls, SASL and TLS.

As a program, `brokers.py ID HOST...` runs one broker of a cluster on port 9092.
"""

import base64
import contextlib
import hashlib
import hmac
import io
import socketserver
import struct
import sys
import threading

# The key of each request, with the newest version that the stand-in speaks.
REQUESTS = {
    2: ("ListOffsets", 1),
    3: ("Metadata", 4),
    9: ("OffsetFetch", 2),
    10: ("FindCoordinator", 0),
    15: ("DescribeGroups", 0),
    16: ("ListGroups", 0),
    17: ("SaslHandshake", 1),
    18: ("ApiVersions", 0),
    32: ("DescribeConfigs", 1),
    36: ("SaslAuthenticate", 0),
}


def pack(layout, *values):
    return struct.pack(">" + layout, *values)


def text(value):
    return pack("h", -1) if value is None else pack("h", len(value.encode())) + value.encode()


def blob(value):
    return pack("i", len(value)) + value


def array(items):
    items = list(items)
    return pack("i", len(items)) + b"".join(items)


def numbers(values):
    return array(pack("i", value) for value in values)


class Request(io.BytesIO):
    def take(self, layout):
        return struct.unpack(">" + layout, self.read(struct.calcsize(">" + layout)))[0]

    def text(self):
        return self.read(max(0, self.take("h"))).decode()

    def array(self, read):
        count = self.take("i")
        return None if count < 0 else [read() for _ in range(count)]


class Cluster:
    """The state that the brokers report. Tests change it freely."""

    def __init__(self):
        self.advertised = {}
        # For each partition: its leader, its low watermark and its high watermark.
        self.topics = {"rides": [(1, 0, 100), (2, 20, 50), (1, 0, 0)], "clicks": [(1, 0, 7)]}
        self.offsets = {"loader": {("rides", 0): 60, ("rides", 1): 45}, "audit": {("clicks", 0): 7}}
        self.assignments = {"loader": {"rides": [0, 1, 2]}}
        # The name, the value, the source and whether the setting is sensitive.
        self.config = [("retention.ms", "3600000", 1, False), ("segment.ms", "604800000", 5, False)]
        self.login = self.tls = None
        # The state that all groups are reported to have.
        self.state = None
        self.unsupported, self.hanging, self.errors = set(), set(), {}
        # How many requests for all topics get a closed connection instead of a reply.
        self.drops = 0
        self.requests, self.ended = [], threading.Event()

    def listen(self, node, address=("127.0.0.1", 0)):
        server = socketserver.ThreadingTCPServer(address, Connection)
        server.cluster, server.node, server.daemon_threads = self, node, True
        return server


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        self.cluster = self.server.cluster
        self.is_known, self.scram = not self.cluster.login, None
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            link = self.request
            if self.cluster.tls:
                link = stack.enter_context(self.cluster.tls.wrap_socket(link, server_side=True))
            stream = stack.enter_context(link.makefile("rb"))
            while len(size := stream.read(4)) == 4 and size[0] == 0:
                request = Request(stream.read(int.from_bytes(size)))
                key, self.version, number, _ = request.take("h"), request.take("h"), request.take("i"), request.text()
                name = REQUESTS.get(key, [f"request {key}"])[0]
                self.cluster.requests.append(name)
                if name in self.cluster.hanging:
                    self.cluster.ended.wait()
                if key not in REQUESTS or not (self.is_known or key in (17, 18, 36)):
                    return
                self.error = pack("h", self.cluster.errors.get(name, 0))
                link.sendall(blob(pack("i", number) + getattr(self, name)(request)))

    def ApiVersions(self, _):
        known = [(key, newest) for key, (name, newest) in REQUESTS.items() if name not in self.cluster.unsupported]
        return pack("h", 35 if self.version else 0) + array(pack("hhh", key, 0, newest) for key, newest in known)

    def SaslHandshake(self, request):
        self.mechanism, offered = request.text(), self.cluster.login[0]
        return pack("h", 0 if self.mechanism == offered else 33) + array([text(offered)])

    def SaslAuthenticate(self, request):
        message, reply = request.read(request.take("i")).decode(), ""
        _, user, password = self.cluster.login
        digest = "sha" + self.mechanism[-3:]
        if self.mechanism == "PLAIN":
            self.is_known = message.split("\0")[1:] == [user, password]
        elif not self.scram:
            reply = f"r={message.split(',r=')[1]}x,s=c2FsdA==,i=4096"
            self.scram = f"{message[3:]},{reply}"
        else:
            final, proof = message.split(",p=")
            salted, signed = hashlib.pbkdf2_hmac(digest, password.encode(), b"salt", 4096), f"{self.scram},{final}"
            key = hmac.digest(salted, b"Client Key", digest)
            signature = hmac.digest(hashlib.new(digest, key).digest(), signed.encode(), digest)
            self.is_known = base64.b64decode(proof) == bytes(a ^ b for a, b in zip(key, signature, strict=True))
            answer = hmac.digest(hmac.digest(salted, b"Server Key", digest), signed.encode(), digest)
            reply = "v=" + base64.b64encode(answer).decode() if self.is_known else ""
        if self.is_known or reply:
            return pack("h", 0) + text(None) + blob(reply.encode())
        return pack("h", 58) + text("Invalid username or password") + blob(b"")

    def leader(self, node):
        return node if node < 0 or node in self.cluster.advertised else 1

    def Metadata(self, request):
        topics, nodes = self.cluster.topics, self.cluster.advertised
        names = request.array(request.text)
        if names is None and self.cluster.drops:
            self.cluster.drops -= 1
            raise ConnectionAbortedError
        if names and request.take("?"):
            self.cluster.requests.append("automatic topic creation")

        def partition(index, leader):
            in_sync = numbers(nodes if leader > 0 else [])
            return pack("hii", 5 if leader < 0 else 0, index, self.leader(leader)) + numbers(nodes) + in_sync

        def topic(name):
            partitions = array(partition(index, row[0]) for index, row in enumerate(topics.get(name, [])))
            return pack("h", 0 if name in topics else 3) + text(name) + b"\0" + partitions

        brokers = array(pack("i", id) + text(host) + pack("i", port) + text(None) for id, (host, port) in nodes.items())
        return pack("i", 0) + brokers + text("c") + pack("i", 1) + array(map(topic, topics if names is None else names))

    def ListOffsets(self, request):
        def partition(topic):
            index, time = request.take("i"), request.take("q")
            leader, low, high = self.cluster.topics[topic][index]
            error = self.error if self.leader(leader) == self.server.node else pack("h", 6)
            return pack("i", index) + error + pack("qq", -1, low if time == -2 else high)

        request.take("i")
        return array(
            request.array(lambda: text(name := request.text()) + array(request.array(lambda: partition(name))))
        )

    def FindCoordinator(self, _):
        host, port = self.cluster.advertised[1]
        return self.error + pack("i", 1) + text(host) + pack("i", port)

    def OffsetFetch(self, request):
        offsets = self.cluster.offsets.get(request.text(), {})
        wanted = request.array(lambda: (request.text(), request.array(lambda: request.take("i"))))

        def topic(name, indexes):
            rows = (pack("iq", n, offsets.get((name, n), -1)) + text("") + pack("h", 0) for n in indexes)
            return text(name) + array(rows)

        return array(topic(*entry) for entry in wanted or [(name, [n]) for name, n in offsets]) + self.error

    def ListGroups(self, _):
        groups = self.cluster.offsets if self.server.node == 1 else []
        return self.error + array(text(name) + text("consumer") for name in groups)

    def DescribeGroups(self, request):
        def group(name):
            topics = self.cluster.assignments.get(name, {})
            assignment = pack("h", 0) + array(text(t) + numbers(p) for t, p in topics.items()) + blob(b"")
            member = text("m-1") + text("worker") + text("/192.0.2.7") + blob(b"") + blob(assignment)
            head = (
                self.error
                + text(name)
                + text(self.cluster.state or ("Stable" if topics else "Empty"))
                + text("consumer")
                + text("range")
            )
            return head + array([member] if topics else [])

        return array(map(group, request.array(request.text)))

    def DescribeConfigs(self, request):
        _, kind, name = request.take("i"), request.take("b"), request.text()
        entries = (
            text(n) + text(v) + pack("?b?", False, s, hidden) + array([]) for n, v, s, hidden in self.cluster.config
        )
        return pack("i", 0) + array([self.error + text(None) + pack("b", kind) + text(name) + array(entries)])


if __name__ == "__main__":
    cluster = Cluster()
    cluster.advertised = {node: (host, 9092) for node, host in enumerate(sys.argv[2:], 1)}
    cluster.listen(int(sys.argv[1]), ("", 9092)).serve_forever()
