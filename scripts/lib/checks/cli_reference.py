# SPDX-License-Identifier: Apache-2.0
"""Generates the CLI reference from the golden help files, which a test compares with the program."""

import re
from collections.abc import Iterator

from .tree import CheckError, Tree

DOCUMENT = "docs/reference/cli.md"
GOLDEN = "Tests/CLI/Golden/help"
BEGIN, END = "<!-- generated: begin -->", "<!-- generated: end -->"
# HelpTests wraps the help at this width, and ArgumentParser starts descriptions in this column.
WIDTH, DESCRIPTION_COLUMN = 100, 26


def unwrapped(overview: str) -> list[str]:
    """Joins the examples that were wrapped. Prose is narrower than the help, so it is never wrapped."""
    lines: list[str] = []
    previous = ""
    for line in overview.split("\n"):
        if line[:1].strip() and lines and lines[-1].startswith(" ") and len(f"{previous} {line.split()[0]}") >= WIDTH:
            lines[-1] += f" {line}"
        else:
            lines.append(line)
        previous = line
    return lines


def entries(section: str) -> Iterator[tuple[str, str]]:
    """Yields the labels and descriptions of one section of the help, such as OPTIONS."""
    for entry in re.split(r"\n(?=  \S)", section)[1:]:
        first, *rest = entry.split("\n")
        # A label that is too long for its column has the line to itself.
        has_description = first[DESCRIPTION_COLUMN - 1 : DESCRIPTION_COLUMN] == " " and not re.fullmatch(
            r"  (-[^ ,]+(, |/| |$))*(<[^>]*>)?", first
        )
        if has_description:
            first, rest = first[:DESCRIPTION_COLUMN], [first[DESCRIPTION_COLUMN:], *rest]
        yield first.strip(), " ".join(line.strip() for line in rest)


def command_lines(tree: Tree, words: list[str]) -> Iterator[str]:
    text = tree.text(f"{GOLDEN}/{'-'.join(words)}.txt")
    overview, _, rest = text.removeprefix("OVERVIEW: ").partition("\n\nUSAGE: ")
    sections = [section for section in rest.rstrip().split("\n\n") if re.match(r"[A-Z][^\n]*:\n", section)]
    subcommands = [entry for section in sections if "SUBCOMMANDS:\n" in section for entry in entries(section)]
    below = [line for label, _ in subcommands for line in command_lines(tree, [*words, re.split("[, ]", label)[0]])]
    # These verbs also have subcommands.
    if subcommands and words[1:] not in (["daemon"], ["cluster", "backup"], ["image", "scan"]):
        yield from below
        return
    sections = [section for section in sections if "SUBCOMMANDS:\n" not in section]
    yield from [f"### {' '.join(words)}", "", *unwrapped(overview), ""]
    arguments = [e for section in sections for e in entries(section) if e[0] not in ("--version", "-h, --help")]
    if arguments:
        yield from ["| argument | meaning |", "|---|---|"]
        for label, description in arguments:
            yield "| " + " | ".join(cell.replace("|", "\\|") for cell in (f"`{label}`", description)) + " |"
        yield ""
    yield from below


def refreshed(tree: Tree) -> str:
    """Returns the document with its generated part rewritten."""
    head, begin, rest = tree.text(DOCUMENT).partition(BEGIN)
    _, end, tail = rest.partition(END)
    if not (begin and end):
        raise CheckError(f"{DOCUMENT} has lost a marker\nhint: restore the lines {BEGIN} and {END}")
    return "\n".join([head + BEGIN, "", *command_lines(tree, ["hivemind"]), END + tail])
