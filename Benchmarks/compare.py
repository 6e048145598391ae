#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Compares one node with Docker and Nomad. Start it as `Benchmarks/run aims`, `checks`, `deploy` or `nomad`."""

import contextlib
import os
import re
import select
import shutil
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import peers
from measuring import DIRECTORY, IMAGE, Node, begin_table, eventually, in_turns, row, run, single_node

REPLICAS = int(os.environ.get("REPLICAS", "50"))
STARTS = int(os.environ.get("STARTS", "3"))
READINGS = 5
# Each container writes a line into a FIFO when it runs: the same proof for every product.
GATE = f"{DIRECTORY}/compare-gate"
COMMAND = ["/bin/sh", "-c", "echo >/gate/fifo; exec sleep 100000"]


@dataclass(frozen=True)
class Hivemind:
    node: Node
    apps: int = 1

    def start(self, count: int, volume: str, command: list[str]) -> None:
        source, target = volume.split(":")
        service = {
            "name": "replica",
            "image": IMAGE,
            "replicas": count // self.apps,
            "command": command,
            "entrypoint": [],
        }
        service |= {"mounts": [{"type": "bind", "source": source, "target": target}], "stop_signal": "SIGKILL"}
        for name in ["replica", *(f"replica{number}" for number in range(1, self.apps))]:
            self.node.call("PUT", f"/v1/apps/{name}", {"services": [service]})

    def remove(self) -> None:
        self.node.call("DELETE", "/v1/apps/replica")
        eventually("the app is gone", lambda: not self.node.call("GET", "/v1/apps")["items"], seconds=300, pause=0.5)


Product = Hivemind | peers.Docker | peers.Nomad


def sweep() -> None:
    run("scripts/sweep", "--data-dir", f"{DIRECTORY}/d", "--delete-data", "--quiet")


@contextlib.contextmanager
def hivemind(*flags: str) -> Iterator[Hivemind]:
    try:
        with single_node(flags=flags) as node:
            node.import_image()
            yield Hivemind(node)
    finally:
        sweep()


def start_replicas(product: Product, count: int = REPLICAS) -> float:
    """Returns the seconds until the process of every container runs."""
    Path(GATE).mkdir(exist_ok=True)
    os.mkfifo(f"{GATE}/fifo")
    os.chmod(f"{GATE}/fifo", 0o666)
    with open(f"{GATE}/fifo", "r+b", buffering=0) as fifo:
        run("sync", "--file-system", DIRECTORY)
        began = time.monotonic()
        product.start(count, f"{GATE}:/gate", COMMAND)
        for started in range(count):
            if not select.select([fifo], [], [], 120)[0]:
                sys.exit(f"error: {type(product).__name__} started {started} of {count} containers, then none in 120 s")
            fifo.read(1)
        os.unlink(f"{GATE}/fifo")
        return time.monotonic() - began


def pss_by_program() -> Counter[str]:
    """Returns the PSS in kB of all processes but containers and the benchmark itself, by the name of their program.

    The benchmark has its own PID namespace, and so has each container. Run only one product at a time: the processes
    of two products would also share the pages of containerd and its shim.
    """
    sizes: Counter[str] = Counter()
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            is_container = os.readlink(process / "ns/pid") != os.readlink("/proc/self/ns/pid")
            if not is_container and int(process.name) not in (1, os.getpid()):
                for size in re.findall(r"^Pss: +(\d+)", (process / "smaps_rollup").read_text(), re.MULTILINE):
                    sizes[(process / "exe").readlink().name] += int(size)
    return sizes


def megabytes(kibibytes: int) -> list[float]:
    return [kibibytes * 1024 / 1e6]


