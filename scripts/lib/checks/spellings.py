# SPDX-License-Identifier: Apache-2.0
"""Rejects the second names of commands in the manual, help, messages and web UI."""

import re
from collections.abc import Iterator

from . import cli_reference
from .tree import Tree, Violation
from .wording import is_read_by_users

# The parser accepts both names.
SECOND_NAMES = {
    "image login": "registry login",
    "image logout": "registry logout",
    "notify add": "notify create",
    "route add": "route create",
    "template source add": "template source create",
}
# They list the old names, or are generated from help that is checked at its source.
SKIPPED = ("CHANGELOG.md", cli_reference.FOLDER)
# The gap between two words, which may be the end of one literal and the start of the next, or a comma in a list.
GAP = r"""(?: "\s*\+\s*"|"\s*\+\s*" |', '|", "| \\\n *|\n *| )"""
# The text before a command: the program, a backtick, or the start of a literal or of a list of words.
PROGRAM = re.compile(rf"(?<![\w./-])hivemind{GAP}$")
START = re.compile(rf"""{PROGRAM.pattern}|(?<!\w)`$|(?:next\(|\?\??| :|,)\s*"$|(?:\[|then, )['"]$""")


def old_names(text: str, old: str) -> Iterator[int]:
    """Yields the offset of each use of a command."""
    if not all(word in text for word in old.split(" ")):
        return
    pattern = GAP.join(old.split(" "))
    for match in re.finditer(rf"{pattern}(?![\w-])", text):
        before = text[max(0, match.start() - 60) : match.start()]
        if START.search(before):
            yield match.start()


def check(tree: Tree) -> Iterator[Violation]:
    for path in tree.paths:
        if not is_read_by_users(path) or path.startswith(SKIPPED):
            continue
        text = tree.text(path)
        for old, new in SECOND_NAMES.items():
            for offset in old_names(text, old):
                number = text.count("\n", 0, offset) + 1
                yield Violation(path, number, f"replace `{old}` with `{new}`")
