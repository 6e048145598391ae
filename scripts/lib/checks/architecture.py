# SPDX-License-Identifier: Apache-2.0
"""Compares the table of modules in modules.md with Package.swift."""

import re
from collections.abc import Iterator

from .manifest import Manifest, Module
from .tree import Violation

DOCUMENT = "docs/reference/modules.md"
HEADING = "## Modules"
# | `Module` | `folder` | job | must not know | `Dependency`, `Dependency` |
ROW = re.compile(r"\| `(?P<name>\w+)` \|(?P<folder>[^|]*)\|(?P<prose>.*)\|(?P<dependencies>[^|]*)\|")


def rows(text: str) -> Iterator[tuple[int, re.Match[str]]]:
    inside = False
    for number, line in enumerate(text.split("\n"), 1):
        if line.startswith("## "):
            inside = line == HEADING
        elif inside and (row := ROW.fullmatch(line)):
            yield number, row


def dependency_list(module: Module) -> str:
    return ", ".join(f"`{name}`" for name in sorted(module.dependencies)) or "none"


def check(text: str, manifest: Manifest) -> Iterator[Violation]:
    missing = {module.name: module for module in manifest.shipped}
    for number, row in rows(text):
        module = missing.pop(row["name"], None)
        if module is None:
            yield Violation(DOCUMENT, number, f"{row['name']} is listed twice or is not a module below Sources")
            continue
        if row["folder"].strip(" `") != module.folder:
            yield Violation(DOCUMENT, number, f"{module.name} is in {module.folder}; run `make docs`")
        if set(re.findall(r"\w+", row["dependencies"])) != set(module.dependencies or ["none"]):
            yield Violation(DOCUMENT, number, f"{module.name} depends on {dependency_list(module)}; run `make docs`")
    for name in missing:
        yield Violation(DOCUMENT, 1, f"the section `{HEADING}` has no row for {name}; add one that states its job")


def refreshed(text: str, manifest: Manifest) -> str:
    """Rewrites the folder and the dependencies of each row, and keeps its prose."""
    lines = text.split("\n")
    for number, row in rows(text):
        if module := manifest.modules.get(row["name"]):
            lines[number - 1] = f"| `{module.name}` | `{module.folder}` |{row['prose']}| {dependency_list(module)} |"
    return "\n".join(lines)
