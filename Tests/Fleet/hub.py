# SPDX-License-Identifier: Apache-2.0
"""A hub process, and simulated clusters that follow docs/guides/hub.md."""

import contextlib
import http.client
import json
import os
import select
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[2]
sys.path.append(str(CHECKOUT / "Tests/Harness"))
from reserved import free_port

PROGRAMS = (CHECKOUT / os.environ.get("HIVEMIND_BUILD_DIR", ".build/release")).resolve()
PROGRAM = str(PROGRAMS / "hivemind-fleet")
ENVIRONMENT = {"PATH": os.environ["PATH"], "SWIFT_BACKTRACE": "enable=no"}
DEADLINE = 60
NOW = "2026-01-02T03:04:05.123456789Z"


def eventually(look):
    end = time.monotonic() + DEADLINE
    while not (found := look()):
        assert time.monotonic() < end, "the condition did not come true"
        time.sleep(0.05)
    return found


def read_line(stream):
    assert select.select([stream], [], [], DEADLINE)[0], "the program printed nothing"
    return stream.readline()


def run(*words, env=None):
    return subprocess.run(
        [PROGRAM, *map(str, words)],
        env={**ENVIRONMENT, **(env or {})},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=DEADLINE,
    )


def status_body(pods=2):
    size = {"cpu": "4", "memory": "8Gi"}
    common = {"namespace": "default", "labels": {"app": "web"}, "ready": True, "created_at": NOW}
    node = {"name": "n1", "ready": True, "version": "0.3.0", "os": "linux", "arch": "amd64"}
    pod = {**common, "phase": "Running", "node_name": "n1", "containers": 1, "restarts": 0}
    return {
        "nodes": [{**node, "resources": {"allocatable": size, "capacity": size}}],
        "namespaces": ["default"],
        "deployments": [{**common, "name": "web"}],
        "services": [{**common, "name": "web"}],
        "pods": [{**pod, "name": f"web-{number}"} for number in range(pods)],
        "metrics": {"cpu_usage": 12.4, "memory_usage": 40, "pod_count": pods, "node_count": 1},
        "timestamp": NOW,
    }


class Hub:
    def __init__(self, directory, *flags, token=None, wrapper=()):
        self.directory, self.flags, self.token, self.wrapper = directory, flags, token, wrapper
        self.port, self.process, self.log = 0, None, Path(f"{directory}.log")

    def start(self, same_port=False):
        listen = f"127.0.0.1:{self.port if same_port else free_port()}"
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                [*self.wrapper, PROGRAM, "serve", "--data-dir", self.directory, "--listen", listen, *self.flags],
                env={**ENVIRONMENT, **({"HIVEMIND_FLEET_ADMIN_TOKEN": self.token} if self.token else {})},
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
        line = read_line(self.process.stdout)
        assert line.startswith("listening on "), self.log.read_text()
        self.url = line.split()[-1]
        self.port = int(self.url.rsplit(":", 1)[1])
        self.admin_token = self.token or (self.directory / "admin-token").read_text().strip()
        self.env = {"HIVEMIND_FLEET_URL": self.url, "HIVEMIND_FLEET_ADMIN_TOKEN": self.admin_token}

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process.stdout.close()

    def send(self, method, path, token=None, body=None, headers=None):
        """Sends a request, and returns the connection without waiting for the reply."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=DEADLINE)
        data = json.dumps(body).encode() if isinstance(body, dict) else body
        authorization = {"Authorization": f"Bearer {token}"} if token else {}
        connection.request(method, path, data, {**authorization, **(headers or {})})
        return connection

    def call(self, method, path, token=None, body=None):
        return receive(self.send(method, f"/api/v1/{path}", token, body))

    def admin(self, method, path, body=None):
        status, reply = self.call(method, path, self.admin_token, body)
        assert status < 300, (status, reply)
        return reply


def receive(connection):
    with contextlib.closing(connection):
        reply = connection.getresponse()
        return reply.status, json.loads(reply.read() or "null")


class Cluster:
    def __init__(self, hub, name, token=None, cluster_id=None):
        self.hub, self.name, self.id = hub, name, cluster_id or f"id-{os.urandom(4).hex()}"
        self.token = token or hub.admin("POST", "tokens", {})["token"]

    def register(self, **fields):
        body = {"id": self.id, "name": "agent", "cluster_name": self.name, "version": "0.4.0", "status": "registering"}
        body |= {"last_seen": NOW, "control_plane_url": self.hub.url, **fields}
        return self.hub.call("POST", "agents/register", self.token, body)[0]

    def post(self, path, body):
        return self.hub.call("POST", f"agents/{self.id}/{path}", self.token, body)[0]

    def heartbeat(self, **fields):
        body = {"agent_id": self.id, "cluster_name": self.name, "status": "connected", "proxy_status": "direct"}
        return self.post("heartbeat", {**body, "timestamp": NOW, **fields})

    def start_poll(self, wait=25):
        return self.hub.send("GET", f"/api/v1/agents/{self.id}/commands?wait={wait}", self.token)

    def commands(self, wait=0):
        status, reply = receive(self.start_poll(wait))
        assert status == 200, reply
        return reply["commands"]

    def next_command(self):
        return eventually(lambda: self.commands(wait=25))[0]

    def result(self, command, success=True, **fields):
        return self.post(f"commands/{command['id']}/result", {"success": success, "timestamp": NOW, **fields})

    def answer(self, success=True, **fields):
        command = self.next_command()
        assert self.result(command, success, **fields) == 204
        return command

    def queue(self, kind="get_resources", **fields):
        return self.hub.admin("POST", f"agents/{self.id}/commands", {"type": kind, **fields})

    def view(self, *path):
        return self.hub.admin("GET", "/".join(["agents", self.id, *path]))


class HubTest(unittest.TestCase):
    """Every test has a hub of its own."""

    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="fleet-")))
        self.hub = self.start_hub("hub")

    def start_hub(self, name, *flags, **options):
        hub = Hub(self.directory / name, *flags, **options)
        self.addCleanup(hub.kill)
        hub.start()
        return hub

    def cluster(self, name, **labels):
        cluster = Cluster(self.hub, name)
        self.assertEqual(cluster.register(labels=labels), 201)
        return cluster

    def cli(self, *words, code=0):
        done = run(*words, env=self.hub.env)
        self.assertEqual(done.returncode, code, done.stderr)
        return done

    def json(self, *words):
        return json.loads(self.cli(*words, "--json").stdout)

    def background(self, *words):
        process = subprocess.Popen(
            [PROGRAM, *words],
            env={**ENVIRONMENT, **self.hub.env},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def finish(self, process, code=0):
        output, errors = process.communicate(timeout=DEADLINE)
        self.assertEqual(process.returncode, code, errors)
        return output, errors
