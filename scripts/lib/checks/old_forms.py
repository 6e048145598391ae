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
