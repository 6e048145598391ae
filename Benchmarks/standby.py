#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Measures standby copies beside rsync. Start it as `Benchmarks/run standby`; MEGABYTES, FILES and COPIES set its size.

rsync runs locally with its delta algorithm and is followed by a sync. It has no TLS, and its copy is not consistent.
"""

import importlib
import os
import random
import re
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from measuring import BINARIES, begin_table, row

os.environ["HIVEMIND_BUILD_DIR"] = str(BINARIES)
sys.path.append(str(Path(__file__).resolve().parents[1] / "Tests/Operations"))
nodes = importlib.import_module("nodes")
MEGABYTES = int(os.environ.get("MEGABYTES", "256"))
FILES = int(os.environ.get("FILES", "5000"))
COPIES = int(os.environ.get("COPIES", "3"))


def fill(root: Path) -> None:
    (root / "large").write_bytes(os.urandom(MEGABYTES << 20))
    for number in range(FILES):
        (root / str(number)).write_bytes(os.urandom(2000))


def change_pages(root: Path) -> None:
    with (root / "large").open("r+b") as file:
        for page in random.sample(range(MEGABYTES * 256), 100):
            os.pwrite(file.fileno(), os.urandom(4096), page * 4096)


def measure(what: str, change: Callable[[Path], None], count: int, home: Any) -> None:
    root, twin = home.data / "volumes/default/data/data", home.directory / "rsync"
    ours, seconds, sent = [], [], []
    for _ in range(count):
        change(root)
        nodes.run("sync", "--file-system", root)
        ours.append(home.json("volume", "standby", "data", "--now")["last_sync"])
        start = time.monotonic()
        report = nodes.run("rsync", "-aHAX", "-@-1", "--no-whole-file", "--stats", "--no-h", f"{root}/", twin).stdout
        nodes.run("sync", "--file-system", twin)
        seconds.append(time.monotonic() - start)
        sent.append(sum(map(int, re.findall(r"Total bytes \w+: (\d+)", report))) / 1024)
    row(f"{what}: time", "s", [copy["duration_milliseconds"] / 1000 for copy in ours], ("rsync", seconds))
    row(f"{what}: traffic", "KiB", [copy["sent_bytes"] / 1024 for copy in ours], ("rsync", sent))
    row(f"{what}: freeze", "ms", [copy["frozen_milliseconds"] for copy in ours])


def main() -> None:
    with nodes.Cluster(2, real=True) as cluster:
        home = cluster[0]
        home.cli("volume", "create", "data")
        home.cli("app", "deploy", "app", "--image", cluster.import_image("sleeper"), "--volume", "data:/data")
        home.cli("volume", "standby", "data", "--every", "1h")
        begin_table()
        measure(f"first copy of {MEGABYTES} MiB and {FILES} small files", fill, 1, home)
        measure("100 changed pages", change_pages, COPIES, home)
        measure("no change", lambda _: None, COPIES, home)


if __name__ == "__main__":
    main()
