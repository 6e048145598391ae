# SPDX-License-Identifier: Apache-2.0
"""Compares the command reference with the program's help. UPDATE_GOLDEN=1 rewrites it."""

import json
import os

from support import CHECKOUT, HopsTest

PAGE = CHECKOUT / "docs/hops/commands.md"
MARKER = "<!-- generated: begin -->\n"


def label(argument):
    value = f"<{argument.get('valueName', 'value')}>"
    if argument["kind"] == "positional":
        return f"[{value}]" if argument["isOptional"] else value
    names = ", ".join("-" * (2 if name["kind"] == "long" else 1) + name["name"] for name in argument["names"])
    return names if argument["kind"] == "flag" else f"{names} {value}"


def rows(command):
    for argument in command.get("arguments", []):
        if argument.get("shouldDisplay", True) and "--help" not in label(argument):
            notes = [argument.get("abstract", "")]
            if argument.get("allValues"):
                notes.append(f"One of: {', '.join(argument['allValues'])}.")
            if argument["kind"] == "option" and argument.get("defaultValue"):
                notes.append(f"Default: `{argument['defaultValue']}`.")
            if argument["kind"] == "option" and not argument["isOptional"]:
                notes.append("Required.")
            cells = [f"`{label(argument)}`", " ".join(" ".join(notes).split())]
            yield "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"


def table(lines):
    return ["| argument | meaning |", "|---|---|", *lines, ""] if lines else []


def sections(command, path, common):
    children = [child for child in command.get("subcommands", []) if child["commandName"] != "help"]
    for child in filter(lambda child: child.get("shouldDisplay", True), children):
        words = [*path, child["commandName"]]
        yield from [f"{'#' * min(len(words), 3)} {' '.join(words)}", "", child["abstract"], ""]
        if child.get("aliases"):
            yield from [f"Also: {', '.join(f'`{alias}`' for alias in child['aliases'])}.", ""]
        if child.get("discussion"):
            yield from ["```text", child["discussion"], "```", ""]
        yield from table([row for row in rows(child) if row not in common])
        yield from sections(child, words, common)


class ReferenceTest(HopsTest):
    def test_the_command_reference_is_the_programs_help(self):
        root = json.loads(self.hops("--experimental-dump-help"))["command"]
        common = list(rows(root))
        lines = ["## Options of every command", "", *table(common), *sections(root, ["hops"], common)]
        expected = PAGE.read_text().partition(MARKER)[0] + MARKER + "\n" + "\n".join(lines)
        if os.environ.get("UPDATE_GOLDEN"):
            PAGE.write_text(expected)
        self.assertTrue(PAGE.read_text() == expected, f"{PAGE} is outdated; run UPDATE_GOLDEN=1 scripts/test hops")
