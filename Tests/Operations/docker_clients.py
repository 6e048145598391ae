# SPDX-License-Identifier: Apache-2.0
"""Docker's clients, connected to a test node. `scripts/setup test` installs them."""

import contextlib
import http.client
import json
import os
import re
import shlex
import socket
import threading
import urllib.parse
from pathlib import Path

from nodes import CHECKOUT, DEADLINE, needs

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "hivemind"
DOCKER = CACHE / "docker-clients/bin/docker"


def write_buildx_plugin(path):
    """Wraps buildx to report its pinned version. conda-forge's reports v0.0.0+unknown, which Compose rejects."""
    version = re.findall(r"/docker-buildx[-_]([\d.]+)", (CHECKOUT / "packaging/pins.txt").read_text())[0]
    metadata = json.dumps({"SchemaVersion": "0.1.0", "Vendor": "Docker Inc.", "Version": f"v{version}"})
    path.write_text(
        "#!/bin/sh\n"
        f'[ "$1" != docker-cli-plugin-metadata ] || exec echo {shlex.quote(metadata)}\n'
        f'exec {shlex.quote(str(CACHE / "docker-buildx"))} "$@"\n'
    )
    path.chmod(0o755)


def docker_node(node):
    """Gives a node a Docker socket, from its next start on."""
    node.docker_socket = node.directory / "docker.sock"
    node.flags += ["--docker-socket", node.docker_socket]
    node.env |= {"DOCKER_HOST": f"unix://{node.docker_socket}", "DOCKER_BUILDKIT": "0"}
    plugins = node.directory / ".docker/cli-plugins"
    plugins.mkdir(parents=True)
    (plugins / "docker-compose").symlink_to(DOCKER.with_name("docker-compose"))
    write_buildx_plugin(plugins / "docker-buildx")
    return node


def docker(node, *words, **options):
    """Runs the docker CLI against the node. Takes the options of `Node.run`."""
    needs(DOCKER, "a current docker CLI")
    assert "DOCKER_HOST" in node.env, "call docker_node first"
    return node.run(DOCKER, *words, **options)


def filters(**values):
    return "filters=" + urllib.parse.quote(json.dumps(values))


class Engine:
    """Plain HTTP to a Docker socket."""

    def __init__(self, path):
        self.path = str(path)

    @classmethod
    def inside(cls, pid):
        """The socket that a container has at /var/run/docker.sock."""
        folder = Path(f"/proc/{pid}/root/var/run")
        assert not folder.is_symlink(), "the link would lead out of the container"
        return cls(folder / "docker.sock")

    def connect(self):
        client = socket.socket(socket.AF_UNIX)
        client.settimeout(DEADLINE)
        try:
            client.connect(self.path)
        except OSError:
            client.close()
            raise
        return client

    @contextlib.contextmanager
    def open(self, method, path, body=None, headers=None):
        with contextlib.closing(http.client.HTTPConnection("docker")) as connection:
            connection.sock = self.connect()
            connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body, headers or {})
            with connection.getresponse() as reply:
                yield reply, connection.sock

    def http(self, method, path, body=None, headers=None):
        """Returns the status and the body, decoded if it is one JSON value."""
        with self.open(method, path, body, headers) as (reply, _):
            data = reply.read()
        with contextlib.suppress(ValueError):
            data = json.loads(data)
        return reply.status, data

    def get(self, path):
        status, body = self.http("GET", path)
        assert status == 200, f"GET {path}: {status} {body}"
        return body

    def names(self, query=""):
        return sorted(entry["Names"][0][1:] for entry in self.get(f"/containers/json?{query}"))

    @contextlib.contextmanager
    def events(self, query=""):
        """A list that grows while the block runs."""
        seen = []
        with self.open("GET", f"/events?{query}") as (reply, client):
            assert reply.status == 200, reply.read()
            client.settimeout(None)

            def collect():
                with contextlib.suppress(OSError, http.client.HTTPException):
                    for line in reply:
                        seen.append(json.loads(line))

            reader = threading.Thread(target=collect)
            reader.start()
            try:
                yield seen
            finally:
                client.shutdown(socket.SHUT_RDWR)
                reader.join()
