#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Measures large numbers of services, deploys, containers and nodes. Start it as `Benchmarks/run scale`."""

import contextlib
import http.client
import os
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

from measuring import BINARIES, IMAGE, ROUNDS, Node, begin_table, cluster, eventually, row, single_node
from network import ZONE, Resolver, inside, put, sleeper

SERVICES = int(os.environ.get("SERVICES", "10000"))
PER_APP = int(os.environ.get("PER_APP", "100"))
APPS = int(os.environ.get("APPS", "10000"))
DEPLOYS = int(os.environ.get("DEPLOYS", "2000"))
CONTAINERS = int(os.environ.get("CONTAINERS", "250"))
NODES = int(os.environ.get("NODES", "10"))
CLIENTS = int(os.environ.get("CLIENTS", "20"))


def answer(address: str, port: int = 8080) -> str | None:
    """The host name of the container that answers a request, or None."""
    with contextlib.closing(http.client.HTTPConnection(address, port, timeout=10)) as connection:
        try:
            connection.request("GET", "/")
            reply = connection.getresponse()
            return reply.read().decode().split()[-1] if reply.status == 200 else None
        except (OSError, http.client.HTTPException):
            return None


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        sys.exit(f"error: {what}: found {found}, expected {wanted}")


def services() -> None:
    """The services have no replicas, because a node has addresses for 253 containers. Large apps use one client."""
    with single_node() as node, ThreadPoolExecutor(max(1, CLIENTS // PER_APP)) as clients:
        node.import_image()
        apps = {
            f"app-{first}": [f"service-{number}" for number in range(first, min(first + PER_APP, SERVICES))]
            for first in range(0, SERVICES, PER_APP)
        }
        resolver, before, start = Resolver(), node.seconds(), time.monotonic()
        list(clients.map(lambda app: put(node, app, [sleeper(name, 0) for name in apps[app]]), apps))
        names = [f"{name}.{app}.{ZONE}" for app in apps for name in apps[app]]
        addresses = {eventually(f"{name} resolves", partial(resolver.addresses, name))[0] for name in names}
        seconds = time.monotonic() - start
        expect("virtual IPs", len(addresses), SERVICES)
        row(f"create {SERVICES:,} services in {len(apps):,} apps, until all names resolve", "s", [seconds], aim="< 60")
        row("CPU time of the daemon for that", "s", [node.seconds() - before])
        row("peak memory of the daemon (RSS)", "MiB", [node.peak()])


def many_apps() -> None:
    """Each app has its own spec, without replicas. The list is measured on the way, at 2,000 apps."""

    def create(numbers: range) -> float:
        start = time.monotonic()
        list(clients.map(lambda number: put(node, f"app-{number}", [sleeper(f"web-{number}", 0)]), numbers))
        for number in numbers:
            eventually(f"app-{number} resolves", partial(resolver.addresses, f"app-{number}.{ZONE}"))
        return time.monotonic() - start

    def list_all() -> float:
        before = node.seconds()
        expect("listed apps", len(node.call("GET", "/v1/apps")["items"]), listed)
        return 1000 * float(node.seconds() - before)

    listed = min(APPS, 2000)
    with single_node() as node, ThreadPoolExecutor(CLIENTS) as clients:
        node.import_image()
        resolver = Resolver()
        seconds = create(range(listed))
        lists = [list_all() for _ in range(ROUNDS)]
        seconds += create(range(listed, APPS))
        row(f"create {APPS:,} apps, until all names resolve", "s", [seconds], aim="≤ 30")
        row(f"list {listed:,} apps, CPU time of the daemon", "ms", lists, aim="≤ 50")


def deploys() -> None:
    """Each client creates an app, updates it nine times and deletes it, again and again. Nothing is retried."""
    times: list[float] = []
    failures: list[int] = []

    def deploy(number: int, client: int, app: str) -> None:
        release, port = f"release-{number}", 8000 + client
        words = ["deploy", app, "--image", IMAGE, "--hostname", release, "--port", f"{port}:8080"]
        words += ["--health-tcp", "8080", "--socket", nodes[number % 3].socket]
        start = time.monotonic()
        done = subprocess.run([f"{BINARIES}/hivemind", *words], capture_output=True, text=True)
        times.append(time.monotonic() - start)
        answers = [answer(f"198.18.3.{node}", port) for node in (1, 2, 3)]
        if done.returncode or answers != [release] * 3:
            failures.append(number)
            print(f"{release}: exit code {done.returncode}, answers {answers}: {done.stderr}", file=sys.stderr)

    def work(client: int) -> None:
        for first in range(10 * client, DEPLOYS, 10 * CLIENTS):
            for number in range(first, min(first + 10, DEPLOYS)):
                deploy(number, client, f"app-{first}")
            nodes[client % 3].run("app", "delete", f"app-{first}", "--yes")

    with cluster(3, 3) as nodes, ThreadPoolExecutor(CLIENTS) as clients:
        for node in nodes:
            node.import_image()
        list(clients.map(work, range(CLIENTS)))
        for node in nodes:
            expect("tasks that are left", node.call("GET", "/v1/tasks")["items"], [])
    row(f"failures among {len(times):,} deploys on 3 nodes", "", [len(failures)], aim=f"≤ {DEPLOYS // 1000}")
    row(f"one deploy, {CLIENTS} in parallel", "s", times)
    row("one deploy, p99", "s", [statistics.quantiles(times, n=100)[98]])


def start_replicas(node: Node, count: int, where: str) -> Any:
    """Deploys the app `web` and returns its tasks."""
    seconds = node.run("deploy", "web", "--image", IMAGE, "--replicas", str(count), "--health-tcp", "8080")
    row(f"start {count} containers on {where}, until all are healthy", "s", [seconds])
    return node.running("web", count)


def check_traffic(tasks: list[dict[str, Any]]) -> None:
    """From this network namespace, every container answers directly and through the service's virtual IP."""
    names = {answer(task["address"]) for task in tasks} - {None}
    expect("containers that answer", len(names), len(tasks))
    vip = Resolver().addresses(f"web.{ZONE}")[0]
    expect("answers of the virtual IP", {answer(vip) for _ in range(2 * len(tasks))}, names)


def containers() -> None:
    with single_node() as node:
        node.import_image()
        check_traffic(start_replicas(node, CONTAINERS, "one node"))
        before, start = node.seconds(), time.monotonic()
        time.sleep(30)
        row(
            "CPU of the daemon with them", "% of a core", [100 * (node.seconds() - before) / (time.monotonic() - start)]
        )
        row("memory of the daemon with them (RSS)", "MB", [node.megabytes()])
        row("open files of the daemon with them", "", [len(os.listdir(f"/proc/{node.process.pid}/fd"))])
        expect("restarts", sum(task["restarts"] for task in node.running("web", CONTAINERS)), 0)
        row("delete them", "s", [node.run("app", "delete", "web", "--yes")])


def many_nodes() -> None:
    """Only the first node imports the image. The others fetch it from their peers."""

    def check_all(tasks: list[dict[str, Any]]) -> None:
        for node in nodes:
            with inside(node.netns):
                check_traffic(tasks)

    start, count = time.monotonic(), 5 * NODES
    with cluster(NODES, 10) as nodes:
        row(f"form a cluster of {NODES} nodes", "s", [time.monotonic() - start])
        nodes[0].import_image()
        tasks = start_replicas(nodes[-1], count, f"{NODES} nodes")
        expect("nodes with containers", len({task["node"] for task in tasks}), NODES)
        check_all(tasks)
        seconds = nodes[0].run("app", "update", "web", "--env", "RELEASE=2", "--update-parallelism", str(NODES))
        row(f"update them, {NODES} at a time", "s", [seconds])
        tasks = nodes[0].running("web", count)
        check_all(tasks)
        row("drain a node", "s", [nodes[0].run("node", "drain", tasks[0]["node"])])
        check_all(nodes[0].running("web", count))


PARTS = {
    "scale-services": services,
    "scale-apps": many_apps,
    "scale-deploys": deploys,
    "scale-containers": containers,
    "scale-nodes": many_nodes,
}

if __name__ == "__main__":
    begin_table()
    for name, part in PARTS.items():
        if sys.argv[1:] == [] or {name, "scale"} & set(sys.argv[1:]):
            part()
