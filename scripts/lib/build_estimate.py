# SPDX-License-Identifier: Apache-2.0
"""Estimates how long the first build takes: from the number of CPUs, and then from the progress on this machine."""

import json
import os
from pathlib import Path

# For a Xeon at 2.6 GHz, scaled from a build on two cores of an EPYC.
CPU_MINUTES = {"programs": 58, "tests": 78}
# An EPYC and a Xeon at 2.0 GHz take this many times as long.
FAST_CPU, SLOW_CPU = 0.6, 1.5
# With more CPUs, the longest chain of modules decides.
CPUS_MAX = 4
# The relative time for a byte of Swift. Dependencies are optimised too, but have far more comments.
COST_PLAIN, COST_OPTIMISED, COST_DEPENDENCY = 1.0, 3.5, 1.5
# From this share of the work on, only the measured speed counts.
TRUSTED_SHARE = 0.3


def minutes_left(expected: float, elapsed: float, share: float) -> float:
    """Moves from the expected total to the one that the speed so far implies, as the finished share grows."""
    total = expected * max(0, 1 - share / TRUSTED_SHARE) + elapsed / max(share, TRUSTED_SHARE)
    return total * (1 - share)


class BuildEstimate:
    def __init__(self, checkout: Path, products: Path, kind: str) -> None:
        self._sources = checkout / "Sources"
        self._products = products
        self._has_tests = kind == "tests"
        # The cost of each module, by an object file that appears when it is compiled.
        self._costs: dict[str, float] = {}
        self.minutes = CPU_MINUTES[kind] / min(len(os.sched_getaffinity(0)), CPUS_MAX)

    def minutes_left(self, elapsed_minutes: float) -> float | None:
        try:
            self._costs = self._costs or self._read_costs()
        except (OSError, ValueError, LookupError):
            # SwiftPM has not planned the build yet, or describes it in another format.
            return None
        if not (total := sum(self._costs.values())):
            return None
        done = sum(cost for path, cost in self._costs.items() if os.path.exists(path))
        return minutes_left(self.minutes, elapsed_minutes, done / total)

    def _read_costs(self) -> dict[str, float]:
        # SwiftPM creates the link to the target's folder only after it has built the first product.
        [file] = self._products.parent.glob(f"*-linux-*/{self._products.name}/description.json")
        description = json.loads(file.read_text())
        commands = {command["moduleName"]: command for command in description["swiftCommands"].values()}
        own = {
            name
            for name, command in commands.items()
            if "/checkouts/" not in command["sources"][0]
            and (self._has_tests or Path(command["sources"][0]).is_relative_to(self._sources))
        }
        used = {name for module in own for name in description["targetDependencyMap"].get(module, [])}
        costs = {}
        for name in (own | used) & commands.keys():
            command = commands[name]
            is_plain = [flag for flag in command["otherArguments"] if flag.startswith("-O")][-1:] == ["-Onone"]
            cost = COST_DEPENDENCY if name not in own else COST_PLAIN if is_plain else COST_OPTIMISED
            size = sum(os.path.getsize(path) for path in command["sources"] if os.path.exists(path))
            costs[command["objects"][0]] = cost * size
        return costs
