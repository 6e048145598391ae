# SPDX-License-Identifier: Apache-2.0
"""Only the folders for migrations know the releases before the previous one."""

import re
from collections.abc import Iterator

from .tree import CheckError, Tree, Violation, is_generated

LEVELS = "Sources/Model/Cluster/FeatureLevel.swift"
FIRST_LEVEL = 4
MIGRATION = re.compile(r"/Migration/|/migration(/|\.py$)")
LEVEL = re.compile(r"(?:\b[Ll]|(?<=[a-z])L)evels? ?(\d+)\b")
# An address, a path and a pinned package are no release of ours.
VERSION = re.compile(r"(?<![\w./=-])(\d+)\.(\d+)\.0(?!\.?\w|/)")


def previous_release(text: str) -> tuple[int, tuple[int, int]]:
    """Its feature level, and its major and minor version."""
    level = re.search(r"case previous = (\d+)", text)
    version = re.search(r'case \.previous: "(\d+)\.(\d+)\.', text)
    if not (level and version):
        raise CheckError(f"cannot find the previous release in {LEVELS}\nhint: update {__file__}")
    return int(level[1]), (int(version[1]), int(version[2]))


def check(tree: Tree) -> Iterator[Violation]:
    level, version = previous_release(tree.text(LEVELS))
    for path in tree.paths:
        is_source = path.startswith("Sources/") and path.endswith((".swift", ".py", ".js", ".c", ".h", ".html"))
        if not is_source or path == LEVELS or is_generated(path) or MIGRATION.search(path):
            continue
        text = tree.text(path)
        found = [match for match in LEVEL.finditer(text) if FIRST_LEVEL <= int(match[1]) < level]
        found += [match for match in VERSION.finditer(text) if (0, 0) < (int(match[1]), int(match[2])) < version]
        for match in found:
            line = text.count("\n", 0, match.start()) + 1
            yield Violation(path, line, f"`{match[0]}` is before the previous release; only a `Migration` may name it")
