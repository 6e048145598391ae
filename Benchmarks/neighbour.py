#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Measures one namespace's deploys and backups while another sends expensive input: `Benchmarks/run neighbour`.

INPUTS="yaml sql" chooses among the inputs of noise.py, and SECONDS_EACH=20 sets the shortest time that each is sent.
"""

import collections
import contextlib
import http.client
import http.server
import importlib
import multiprocessing
import os
import re
import ssl
import statistics
import sys
import threading
import time
from collections.abc import Callable, Iterator
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

from measuring import BINARIES, DIRECTORY
from noise import INPUTS, Setting, Team, Work

os.environ["HIVEMIND_BUILD_DIR"] = str(BINARIES)
sys.path.append(str(Path(__file__).resolve().parents[1] / "Tests/Operations"))
nodes, git_servers = importlib.import_module("nodes"), importlib.import_module("git_servers")
SECONDS = float(os.environ.get("SECONDS_EACH", "20"))
RATIO_MAX, MEGABYTES_MAX, VOLUME_MEGABYTES, DEADLINE = 2, 200, 64, 60
SCHEDULE_CHECK_SECONDS = 2
CERTIFICATE, KEY = f"{DIRECTORY}/bucket.pem", f"{DIRECTORY}/bucket.key"


class Bucket(http.server.BaseHTTPRequestHandler):
    """Accepts every upload, and keeps nothing."""

    def do_PUT(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b"<Result><UploadId>1</UploadId></Result>"
        self.wfile.write(b'HTTP/1.0 200 OK\r\nETag: "1"\r\nContent-Length: %d\r\n\r\n%s' % (len(body), body))

    def do_POST(self) -> None:
        self.do_PUT()

    def do_GET(self) -> None:
        self.do_PUT()

    def do_DELETE(self) -> None:
        self.do_PUT()


def serve_bucket(address: str) -> str:
    flags = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=bucket"
    nodes.run("openssl", *flags.split(), "-keyout", KEY, "-out", CERTIFICATE, "-addext", f"subjectAltName=IP:{address}")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(CERTIFICATE, KEY)
    server = http.server.ThreadingHTTPServer((address, 0), Bucket)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"https://{address}:{server.server_port}"


def seconds_until(start: Callable[[], object] = lambda: None, is_done: Callable[[], object] = lambda: True) -> float:
    """Infinite if a request fails or the deadline passes."""
    began = time.monotonic()
    try:
        start()
        while not is_done():
            assert time.monotonic() - began < DEADLINE, f"not done within {DEADLINE} s"
            time.sleep(0.02)
    except (AssertionError, OSError, http.client.HTTPException) as error:
        print(f"failed: {error}", file=sys.stderr)
        return float("inf")
    return time.monotonic() - began


class Shop:
    """The namespace that is measured. Its containers and its volume are on the leader."""

    def __init__(self, team: Team, image: str) -> None:
        self.team, self.node, self.image, self.count = team, team.node, image, 0
        self.requested_at = self.checked_at = 0.0
        self.constraint = f"node.hostname=={self.node.name}"
        flags = ["--image", image, "--constraint", self.constraint, "--volume", "data:/data"]
        self.node.cli("app", "deploy", "store", "-n", "shop", *flags)
        (self.node.data / "volumes/shop/data/data/file").write_bytes(os.urandom(VOLUME_MEGABYTES << 20))
        (self.node.directory / "backups").mkdir()

    def deploy(self) -> float:
        self.count += 1
        app, placement = f"web{self.count}", {"constraints": [self.constraint]}
        service = {"name": "web", "image": self.image, "placement": placement, "stop_timeout_milliseconds": 0}

        def states() -> list[str]:
            return [task["state"] for task in self.team.call("GET", f"/v1/tasks?app={app}")["items"]]

        seconds = seconds_until(
            lambda: self.team.call("PUT", f"/v1/apps/{app}", {"services": [service]}), lambda: "running" in states()
        )
        seconds_until(lambda: self.team.send("DELETE", f"/v1/apps/{app}"), lambda: not states())
        return seconds

    def backup(self) -> float:
        """A run of the schedule, which shares the node's slots with other schedules. A directory needs an admin."""
        path, folder = "/v1/volumes/data/backups", self.node.directory / "backups"
        rule, before = {"schedule": "0 3 1 1 *", "keep": 2, "directory": str(folder)}, set(folder.iterdir())

        def is_done() -> bool:
            return bool(set(folder.glob("*.tar")) - before) and not self.team.call("GET", path).get("running_since")

        # The names of backups have whole seconds.
        time.sleep(max(0, self.requested_at + 2 - time.monotonic()))
        self.requested_at = time.monotonic()
        request = seconds_until(start=lambda: self.node.api("PUT", f"{path}?namespace=shop&now=true", rule))
        stored_at = time.monotonic()
        wait = seconds_until(is_done=lambda: set(folder.iterdir()) - before)
        # The node checks for due backups at fixed times, which the first backup reveals. The wait for the next check
        # does not count, because it would hide the other steps.
        self.checked_at = self.checked_at or time.monotonic()
        delay = max(0, wait - (self.checked_at - stored_at) % SCHEDULE_CHECK_SECONDS)
        return request + delay + seconds_until(is_done=is_done)

    def measure(self, seconds: float, rounds: int = 6) -> tuple[list[float], list[float]]:
        deploys: list[float] = []
        backups: list[float] = []
        end = time.monotonic() + seconds
        while len(backups) < rounds or time.monotonic() < end:
            deploys += [self.deploy() for _ in range(3)]
            backups.append(self.backup())
        return deploys, backups


