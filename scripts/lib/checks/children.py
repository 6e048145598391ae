# SPDX-License-Identifier: Apache-2.0
"""Keeps the daemon from processing a caller's input without the limits of the runner."""

import re
from collections.abc import Iterator

from .swift_source import SwiftSource
from .tree import Violation

DAEMON = "Sources/Daemon/"
RUNNER = "Core/Support/Runner/"
# The files and folders that are exempt, by their path below Sources/Daemon.
EXCEPTIONS = {
    "Apps/Builds/BuildDirectory.swift": "only an administrator chooses a builder of the node, or imports through Docker",
    "Apps/Builds/Node/BuilderImage.swift": "it assembles an image from the node's own packages",
    "Apps/Projects/ScratchDirectories.swift": "`rm` deletes what a run has left",
    "Data/Databases/Operator/ToolsImage.swift": "it assembles an image from the node's own packages",
    "Data/Standby/Controller/Fencing/Watchdog.swift": "the watchdog must outlive the daemon",
    "Data/Volumes/Restic/ResticProcess.swift": "a backup streams for hours, and must release its lock when it is stopped",
    "Node/Images/BuildCaches.swift": "`du` reads no content, needs root, and must work on a full disk",
    "Node/Upgrade/": "only an administrator starts an upgrade",
    "Server/Docker/Writing/Storage/ClassicBuild.swift": "it unpacks only the context of an administrator",
    "Wiring/StandInStart.swift": "the DNS server must outlive the daemon",
}
RULES = (
    (re.compile(r"\b(ProgramStart(\.command)?|posix_spawnp?|popen)\("), "start a child process with `Runner` (ADR 40)"),
    (re.compile(r"\bimport Yams\b"), "parse YAML in a `ChildFunction`, as `FileChecks` does (ADR 40)"),
    (re.compile(r"\b(TarReader\.(read|survey)|TreeCopy\.copy|hm_unpack)\("), "use an `ArchiveJob` (ADR 40)"),
)


def outside_runner(files: list[SwiftSource]) -> Iterator[Violation]:
    for file in files:
        if not file.path.startswith(DAEMON) or file.path.removeprefix(DAEMON).startswith((RUNNER, *EXCEPTIONS)):
            continue
        for pattern, advice in RULES:
            for match in pattern.finditer(file.code):
                yield Violation(file.path, file.code.count("\n", 0, match.start()) + 1, advice)
