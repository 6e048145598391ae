# SPDX-License-Identifier: Apache-2.0
"""Docker's clients, connected to a test node. `scripts/setup test` installs them."""

import contextlib
import http.client
import json
import os
import socket
import threading
import urllib.parse
from pathlib import Path

from nodes import DEADLINE, needs

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "hivemind"
DOCKER = CACHE / "docker-clients/bin/docker"


def docker_node(node):
    """Gives a node a Docker socket, from its next start on."""
    node.docker_socket = node.directory / "docker.sock"
    node.flags += ["--docker-socket", node.docker_socket]
    node.env |= {"DOCKER_HOST": f"unix://{node.docker_socket}", "DOCKER_BUILDKIT": "0"}
    plugins = node.directory / ".docker/cli-plugins"
    plugins.mkdir(parents=True)
    (plugins / "docker-compose").symlink_to(DOCKER.with_name("docker-compose"))
    (plugins / "docker-buildx").symlink_to(CACHE / "docker-buildx")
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
