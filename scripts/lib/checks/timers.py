# SPDX-License-Identifier: Apache-2.0
"""Keeps services that tick for an unused feature out of the daemon. A service without work waits for a write."""

import re
from collections.abc import Iterator, Mapping

from .swift_source import SwiftSource
from .tree import Violation

DAEMON = "Sources/Daemon/"
# The services that may sleep without waiting for a write, by their path below Sources/Daemon.
EXCEPTIONS = {
    "Core/Backend/ActRecorder.swift": "every node audits requests, which are no writes",
    "Core/Control/ControllerRunner.swift": "it pauses only after a write",
    "Core/Membership/AddressKeeper.swift": "a member's address changes without a write",
    "Core/Membership/LeaderDuties.swift": "the failure detector must notice silence",
    "Core/Membership/NodeFollower.swift": "a member reports to the leader and repairs its overlay network",
    "Core/Membership/Succession.swift": "it acts when there is no leader, and thus no write",
    "Core/Replication/Peers/LoneAuthority.swift": "it exists only with --listen, and certificates expire",
    "Core/Support/MemoryTrimmer.swift": "memory grows without a write",
    "Data/Models/HubRenewer.swift": "reads fill the hub's cache without a write; it checks once an hour",
    "Monitoring/Alerts/DiskWatcher.swift": "a disk fills without a write",
    "Monitoring/Logs/LogCopying.swift": "containers print without a write, and copies expire",
    "Node/Agent/Agent.swift": "it observes the container runtime",
    "Node/Agent/DeviceWatcher.swift": "devices appear without a write",
    "Node/Agent/DiskGuard.swift": "a disk fills without a write",
    "Node/Agent/EndpointRelease.swift": "it pauses only while a task waits to stop",
    "Node/Agent/NetworkRepair.swift": "other programs change the node's network",
    "Node/Agent/Publisher.swift": "another program frees a published port without a write",
    "Node/Agent/Supervisor.swift": "programs hang and are updated without a write",
    "Node/Images/DiskCleaner.swift": "a disk fills without a write",
    "Node/Upgrade/UpgradeAgent.swift": "without an upgrade, it waits for the call that starts one",
    "Server/Docker/Writing/Sockets/DockerService.swift": "it pauses only until the sockets are restored after a start",
    "Server/HTTP/Listeners/PageListener.swift": "it pauses only while a request waits for the listener",
    "Wiring/Bootstrap.swift": "a standalone node's address changes without a write",
    "Wiring/MetricsSampler.swift": "every node records its metrics",
}
SERVICE = re.compile(r"\b(struct|class|actor|extension) \w+[^{}]*[:,]\s*((ServiceLifecycle\.)?Service|NodeLoop)\b")
TIMER = re.compile(r"\.sleep\(|\bClock\.tick\(|\bPace\b")
WAIT = re.compile(r"\.onWrite\b|\.waitForChange\(|\.waitForIndex\(")


def ticking(files: list[SwiftSource], exceptions: Mapping[str, str] = EXCEPTIONS) -> Iterator[Violation]:
    unused = set(exceptions)
    for file in files:
        if not file.path.startswith(DAEMON):
            continue
        timer = TIMER.search(file.code)
        if not timer or not SERVICE.search(file.code) or WAIT.search(file.code):
            continue
        name = file.path.removeprefix(DAEMON)
        unused.discard(name)
        if name not in exceptions:
            line = file.code.count("\n", 0, timer.start()) + 1
            yield Violation(file.path, line, "a service without work must wait for a write; use `NodeLoop`")
    for name in sorted(unused):
        yield Violation(DAEMON + name, 1, "needs no exception; remove it from timers.py")
