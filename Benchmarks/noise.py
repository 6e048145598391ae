# SPDX-License-Identifier: Apache-2.0
"""The inputs of `Benchmarks/run neighbour`. Each sets itself up, yields the work that its clients repeat, and cleans up."""

import contextlib
import http.client
import importlib
import io
import itertools
import json
import os
import shutil
import socket
import ssl
import struct
import subprocess
import tarfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

# One entry for each client. It returns what the cluster answered, for the table.
Work = list[Callable[[], str]]
# More than any pool of child processes gives to one namespace.
CLIENTS = 8
JSON, TAR = "application/json", "application/x-tar"
UPGRADE = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
UPGRADE += "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"


@dataclass(frozen=True)
class Team:
    """A token that calls one node over TLS."""

    node: Any
    token: str

    def connect(self) -> ssl.SSLSocket:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return context.wrap_socket(socket.create_connection((self.node.address, self.node.api_port), 70))

    def open(self, connection: ssl.SSLSocket, path: str, headers: str = "") -> str:
        """Starts a stream, and returns its status."""
        head = f"GET {path} HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer {self.token}\r\n{headers}\r\n"
        connection.sendall(head.encode())
        return connection.recv(4096).split()[1].decode()

    def follow(self, path: str, headers: str = "", message: bytes = b"") -> Callable[[], str]:
        """Reads a stream for 15 s. With a message, sends it again after each reply of that size."""

        def read() -> str:
            end = time.monotonic() + 15
            with self.connect() as connection:
                status, missing = self.open(connection, path, headers), 0
                connection.settimeout(15)
                with contextlib.suppress(TimeoutError):
                    while time.monotonic() < end:
                        if missing <= 0:
                            connection.sendall(message)
                            missing = len(message)
                        if not (piece := connection.recv(1 << 16)):
                            break
                        missing -= len(piece)
                return status

        return read

    def send(self, method: str, path: str, body: bytes | None = None, kind: str = JSON) -> tuple[int, bytes]:
        with contextlib.closing(http.client.HTTPConnection(self.node.address)) as connection:
            connection.sock = self.connect()
            headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
            connection.request(method, path, body, headers)
            reply = connection.getresponse()
            return reply.status, reply.read()

    def call(self, method: str, path: str, body: object = None) -> Any:
        status, text = self.send(method, path, None if body is None else json.dumps(body).encode())
        assert status < 300, f"{method} {path}: {status} {text.decode()}"
        return json.loads(text or "{}")

    def request(self, method: str, path: str, body: object) -> Callable[[], str]:
        data = json.dumps(body).encode()
        return lambda: str(self.send(method, path, data)[0])

    def read(self, path: str) -> Callable[[], str]:
        return lambda: str(self.send("GET", path)[0])

    def upload(self, method: str, path: str, archive: bytes) -> Callable[[], str]:
        return lambda: str(self.send(method, path, archive, TAR)[0])

    def session(self, path: str, body: object = None, data: bytes | None = None) -> Callable[[], str]:
        """Opens a session, sends all its input, and reads its output for 15 s."""

        def use() -> str:
            status, text = self.send("POST", path, None if body is None else json.dumps(body).encode())
            if status >= 300:
                return str(status)
            session = f"/v1/sessions/{json.loads(text)['id']}"
            if data is not None:
                self.send("POST", f"{session}/input?end=true", data, "application/octet-stream")
            return self.follow(f"{session}/output")()

        return use

    def watch(self, path: str, describe: Callable[[Any], str]) -> Callable[[], str]:
        def look() -> str:
            time.sleep(1)
            return describe(self.call("GET", path))

        return look


@dataclass(frozen=True)
class Setting:
    team: Team
    image: str
    # The URL of an S3 server that accepts everything.
    bucket: str
    # Returns a new repository of Tests/Operations/git_servers.py.
    repository: Callable[[], Any]


