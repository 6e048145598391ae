#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Deploys, updates, backs up and deletes on three nodes, and checks that they level off: `Benchmarks/run long-run`.

MINUTES=120 is the duration, PAUSE=5 the seconds between two exercises, and SERIES=out/long-run.csv gets the readings.
"""

import collections
import contextlib
import csv
import itertools
import os
import sqlite3
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Any

from levelling import READINGS_MIN, trend
from measuring import BINARIES, DIRECTORY

os.environ |= {"HIVEMIND_BUILD_DIR": BINARIES, "TMPDIR": DIRECTORY}
sys.path.append(str(Path(__file__).resolve().parents[1] / "Tests/Operations"))
from histories import fill_histories  # noqa: E402
from workload import EXERCISES, Site, Turn  # noqa: E402

SECONDS, PAUSE = 60 * float(os.environ.get("MINUTES", "120")), float(os.environ.get("PAUSE", "5"))
SERIES = Path(os.environ.get("SERIES", "out/long-run.csv"))
LEADER_MEGABYTES_MAX = 100
# Each quantity has a title, and the rise that is noise.
QUANTITIES = {
    "rss_mb": ("RSS, MB", 3),
    "anonymous_mb": ("RSS without the program's pages, MB", 1),
    "descriptors": ("open files", 3),
    "threads": ("threads", 2),
    "database_mb": ("database, MB", 0.05),
    "rows": ("rows without histories", 30),
    "disk_mb": ("data directory, MB", 1),
}
# These grow to their limits, some of them for days, and are then trimmed in steps.
HISTORY_TABLES = {"addresses", "audit_records", "events", "object_edits", "requests", "timeline"}
HISTORY_RECORDS = "kind IN ('container-exit', 'event', 'resource_change')"
Reading = dict[str, Any]


def count_rows(path: Path) -> int:
    """New rows fill freed pages first, so the size of the file can hide a leak."""
    with contextlib.closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as database:
        tables = {name for (name,) in database.execute("SELECT name FROM sqlite_schema WHERE type = 'table'")}
        sources = [*(tables - HISTORY_TABLES - {"feature_records"}), f"feature_records WHERE NOT {HISTORY_RECORDS}"]
        return sum(database.execute(f"SELECT count(*) FROM {source}").fetchone()[0] for source in sources)


def read(node: Any) -> Reading:
    """Raises an OSError if the daemon has exited."""
    if node.process.poll() is not None:
        raise ProcessLookupError(f"{node.name} exited with {node.process.returncode}:\n{node.log[-2000:]}")
    process = Path(f"/proc/{node.process.pid}")
    status = dict(line.split()[:2] for line in (process / "status").read_text().splitlines() if line.split()[1:])
    # Files vanish while du runs, so its exit code means nothing. -x leaves out the containers' mounts.
    disk = subprocess.run(["du", "-sxB1", node.data], capture_output=True, text=True).stdout.split()[0]
    return {
        "is_leader": int(node.api("GET", "/v1/cluster").get("leader") == node.name),
        "rss_mb": round(int(status["VmRSS:"]) * 1024 / 1e6, 1),
        "anonymous_mb": round(int(status["RssAnon:"]) * 1024 / 1e6, 1),
        "descriptors": len(os.listdir(process / "fd")),
        "threads": int(status["Threads:"]),
        "database_mb": round((node.data / "state.sqlite").stat().st_size / 1e6, 2),
        "rows": count_rows(node.data / "state.sqlite"),
        "disk_mb": round(int(disk) / 1e6, 1),
    }


def record(nodes: list[Any], readings: list[Reading], failures: collections.Counter[str]) -> None:
    """Reads each node once a minute until the time is over. A short run reads more often."""
    began, interval = time.monotonic(), min(60, SECONDS / (2 * READINGS_MIN))
    SERIES.parent.mkdir(parents=True, exist_ok=True)
    with SERIES.open("w", buffering=1) as file:
        writer = csv.DictWriter(file, ["minute", "node", "is_leader", *QUANTITIES], lineterminator="\n")
        writer.writeheader()
        for number in range(1, round(SECONDS / interval) + 1):
            time.sleep(max(0, began + number * interval - time.monotonic()))
            for node in nodes:
                try:
                    readings.append({"minute": round(number * interval / 60, 1), "node": node.name, **read(node)})
                    writer.writerow(readings[-1])
                except (AssertionError, OSError, sqlite3.Error) as error:
                    failures["reading"] += 1
                    print(f"failed: reading {node.name}: {error}", file=sys.stderr, flush=True)


def fill(site: Site, failures: collections.Counter[str]) -> None:
    """Runs beside the first exercises, so the leader's highest RSS includes this burst of writes."""
    try:
        fill_histories(site.leader(), site.images[0], site.hub.url)
    except Exception as error:
        failures["histories"] += 1
        print(f"failed: filling the histories: {error!r}", file=sys.stderr, flush=True)


