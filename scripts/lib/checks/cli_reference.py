# SPDX-License-Identifier: Apache-2.0
"""Generates the CLI reference from the golden help files, which a test compares with the program."""

import itertools
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from .tree import Tree, Violation

FOLDER = "docs/reference/cli/"
GOLDEN = "Tests/CLI/Golden/help"
NOTE = "<!-- `make docs` generates this page from the help. -->"
# docs/reference/cli.md explains these options. Nearly every command has the first group, so the pages omit it.
EVERYWHERE = ("--output", "--socket", "--context")
SHARED = ("--namespace", "--dry-run", "--consistency", "--timeout", "--no-wait", "--watch", "--yes")
# These verbs also have subcommands.
VERBS_WITH_SUBCOMMANDS = ("hivemind daemon", "hivemind cluster backup", "hivemind image scan")
# HelpTests wraps the help at this width, and ArgumentParser starts descriptions in this column.
WIDTH, DESCRIPTION_COLUMN = 100, 26
# The label of an argument or a subcommand, and its description.
Entry = tuple[str, str]


@dataclass(frozen=True)
class Help:
    command: str
    overview: str
    arguments: list[Entry]
    # By the titles of their sections.
    subcommands: dict[str, list[Entry]]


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


def entries(section: str) -> Iterator[Entry]:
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


def first_name(label: str) -> str:
    return re.split("[, ]", label)[0]


def help_of(tree: Tree, command: str) -> Help:
    text = tree.text(f"{GOLDEN}/{command.replace(' ', '-')}.txt")
    overview, _, rest = text.removeprefix("OVERVIEW: ").partition("\n\nUSAGE: ")
    arguments: list[Entry] = []
    subcommands: dict[str, list[Entry]] = {}
    for section in rest.rstrip().split("\n\n"):
        if title := re.match(r"([A-Z ]*?) ?SUBCOMMANDS:\n", section):
            subcommands[title[1].capitalize()] = list(entries(section))
        elif re.match(r"[A-Z][^\n]*:\n", section):
            arguments += [entry for entry in entries(section) if entry[0] not in ("--version", "-h, --help")]
    return Help(command, overview, arguments, subcommands)


def verbs_of(tree: Tree, command: str) -> Iterator[Help]:
    found = help_of(tree, command)
    if not found.subcommands or command in VERBS_WITH_SUBCOMMANDS:
        yield found
    for label, _ in itertools.chain(*found.subcommands.values()):
        yield from verbs_of(tree, f"{command} {first_name(label)}")


def global_options(verbs: list[Help]) -> dict[Entry, str]:
    """The usual entry of each global option. A verb that describes the option differently keeps its own row."""
    found: dict[Entry, str] = {}
    for option in (*EVERYWHERE, *SHARED):
        uses = Counter(entry for verb in verbs for entry in verb.arguments if option in entry[0].split())
        found.update((entry, option) for entry, _ in uses.most_common(1))
    return found


def table(heading: str, rows: list[Entry]) -> list[str]:
    lines = [" | ".join(cell.replace("|", "\\|") for cell in row) for row in rows]
    return [f"| {heading} |", "|---|---|", *(f"| {line} |" for line in lines), ""] if rows else []


def overview_lines(overview: str) -> Iterator[str]:
    """Puts indented lines into code blocks, because Markdown would join them."""
    for paragraph in "\n".join(unwrapped(overview)).split("\n\n"):
        for is_indented, group in itertools.groupby(paragraph.split("\n"), lambda line: line.startswith(" ")):
            lines = list(group)
            yield from ["```text", *(line.removeprefix("  ") for line in lines), "```"] if is_indented else lines
            yield ""


def verb_lines(verb: Help, options: dict[Entry, str]) -> Iterator[str]:
    yield from overview_lines(verb.overview)
    own = [(f"`{label}`", text) for label, text in verb.arguments if (label, text) not in options]
    yield from table("argument | meaning", own)
    if shared := [f"`{options[entry]}`" for entry in verb.arguments if options.get(entry) in SHARED]:
        yield from [f"Also takes {', '.join(shared)}.", ""]


def page(command: str, verbs: list[Help], options: dict[Entry, str]) -> str:
    lines = [NOTE, "", f"# {command}", "", "See also the [global options](../cli.md#global-options).", ""]
    for verb in verbs:
        if verb.command != command:
            lines += [f"## {verb.command}", ""]
        lines += verb_lines(verb, options)
    return "\n".join(lines)


def pages(tree: Tree) -> dict[str, str]:
    """The index, and one page for each command or command group, by their paths."""
    index = [
        NOTE,
        "",
        "# CLI commands",
        "",
        "[The CLI reference](../cli.md) has the global options and exit codes.",
        "",
    ]
    verbs: dict[str, list[Help]] = {}
    for title, commands in help_of(tree, "hivemind").subcommands.items():
        names = {first_name(label): description for label, description in commands}
        rows = [(f"[`{name}`]({name}.md)", description) for name, description in names.items()]
        index += [f"## {title}", "", *table("command | description", rows)]
        verbs.update((name, list(verbs_of(tree, f"hivemind {name}"))) for name in names)
    options = global_options(list(itertools.chain(*verbs.values())))
    found = {f"{FOLDER}{name}.md": page(f"hivemind {name}", some, options) for name, some in verbs.items()}
    return found | {f"{FOLDER}README.md": "\n".join(index)}


def check(tree: Tree) -> Iterator[Violation]:
    stored = {path: tree.text(path) for path in tree.paths if path.startswith(FOLDER)}
    expected = pages(tree)
    for path in sorted(stored.keys() | expected.keys()):
        if stored.get(path) != expected.get(path):
            yield Violation(path, 1, f"differs from the help in {GOLDEN}; run `make docs`")


def write(tree: Tree) -> None:
    """Also deletes the pages of commands that the help no longer lists."""
    expected = pages(tree)
    for path in tree.paths:
        if path.startswith(FOLDER) and path not in expected:
            (tree.root / path).unlink()
    (tree.root / FOLDER).mkdir(parents=True, exist_ok=True)
    for path, text in expected.items():
        (tree.root / path).write_text(text, encoding="utf-8")
