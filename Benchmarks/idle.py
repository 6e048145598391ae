#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Measures the memory and CPU time of a daemon that has nothing to do. Start it as `Benchmarks/run idle-cost`."""

import os
import time
from concurrent.futures import ThreadPoolExecutor

from measuring import Node, begin_table, eventually, row, single_node
from network import ZONE, Resolver, put, sleeper

APPS = int(os.environ.get("APPS", "2000"))
CONTAINERS = int(os.environ.get("CONTAINERS", "50"))
# The slowest periodic checks of the network and of the services run every 30 s.
SECONDS_EACH = int(os.environ.get("SECONDS_EACH", "30"))
READINGS = 5
CPU_READINGS = int(os.environ.get("CPU_READINGS", "3"))
# The daemon returns unused memory within this time.
SETTLE_SECONDS = 10


def memory(node: Node) -> tuple[list[float], list[float]]:
    """The RSS and its anonymous part in MB, read once a second. The rest is files, mostly the program itself."""
    resident, anonymous = [], []
    for _ in range(READINGS):
        resident.append(node.megabytes())
        anonymous.append(node.kibibytes("RssAnon") * 1024 / 1e6)
        time.sleep(1)
    return resident, anonymous


def cpu_percent(node: Node) -> float:
    before, start = node.seconds(), time.monotonic()
    time.sleep(SECONDS_EACH)
    used: float = node.seconds() - before
    return 100 * used / (time.monotonic() - start)


def measure(node: Node, what: str, memory_aim: str, cpu_aim: str = "") -> None:
    """Call it right after the work."""
    resident, anonymous = memory(node)
    row(f"Daemon's RSS {what}", "MB", resident, aim=memory_aim)
    row(f"Daemon's RSS {what}, without files", "MB", anonymous)
    time.sleep(SETTLE_SECONDS)
    row(f"CPU of an idle daemon {what}", "% of a core", [cpu_percent(node) for _ in range(CPU_READINGS)], aim=cpu_aim)
    row(f"Daemon's RSS {what}, once it is idle", "MB", memory(node)[0])


def main() -> None:
    begin_table()
    with single_node() as node:
        node.import_image()
        measure(node, "after an image import", "≤ 35", "≤ 0.2")
        put(node, "replicas", [sleeper("replicas", CONTAINERS)])
        node.running("replicas", CONTAINERS)
        measure(node, f"with {CONTAINERS} containers", "≤ 45")
    with single_node() as node, ThreadPoolExecutor(20) as clients:
        node.import_image()
        # The apps have no replicas, because a node has addresses for 253 containers.
        list(clients.map(lambda number: put(node, f"app-{number}", [sleeper("web", 0)]), range(APPS)))
        resolver = Resolver()
        eventually("the last app resolves", lambda: resolver.addresses(f"web.app-{APPS - 1}.{ZONE}"))
        measure(node, f"with {APPS:,} apps", "< 100", "≤ 0.3")


if __name__ == "__main__":
    main()
