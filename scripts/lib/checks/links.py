# SPDX-License-Identifier: Apache-2.0
"""Checks that relative links in Markdown files point to existing files and headings."""

import os
import re
from collections.abc import Iterator

from .tree import Tree, Violation


def slug(heading: str) -> str:
    """The anchor that GitHub gives a heading."""
    text = re.sub(r"[`*]|\[([^]]*)\]\([^)]*\)", lambda match: match.group(1) or "", heading).strip().lower()
    return re.sub(r"[^\w\- ]", "", text).replace(" ", "-")


def without_code(text: str) -> Iterator[str]:
    inside = False
    for line in text.split("\n"):
        if line.startswith("```"):
            inside = not inside
            line = ""
        yield "" if inside else re.sub(r"`[^`]*`", "", line)


def anchors(text: str) -> set[str]:
    return {slug(heading) for heading in re.findall(r"^#{1,6} (.*)", text, re.MULTILINE)}


def check(tree: Tree) -> Iterator[Violation]:
    for name in (path for path in tree.paths if path.endswith(".md")):
        for number, line in enumerate(without_code(tree.text(name)), 1):
            for target in re.findall(r"\]\(([^)\s]+)\)", line):
                if re.match(r"[a-z]+:", target):
                    continue
                relative, _, anchor = target.partition("#")
                path = os.path.normpath(os.path.join(os.path.dirname(name), relative)) if relative else name
                if not (tree.root / path).exists():
                    yield Violation(name, number, f"{target} does not exist")
                elif anchor and path.endswith(".md") and anchor not in anchors(tree.text(path)):
                    yield Violation(name, number, f"no heading for #{anchor} in {path}")
