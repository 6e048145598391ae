# SPDX-License-Identifier: Apache-2.0
"""Reads Swift declarations and their comments, for the generated tables of the reference."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from .swift_source import SwiftSource
from .tree import CheckError

TYPE = re.compile(r"\b(?:struct|enum|class|actor|extension) ([A-Z][\w.]*)")
MEMBER = re.compile(r"\s*(?:[\w@]+(?:\(set\))? )*?(?:let|var|case) `?(\w+)")
STRING = r'"((?:[^"\\\n]|\\.)*)"'


@dataclass(frozen=True)
class Member:
    """A property or an enum case."""

    # The names of the enclosing types, such as `Problem.Code`.
    owner: str
    name: str
    comment: str
    # Its source, up to the next declaration or comment of its type.
    text: str

    @property
    def raw_value(self) -> str:
        return next(iter(strings(self.text)), self.name)


def strings(text: str) -> list[str]:
    return re.findall(STRING, text)


def comment_above(lines: list[str], number: int, marker: str = "///") -> str:
    """The comment that ends directly above a line, with its line breaks."""
    start = number
    while start and lines[start - 1].lstrip().startswith(marker):
        start -= 1
    return "\n".join(line.strip().removeprefix(marker).removeprefix(" ") for line in lines[start:number])


def members(source: str) -> Iterator[Member]:
    """Relies on the formatter: the continuation of a declaration is indented further, or closes a bracket."""
    lines = source.split("\n")
    # Each open type, with the depth of braces inside it.
    types: list[tuple[str, int]] = []
    depth = 0
    for number, code in enumerate(SwiftSource("", source).code.split("\n")):
        if declared := TYPE.search(code):
            types.append((declared[1], depth + 1))
        elif types and depth == types[-1][1] and (member := MEMBER.match(code)):
            continuation = re.compile(rf" {{{len(code) - len(code.lstrip())}}}[ )\]}}]")
            end = number + 1
            while end < len(lines) and continuation.match(lines[end]):
                end += 1
            owner = ".".join(name for name, _ in types)
            yield Member(owner, member[1], comment_above(lines, number), "\n".join(lines[number:end]))
        depth += code.count("{") - code.count("}")
        while "}" in code and types and depth < types[-1][1]:
            types.pop()


def cases(found: list[Member], owner: str) -> list[Member]:
    return [member for member in found if member.owner == owner and member.text.lstrip().startswith("case ")]


def named(found: list[Member], name: str) -> Member:
    for member in found:
        if member.name == name:
            return member
    raise CheckError(f"the reference needs the declaration `{name}`\nhint: update reference_tables.py")


def switch(member: Member) -> dict[str, str]:
    """The result of a computed property for each case that it names. Adjacent string literals are joined."""
    results = {}
    for labels, body in re.findall(r"case ((?:\.\w+,?\s*)+):(.*?)(?=\n\s*(?:case |default:|}))", member.text, re.S):
        results.update(dict.fromkeys(re.findall(r"\w+", labels), "".join(strings(body)) or body.strip()))
    return results
