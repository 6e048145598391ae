# SPDX-License-Identifier: Apache-2.0
"""No decision reads the text of our own errors, so that any version may reword it."""

import re
from collections.abc import Iterator

from .swift_source import SwiftSource
from .tree import Violation, is_generated

FIELD = r"\b(?:message|detail|hint)\b"
SEARCH = r"contains|containsBytes|has(?:Byte)?(?:Prefix|Suffix)|starts|range|firstRange|(?:first|whole|prefix)Match"
# What follows a text that is searched or compared. A search may be passed as a function, without parentheses.
READING = rf'[?!]?(?:\.lowercased\(\))?(?:\.(?:{SEARCH})\b| [!=]= "(?!"))'
READS_TEXT = re.compile(
    rf'(?:{FIELD}|\b(?:error|problem|reason|failure|fault)[?!]?\.description|\((?:error|problem|reason)\) *"){READING}'
)
# A variable that gets such a text, or a list of them.
BINDING = re.compile(r"\b(?:let|var) (\w+)(?:: \[?String\]?\??)? =\s+([^\n,=]+)")
# What may follow the text in the value of that variable.
UNCHANGED = r"[?!]?(?:\.lowercased\(\)|\.first\b.*)?(?: \?\? .*| else.*|[ {})]*)$"
# A comment with one of these allows the lines up to the next empty one.
EXCEPTION = re.compile(r"//.*\b(?:Foreign text|Display only):")
# This file only translates the errors of ArgumentParser.
EXEMPT = ("Sources/CLI/Commands/Root/UsageError.swift",)
ADVICE = (
    "this reads the text of an error; compare its `code`, `cause` or `subject`, "
    "or see docs/reference/checks.md#error-text"
)


def check(file: SwiftSource) -> Iterator[Violation]:
    if not file.path.startswith("Sources/") or file.path in EXEMPT or is_generated(file.path):
        return
    reading = set(lines_that_read(file.code))
    is_allowed = False
    for number, raw in enumerate(file.raw.split("\n"), 1):
        is_allowed = bool(raw.strip()) and (is_allowed or bool(EXCEPTION.search(raw)))
        if not is_allowed and number in reading:
            yield Violation(file.path, number, ADVICE)


def lines_that_read(code: str) -> Iterator[int]:
    if not re.search(rf"{FIELD}|\b(?:error|problem|reason|failure|fault)\b", code):
        return
    places = [match.start() for match in READS_TEXT.finditer(code)]
    # The end of the scope of each variable that holds the text.
    copies: dict[str, int] = {}
    for binding in BINDING.finditer(code):
        names = [rf"(?<![.\w]){name}" for name, end in copies.items() if end > binding.start()]
        sources = "|".join([rf"\.{FIELD}", *names])
        if not re.search(f"(?:{sources}){UNCHANGED}", binding[2]):
            continue
        end = copies[binding[1]] = end_of_scope(code, binding.start())
        use = re.compile(rf"(?<![.\w]){binding[1]}(?:{READING}|\.\w+[^\n]*\$0{READING})")
        places += [match.start() for match in use.finditer(code, binding.end(1), end)]
    yield from (code.count("\n", 0, place) + 1 for place in places)


def end_of_scope(code: str, start: int) -> int:
    depth = 0
    for brace in re.finditer("[{}]", code[start:]):
        depth += 1 if brace[0] == "{" else -1
        if depth < 0:
            return start + brace.start()
    return len(code)