def read_pss() -> tuple[list[float], Counter[str]]:
    """Reads once a second. Returns the totals in MB, and the reading with the median total."""
    readings = []
    for _ in range(READINGS):
        readings.append(pss_by_program())
        time.sleep(1)
    readings.sort(key=Counter.total)
    return [megabytes(reading.total())[0] for reading in readings], readings[READINGS // 2]


def seconds_of(command: list[str]) -> float:
    began = time.monotonic()
    run(*command)
    return time.monotonic() - began


def compare_command(what: str, ours: list[str], theirs: list[str], aim: str) -> None:
    seconds = in_turns({"ours": partial(seconds_of, ours), "theirs": partial(seconds_of, theirs)})
    ours_ms, theirs_ms = ([value * 1000 for value in seconds[side]] for side in ("ours", "theirs"))
    row(what, "ms", ours_ms, ("Docker", theirs_ms), aim=aim)


def measure_aims() -> None:
    with hivemind() as ours:
        start_replicas(ours)
        ours.node.running("replica", REPLICAS)
        our_totals, our_pss = read_pss()
    with hivemind() as ours:
        start_replicas(Hivemind(ours.node, REPLICAS // 2))
        totals_of_apps, _ = read_pss()
    with peers.docker() as docker:
        start_replicas(docker)
        their_totals, their_pss = read_pss()
        row(f"all processes with {REPLICAS} containers, PSS", "MB", our_totals, ("Docker", their_totals), aim="≤ 0.5 x")
        row("the same as apps of two replicas, PSS", "MB", totals_of_apps, ("Docker", their_totals), aim="≤ 0.5 x")
        for name, _ in (our_pss + their_pss).most_common():
            peer = ("Docker", megabytes(their_pss[name])) if their_pss[name] else None
            row(f"of that `{name}`", "MB", megabytes(our_pss[name]), peer)
        with hivemind() as ours:
            start_replicas(ours)
            ours.node.running("replica", REPLICAS)
            client, socket = f"{os.environ['BINARIES']}/hivemind", ["--socket", ours.node.socket]
            compare_command(f"`ps` of {REPLICAS} containers", [client, "ps", *socket], docker.command("ps"), "≤ 0.5 x")
            ours_exec = [client, "exec", *socket, "replica.1", "--", "true"]
            compare_command("`exec` of `true`", ours_exec, docker.command("exec", "replica-1", "true"), "≤ 0.5 x")


def busy_seconds() -> float:
    """Of the whole machine, because each check starts processes that end before they can be read."""
    ticks = [int(word) for word in Path("/proc/stat").read_text().split()[1:8]]
    return (sum(ticks) - ticks[3] - ticks[4]) / os.sysconf("SC_CLK_TCK")


def cost_of_checks() -> list[float]:
    """Milliseconds of CPU time for each check. Each appends a byte to a file."""
    costs, file = [], Path(GATE, "checks")
    eventually("the first check", file.exists)
    time.sleep(3)
    for _ in range(3):
        seconds, checks = busy_seconds(), file.stat().st_size
        time.sleep(4)
        costs.append(1000 * (busy_seconds() - seconds) / (file.stat().st_size - checks))
    file.unlink()
    return costs


def measure_checks() -> None:
    Path(GATE).mkdir(exist_ok=True)
    check = "echo >>/gate/checks"
    flags = ["--volume", f"{GATE}:/gate", "--health-cmd", check, "--health-interval", "1s"]
    with hivemind("--min-healthy", "0s") as ours:
        ours.node.run("deploy", "checked", "--image", IMAGE, "--replicas", "10", *flags)
        our_costs = cost_of_checks()
    with peers.docker() as docker:
        for _ in range(10):
            run(*docker.command("run", "-d", "--pull=never", *flags, IMAGE))
        their_costs = cost_of_checks()
        docker.remove()
    row("CPU time of a command health check", "ms", our_costs, ("Docker", their_costs), aim="≤ 0.5 x")


def measure_start() -> None:
    def turn(product: Product, counts: list[int]) -> float:
        seconds = start_replicas(product, counts.pop(0))
        product.remove()
        return seconds

    with hivemind() as ours, peers.docker() as docker, peers.nomad(docker) as nomad:
        products: dict[str, Product] = {"ours": ours, "docker run -d, four at once": docker, "Nomad": nomad}
        # A few replicas are enough for the first round, which only warms up.
        seconds = in_turns({name: partial(turn, p, [2] + [REPLICAS] * STARTS) for name, p in products.items()}, STARTS)
    for peer in list(products)[1:]:
        row(f"{REPLICAS} replicas: create -> all processes run", "s", seconds["ours"], (peer, seconds[peer]))


def measure_deploy() -> None:
    """Times both commands until they return. Only `deploy` waits until the containers have served for 1.5 s."""

    def deploy(ours: Hivemind, counts: list[int]) -> float:
        count = counts.pop(0)
        run("sync", "--file-system", DIRECTORY)
        seconds = float(ours.node.run("deploy", "replica", "--image", IMAGE, "--replicas", str(count)))
        ours.node.running("replica", count)
        ours.remove()
        return seconds

    def run_detached(docker: peers.Docker, counts: list[int]) -> float:
        run("sync", "--file-system", DIRECTORY)
        began = time.monotonic()
        docker.start(counts.pop(0), None, [])
        seconds = time.monotonic() - began
        docker.remove()
        return seconds

    # A few replicas are enough for the first round, which only warms up.
    counts = [2] + [REPLICAS] * STARTS
    # By default the command also watches the release for 10 s, however fast it started.
    with peers.docker() as docker, hivemind("--min-healthy", "0s") as ours:
        ways = {"ours": partial(deploy, ours, counts[:]), "theirs": partial(run_detached, docker, counts[:])}
        seconds = in_turns(ways, STARTS)
    peer = ("Docker, four in parallel", seconds["theirs"])
    row(f"`deploy` of {REPLICAS} replicas, until the command returns", "s", seconds["ours"], peer, aim="≤ 0.35 x")


PARTS: dict[str, tuple[Callable[[], None], list[str]]] = {
    "aims": (measure_aims, ["dockerd"]),
    "checks": (measure_checks, ["dockerd"]),
    "deploy": (measure_deploy, ["dockerd"]),
    "nomad": (measure_start, ["dockerd", "nomad"]),
}


def main() -> None:
    begin_table()
    for word in sys.argv[1:] or PARTS:
        measure, programs = PARTS[word]
        if not (missing := [name for name in programs if not shutil.which(name)]):
            measure()
            continue
        problem = f"`{word}` needs {' and '.join(missing)} in PATH\nhint: `scripts/setup bench` installs Docker"
        if sys.argv[1:]:
            sys.exit(f"error: {problem}")
        print(f"bench: skipped: {problem}", file=sys.stderr)


if __name__ == "__main__":
    main()
