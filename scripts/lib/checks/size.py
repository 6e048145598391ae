# SPDX-License-Identifier: Apache-2.0
"""Measures the hand-written source, and compares it with its budget."""

from collections.abc import Iterator

from .tree import CheckError, Tree, Violation, is_generated

BUDGET_FILE = "scripts/source-budget.txt"


def text_size(text: bytes) -> int:
    """Indentation and empty lines do not count, so that fuller lines gain nothing."""
    lines = (line.strip() for line in text.split(b"\n"))
    return sum(len(line) + 1 for line in lines if line)


def source_size(tree: Tree) -> int:
    paths = [path for path in tree.paths if path.startswith("Sources/") and not is_generated(path)]
    return sum(text_size((tree.root / path).read_bytes()) for path in paths)


def budget(tree: Tree) -> int:
    lines = [line for line in tree.text(BUDGET_FILE).splitlines() if line and not line.startswith("#")]
    if len(lines) != 1 or not lines[0].isdecimal():
        raise CheckError(f"{BUDGET_FILE} must contain one number of bytes")
    return int(lines[0])


def check(tree: Tree) -> Iterator[Violation]:
    size, limit = source_size(tree), budget(tree)
    print(f"source: {size:,} of {limit:,} bytes")
    if size > limit:
        advice = "delete or share code, or raise the limit and give the reason in the commit message"
        yield Violation(BUDGET_FILE, 1, f"the source is {size - limit:,} bytes over its budget; {advice}")
