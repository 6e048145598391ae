# SPDX-License-Identifier: Apache-2.0
"""Keeps loops that poll for leadership out of the daemon. Work of the leader is a `Controller`."""

import re
from collections.abc import Iterator, Mapping

from .swift_source import SwiftSource
from .tree import Violation

DAEMON = "Sources/Daemon/"
# These modules implement leadership, get it as an event, or only answer requests.
OWNERS = tuple(f"{DAEMON}Core/{name}/" for name in ("Replication", "Orchestrator", "Backend"))
# The files that may test for leadership, by their path below Sources/Daemon.
EXCEPTIONS = {
    "Apps/Management/Why/Diagnoses.swift": "only the leader knows why its last placements failed",
    "Cluster/Nodes/Nodes.swift": "a leader hands its leadership over before it is removed",
    "Core/Membership/AddressKeeper.swift": "it runs on every node, and the leader also calls observers",
    "Core/Membership/LeaderDuties.swift": "the failure detector and the Raft membership keep their own timer",
    "Data/Databases/Operator/Keepers.swift": "heartbeats renew the lease of a database, and no queue may delay them",
    "Monitoring/Telemetry/NodeGauges.swift": "it only reports the leadership as a metric",
    "Node/Upgrade/UpgradeAgent.swift": "a leader hands its leadership over before it restarts",
    "Wiring/CoreService.swift": "a leader that stops hands its leadership over",
}
LEADERSHIP = re.compile(r"\b(consensus|status)\s*\.(isReady|isLeader)\b")


def polling(files: list[SwiftSource], exceptions: Mapping[str, str] = EXCEPTIONS) -> Iterator[Violation]:
    unused = set(exceptions)
    for file in files:
        if not file.path.startswith(DAEMON) or file.path.startswith(OWNERS):
            continue
        name = file.path.removeprefix(DAEMON)
        for match in LEADERSHIP.finditer(file.code):
            unused.discard(name)
            if name not in exceptions:
                line = file.code.count("\n", 0, match.start()) + 1
                yield Violation(file.path, line, "do not test for leadership; implement `Controller` (ADR 34)")
    for name in sorted(unused):
        yield Violation(DAEMON + name, 1, "tests for leadership no more; remove its exception from leadership.py")
