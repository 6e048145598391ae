# SPDX-License-Identifier: Apache-2.0
"""The recorded cost of each Python test class and Swift part. With --all, it decides which of them starts next."""

import math
import os
import re
import time
from dataclasses import dataclass
from pathlib import Path

from .parts import Load, Part, SwiftPart, part_name
from .results import Result

FILE = "scripts/lib/testing/costs.txt"
HEADER = """# Written by `scripts/test --all --record`.
# Elapsed seconds, CPU seconds, peak memory in MiB, and the Python test class or Swift part.
"""
MEMORY_SHARE = 0.75
# Tests that mostly wait still compute in bursts, which must not add up to a missed deadline.
JOBS_PER_CPU = 4
# The idle time of the CPUs decides how many jobs run, because the records come from another machine.
# A shorter period would take each pause of a long job for free capacity.
PERIOD_SECONDS = 12
IDLE_SHARE, SATURATED_SHARE = 0.12, 0.03


@dataclass(frozen=True)
class Cost:
    seconds: float
    cpu_seconds: float
    megabytes: float


@dataclass(frozen=True)
class Machine:
    cpus: int
    megabytes: int


def this_machine() -> Machine:
    (kilobytes,) = re.findall(r"MemAvailable: +(\d+)", Path("/proc/meminfo").read_text(encoding="ascii"))
    return Machine(len(os.sched_getaffinity(0)), int(kilobytes) >> 10)


def adjusted_lanes(machine: Machine, running: int, idle_share: float) -> int:
    """How many jobs may run in the next period. On saturated CPUs, the next job that ends is not replaced."""
    step = 1 if idle_share > IDLE_SHARE else -1 if idle_share < SATURATED_SHARE else 0
    return min(max(running + step, machine.cpus), JOBS_PER_CPU * machine.cpus)


class Lanes:
    """Measures the idle time of the CPUs, and adjusts the number of jobs once in each period."""

    def __init__(self, machine: Machine) -> None:
        self.machine: Machine = machine
        self.count: int = machine.cpus + 1
        self.read_at: float = time.monotonic()
        self.ticks: int = self.idle_ticks()

    @staticmethod
    def idle_ticks() -> int:
        own = {f"cpu{number}" for number in os.sched_getaffinity(0)}
        rows = [line.split() for line in Path("/proc/stat").read_text(encoding="ascii").splitlines()]
        return sum(int(row[4]) for row in rows if row[0] in own)

    def current(self, running: int) -> int:
        seconds = time.monotonic() - self.read_at
        # A job that has just ended is replaced first, so that it does not count as a closed lane.
        if seconds >= PERIOD_SECONDS and running >= self.count:
            before, self.ticks, self.read_at = self.ticks, self.idle_ticks(), time.monotonic()
            idle_seconds = (self.ticks - before) / os.sysconf("SC_CLK_TCK")
            self.count = adjusted_lanes(self.machine, running, idle_seconds / seconds / self.machine.cpus)
        return self.count


def parse(text: str) -> dict[str, Cost]:
    rows = [line.split() for line in text.splitlines() if line and not line.startswith("#")]
    return {name: Cost(*map(float, numbers)) for *numbers, name in rows}


def render(costs: dict[str, Cost]) -> str:
    rows = ((cost.seconds, cost.cpu_seconds, cost.megabytes, name) for name, cost in sorted(costs.items()))
    return HEADER + "".join("{:.0f} {:.0f} {:.0f} {}\n".format(*row) for row in rows)


def updated(costs: dict[str, Cost], results: list[Result], jobs: set[str], other_parts: set[str]) -> dict[str, Cost]:
    """Takes the costs of the jobs that passed, and drops those that are neither in `jobs` nor in `other_parts`."""
    kept = {name: cost for name, cost in costs.items() if name in jobs or part_name(name) in other_parts}
    passed = [each for each in results if each.passed and not each.failures]
    return kept | {each.name: Cost(math.ceil(each.seconds), each.cpu_seconds, each.megabytes) for each in passed}


def cost_of(job: Part, costs: dict[str, Cost]) -> Cost:
    """A job without a record counts as long and heavy."""
    seconds = 1200 if isinstance(job, SwiftPart) else 600
    return costs.get(job.name, Cost(seconds, seconds, 2048))


def class_limit_seconds(cost: Cost | None) -> float:
    """The limit only ends a class that hangs. It allows for a slow, busy machine, and for tools that are not cached."""
    return 1200 + 4 * cost.seconds if cost else 3600


def next_job(
    costs: dict[str, Cost], machine: Machine, pending: list[Part], running: list[Part], lanes: int
) -> Part | None:
    """The longest job that fits beside the running ones. Those that need an idle machine run last."""
    if len(running) >= lanes or any(job.load is Load.ALONE for job in running):
        return None
    order = sorted(pending, key=lambda job: (job.load is Load.ALONE, -cost_of(job, costs).seconds))
    if not running:
        return next(iter(order), None)
    free = MEMORY_SHARE * machine.megabytes - sum(cost_of(job, costs).megabytes for job in running)
    held = {lock for job in running for lock in job.locks}
    fitting = (job for job in order if cost_of(job, costs).megabytes <= free and held.isdisjoint(job.locks))
    return next((job for job in fitting if job.load is not Load.ALONE), None)
