# SPDX-License-Identifier: Apache-2.0
"""Turns the rows that the benchmarks print into the tables of Benchmarks/README.md. It has no effects."""

import operator
import re
from dataclasses import dataclass

Cells = list[str]


@dataclass(frozen=True)
class Row:
    """`printed` is a pattern for the benchmark's own title, if that differs. `peer` is the start of the peer's name."""

    title: str
    aim: str = ""
    printed: str = ""
    peer: str = ""
    is_optional: bool = False

    def find(self, rows: list[Cells], prefix: str = "") -> Cells | None:
        pattern = re.escape(prefix) + (self.printed or re.escape(self.title))
        found = [row for row in rows if re.fullmatch(pattern, row[0]) and row[4].startswith(self.peer)]
        if not found and not self.is_optional:
            raise LookupError(f"no benchmark printed the row `{prefix}{self.printed or self.title}`")
        return found[0] if found else None


ROUTE, PUT = "requests through a route, .*", "put of 256 bytes"
RESULTS = [
    Row("Start a container, image present", "≤ 1.0 ×", "create -> process runs, image present"),
    Row("`run --rm` of `true`, with a network", "≤ 0.35 ×", "`run --rm` .*"),
    Row("`deploy` of 50 replicas with `--min-healthy 0s`", "≤ 0.35 ×", "`deploy` of 50 replicas, until .*"),
    Row("Start 50 replicas, until all processes run", "", "50 replicas: .*", "Nomad", is_optional=True),
    Row("Replace a killed container", "< 150", "kill -9 of a container's .*"),
    Row("Pull an image of 60 MB in 5 layers", "≤ 0.6 ×", "`image pull` .*"),
    Row("Update three nodes to a new image of 500 MB", "≤ 0.7 ×", "a new image .*, registry without a limit"),
    Row("The same from a registry at 1 Gbit/s", "≤ 0.7 ×", "a new image .*, registry at 1 Gbit/s"),
    Row("One changed line until it is served, 60 MB of context", "≤ 1.0 ×", "one changed line, 60 MB .*"),
    Row("The same with 600 MB of context", "≤ 1.0 ×", "one changed line, 600 MB .*"),
    Row("The same with a base image of 1 GB", "≤ 1.0 ×", "one changed line, a base image .*"),
    Row("The same on three nodes", "≤ 1.5 ×", "one changed line, built on .*"),
    Row("The first build on a new node", "≤ 1.5 ×", "the first build on a new node, .*"),
    Row("`up --build` without a change", "≤ 1"),
    Row("`ps` of 50 containers", "≤ 0.5 ×"),
    Row("`exec` of `true`", "≤ 0.5 ×"),
    Row("CPU time of a command health check", "≤ 0.5 ×"),
    Row("`logs` of 100,000 lines", "≤ 1.0 ×", "`logs` of 100000 lines"),
    Row("Node failure, until its task runs on another node", "< 8", "node unplugged -> its task .*", "Docker"),
    Row("A database's node dies, until a commit succeeds", "≤ 8", "pause of writes after the primary's node .*"),
    Row("A database's node dies that is also the cluster's leader", "≤ 8", "pause of writes after the leader .*"),
    Row("Pause of writes in a database's switchover", "< 2", "pause of writes in a switchover"),
    Row("pgbench, 4 clients", "≥ 0.95 ×", peer="by hand, as apps"),
    Row("New connection and request to a virtual IP", "≤ 1.05 ×", "connect, request, close: .*"),
    Row("Request to a container on another node", "", "request on an open connection: overlay, .*"),
    Row("One stream to a container on another node", "≥ 0.95 ×", "one stream: .*", "by hand, masq"),
    Row("DNS answers, 1,000 names", "≥ 1.3 ×", "DNS answers, 1,000 names, .*", "dnsmasq"),
    Row("A new app's name resolves on all of five nodes", "< 200", "an app is made -> .*"),
    Row("Failed deploys among 1,000 on three nodes", "≤ 1", "failures among 1,000 deploys .*"),
    Row("Requests through a route, 32 connections", "≥ 0.95 ×", ROUTE, "HAProxy with"),
    Row("The same", "", ROUTE, "plain HAProxy"),
    Row("The same", "", ROUTE, "Caddy"),
    Row("Write latency, 1 client, p50", "≤ 1.0 ×", f"{PUT}, 1 client: p50"),
    Row("Write latency, 64 clients, p99", "≤ 1.0 ×", f"{PUT}, 64 clients: p99"),
    Row("Write throughput, 64 clients", "≥ 1.1 ×", f"{PUT}, 64 clients"),
    Row("Restore three nodes with ten apps and 5 GB", "≤ 1.5 ×", "restore of ten apps with 5 GB .*", is_optional=True),
    Row("Back up 10 GB in 100,000 files, after one has changed", "≤ 1.5 ×", "backup of 10 GB in 100,000 files, .*"),
    Row("The app's pause in that backup, while it writes to 200 MB of SQLite", "≤ 1", "pause of the app in .*"),
    Row("Create 10,000 apps, until all names resolve", "≤ 30", "create 10,000 apps, .*"),
    Row("List 2,000 apps, CPU time of the daemon", "≤ 50", "list 2,000 apps, .*"),
    Row("Daemon restart after `kill -9`", "< 150", "daemon after kill -9, .*"),
    Row("Daemon's RSS after an image import", "≤ 35"),
    Row("Daemon's RSS with 50 containers", "≤ 45"),
    Row("Daemon's RSS with 2,000 apps", "< 100"),
    Row("PSS of all processes with 50 containers", "≤ 0.5 ×", "all processes with 50 containers, PSS"),
    Row("The same as 25 apps", "≤ 0.5 ×", "the same as apps of two replicas, PSS"),
    Row("CPU of an idle daemon", "≤ 0.2", "CPU of an idle daemon after an image import"),
    Row("CPU of an idle daemon with 2,000 apps", "≤ 0.3"),
]
GROWTH = [
    Row("Form the cluster, four joins at a time", printed="form the cluster"),
    Row("Start 50 tasks for each node", printed=r"start [\d,]+ tasks"),
    Row("Leader's CPU for that", printed="leader's CPU for starting the tasks"),
    Row("Leader's traffic for that", printed="leader's traffic for starting the tasks"),
    Row("Another node's CPU for that", printed="follower's CPU for starting the tasks"),
    Row("Leader's RSS", printed=r"leader's memory \(RSS\)"),
    Row("Leader's CPU when idle", printed="leader's CPU when idle"),
    Row("Leader's traffic when idle", printed="leader's traffic when idle"),
    Row("Update of 3 replicas, until every node serves it", printed="update of 3 replicas, .*"),
    Row("Leader's CPU for that", printed="leader's CPU for an update of 3 replicas"),
    Row("Leader's traffic for that", printed="leader's traffic for an update of 3 replicas"),
    Row("Update of one replica on each node", printed="update of one replica per node, .*"),
    Row("Leader's CPU for that", printed="leader's CPU for an update of one replica per node"),
    Row("Leader's traffic for that", printed="leader's traffic for an update of one replica per node"),
    Row("Loss of the leader, until a write succeeds", printed="loss of the leader, until a write succeeds"),
    Row("Loss of the leader, until all tasks run", printed="loss of the leader, until all tasks run again"),
    Row("Loss of 30% of the nodes, until all tasks run", printed=r"loss of \d+ nodes at once, .*"),
    Row("Leader's CPU for that", printed=r"leader's CPU for the loss of \d+ nodes at once"),
    Row("Another node's CPU for that", printed=r"follower's CPU for the loss of \d+ nodes at once"),
    Row("Running nodes that were marked down", printed="times that a running node was marked down"),
]
COMPARISONS = {"<": operator.lt, "≤": operator.le, "≥": operator.ge}


