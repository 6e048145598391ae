# SPDX-License-Identifier: Apache-2.0
"""A registry with the faults of real ones: broken downloads, no `Range`, rate limits and passwords that expire."""

import base64
import functools
import gzip
import hashlib
import http.server
import io
import json
import os
import re
import subprocess
import tarfile
import tempfile
import threading
import time
from pathlib import Path

from assembled_images import busybox_image
from nodes import Network, NodeTest

OCI = "application/vnd.oci.image"
MIB = 1 << 20
COMPRESSIONS = {
    "": bytes,
    "+gzip": lambda layer: gzip.compress(layer, 0, mtime=0),
    "+zstd": lambda layer: subprocess.run(["zstd"], input=layer, capture_output=True, check=True).stdout,
}


def digest_of(content):
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


@functools.cache
def base():
    """The config and the layers of an image with busybox that sleeps."""
    with tempfile.TemporaryDirectory() as directory:
        path = busybox_image(Path(directory, "base.tar"), "base:1", Cmd=["sleep", "1d"], StopSignal="SIGKILL")
        with tarfile.open(path) as archive:
            entry = json.load(archive.extractfile("manifest.json"))[0]
            config, *layers = (archive.extractfile(name).read() for name in [entry["Config"], *entry["Layers"]])
    return config, layers


def random_layer(size):
    buffer, header = io.BytesIO(), tarfile.TarInfo(os.urandom(4).hex())
    header.size = size
    with tarfile.open(fileobj=buffer, mode="w") as layer:
        layer.addfile(header, io.BytesIO(os.urandom(size)))
    return buffer.getvalue()


class Registry(http.server.ThreadingHTTPServer):
    """The attributes are its faults. `logins` is None for a public registry, or the valid `USER:PASSWORD`s."""

    def __init__(self, address):
        super().__init__((address, 0), Handler)
        self.host, self.content, self.tags = f"{address}:{self.server_port}", {}, {}
        self.logins, self.limits_anonymous, self.ignores_range = None, False, False
        # By digest: the offset at which a download breaks off, and the bytes that were sent.
        self.breaks, self.sent = {}, {}
        self.bytes_per_second, self.requests = None, []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def remove(self):
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """A node may close its connection at any time."""

    def add(self, kind, content):
        content = content if isinstance(content, bytes) else json.dumps({"mediaType": kind} | content).encode()
        self.content[digest_of(content)] = kind, content
        return {"mediaType": kind, "digest": digest_of(content), "size": len(content)}

    def push(self, name, *sizes):
        """Adds the base image with further layers, under an index. Returns its reference and the digests of these layers."""
        return self.push_layers(name, [random_layer(size) for size in sizes])

    def push_layers(self, name, layers, compression="+gzip", diff_ids=None, has_base=True):
        """The same for tar streams. `diff_ids` replaces their true digests."""
        config, lower = json.loads(base()[0]), base()[1] if has_base else []
        config["rootfs"]["diff_ids"] = [*map(digest_of, lower), *(diff_ids or map(digest_of, layers))]
        config.pop("history", None)
        config["author"] = name
        blobs = [COMPRESSIONS[compression](layer) for layer in lower + layers]
        listed = [self.add(f"{OCI}.layer.v1.tar{compression}", blob) for blob in blobs]
        parts = {"config": self.add(f"{OCI}.config.v1+json", json.dumps(config).encode()), "layers": listed}
        manifest = self.add(f"{OCI}.manifest.v1+json", {"schemaVersion": 2} | parts)
        manifest["platform"] = {"os": "linux", "architecture": config["architecture"]}
        self.tags[name] = self.add(f"{OCI}.index.v1+json", {"schemaVersion": 2, "manifests": [manifest]})["digest"]
        return f"{self.host}/{name}:1", [layer["digest"] for layer in listed[len(lower) :]]

    def size(self, digest):
        return len(self.content[digest][1])

    def manifest_downloads(self, name):
        return [path for method, path in self.requests if method == "GET" and f"/v2/{name}/manifests/" in path]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def reply(self, status, headers=None, size=0):
        self.send_response(status)
        for name, value in ({"Content-Length": size} | (headers or {})).items():
            self.send_header(name, value)
        self.end_headers()

    def do_GET(self):
        registry, authorization = self.server, self.headers.get("Authorization", "")
        login = base64.b64decode(authorization[6:]).decode() if authorization.startswith("Basic ") else ""
        login = authorization[7:] if authorization.startswith("Bearer ") else login
        if registry.limits_anonymous:
            # As at Docker Hub, everybody needs a token.
            if self.path.startswith("/token"):
                body = json.dumps({"token": login if login in registry.logins else "anonymous"}).encode()
                self.reply(200, size=len(body))
                return self.wfile.write(body)
            if not login:
                return self.reply(401, {"WWW-Authenticate": f'Bearer realm="http://{registry.host}/token"'})
            if login == "anonymous" and self.command == "GET" and "/manifests/" in self.path:
                return self.reply(429, {"Retry-After": 3600})
        elif registry.logins is not None and login not in registry.logins:
            # ECR answers 403 to a password that has expired.
            return self.reply(403 if login else 401, {"WWW-Authenticate": 'Basic realm="registry"'})
        registry.requests.append((self.command, self.path))
        if not (found := re.fullmatch(r"/v2/(.+)/(?:manifests|blobs)/(.+)", self.path)):
            return self.reply(200)
        if found[1] not in registry.tags:
            return self.reply(404 if registry.logins is None else 403)
        digest = found[2] if ":" in found[2] else registry.tags[found[1]]
        kind, content = registry.content[digest]
        start = 0 if registry.ignores_range else int(re.sub(r"\D", "", self.headers.get("Range", "0")))
        headers = {"Content-Type": kind, "Docker-Content-Digest": digest}
        headers |= {"Content-Range": f"bytes {start}-{len(content) - 1}/{len(content)}"} if start else {}
        self.reply(206 if start else 200, headers, len(content) - start)
        if self.command == "HEAD":
            return None
        for offset in range(start, len(content), 16384):
            if offset >= registry.breaks.get(digest, len(content)):
                self.close_connection = True
                break
            registry.sent[digest] = registry.sent.get(digest, 0) + self.wfile.write(content[offset : offset + 16384])
            if registry.bytes_per_second and "layer" in kind:
                time.sleep(16384 / registry.bytes_per_second)
        return None

    do_HEAD = do_POST = do_GET

    def log_message(self, *_):
        pass


