# SPDX-License-Identifier: Apache-2.0
"""Measures the hand-written source and manual, and compares them with their budgets."""

import re
from collections.abc import Iterator

from .tree import CheckError, Tree, Violation, is_generated

BUDGET_FILE = "scripts/source-budget.txt"
MANUAL_WORDS_MAX = 55_000
# Pages that the code generates, and pages for developers.
NOT_THE_MANUAL = re.compile(
    r"docs/(decisions/|reference/cli/|hops/commands|explanation/(architecture|testing|releasing)"
    r"|reference/(api-fields|api-routes|compose-keys|errors|findings|metrics|state|modules|checks|bundled-programs))"
)


def text_size(text: bytes) -> int:
    """Indentation and empty lines do not count, so that fuller lines gain nothing."""
    lines = (line.strip() for line in text.split(b"\n"))
    return sum(len(line) + 1 for line in lines if line)


def source_size(tree: Tree) -> int:
    paths = [path for path in tree.paths if path.startswith("Sources/") and not is_generated(path)]
    return sum(text_size((tree.root / path).read_bytes()) for path in paths)


def manual_words(tree: Tree) -> int:
    """As `wc -w` counts them, with commands and their output."""
    pages = [path for path in tree.paths if re.fullmatch(r"docs/.*\.md", path) and not NOT_THE_MANUAL.match(path)]
    return sum(len(tree.text(path).split()) for path in pages)


def budget(tree: Tree) -> int:
    lines = [line for line in tree.text(BUDGET_FILE).splitlines() if line and not line.startswith("#")]
    if len(lines) != 1 or not lines[0].isdecimal():
        raise CheckError(f"{BUDGET_FILE} must contain one number of bytes")
    return int(lines[0])


def check(tree: Tree) -> Iterator[Violation]:
    size, limit = source_size(tree), budget(tree)
    print(f"source: {size:,} of {limit:,} bytes")
    words = manual_words(tree)
    print(f"manual: {words:,} of {MANUAL_WORDS_MAX:,} words")
    if words > MANUAL_WORDS_MAX:
        advice = "say each fact once, or move it to `--help` or to its declaration"
        yield Violation("docs/README.md", 1, f"the manual is {words - MANUAL_WORDS_MAX:,} words too long; {advice}")
    if size > limit:
        advice = "delete or share code, or raise the limit and give the reason in the commit message"
        yield Violation(BUDGET_FILE, 1, f"the source is {size - limit:,} bytes over its budget; {advice}")
