# SPDX-License-Identifier: Apache-2.0
"""Every acknowledged row survives kills, partitions and power cuts. ROUNDS and SEED set the faults."""

import os
import random
import sys
import time

from databases import DatabaseCluster, Writer
from nodes import NodeTest, eventually


class Rounds(NodeTest):
    def survive(self, version, rounds):
        nodes = self.keep(DatabaseCluster(disks=True, is_current=True, version=version))
        nodes.create("--replicas", "3")
        seed = int(os.environ.get("SEED", random.randrange(10**6)))
        chance = random.Random(seed)
        faults = {
            "power cut": nodes.cut_power,
            "partition": nodes.isolate,
            "PostgreSQL killed": lambda node: nodes.signal(node, "postgres -D"),
            "container killed": lambda node: nodes.signal(node, None),
            "Patroni killed": lambda node: nodes.signal(node, "agent"),
        }
        self.addCleanup(lambda: print(nodes.witness.cli("logs", "db", "--tail", "30", code=None).stdout))
        with Writer(nodes) as writer:
            for number in range(int(os.environ.get("ROUNDS", rounds))):
                name = list(faults)[number % len(faults)]
                # Each fault hits the primary first, so that a short run has every kind of failover.
                role = chance.choice(["sync", "replica"]) if number // len(faults) % 2 else "primary"
                node, start = nodes.roles()[role], time.monotonic()
                faults[name](node)
                time.sleep(2 + chance.random())
                writer.progress()
                nodes.bring_back(node)
                nodes.wait_healthy()
                nodes.wait()
                writer.progress()
                writer.verify()
                times = f"writes paused {writer.longest_pause(start):.1f} s of {time.monotonic() - start:.0f} s"
                print(f"SEED={seed} round {number + 1}, {role}, {name}: {times}", file=sys.stderr)
        for replica in "123":
            count = f"SELECT count(*) FROM {writer.table}"
            eventually(lambda: nodes.sql(count, "--replica", replica) == nodes.sql(count), "equal copies")  # noqa: B023

    def test_rounds_on_the_oldest_postgresql(self):
        self.survive(13, rounds=5)

    def test_rounds_on_the_newest_postgresql(self):
        self.survive(18, rounds=10)
