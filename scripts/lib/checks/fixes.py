# SPDX-License-Identifier: Apache-2.0
"""The daemon offers a fix as a `FixAction`, because the web UI shows no button for a command in plain text."""

import itertools
import re
from collections.abc import Iterator

from .swift_source import SwiftSource
from .tree import CheckError, Violation

KINDS = "Sources/Model/Errors/FixAction.swift"
# These programs print their hints themselves.
CLIENTS = ("Sources/CLI/", "Sources/API/Client/", "Sources/API/Deploys/", "Sources/Hops/", "Sources/Fleet/")
# A comment with this mark exempts the rest of its paragraph.
MARK = "Plain command:"


def is_marked(lines: list[str], number: int) -> bool:
    paragraph = itertools.takewhile(str.strip, reversed(lines[:number]))
    return any(MARK in line for line in paragraph)


def commands(files: list[SwiftSource]) -> list[str]:
    """The words of each kind. The verbs of `app` also work without that word."""
    text = "".join(file.raw for file in files if file.path == KINDS)
    found = [name.replace(".", " ") for name in re.findall(r'case \w+ = "([\w.-]+)"', text)]
    if not found:
        raise CheckError(f"cannot find the kinds of fixes in {KINDS}\nhint: update {__file__}")
    return found + [words.removeprefix("app ") for words in found if words.startswith("app ")]


def check(files: list[SwiftSource]) -> Iterator[Violation]:
    # In `literal_lines`, an underscore stands for an interpolation.
    # A button could not supply the input of a pipe.
    pattern = re.compile(rf"(?<!\| )\bhivemind ({'|'.join(commands(files))}) _")
    for file in files:
        if file.path.startswith("Sources/") and not file.path.startswith(CLIENTS):
            for number, text in file.literal_lines:
                if (match := pattern.search(text)) and not is_marked(file.raw.splitlines(), number):
                    yield Violation(file.path, number, f"interpolate a `FixAction` instead of `hivemind {match[1]}`")