def repeat(work: Work, parent: Connection) -> None:
    answers: collections.Counter[str] = collections.Counter()

    def client(step: Callable[[], str]) -> None:
        while True:
            try:
                answer = step()
            except (AssertionError, OSError, http.client.HTTPException) as error:
                answer = type(error).__name__
            answers[answer] += 1
            # Without a pause, rejected clients would take the CPUs that the nodes share with them.
            time.sleep(0.1)

    for step in work:
        threading.Thread(target=client, args=[step], daemon=True).start()
    parent.recv()
    parent.send(dict(answers))


@contextlib.contextmanager
def sending(work: Work) -> Iterator[dict[str, int]]:
    """The clients have a process of their own, so that they do not hold the interpreter's lock during a measurement."""
    ours, theirs = multiprocessing.Pipe()
    process = multiprocessing.get_context("fork").Process(target=repeat, args=[work, theirs])
    process.start()
    answers: dict[str, int] = {}
    try:
        yield answers
        ours.send("stop")
        answers.update(ours.recv())
    finally:
        process.kill()
        process.join()


def term(cluster: Any) -> int:
    texts = "\n".join(node.api("GET", "/metrics") for node in cluster.nodes)
    return max(int(float(value)) for value in re.findall(r"^hivemind_raft_term\S* (\S+)", texts, re.MULTILINE))


def peak_megabytes(cluster: Any) -> float:
    """The highest RSS of any daemon since the last call."""
    peaks = []
    for node in cluster.nodes:
        assert node.process.poll() is None, f"{node.name} exited:\n{node.log[-2000:]}"
        process = Path(f"/proc/{node.process.pid}")
        peaks.append(int((process / "status").read_text().partition("VmHWM:")[2].split()[0]) * 1024 / 1e6)
        (process / "clear_refs").write_text("5")
    return max(peaks)


def wait_until_idle(node: Any) -> None:
    """Handlers outlive their clients, and would otherwise count for the next input."""

    def ticks() -> int:
        return sum(map(int, Path(f"/proc/{node.process.pid}/stat").read_text().split()[13:17]))

    for _ in range(DEADLINE // 2):
        before = ticks()
        time.sleep(2)
        if ticks() - before < 20:
            return


def row(name: str, times: tuple[list[float], ...], usual: list[float], elections: int, peak: float, got: str) -> bool:
    ratios = [statistics.median(values) / median for values, median in zip(times, usual, strict=True)]
    cells = [
        f"{statistics.median(values) * 1000:.0f} ({max(values) * 1000:.0f}) | {ratio:.2f}"
        for values, ratio in zip(times, ratios, strict=True)
    ]
    is_met = max(ratios) <= RATIO_MAX and max(map(max, times)) < DEADLINE and not elections and peak < MEGABYTES_MAX
    verdict = "met" if is_met else "missed"
    print(
        f"| {name} | {len(times[0])} | {' | '.join(cells)} | {elections} | {peak:.0f} | {got} | {verdict} |", flush=True
    )
    return is_met


def main() -> int:
    chosen = os.environ.get("INPUTS", "").split() or list(INPUTS)
    if unknown := set(chosen) - set(INPUTS):
        sys.exit(f"error: unknown input {min(unknown)}\nhint: choose from {' '.join(INPUTS)}")
    Path(CERTIFICATE).touch()
    with nodes.Cluster(3, real=True, env={"SSL_CERT_FILE": CERTIFICATE}) as cluster:
        leader, gateway, image = cluster.leader(), cluster.network.gateway, cluster.import_image("sleeper")
        quiet, noisy = (
            Team(
                leader, leader.api("POST", "/v1/tokens", {"name": name, "role": "operator", "namespace": name})["token"]
            )
            for name in ("shop", "noisy")
        )
        shop = Shop(quiet, image)
        setting = Setting(noisy, image, serve_bucket(gateway), lambda: git_servers.Repository(gateway))
        print(f"commit {os.environ.get('COMMIT', 'unknown')}; load average {os.getloadavg()[0]:.2f}")
        print(f"aim: ratios of at most {RATIO_MAX}, no failure, no election, less than {MEGABYTES_MAX} MB\n")
        columns = ["input", "n", "deploy, ms: median (max)", "ratio", "backup, ms: median (max)", "ratio", "elections"]
        columns += ["daemon, MB", "answers to the noisy namespace", "aim"]
        print(f"| {' | '.join(columns)} |\n{'|---' * len(columns)}|", flush=True)
        shop.measure(0, rounds=1)
        before, times = term(cluster), shop.measure(SECONDS)
        usual = [statistics.median(values) for values in times]
        results = [row("none", times, usual, term(cluster) - before, peak_megabytes(cluster), "-")]
        for name in sorted(chosen, key=list(INPUTS).index):
            before = term(cluster)
            with INPUTS[name](setting) as work:
                with sending(work) as answers:
                    # The queues fill first.
                    time.sleep(3)
                    times = shop.measure(SECONDS)
                # Git sources keep working without clients.
                if name not in ("git", "builds"):
                    wait_until_idle(leader)
            got = ", ".join(f"{answer}: {count}" for answer, count in sorted(answers.items())) or "none"
            results.append(row(name, times, usual, term(cluster) - before, peak_megabytes(cluster), got))
            # Input that is denied or fails early costs nothing, so its row would prove nothing.
            if max(answers, key=answers.__getitem__, default="failed") in ("401", "403", "404", "failed"):
                print(f"error: most of the input `{name}` did not reach the work that it should cause", file=sys.stderr)
                results.append(False)
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
