# SPDX-License-Identifier: Apache-2.0
"""Rejects words that users do not search for or misread, in the manual, help, messages and web UI."""

import re
from collections.abc import Iterator

from .swift_source import SwiftSource
from .tree import Tree, Violation, is_generated

# Patterns, and what to write instead. Each is a phrase that plain technical English hardly needs.
REJECTED = {
    r"whoever|whom": "the user, the client or the caller",
    r"(?:no|some|any|every)body": "the name of the actor, or `unused`",
    r"anew": "`again`",
    r"by (?:itself|themselves)": "`automatically`",
    r"at once": "`immediately` or `concurrently`",
    r"(?:go|goes|going|went) on(?! (?:the|a|an|its|their) )": "`continue`, `resume` or `keep running`",
    r"(?:go|goes|going|went|way) back": "`roll back` or `return`",
    r"(?:is|are|was|were|gets?) (?:not )?well(?![- ](?:known|formed))|unwell": "`healthy` or `unhealthy`",
    r"(?:ends|ended) with (?:status |code )?\d+": "`exits with code N`",
    r"believe[sd]?": "`trust`",
    r"name servers?": "`DNS server`",
    r"processors?": "`CPU`",
    r"control groups?": "`cgroup`",
    r"pass(?:es|ed)? over": "`skip` or `ignore`",
    r"web pages?": "`web UI`",
    r"(?:lie|lies|lay|stands?) (?:in|on|below|there)": "`is stored in` or `appears in`",
    # Released tables have the heading LEADS TO.
    r"(?!(?-i:LEADS))leads? (?:to|nowhere)": "`routes to`, `resolves to` or `points to`",
    r"in vain": "`failed`",
    r"looks? after": "`manage` or `acknowledge`",
    r"mend(?:s|ed)?": "`repair`",
    r"elsewhere": "`remote` or `on another node`",
    r"any more|no more(?! than)": "`no longer`",
    r"such a one|that one(?! \w)": "the noun",
    r"rooms?": "`space`, `capacity` or `module`",
    r"rights": "`permissions`",
    r"packed": "`compressed`",
    r"(?:is|are|was|were|falls?|fell|been) silent": "`unreachable` or `not responding`",
    # Released tables have the heading AUTHORITY.
    r"(?!(?-i:AUTHORITY))(?<!certificate )(?<!route )authorit(?:y|ies)": "`certificate authority` or `CA`",
}
PATTERN = re.compile("|".join(rf"(?<![\w./:-])({words})(?![\w/=-]|\.\w)" for words in REJECTED), re.IGNORECASE)
ADVICE = list(REJECTED.values())
# Marks text that a released program stores or compares, on its line or within the three lines above.
EXEMPTION = "Released wording"
CODE_SPAN = re.compile(r"`[^`\n]*`|\]\([^)\s]*\)")
JAVASCRIPT_TOKEN = re.compile(r"""//.*|/\*[\s\S]*?\*/|(['"])(?:\\.|(?!\1).)*\1|`(?:\\.|[^`\\])*`""")
# Their text appears only in crash reports.
ASSERTION = re.compile(r"\b(?:precondition|preconditionFailure|assert|assertionFailure)\(")
SQL = re.compile(r"\b(?:SELECT|INSERT|UPDATE|DELETE|FROM|TABLE|INDEX|INTO|WHERE|NOT NULL)\b")


def swift_texts(source: SwiftSource) -> Iterator[tuple[int, str]]:
    code = source.code.split("\n")
    for number, text in source.literal_lines:
        is_assertion = any(ASSERTION.search(line) for line in code[max(0, number - 3) : number])
        if " " in text.strip() and not is_assertion and not SQL.search(text):
            yield number, text


def javascript_texts(text: str) -> Iterator[tuple[int, str]]:
    for token in JAVASCRIPT_TOKEN.finditer(text):
        if not token[0].startswith("/") and (" " in token[0] or token[0][1].isupper()):
            yield text.count("\n", 0, token.start()) + 1, re.sub(r"\$\{[^}]*\}|\\`|^`|`$", "'", token[0])


def texts(path: str, text: str) -> Iterator[tuple[int, str]]:
    """The pieces of a file that users read, each with its line number."""
    if path.endswith(".swift"):
        return swift_texts(SwiftSource(path, text))
    if path.endswith(".js"):
        return javascript_texts(text)
    return enumerate(text.split("\n"), 1)


def is_read_by_users(path: str) -> bool:
    if path.startswith("Sources/"):
        return path.endswith((".swift", ".js", ".html")) and not is_generated(path)
    return path.endswith(".md") and (path.startswith("docs/") or "/" not in path)


def check(tree: Tree) -> Iterator[Violation]:
    for path in filter(is_read_by_users, tree.paths):
        content = tree.text(path)
        lines = content.split("\n")
        for number, text in texts(path, content):
            for match in PATTERN.finditer(CODE_SPAN.sub("`", text)):
                if not any(EXEMPTION in line for line in lines[max(0, number - 4) : number]):
                    advice = ADVICE[(match.lastindex or 1) - 1]
                    yield Violation(path, number, f'replace "{match[0]}" with {advice}')