def tidy(cell: str) -> str:
    """Rounds to three digits, groups thousands, and drops the range of a single value."""

    def number(text: str) -> str:
        return f"{float(text):,.0f}" if float(text) >= 99.95 else f"{float(text):.3g}"

    if not (match := re.fullmatch(r"(.*: )?(\S+)(?: \((\S+) - (\S+)\))?", cell)) or cell == "-":
        return ""
    name, median, low, high = match.groups()
    return f"{name or ''}{number(median)}" + (f" ({number(low)}–{number(high)})" if low != high else "")


def verdict(aim: str, median: str, ratio: str) -> str:
    """An aim that ends with × is for the ratio to the peer."""
    if not aim:
        return ""
    sign, bound, *is_ratio = aim.split()
    if is_ratio and ratio == "-":
        raise LookupError(f"the peer for the aim {aim} did not run")
    is_met = COMPARISONS[sign](float(ratio if is_ratio else median.split()[0]), float(bound))
    return f"{aim}: {'met' if is_met else '**missed**'}"


def markdown(rows: list[Cells]) -> str:
    lines = [f"| {' | '.join(row)} |".replace("|  ", "| ") for row in rows]
    return "\n".join([lines[0], "|---" * len(rows[0]) + "|", *lines[1:]])


def results(printed: list[Cells], wanted: list[Row] = RESULTS) -> str:
    rows = [["Benchmark", "Unit", "n", "Hivemind: median (range)", "Peer: median (range)", "Ratio", "Aim"]]
    for row in wanted:
        if found := row.find(printed):
            _, unit, count, ours, peer, ratio, _ = found
            figures = [tidy(ours), tidy(peer), "" if ratio == "-" else f"{float(ratio):.2f}"]
            rows.append([row.title, {"us": "µs"}.get(unit, unit), count, *figures, verdict(row.aim, ours, ratio)])
    return markdown(rows)


def without_peers(printed: list[Cells]) -> str:
    """All printed rows below the header, with only our own figures."""
    rows = [[title, {"us": "µs"}.get(unit, unit), count, tidy(ours)] for title, unit, count, ours, *_ in printed[1:]]
    return markdown([["Benchmark", "Unit", "n", "Median (range)"], *rows])


def counts(printed: list[Cells]) -> str:
    titles = dict.fromkeys(row[0].partition(" nodes: ")[2] for row in printed if " network" in row[0])
    return growth(printed, [Row(title.capitalize(), printed=re.escape(title)) for title in titles])


def tenfold(usual: list[float], large: list[float]) -> Cells:
    """Milliseconds at two sizes, and their ratio. The elapsed time comes first; CPU times under 5 ms are left out."""
    return [
        f"{tidy(str(one))} → {tidy(str(ten))} ({ten / one:.1f} ×)" if one > 0 and (index == 0 or ten >= 5) else ""
        for index, (one, ten) in enumerate(zip(usual, large, strict=True))
    ]


def growth(printed: list[Cells], wanted: list[Row] = GROWTH) -> str:
    """One column of medians for each size of the cluster."""
    sizes = list(dict.fromkeys(match[1] for row in printed if (match := re.match(r"(\d+ nodes): ", row[0]))))
    if not sizes:
        raise LookupError("no benchmark printed a row for a number of nodes")
    rows = [["Benchmark", "Unit", *sizes]]
    for row in wanted:
        found = [cells for size in sizes if (cells := row.find(printed, f"{size}: "))]
        rows.append([row.title, found[0][1], *(tidy(cells[3]).split()[0] for cells in found)])
    return markdown(rows)
