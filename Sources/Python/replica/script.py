# SPDX-License-Identifier: Apache-2.0
"""Splits SQL into statements as psql does, one line at a time, so that a dump of any size needs little memory."""

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from .settings import Fault

NAME = rb"[A-Za-z_\x80-\xff][\w\x80-\xff]*"
TOKEN = re.compile(rb"--|/\*|[eE]'|\$(?:%s)?\$|[A-Za-z_\x80-\xff][\w$\x80-\xff]*|[^\s\d,]" % NAME)
ESCAPED_END = re.compile(rb"(?:[^'\\]|\\.|'')*+'", re.DOTALL)
COMMENT_MARK = re.compile(rb"/\*|\*/")
DUMP_MARK = re.compile(rb"-- PostgreSQL database (?:cluster )?dump( complete)?\s*$")
ROUTINE = re.compile(rb"create (or replace )?(function|procedure) ")
COPY = re.compile(rb"COPY\s.*\sFROM\s+stdin\b", re.IGNORECASE | re.DOTALL)


class Statement(NamedTuple):
    # The comments and spaces before it.
    lead: bytes
    # With its semicolon. A command of psql starts with a backslash, and ends with its line.
    text: bytes
    line: int


class Script:
    def __init__(self, lines: Iterable[bytes]) -> None:
        self.lines = iter(lines)
        self.number = 0
        # Whether pg_dump wrote it, and how many of its dumps have begun but not ended.
        self.is_dump, self.open_dumps = False, 0

    def __iter__(self) -> Iterator[Statement]:
        """After a statement that matches `COPY`, the caller must read `rows`. The last text may be empty."""
        lead, parts, first = bytearray(), bytearray(), 0
        words: list[bytes] = []
        closer, comments, depth = b"", 0, 0
        for line in self.lines:
            self.number += 1
            position = start = 0
            if self.number == 1:
                line = line.removeprefix(b"\xef\xbb\xbf")
            while position < len(line):
                if comments:
                    if not (mark := COMMENT_MARK.search(line, position)):
                        break
                    position, comments = mark.end(), comments + (1 if mark[0] == b"/*" else -1)
                    continue
                if closer:
                    if closer == b"e'":
                        end = found.end() if (found := ESCAPED_END.match(line, position)) else -1
                    else:
                        end = index + len(closer) if (index := line.find(closer, position)) >= 0 else -1
                    if end < 0:
                        break
                    position, closer = end, b""
                    continue
                if not (found := TOKEN.search(line, position)):
                    break
                token, position = found[0].lower(), found.end()
                if token == b"--":
                    if not first and (mark := DUMP_MARK.match(line)):
                        self.is_dump, self.open_dumps = True, self.open_dumps + (-1 if mark[1] else 1)
                    break
                if token == b"/*":
                    comments = 1
                    continue
                if not first:
                    lead += line[start : found.start()]
                    start, first = found.start(), self.number
                if len(words) < 5:
                    words.append(token)
                if token in (b"'", b'"', b"e'") or token[:1] == b"$" and len(token) > 1:
                    closer = token if token == b"e'" else found[0]
                elif token in (b"(", b")"):
                    depth = max(0, depth + (1 if token == b"(" else -1))
                elif token in (b"begin", b"case", b"end") and ROUTINE.match(b" ".join(words)):
                    # The body of BEGIN ATOMIC has semicolons.
                    depth = max(0, depth + (-1 if token == b"end" else 1))
                elif token == b";" and not depth or words == [b"\\"]:
                    if token != b";" or not line[position:].strip():
                        position = len(line)
                    statement = Statement(bytes(lead), bytes(parts) + line[start:position], first)
                    lead, parts, first, words, start = bytearray(), bytearray(), 0, [], position
                    yield statement
            (parts if first else lead).extend(line[start:])
        if closer or comments or self.open_dumps > 0:
            raise Fault(f"the dump is incomplete: it ends in line {self.number}, before its last statement or comment")
        yield Statement(bytes(lead), bytes(parts), first)

    def rows(self) -> Iterator[bytes]:
        """The data of a COPY statement in large pieces, without the line that ends it."""
        piece: list[bytes] = []
        size = 0
        for line in self.lines:
            if line in (b"\\.\n", b"\\.\r\n", b"\\."):
                self.number += len(piece) + 1
                if piece:
                    yield b"".join(piece)
                return
            piece.append(line)
            if (size := size + len(line)) > 1 << 18:
                self.number += len(piece)
                yield b"".join(piece)
                piece, size = [], 0
        raise Fault("the dump is incomplete: it ends in the rows of a table")