def write_helper(directory, name="cloud"):
    """A credential program that prints the login in `NAME.login`, and adds a line to `NAME.runs`. Returns its path."""
    path, base = directory / f"docker-credential-{name}", directory / name
    path.write_text(
        f"#!/bin/sh\ncat >>{base}.runs\nIFS=: read -r user secret <{base}.login\n"
        '[ -n "$user" ] || { echo "cannot use key s3cr3t" && exit 3; }\n'
        """printf '{"ServerURL": "x", "Username": "%s", "Secret": "%s"}' "$user" "$secret"\n"""
    )
    path.chmod(0o755)
    return path


class RegistryTest(NodeTest):
    """The node `one` with containerd, and two registries."""

    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Network())
        cls.registry, cls.other = Registry(cls.net.gateway), Registry(cls.net.gateway)
        cls.one = cls.net.node("--insecure-registry", cls.registry.host, "--insecure-registry", cls.other.host)
        cls.one.flags += cls.flags()
        cls.one.start()
        for registry in (cls.registry, cls.other):
            cls.addClassCleanup(registry.remove)

    @classmethod
    def flags(cls):
        return []

    def setUp(self):
        for registry in (self.registry, self.other):
            registry.logins, registry.bytes_per_second = None, None
            registry.limits_anonymous = registry.ignores_range = False

    def docker_environment(self, login, static=False):
        """The CLI's environment for a user whose Docker has this login for both registries."""
        directory = self.one.directory
        write_helper(directory)
        (directory / "cloud.login").write_text(login)
        entry = {"auth": base64.b64encode(login.encode()).decode()}
        config = {"auths": {self.registry.host: entry, self.other.host: entry}} if static else {"credsStore": "cloud"}
        (directory / "config.json").write_text(json.dumps(config))
        for registry in (self.registry, self.other):
            self.addCleanup(self.one.discard, "registry", "logout", registry.host)
        return {"DOCKER_CONFIG": str(directory), "PATH": f"{directory}:{os.environ['PATH']}"}
