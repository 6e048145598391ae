# SPDX-License-Identifier: Apache-2.0
"""Rules that keep every write to the cluster's state behind its guards. Decision 36 explains them."""

import re
from collections.abc import Callable, Iterator, Sequence

from .swift_source import SwiftSource
from .tidy import Forbidden
from .tree import CheckError, Violation

# The enums that rights, policies, quotas and feature levels are decided by, and the files that declare them.
DECIDING_ENUMS = {
    "Command.swift": ("Change",),
    "ChangeImpact.swift": ("Deployment", "Access", "Start", "Operation"),
}
# No switch in these folders has a `default`, whatever it switches over.
DECIDING_FOLDERS = (
    "Sources/Daemon/Core/Backend/Admission/",
    "Sources/Daemon/Core/Backend/Grants/",
    "Sources/Daemon/Server/HTTP/Access/",
    "Sources/State/Quotas/",
)
SAFE_DEFAULTS = (
    # It only words the hint of a denial.
    "private static func hint(for caller: Caller, toGet role: APIRole) -> String {",
    # `ReleasedStateTests` fails for a new command that lacks the newest level.
    "var level: FeatureLevel {",
    # Its `default` applies a new command in a savepoint, which is the safe choice.
    "var mayUndo: Bool {",
    # After a new command, nodes read all tasks of its apps again, which is always correct.
    "var writesSingleTasks: Bool {",
    # A user's request with a new command also writes an audit record, which starts the backup.
    "static func matters(_ change: Change) -> Bool {",
)
REQUEST_CODE = (
    "Sources/Daemon/Cluster/",
    "Sources/Daemon/Apps/Management/",
    "Sources/Daemon/Core/Backend/",
    "Sources/Daemon/Data/Models/Requests/",
    "Sources/Daemon/Data/Volumes/Requests/",
    "Sources/Daemon/Monitoring/Alerts/NotifyTargets.swift",
    "Sources/Daemon/Monitoring/Telemetry/",
    "Sources/Daemon/Server/",
)
# Code that serves requests may propose, or act as a duty, only here. `NodeBackend` runs the guards. The others write
# data that no caller chooses, or clean up.
DUTIES_IN_REQUESTS = (
    "ActRecorder.swift",
    "AdmissionCheck.swift",
    "HubRefresh.swift",
    "NodeBackend.swift",
    "RecordUpdates.swift",
    "SessionKeeper.swift",
    "VolumeBackups.swift",
    "VolumeClones.swift",
    "VolumePauses.swift",
    "WeightsProposal.swift",
)


def name_of(path: str) -> str:
    return path.rsplit("/", 1)[-1]


def daemon_except(*exempt: str) -> Callable[[str], bool]:
    return lambda path: path.startswith("Sources/Daemon/") and not any(part in path for part in exempt)


def serves_requests(path: str) -> bool:
    is_handler = path.startswith(REQUEST_CODE) or (path.startswith("Sources/Daemon/") and path.endswith("Routes.swift"))
    return is_handler and name_of(path) not in DUTIES_IN_REQUESTS


FORBIDDEN = [
    Forbidden(
        daemon_except("/NodeBackend.swift", "/CoreWrites.swift"),
        r"(\bpropose\(|^\s*)guarded:",
        "only `NodeBackend.write` runs the guards: call it instead of `propose(guarded:)`",
    ),
    Forbidden(
        daemon_except("/Core/Replication/", "/Core/Orchestrator/"),
        r"\bProposal\(",
        "a raw proposal has no authority and no guards: call `NodeBackend.write` or `CoreOwner.propose`",
    ),
    Forbidden(
        serves_requests,
        r"\.duty\(|\bvar duty\b|\.leader\(term:|\bcore\.propose\(",
        "code that serves a request writes for its caller: call `NodeBackend.write`",
    ),
]


def enum_cases(code: str, name: str) -> set[str]:
    found = re.search(rf"^( *)(?:\w+ )*enum {name}\b.*?\n\1\}}", code, re.MULTILINE | re.DOTALL)
    return set(re.findall(rf"^{found[1]}    case (\w+)", found[0], re.MULTILINE)) if found else set()


def deciding_cases(files: Sequence[SwiftSource]) -> dict[str, set[str]]:
    """The names of the cases of each enum in `DECIDING_ENUMS`."""
    declaring = {name_of(file.path): file.code for file in files if file.path.startswith("Sources/State/")}
    cases = {
        name: enum_cases(declaring.get(path, ""), name) for path, names in DECIDING_ENUMS.items() for name in names
    }
    if missing := [name for name, found in cases.items() if not found]:
        raise CheckError(f"cannot find enum {missing[0]} in Sources/State\nhint: update DECIDING_ENUMS in {__file__}")
    return cases


def open_switches(file: SwiftSource, enums: dict[str, set[str]]) -> Iterator[Violation]:
    """Switches with a `default` that are in `DECIDING_FOLDERS`, or whose cases all belong to one of the enums."""
    lines = file.code.split("\n")
    for start, line in enumerate(lines):
        if not re.search(r"\bswitch\b.*\{\s*$", line) or any(text in lines[start - 1] for text in SAFE_DEFAULTS):
            continue
        # `swift format` indents the cases of a switch like its closing brace.
        indent = line[: len(line) - len(line.lstrip())]
        named: set[str] = set()
        for number, text in enumerate(lines[start + 1 :], start + 2):
            if text.startswith(indent + "}"):
                break
            if case := re.match(rf"{indent}case (?:let )?\.(\w+)", text):
                named.add(case[1])
            elif re.match(rf"{indent}(default|@unknown default|case _)\s*:", text):
                if matching := [name for name, cases in enums.items() if named and named <= cases]:
                    yield Violation(file.path, number, f"name every case of `{matching[0]}` instead of `default`")
                elif file.path.startswith(DECIDING_FOLDERS):
                    yield Violation(file.path, number, "this code guards requests: name every case, not `default`")


def check(files: Sequence[SwiftSource]) -> Iterator[Violation]:
    enums = deciding_cases(files)
    for file in files:
        if not file.path.startswith(("Sources/Daemon/", "Sources/State/")):
            continue
        yield from open_switches(file, enums)
        for rule in FORBIDDEN:
            yield from rule.check(file)
