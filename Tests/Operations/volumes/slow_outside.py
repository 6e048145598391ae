# SPDX-License-Identifier: Apache-2.0
"""Backups from a network that has only a proxy, and to regions of Amazon that are newer than restic.

The nodes have no route out, and the proxies here answer for the buckets' names themselves.
"""

import contextlib
import hashlib
import http.client
import http.server
import re
import ssl
import threading
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit

from databases import DatabaseCluster, bucket_server
from disasters import KEYS
from nodes import CHECKOUT, NodeTest, run
from strict_s3 import Proxy, Rules, Server

REGION = "xx-future-1"
DOMAIN = f"s3.{REGION}.amazonaws.com"


class Amazon(Proxy):
    """An HTTP proxy whose tunnels end in itself, at the buckets of one region. It knows no multipart uploads."""

    rules = Rules({"test": "sesame"}, region=REGION)

    def do_CONNECT(self):
        self.server.hosts.add(self.path)
        self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        with contextlib.suppress(OSError), self.server.context.wrap_socket(self.connection, server_side=True) as inner:
            Amazon(inner, self.client_address, self.server)
        self.close_connection = True

    def forward(self, request):
        url, objects = urlsplit(request.target), self.server.objects
        bucket = request.headers["host"].lower().removesuffix(DOMAIN).rstrip(".")
        bucket, _, key = (bucket + unquote(url.path)).lstrip("/").partition("/")
        query, name = dict(parse_qsl(url.query)), f"{bucket}/{key}"
        if request.method == "PUT":
            objects[name] = request.body
        if request.method == "DELETE":
            objects.pop(name, None)
            return self.reply(204, [], b"")
        if not key:
            found = [
                (n.partition("/")[2], len(v))
                for n, v in objects.items()
                if n.startswith(name + query.get("prefix", ""))
            ]
            items = "".join(f"<Contents><Key>{n}</Key><Size>{size}</Size></Contents>" for n, size in sorted(found))
            return self.reply(
                200, [], f"<ListBucketResult><IsTruncated>false</IsTruncated>{items}</ListBucketResult>".encode()
            )
        if name not in objects:
            return self.reply(404, [], b"<Error><Code>NoSuchKey</Code></Error>")
        body = objects[name]
        headers = [("ETag", f'"{hashlib.md5(body, usedforsecurity=False).hexdigest()}"')]
        headers.append(("Last-Modified", self.date_time_string()))
        if part := re.fullmatch(r"bytes=(\d+)-(\d+)", request.headers.get("range", "")):
            return self.reply(206, headers, body[int(part[1]) : int(part[2]) + 1])
        return self.reply(200, headers, b"" if request.method == "PUT" else body)


class Forwarder(http.server.BaseHTTPRequestHandler):
    """An HTTP proxy for the one server `upstream`, whatever its name. Like most, it opens no tunnel to a plain port."""

    protocol_version = "HTTP/1.1"

    def forward(self):
        path = "/" + self.path.split("/", 3)[3]
        self.server.paths.append(path)
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        with contextlib.closing(http.client.HTTPConnection(*self.server.upstream)) as client:
            client.request(self.command, path, body, dict(self.headers))
            response = client.getresponse()
            Proxy.reply(self, response.status, response.getheaders(), response.read())

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward

    def log_message(self, *_):
        pass


class Outside(NodeTest):
    def serve(self, address, handler):
        server = self.enterContext(Server((address, 0), handler))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        return server, f"http://{address}:{server.server_address[1]}"

    def test_the_list_of_regions_is_that_of_the_shipped_restic(self):
        program = Path(run(CHECKOUT / "packaging/restic").stdout.strip()).read_bytes()
        known = {name.decode() for name in re.findall(rb"s3\.dualstack\.([a-z]+-[a-z-]+-\d)\.amazonaws", program)}
        source = (CHECKOUT / "Sources/Daemon/Data/Volumes/Restic/AmazonLocation.swift").read_text()
        self.assertEqual(set(source.split('"""')[1].replace("\\", "").split()), known)

    def test_a_region_that_restic_does_not_know_works_through_all_proxy(self):
        network = self.network()
        server, url = self.serve(network.gateway, Amazon)
        node = network.node(runtime="simulated")
        flags = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3 -keyout key -out ca"
        node.run("openssl", *flags.split(), "-addext", f"subjectAltName=DNS:{DOMAIN},DNS:*.{DOMAIN}")
        server.context, server.objects, server.hosts = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), {}, set()
        server.context.load_cert_chain(node.directory / "ca", node.directory / "key")
        node.env |= {"ALL_PROXY": url, "SSL_CERT_FILE": str(node.directory / "ca")}
        node.start().cli("secret", "set", "keys", stdin=KEYS)
        for bucket, host in (("plain", f"plain.{DOMAIN}"), ("with.dots", DOMAIN)):
            server.hosts.clear()
            flags = ["--credentials", "keys", "--region", REGION, "--now"]
            node.cli("cluster", "backup", "--to", f"s3://{bucket}/x", *flags, timeout=300)
            self.assertIn(f"{bucket}/x/cluster/config", server.objects)
            self.assertEqual({each.lower() for each in server.hosts}, {f"{host}:443"})

    def test_a_database_is_backed_up_through_the_nodes_proxy(self):
        cluster = self.keep(DatabaseCluster(1))
        node, bucket = cluster[0], self.enterContext(bucket_server(cluster.network))
        server, url = self.serve(cluster.network.gateway, Forwarder)
        server.upstream, server.paths = (bucket.address, 8333), []
        node.env["ALL_PROXY"] = url
        node.restart().settled()
        cluster.create("--replicas", "1")
        node.cli("secret", "set", "keys", stdin=KEYS)
        flags = ["--credentials", "keys", "--endpoint", "http://bucket.test:8333", "--now"]
        view = node.json("cluster", "backup", "--to", "s3://backups/x", *flags, timeout=400)
        pieces = {piece["kind"]: piece["status"] for piece in view["run"]["pieces"]}
        self.assertEqual(pieces["database"], "done")
        self.assertTrue([path for path in server.paths if "backup.manifest" in path])