def tar(files: dict[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.GNU_FORMAT) as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()


def yaml(setting: Setting) -> Iterator[Work]:
    chain = "x-0: &a0 1\n" + "".join(f"x-{n + 1}: &a{n + 1} {'[' * 990}*a{n}{']' * 990}\n" for n in range(100))
    aliases = "x-0: &a0 1\n" + "".join(f"x-{n + 1}: &a{n + 1} [{f'*a{n},' * 9}]\n" for n in range(6))
    wide = "x-0: {" + "".join(f"key{n}: value, " for n in range(49_000)) + "}\n"
    bodies = [{"name": "a", "text": text} for text in (chain, aliases, wide, wide)]
    yield [setting.team.request("POST", f"/v1/{kind}/check", body) for kind in ("compose", "models") for body in bodies]


def compose(setting: Setting) -> Iterator[Work]:
    ports = [{"a": {"image": "a", "ports": ["1-65535"] * count}} for count in (1, 20)]
    large = {f"s{n}": {"image": "a", "environment": {f"V{v}": "${A:-a}" for v in range(400)}} for n in range(100)}
    bodies = [{"name": "a", "text": json.dumps({"services": services})} for services in (*ports, large, large)]
    yield [setting.team.request("POST", "/v1/compose/check", body) for body in bodies] * (CLIENTS // 4)


def sql(setting: Setting) -> Iterator[Work]:
    """A token for one namespace may not query, so this one may read all."""
    node = setting.team.node
    viewer = Team(node, node.api("POST", "/v1/tokens", {"name": "viewer", "role": "viewer"})["token"])
    endless = "with recursive r(n) as (values (1) union all select n + 1 from r) select"
    ends = ["count(*) from r", "randomblob(9000) b from r order by b", "hex(zeroblob(400)) from r", "n, n, n from r"]
    yield [viewer.request("POST", "/v1/query", {"sql": f"{endless} {end}"}) for end in ends] * (CLIENTS // 4)


def results(setting: Setting) -> Iterator[Work]:
    """Queries that succeed with almost 24 MiB, because JSON takes six bytes for a control character."""
    node = setting.team.node
    viewer = Team(node, node.api("POST", "/v1/tokens", {"name": "reader", "role": "viewer"})["token"])
    rows = "with recursive r(n) as (values (1) union all select n + 1 from r where n < 1000)"
    text = "replace(hex(zeroblob(2000)), '0', char(1))"
    yield [viewer.request("POST", "/v1/query", {"sql": f"{rows} select {text} from r"})] * CLIENTS


def plan(setting: Setting, services: int, variables: int, length: int) -> Callable[[], str]:
    environment = {f"V{number}": "a" * length for number in range(variables)}
    service = {"image": setting.image, "replicas": 0, "environment": environment}
    body = {"services": [{**service, "name": f"s{number}"} for number in range(services)]}
    return setting.team.request("POST", "/v1/apps/planned/plan", body)


def plans(setting: Setting) -> Iterator[Work]:
    """Plans of almost 2 MiB, and with 32,000 variables."""
    yield [plan(setting, 2, 10, 100_000), plan(setting, 50, 650, 1)] * 4 * CLIENTS


def requests(setting: Setting) -> Iterator[Work]:
    """Plans of almost 128 KiB, which need no slot."""
    yield [plan(setting, 4, 1, 30_000)] * 8 * CLIENTS


@contextlib.contextmanager
def largest_apps(setting: Setting, name: str) -> Iterator[list[str]]:
    """Eight apps with 32,000 variables each, which is the limit of a namespace. No node can take their tasks."""
    paths = [f"/v1/apps/{name}{number}" for number in range(8)]
    for path in paths:
        service = {"image": setting.image, "replicas": 0, "placement": {"constraints": ["node.labels.none==1"]}}
        service["environment"] = {f"V{number}": path[-1] for number in range(650)}
        setting.team.call("PUT", path, {"services": [{**service, "name": f"s{number}"} for number in range(50)]})
    yield paths
    for path in paths:
        setting.team.node.api("DELETE", f"{path}?namespace=noisy")


def specs(setting: Setting) -> Iterator[Work]:
    with largest_apps(setting, "stored") as paths:
        yield [setting.team.read(path) for path in (*paths, "/v1/apps")] * 2


def writes(setting: Setting) -> Iterator[Work]:
    """Each small request makes every node store a large release again."""

    def scaler(path: str, service: str) -> Callable[[], str]:
        bodies = itertools.cycle({"service": service, "replicas": count} for count in (1, 0))
        return lambda: setting.team.request("POST", f"{path}/scale", next(bodies))()

    with largest_apps(setting, "scaled") as paths:
        yield [scaler(path, f"s{number}") for path in paths for number in range(2)]


def labelled(setting: Setting, letter: str) -> dict[str, object]:
    """A service of almost 2 MiB."""
    labels = {f"l{number}": letter * 4000 for number in range(500)}
    return {"name": "a", "image": setting.image, "labels": labels, "replicas": 0}


def releases(setting: Setting) -> Iterator[Work]:
    """The longest history, and the longest whose specs the team may list."""
    histories = {"/v1/apps/long": "abcdefghij", "/v1/apps/short": "abcde"}
    for path, letters in histories.items():
        for letter in letters:
            setting.team.call("PUT", path, {"services": [labelled(setting, letter)]})
    yield [setting.team.read(f"{path}/releases?specs=true") for path in histories] * CLIENTS
    for path in histories:
        setting.team.node.api("DELETE", f"{path}?namespace=noisy")


def events(setting: Setting) -> Iterator[Work]:
    """Clients replay the events of large apps, and do not read them."""
    team, paths = setting.team, [f"/v1/apps/watched{number}" for number in range(8)]
    head = f"GET /v1/events?after={team.call('GET', '/v1/apps')['index']} HTTP/1.1\r\nHost: node\r\n"
    for path in paths:
        team.call("PUT", path, {"services": [labelled(setting, path[-1])]})

    def stall() -> str:
        with team.connect() as connection:
            connection.sendall(f"{head}Authorization: Bearer {team.token}\r\n\r\n".encode())
            status = connection.recv(4096).split()[1].decode()
            time.sleep(8)
            return status

    yield [stall] * 12 * CLIENTS
    for path in paths:
        team.node.api("DELETE", f"{path}?namespace=noisy")


def lists(setting: Setting) -> Iterator[Work]:
    """Small specs that are rejected late: for more ports than the cluster can assign, and for thousands of faults."""
    ports = [{"container_port": number} for number in range(1, 4097)]
    faults = {"name": "a" * 100_000, "options": {"group_add": [""] * 20_000}}
    variants: list[dict[str, Any]] = [{"ports": ports}, faults, {"working_directory": "/" * 1_000_000}]
    bodies = [{"services": [{"name": "a", "image": setting.image, "replicas": 0, **fields}]} for fields in variants]
    yield [setting.team.request("PUT", "/v1/apps/lists", body) for body in bodies] * 4


def projects(setting: Setting) -> Iterator[Work]:
    """The translation has almost 32 MiB, because it contains the mounted files in Base64."""
    files = {f"f{number}": os.urandom(500_000).hex().encode() for number in range(23)}
    service = {"image": setting.image, "volumes": [f"./{name}:/{name}:ro" for name in files], "deploy": {"replicas": 0}}
    text = json.dumps({"services": {"web": {**service, "restart": "always"}}})
    archive, path = tar({"compose.yaml": text.encode(), **files}), "/v1/apps/upload/project"
    yield [setting.team.upload("PUT", path + query, archive) for query in ("", "?dry_run=true")] * 2
    setting.team.send("DELETE", "/v1/apps/upload")


def templates(setting: Setting) -> Iterator[Work]:
    """A token for one namespace may deploy a template, but not add a source."""
    service = {"image": setting.image, "environment": {f"V{number}": "a" for number in range(400)}}
    text = json.dumps({"services": {f"s{number}": service for number in range(40)}})
    node, source = setting.team.node, "/v1/template-sources/large"
    node.api("PUT", source, {"location": "large", "files": {"large.yaml": text}})
    yield [setting.team.request("POST", "/v1/apps/copy/template?dry_run=true", {"template": "large"})] * 2 * CLIENTS
    node.api("DELETE", source)


def docker(setting: Setting) -> Iterator[Work]:
    """Bodies of almost 1 MiB, through the limited socket of a container. The invalid name rejects them late."""
    team, options = setting.team, {"docker_socket": {"target": "/var/run/docker.sock", "access": "write"}}
    placement = {"constraints": [f"node.hostname=={team.node.name}"]}
    service = {"name": "client", "image": setting.image, "options": options, "placement": placement}
    team.call("PUT", "/v1/apps/client", {"services": [{**service, "stop_timeout_milliseconds": 0}]})
    end = time.monotonic() + 60
    while not (pids := [task["pid"] for task in team.call("GET", "/v1/tasks?app=client")["items"] if task["ready"]]):
        assert time.monotonic() < end, "the container with the Docker socket did not start"
        time.sleep(0.1)
    engine = importlib.import_module("docker_clients").Engine.inside(pids[0])
    body = json.dumps({"Image": setting.image, "Unknown": [{"a": 0}] * 100_000}).encode()
    yield [lambda: str(engine.http("POST", "/containers/create?name=-", body)[0])] * 4 * CLIENTS
    team.call("DELETE", "/v1/apps/client")


def helm(setting: Setting) -> Iterator[Work]:
    team, path = setting.team, "/v1/helm-releases/large"
    content = {"manifest": "a" * 1_400_000, "values": "", "all_values": "", "notes": ""}
    begin = {"id": "lock", "action": "install", "after": 0, "chart": {"name": "large", "version": "1"}}
    team.call("POST", f"{path}/begin", {**begin, "content": content})
    team.call("POST", f"{path}/end", {"id": "lock"})
    yield [lambda: str(team.send("POST", f"{path}/content?revision=1")[0])] * 8 * CLIENTS


def archives(setting: Setting) -> Iterator[Work]:
    """Almost 8 MiB of names. The node reads them all before it finds that the archive has no image."""
    archive = tar({f"{'d' * 250}/{'e' * 250}/{number:0175}": b"" for number in range(12_000)})
    yield [setting.team.upload("POST", "/v1/images/import", archive)] * 4


def sources(setting: Setting, repository: Any, count: int) -> Iterator[Work]:
    paths = [f"/v1/apps/source{number}" for number in range(count)]
    for path in paths:
        setting.team.call("PUT", f"{path}/source", {"git": repository.url, "branch": "main", "interval": "1s"})
    yield [setting.team.watch(f"{path}/source", lambda source: source["state"]) for path in paths]
    for path in paths:
        setting.team.call("DELETE", f"{path}/source")
        setting.team.send("DELETE", path)
    repository.remove()


def git(setting: Setting) -> Iterator[Work]:
    repository = setting.repository()
    # A team's git server does not use the CPUs of a node.
    os.setpriority(os.PRIO_PROCESS, repository.daemon.pid, 19)
    services = {"web": {"image": setting.image, "restart": "always", "deploy": {"replicas": 0}}}
    commit = repository.push({"compose.yaml": json.dumps({"services": services})})
    branches = "".join(f"{commit} refs/heads/feature/ticket-{number:06}\n" for number in range(400_000))
    (repository.bare / "packed-refs").write_text(f"# pack-refs with: peeled fully-peeled sorted \n{branches}")
    yield from sources(setting, repository, 7)


@contextlib.contextmanager
def weights_of_builds(leader: Any) -> Iterator[None]:
    """A cgroup's weight counts only among its siblings. So a build on another node, which has its own CPUs in a real
    cluster, would take more from the leader than one on the leader. This gives those nodes the weight of a build."""
    root = Path("/sys/fs/cgroup")
    tree, file, weight = (root / "cpu", "cpu.shares", 128) if (root / "cpu").exists() else (root, "cpu.weight", 5)
    with contextlib.ExitStack() as stack:
        for name in {node["name"] for node in leader.api("GET", "/v1/nodes")["items"]} - {leader.name}:
            path = tree / "hivemind" / name / file
            path.parent.mkdir(exist_ok=True)
            stack.callback(path.write_text, path.read_text())
            path.write_text(str(weight))
        yield


def builds(setting: Setting) -> Iterator[Work]:
    repository = setting.repository()
    shutil.copy(shutil.which("busybox") or "/bin/busybox", repository.work / "busybox")
    step = ["/busybox", "sh", "-c", "for n in 1 2 3 4 5 6 7 8; do while :; do :; done & done; wait"]
    dockerfile = f"FROM scratch\nCOPY busybox /busybox\nRUN {json.dumps(step)}\n"
    repository.push({"compose.yaml": json.dumps({"services": {"web": {"build": "."}}}), "Dockerfile": dockerfile})
    with weights_of_builds(setting.team.node):
        yield from sources(setting, repository, 4)


def hooks(setting: Setting) -> Iterator[Work]:
    team, volumes = setting.team, [f"hooked{number}" for number in range(CLIENTS)]
    mounts = [word for volume in volumes for word in ("--volume", f"{volume}:/{volume}")]
    flags = ["--image", setting.image, "--constraint", f"node.hostname=={team.node.name}", "--stop-timeout", "1s"]
    team.node.cli("app", "deploy", "hooked", "-n", "noisy", *flags, *mounts)
    team.node.cli("secret", "set", "keys", "-n", "noisy", stdin="testkeyid\ntestsecretkey\n")
    rule = {"schedule": "0 3 1 1 *", "before": "sleep 3000", "directory": "s3://backups/noisy"}
    bucket = {"credentials": "keys", "endpoint": setting.bucket}
    paths = [f"/v1/volumes/{volume}/backups" for volume in volumes]
    for path in paths:
        team.call("PUT", f"{path}?now=true", {**rule, "bucket": bucket})
    yield [team.watch(path, lambda view: "running" if view.get("running_since") else "not running") for path in paths]
    for path in paths:
        team.call("DELETE", path)
    team.call("DELETE", "/v1/apps/hooked")


def websockets(setting: Setting) -> Iterator[Work]:
    team = setting.team
    unplaceable = {"image": setting.image, "replicas": 0, "placement": {"constraints": ["node.labels.none==1"]}}
    team.call("PUT", "/v1/apps/slow", {"services": [{"name": "slow", **unplaceable}]})

    def frame(size: int, payload: object) -> bytes:
        text = json.dumps({"type": "command", "payload": payload, "id": "x" * size}).encode()
        return struct.pack("!BBHI", 0x81, 0xFE, len(text), 0) + text

    # The first command waits for a task that no node can take, so the messages behind it stay in the node's buffer.
    messages = frame(200, {"type": "scale", "payload": {"name": "slow", "replicas": 1}})
    messages += frame(61_500, {"method": "GET", "path": "/v1/whoami"}) * 68

    def fill() -> str:
        with team.connect() as connection:
            status = team.open(connection, "/ws", UPGRADE)
            with contextlib.suppress(OSError):
                connection.sendall(messages)
            time.sleep(5)
            return status

    yield [fill] * 2 * CLIENTS
    team.call("DELETE", "/v1/apps/slow")


def schemas(setting: Setting) -> Iterator[Work]:
    schema = {"type": "object", "properties": {"host": {"type": "string", "pattern": "[a-z]{1,63}[.]example"}}}
    definition = {"kind": "Site", "group": "example.com", "schema": schema}
    setting.team.node.api("PUT", "/v1/resource-definitions/sites.example.com", definition)
    body = {"spec": {"host": "a" * 250_000}}
    yield [setting.team.request("PUT", f"/v1/resources/site/s{number}", body) for number in range(4 * CLIENTS)]


def messages(setting: Setting) -> Iterator[Work]:
    """The reply to a WebSocket message repeats its ID."""
    text = json.dumps({"id": [0] * 30_000}, separators=(",", ":")).encode()
    yield [setting.team.follow("/ws", UPGRADE, struct.pack("!BBHI", 0x81, 0xFE, len(text), 0) + text)] * 11 * CLIENTS


def watches(setting: Setting) -> Iterator[Work]:
    team, numbers = setting.team, itertools.count()
    team.node.api("PUT", "/v1/resource-definitions/ticks", {"kind": "Tick", "schema": {}})

    def change() -> str:
        return team.request("PUT", "/v1/resources/ticks/a", {"spec": {"n": [next(numbers), *[0] * 60_000]}})()

    yield [change] + [team.follow("/v1/resources/ticks?watch=true")] * 11 * CLIENTS
    team.node.api("DELETE", "/v1/resources/ticks/a?namespace=noisy")


def start(setting: Setting, name: str, script: str, **fields: object) -> str:
    """Starts an app on the leader, waits for the end of its script, and returns its task."""
    team = setting.team
    service = {"name": name, "image": setting.image, "command": ["sh", "-c", f"{script}; echo ready; exec /app/start"]}
    placement = {"constraints": [f"node.hostname=={team.node.name}"]}
    team.call("PUT", f"/v1/apps/{name}", {"services": [{**service, "placement": placement, **fields}]})
    nodes = importlib.import_module("nodes")
    nodes.eventually(lambda: b"ready" in team.send("GET", f"/v1/apps/{name}/logs?tail=3")[1], "the end of the script")
    return str(team.call("GET", f"/v1/tasks?app={name}")["items"][0]["id"])


def searches(setting: Setting) -> Iterator[Work]:
    """The expression needs a new state for nearly every byte of these lines."""
    start(
        setting,
        "lines",
        "for n in 1 2 3 4; do base64 </dev/urandom | tr -c A-Z a | tr A-Z b | head -c 1000000; echo; done",
    )
    yield [setting.team.follow(f"/v1/logs?grep={quote('a' + '[ab]{240}' * 4 + 'c')}")] * 11 * CLIENTS
    setting.team.call("DELETE", "/v1/apps/lines")


def files(setting: Setting) -> Iterator[Work]:
    """Requests that make a node read a volume with 200,000 files, and a container's /etc/passwd of 8 MB."""
    script = "cd /data; seq 200000 | xargs touch; head -c 8000000 /dev/zero | tr '\\0' : >>/etc/passwd"
    task = start(setting, "files", script, mounts=[{"type": "volume", "source": "files", "target": "/data"}])
    paths = ["volumes/files", "volumes/files/files", f"tasks/{task}/processes", "stats", "why/app/files"]
    yield [setting.team.read(f"/v1/{path}") for path in paths] * 2 * CLIENTS
    setting.team.call("DELETE", "/v1/apps/files")


def uploads(setting: Setting) -> Iterator[Work]:
    """Archives of a few kilobytes that need zstd's largest window, and tiny downloads that each start a process."""
    team, task = setting.team, start(setting, "uploads", "touch /empty")
    zstd = subprocess.run(
        ["zstd", "--long=27"], input=tar({"a": b""}) + bytes(200 << 20), capture_output=True, check=True
    )
    upload = team.session("/v1/sessions", {"task": task, "purpose": {"write_files": {"path": "/"}}}, zstd.stdout)
    yield [upload, team.session("/v1/sessions", {"task": task, "purpose": {"read_files": "/empty"}})] * 3 * CLIENTS
    team.call("DELETE", "/v1/apps/uploads")


def copies(setting: Setting) -> Iterator[Work]:
    """A standby, downloads and consistent backups of a volume with 100,000 files."""
    team, path = setting.team, "/v1/volumes/copied"
    mounts = [{"type": "volume", "source": "copied", "target": "/data"}]
    start(setting, "copied", "cd /data; seq 100000 | xargs touch", mounts=mounts)
    team.call("PUT", f"{path}/standby", {"every_seconds": 10})
    yield [team.session(f"{path}/files?to=read&freeze={freeze}") for freeze in ("true", "false")] * CLIENTS
    team.call("DELETE", f"{path}/standby")
    team.call("DELETE", "/v1/apps/copied")


def standbys(setting: Setting) -> Iterator[Work]:
    """Volumes that share a service get their standbys together, so one request asks for 2,900 records."""

    def service(first: int) -> dict[str, object]:
        numbers = [0, *range(first, min(first + 99, 2900))]
        mounts = [{"type": "volume", "source": f"v{number}", "target": f"/{number}"} for number in numbers]
        return {"name": f"s{first}", "image": setting.image, "replicas": 0, "mounts": mounts}

    team = setting.team
    deploy = team.request("PUT", "/v1/apps/many", {"services": [service(first) for first in range(1, 2900, 99)]})
    standby = team.request("PUT", "/v1/volumes/v0/standby", {"every_seconds": 3600})
    yield [lambda: f"{deploy()} then {standby()}"] * 2
    team.send("DELETE", "/v1/volumes/v0/standby")
    team.send("DELETE", "/v1/apps/many")


# The volumes of `standbys` stay, so it runs last.
INPUTS = {
    make.__name__: contextlib.contextmanager(make)
    for makers in (
        (yaml, compose, sql, results, plans, requests, specs, writes, releases, events, lists, projects),
        (templates, docker, helm, archives, schemas, websockets, messages, watches, searches, files),
        (uploads, hooks, git, builds, copies, standbys),
    )
    for make in makers
}
