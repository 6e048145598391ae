# SPDX-License-Identifier: Apache-2.0
"""Keeps the listing of each folder of sources and tests short enough for one screen."""

from collections import defaultdict
from collections.abc import Iterator
from pathlib import PurePosixPath

from .tree import Tree, Violation

ENTRIES_MAX = 40
# Golden files are generated, one for each command.
EXEMPT = ("Tests/CLI/Golden/",)


def crowded(tree: Tree) -> Iterator[Violation]:
    entries: dict[str, set[str]] = defaultdict(set)
    for path in tree.paths:
        if path.startswith(("Sources/", "Tests/")) and not path.startswith(EXEMPT):
            file = PurePosixPath(path)
            for entry in [file, *file.parents]:
                entries[str(entry.parent)].add(entry.name)
    for folder, names in sorted(entries.items()):
        if len(names) > ENTRIES_MAX:
            yield Violation(folder, 1, f"{len(names)} entries are more than {ENTRIES_MAX}; group them in subfolders")
