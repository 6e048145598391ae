# SPDX-License-Identifier: Apache-2.0
"""No decision reads the text of our own errors, so that any version may reword it."""

import re
from collections.abc import Iterator

from .swift_source import SwiftSource
from .tree import Violation, is_generated

TEXT = r"\b(?:message|detail|hint)[?!]?(?:\.lowercased\(\))?"
SEARCH = r"contains|containsBytes|has(?:Byte)?(?:Prefix|Suffix)|starts|range|firstRange|(?:first|whole|prefix)Match"
READS_TEXT = re.compile(rf'{TEXT}(?:\.(?:{SEARCH})\(| [!=]= "(?!"))')
# A comment with one of these allows the lines up to the next empty one.
EXCEPTION = re.compile(r"//.*\b(?:Released wording|Foreign text|Display only):")
# This file only translates the errors of ArgumentParser.
EXEMPT = ("Sources/CLI/Commands/Root/UsageError.swift",)
ADVICE = (
    "this reads the text of an error; compare its `code`, `cause` or `subject`, "
    "or see docs/reference/checks.md#error-text"
)


def check(file: SwiftSource) -> Iterator[Violation]:
    if not file.path.startswith("Sources/") or file.path in EXEMPT or is_generated(file.path):
        return
    if not READS_TEXT.search(file.code):
        return
    is_allowed = False
    for number, (raw, code) in enumerate(zip(file.raw.split("\n"), file.code.split("\n"), strict=True), 1):
        is_allowed = bool(raw.strip()) and (is_allowed or bool(EXCEPTION.search(raw)))
        if not is_allowed and READS_TEXT.search(code):
            yield Violation(file.path, number, ADVICE)
