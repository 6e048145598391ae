# SPDX-License-Identifier: Apache-2.0
"""Finds the commands and files in a page of the manual. docs/explanation/testing.md describes the blocks."""

import re
from dataclasses import dataclass, field

OPTIONS = {"file", "on", "exit", "wait", "numbers", "unordered"}
BLOCK = re.compile(r"^( *)```(\w*)(.*)\n((?:.*\n)*?) *```$", re.MULTILINE)
HERE_DOCUMENT = re.compile(r"(?<!<)<<-? *['\"]?(\w+)")


@dataclass
class Step:
    """A command, or the content of the file `options["file"]`. `line` counts from 0."""

    line: int
    language: str
    text: str
    options: dict[str, str]
    indent: str = ""
    # None if the output is not compared.
    output: list[str] | None = None
    exit_code: int = 0
    output_lines: slice = field(default_factory=lambda: slice(0))


def command_length(lines):
    """The number of lines that belong to the command in the first one."""
    count = 1
    while lines[count - 1].endswith(("\\", "|", "&&")):
        count += 1
    if found := HERE_DOCUMENT.search("\n".join(lines[:count])):
        count = lines.index(found[1], count) + 1
    return count


def console_steps(lines, first_line, options, indent):
    found, index = [], 0
    while index < len(lines):
        start = index + command_length(lines[index:])
        end = next((number for number in range(start, len(lines)) if lines[number].startswith("$ ")), len(lines))
        step = Step(first_line + index, "console", "\n".join(lines[index:start])[2:], options, indent)
        step.output, step.output_lines = lines[start:end], slice(first_line + start, first_line + end)
        found.append(step)
        index = end
    found[-1].exit_code = int(options.get("exit", 0))
    return found


def steps(page):
    found = []
    for block in BLOCK.finditer(page):
        indent, language, words, body = block.groups()
        line = page.count("\n", 0, block.start(4))
        options = dict(word.partition("=")[::2] for word in words.split())
        assert options.keys() <= OPTIONS, f"line {line}: unknown option in `{words.strip()}`"
        lines = [text.removeprefix(indent) for text in body.splitlines()]
        if "file" in options or language == "sh":
            found.append(Step(line, language, "\n".join(lines) + "\n", options, exit_code=int(options.get("exit", 0))))
        elif language == "console" and lines and lines[0].startswith("$ "):
            found += console_steps(lines, line, options, indent)
    return found


def sections(page):
    """The lines below each heading of the second level, by its anchor. The text before the first has the anchor `top`."""
    text = BLOCK.sub(lambda block: "\n" * block[0].count("\n"), page)
    starts = {"top": 0}
    for number, line in enumerate(text.split("\n")):
        if line.startswith("## "):
            starts[re.sub(r"[^\w -]", "", line[3:].lower()).replace(" ", "-")] = number
    ends = [*list(starts.values())[1:], text.count("\n") + 1]
    return {anchor: range(start, end) for (anchor, start), end in zip(starts.items(), ends, strict=True)}


def with_outputs(page, outputs):
    """The page with new output for some commands. `outputs` has pairs of a step and its text."""
    lines = page.split("\n")
    for step, text in sorted(outputs, key=lambda pair: -pair[0].line):
        lines[step.output_lines] = [(step.indent + line).rstrip() for line in text.rstrip().splitlines()]
    return "\n".join(lines)


def patched(text, diff):
    """Applies a block of lines that start with a space, `-` or `+`."""
    old, new = ("".join(f"{line[1:]}\n" for line in diff.splitlines() if line[:1] != sign) for sign in "+-")
    assert text.count(old) == 1, f"the file has these lines {text.count(old)} times, not once:\n{old}"
    return text.replace(old, new)