def exercise(site: Site, recorder: threading.Thread, failures: collections.Counter[str]) -> int:
    """Runs each exercise at least once, and returns how many ran. The nodes take turns as the one that is called."""
    for number, work in enumerate(itertools.cycle(EXERCISES)):
        if number >= len(EXERCISES) and not recorder.is_alive():
            break
        began, outcome = time.monotonic(), "ok"
        node = site[sum(divmod(number, len(EXERCISES))) % len(site.nodes)]
        try:
            with Turn(site, node, f"{work.__name__}{number}") as turn:
                work(turn)
        except Exception as error:
            failures[work.__name__] += 1
            # A failed clean-up would otherwise hide the failure before it.
            outcome = f"failed: {error!r}" + (f" after {error.__context__!r}" if error.__context__ else "")
        seconds = time.monotonic() - began
        print(
            f"{time.strftime('%T')} {work.__name__}{number} on {node.name}, {seconds:.0f} s: {outcome}", file=sys.stderr
        )
        time.sleep(PAUSE)
    return number


def report(readings: list[Reading], count: int, failures: collections.Counter[str]) -> bool:
    names, results = sorted({reading["node"] for reading in readings}), []

    def line(title: str, cells: list[str], aim: str, is_met: bool) -> None:
        results.append(is_met)
        print(f"| {title} | {' | '.join(cells)} | {aim}: {'met' if is_met else 'missed'} |")

    print(f"| {SECONDS / 60:g} minutes: medians of the three thirds | {' | '.join(names)} | Aim |")
    print("|---" * (len(names) + 2) + "|")
    series = [[reading for reading in readings if reading["node"] == name] for name in names]
    for key, (title, noise) in QUANTITIES.items():
        trends = [trend([reading[key] for reading in some], noise) for some in series]
        cells = [
            f"{one.first:.6g}, {one.middle:.6g}, {one.last:.6g}{'' if one.is_level else ': grows'}" for one in trends
        ]
        line(title, cells, "levels off", all(one.is_level for one in trends))
    peaks = [max((reading["rss_mb"] for reading in some if reading["is_leader"]), default=0) for some in series]
    cells, aim = [f"{peak:.0f}" if peak else "-" for peak in peaks], f"< {LEADER_MEGABYTES_MAX}"
    line("highest RSS as the leader, MB", cells, aim, 0 < max(peaks) < LEADER_MEGABYTES_MAX)
    kinds = "".join(f", {name}: {number}" for name, number in sorted(failures.items()))
    line(f"failures in {count} exercises: {failures.total()}{kinds}", ["-"] * len(names), "none", not failures)
    return all(results)


def main() -> int:
    readings: list[Reading] = []
    failures: collections.Counter[str] = collections.Counter()
    with contextlib.ExitStack() as stack:
        site = Site(stack)
        threading.Thread(target=fill, args=[site, failures], daemon=True).start()
        recorder = threading.Thread(target=record, args=[site.nodes, readings, failures], daemon=True)
        recorder.start()
        count = exercise(site, recorder, failures)
    return int(not report(readings, count, failures))


if __name__ == "__main__":
    sys.exit(main())
