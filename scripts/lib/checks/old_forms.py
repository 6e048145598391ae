# SPDX-License-Identifier: Apache-2.0
"""Keeps a second mechanism for a job out of the source, where a shared one exists."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from .swift_source import SwiftSource
from .tree import Violation


@dataclass(frozen=True)
class OldForm:
    pattern: str
    """Matches the code of a file, which has no comments and no string contents."""
    advice: str
    example: str
    """Code that the pattern must match. A test checks that."""
    folder: str = "Sources/"
    exceptions: Mapping[str, str] = field(default_factory=dict)
    """Files that may match, by their path below `folder`, each with its reason."""


FORMS: list[OldForm] = [
    # The backend.
    OldForm(
        r"\bextension NodeBackend\b",
        "`NodeBackend` has only the write path and the reads; give the feature a type that holds the backend",
        "extension NodeBackend {}",
        "Sources/Daemon/",
        {
            "Core/Backend/Admission/AdmissionCheck.swift": "every write passes the admission policies",
            "Core/Backend/Admission/AdmissionScans.swift": "the policies judge the scans of images",
            "Core/Backend/Admission/WorkloadGuard.swift": "every write passes the caller's permissions",
            "Core/Backend/DryWrites.swift": "any write can be a dry run",
            "Core/Backend/Grants/GrantWrites.swift": "a write stores the grants of its work",
            "Core/Backend/Grants/Grants.swift": "stored work writes with its grant",
            "Core/Backend/RecordUpdates.swift": "it repeats a conditional write",
            "Core/Backend/ServerConformances.swift": "the HTTP server authenticates and audits through the backend",
            "Core/Backend/ServiceOperator.swift": "an operator can reject a write",
            "Core/Backend/SharedWrites/SharedWriteGuard.swift": "every write passes the guard against shared writes",
        },
    ),
    #
    # Routes.
    #
    # Verbs.
    #
    # Loops and queues.
    #
    # Files, formats and other programs.
]


def check(files: list[SwiftSource], forms: Sequence[OldForm] = FORMS) -> Iterator[Violation]:
    for form in forms:
        pattern = re.compile(form.pattern)
        unused = set(form.exceptions)
        for file in files:
            match = file.path.startswith(form.folder) and pattern.search(file.code)
            if not match:
                continue
            name = file.path.removeprefix(form.folder)
            unused.discard(name)
            if name not in form.exceptions:
                yield Violation(file.path, file.code.count("\n", 0, match.start()) + 1, form.advice)
        for name in sorted(unused):
            yield Violation(form.folder + name, 1, "needs no exception; remove it from old_forms.py")
