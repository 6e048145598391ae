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
# Another job starts while the running ones use at most this share of the CPUs. The new job fills the rest.
CPU_SHARE = 0.75
MEMORY_SHARE = 0.75
# Tests that mostly wait still compute in bursts, which must not add up to a missed deadline.
JOBS_PER_CPU = 4
# One more job starts if the CPUs were idle for this share of these seconds, whatever the records say.
IDLE_SHARE = 0.15
IDLE_SECONDS = 2
# The records come from a fast machine. On a slower one, the load average shows that fewer jobs fit.
# Two always do, because the average also counts other programs.
RUNNABLE_PER_CPU = 3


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


class IdleMeter:
    """A job may wait for a long time and then compute, so its average use says little about this moment."""

    def __init__(self) -> None:
        self.read_at: float = time.monotonic()
        self.ticks: int = self.idle_ticks()

    @staticmethod
    def idle_ticks() -> int:
        own = {f"cpu{number}" for number in os.sched_getaffinity(0)}
        rows = [line.split() for line in Path("/proc/stat").read_text(encoding="ascii").splitlines()]
        return sum(int(row[4]) for row in rows if row[0] in own)

    def has_room(self, machine: Machine) -> bool:
        """True at most once in IDLE_SECONDS, so that the next measurement includes the new job."""
        seconds = time.monotonic() - self.read_at
        if seconds < IDLE_SECONDS:
            return False
        before, self.ticks, self.read_at = self.ticks, self.idle_ticks(), time.monotonic()
        return (self.ticks - before) / os.sysconf("SC_CLK_TCK") > IDLE_SHARE * seconds * machine.cpus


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
    return costs.get(job.name, Cost(seconds, seconds if job.load is Load.COMPUTES else seconds / 2, 2048))


def class_limit_seconds(cost: Cost | None) -> float:
    """The limit only ends a class that hangs. It allows for a slow, busy machine, and for tools that are not cached."""
    return 1200 + 4 * cost.seconds if cost else 3600


def next_job(
    costs: dict[str, Cost],
    machine: Machine,
    pending: list[Part],
    running: list[Part],
    is_idle: bool = False,
    runnable: float = 0,
) -> Part | None:
    """The longest job that fits beside the running ones. Those that need an idle machine run last."""
    used = [cost_of(job, costs) for job in running]
    load = sum(cost.cpu_seconds / max(cost.seconds, 1) for cost in used)
    is_busy = load > CPU_SHARE * machine.cpus or (len(running) > 1 and runnable > RUNNABLE_PER_CPU * machine.cpus)
    is_full = (is_busy and not is_idle) or len(running) >= JOBS_PER_CPU * machine.cpus
    if is_full or any(job.load is Load.ALONE for job in running):
        return None
    order = sorted(pending, key=lambda job: (job.load is Load.ALONE, -cost_of(job, costs).seconds))
    if not running:
        return next(iter(order), None)
    free = MEMORY_SHARE * machine.megabytes - sum(cost.megabytes for cost in used)
    held = {lock for job in running for lock in job.locks}
    fitting = (job for job in order if cost_of(job, costs).megabytes <= free and held.isdisjoint(job.locks))
    return next((job for job in fitting if job.load is not Load.ALONE), None)
