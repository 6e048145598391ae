# SPDX-License-Identifier: Apache-2.0
"""Generates the performance figures of the README from the table that `make bench` writes."""

import re
import textwrap
from collections.abc import Iterator

from .tree import CheckError, Violation

README = "README.md"
DOCUMENT, TABLE = "Benchmarks/README.md", "benchmarks"
# A field is {ROW|COLUMN}: the start of a row's title, and `ours`, `peer` or `ratio`. A sentence needs all of its rows.
SENTENCES = [
    "The tasks of a failed node run on another node after {Node failure, until its task|ours} s"
    " (Swarm: {Node failure, until its task|peer} s).",
    "A deploy starts 50 replicas in {`deploy` of 50|ours} s (Docker: {`deploy` of 50|peer} s),"
    " and then watches them for 10 s.",
    "With 50 containers, the daemon uses {Daemon's RSS with 50|ours} MB.",
    "A route handles {Requests through a route|ratio} times as many requests as HAProxy with the same headers and log.",
    "The cluster state takes {Write throughput|ratio} times as many writes as etcd.",
]
FIELD = re.compile(r"\{([^|}]+)\|(\w+)\}")


def split(text: str, name: str) -> tuple[str, str, str]:
    """The text before, in and after the generated part with this name. The markers belong to the outer parts."""
    begin, end = f"<!-- {name}: begin -->\n", f"<!-- {name}: end -->"
    head, _, rest = text.partition(begin)
    inner, found, tail = rest.partition(end)
    if not found:
        raise CheckError(f"a marker is missing\nhint: restore the lines {begin.strip()} and {end}")
    return head + begin, inner, end + tail


def replaced(text: str, name: str, content: str) -> str:
    head, _, tail = split(text, name)
    return f"{head}\n{content.strip()}\n\n{tail}"


def cells(text: str) -> list[list[str]]:
    """The rows of all Markdown tables in the text, with their headings."""
    lines = [line for line in text.splitlines() if line.startswith("| ")]
    return [[cell.strip() for cell in line[1:-1].split("|")] for line in lines]


def summary(document: str) -> str:
    rows = cells(split(document, TABLE)[1])

    def figure(field: re.Match[str]) -> str:
        row = [row for row in rows if row[0].startswith(field[1])][0]
        return {"ours": row[3], "peer": row[4].rpartition(": ")[2], "ratio": row[5]}[field[2]].split()[0]

    sentences = [
        FIELD.sub(figure, sentence)
        for sentence in SENTENCES
        if all(any(row[0].startswith(title) for row in rows) for title, _ in FIELD.findall(sentence))
    ]
    text = " ".join([*sentences, f"See [all benchmarks and their machine]({DOCUMENT})."])
    return textwrap.fill(text, 150, break_long_words=False, break_on_hyphens=False)


def refreshed(readme: str, document: str) -> str:
    return replaced(readme, "figures", summary(document))


def check(readme: str, document: str) -> Iterator[Violation]:
    if refreshed(readme, document) != readme:
        line = split(readme, "figures")[0].count("\n")
        yield Violation(README, line, f"the figures differ from the table in {DOCUMENT}; run `make docs`")
