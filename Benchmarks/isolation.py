#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Measures what the isolation of projects and namespaces costs. Start it as `BEFORE=DIR Benchmarks/run isolation`.

The programs take turns with those in BEFORE, such as an earlier release. Each has a node of its own.
"""

import contextlib
import itertools
import os
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

from measuring import BINARIES, ROUNDS, Node, begin_table, cluster, eventually, in_turns, row
from network import Pair, Resolver, inside, sleeper

APPS = int(os.environ.get("APPS", "2000"))
CONTAINERS = int(os.environ.get("CONTAINERS", "20"))
PROGRAMS = {"ours": BINARIES, "before": os.environ.get("BEFORE", BINARIES)}
# The namespace of an app by its number, and whether it is a Compose project.
LAYOUTS: dict[str, tuple[Callable[[int], str], bool]] = {
    "apps": (lambda _: "default", False),
    "projects": (lambda _: "default", True),
    "namespaces": (lambda number: f"team-{number % 200}", False),
}


def put(node: Node, layout: str, number: int, replicas: int, **fields: Any) -> str:
    """Deploys an app, and returns the query that lists its tasks."""
    namespace, is_project = LAYOUTS[layout]
    labels = {"com.docker.compose.project": f"app-{number}"} if is_project else {}
    body = {"services": [sleeper("web", replicas) | {"labels": labels} | fields], "pull": {"web": "never"}}
    node.call("PUT", f"/v1/apps/app-{number}?namespace={namespace(number)}", body)
    return f"/v1/tasks?app=app-{number}&namespace={namespace(number)}"


def wait_for(node: Node, query: str, field: str, value: object, pause: float = 0.1) -> None:
    eventually(query, lambda: any(task[field] == value for task in node.call("GET", query)["items"]), 600, pause)


def deploy(node: Node, layout: str, numbers: Iterator[int]) -> float:
    """Milliseconds until the container of a new app runs. Its readiness takes seconds, which would hide any change."""
    start = time.monotonic()
    query = put(node, layout, next(numbers), 1)
    wait_for(node, query, "state", "running", pause=0.005)
    seconds = time.monotonic() - start
    # The end of this rollout must not slow down the other node's turn.
    wait_for(node, query, "ready", True)
    return 1000 * seconds


def virtual_pair(node: Node) -> Pair:
    """Two services of one project, whose client calls the server's virtual IP."""
    pair = Pair(node, labels={"com.docker.compose.project": "pair"})
    with inside(node.netns):
        resolver = Resolver()
    pair.goal = (
        eventually("the server resolves", lambda: resolver.addresses("server.pair.default.hive.internal"))[0],
        9000,
    )
    eventually("the virtual IP answers", lambda: not pair.is_refused("client"))
    return pair


def measure(layout: str) -> None:
    """A node has addresses for 253 containers, so only CONTAINERS of the apps have a replica."""
    with contextlib.ExitStack() as stack, ThreadPoolExecutor(8) as clients:
        nodes, pairs = {}, {}
        for number, (name, programs) in enumerate(PROGRAMS.items(), 20):
            (node,) = stack.enter_context(cluster(1, number, programs))
            nodes[name], pairs[name] = node, virtual_pair(node)
            queries = list(
                clients.map(lambda app, node=node: put(node, layout, app, int(app < CONTAINERS)), range(APPS))
            )
            for query in queries[:CONTAINERS]:
                wait_for(node, query, "ready", True)
        times = in_turns({name: pair.connection for name, pair in pairs.items()}, ROUNDS * 20)
        what = f"{APPS:,} {layout}" if layout != "namespaces" else f"{APPS:,} apps in 200 namespaces"
        row(f"new connection to a virtual IP, {what}", "us", times["ours"], ("before", times["before"]), "≤ 1.1 x")
        times = in_turns({name: partial(deploy, node, layout, itertools.count(APPS)) for name, node in nodes.items()})
        row(f"deploy until running, {what}", "ms", times["ours"], ("before", times["before"]), "≤ 1.1 x")


if __name__ == "__main__":
    begin_table()
    for word in os.environ.get("LAYOUTS", " ".join(LAYOUTS)).split():
        measure(word)
