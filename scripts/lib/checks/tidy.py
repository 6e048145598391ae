# SPDX-License-Identifier: Apache-2.0
"""Rules for the text of Swift files. `modules.py` has the rules for imports."""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from .swift_source import SwiftSource
from .tree import SPDX, Violation, is_generated

PURE = (
    "Sources/API/Resources/JSONSchema/",
    "Sources/Daemon/Core/Orchestrator/",
    "Sources/Daemon/Apps/Resources/Plan/",
    "Sources/Daemon/Apps/Automation/Plan/",
    "Sources/Daemon/Data/Databases/Plan/",
    "Sources/Daemon/Apps/Scaling/Plan/",
    "Sources/Daemon/Apps/GitSources/Plan/",
    "Sources/Daemon/Data/Standby/Plan/",
    "Sources/Daemon/Monitoring/Findings/",
    "Sources/Daemon/Server/OIDC/Plan/",
    "Sources/Fleet/Protocol/LinkPlan/",
    "Sources/Raft/Consensus/",
    "Sources/State/",
)
# Snapshots work on disk. The single files decide nothing: they answer queries or cache.
NOT_PURE = tuple(
    f"Sources/State/{name}"
    for name in (
        "Snapshots/",
        "Migration/StateMigration.swift",
        "Reading/DecodedSpecs.swift",
        "Reading/ReadGate.swift",
        "Reading/Readers.swift",
        "Reading/SQLQuery.swift",
    )
)
VAGUE_NAMES = ("Manager", "Managers", "Helper", "Helpers", "Util", "Utils", "Placeholder")
RANDOM_CALL = re.compile(r"\.(random|randomElement|shuffled|shuffle)\s*\(([^()]*(?:\([^()]*\)[^()]*)*)\)")
FUNCTION_ALIAS = re.compile(r"^( *)(?:\w+ )?typealias (\w+) =\s+.*->", re.MULTILINE)


def is_handwritten(path: str) -> bool:
    return not is_generated(path)


def is_pure(path: str) -> bool:
    return path.startswith(PURE) and not path.startswith(NOT_PURE)


def has_effects(path: str) -> bool:
    return path.startswith(tuple(f"Sources/{name}/" for name in ("Base", "Runtime", "Network", "Volumes", "Discovery")))


def may_hold_vectors_across_await(path: str) -> bool:
    """The exempt file is synchronous and keeps its vectors in arrays."""
    return path.startswith("Sources/") and not path.endswith("/MetricFrames.swift")


@dataclass(frozen=True)
class Forbidden:
    """A pattern that no line may contain in the files that `applies` selects."""

    applies: Callable[[str], bool]
    pattern: str
    advice: str
    includes_comments_and_literals: bool = False

    def check(self, file: SwiftSource) -> Iterator[Violation]:
        if not self.applies(file.path):
            return
        text = file.raw if self.includes_comments_and_literals else file.code
        pattern = re.compile(self.pattern, re.MULTILINE)
        if pattern.search(text):
            for number, line in enumerate(text.split("\n"), 1):
                if pattern.search(line):
                    yield Violation(file.path, number, self.advice)


FORBIDDEN = [
    Forbidden(
        is_handwritten,
        r"\b(class|struct|enum|actor|protocol)\s+\w*(Manager|Helper|Util|Utils)\b",
        "name the idea of the type: no Manager, Helper or Util",
    ),
    Forbidden(is_handwritten, r"\btry!", "handle the error: no `try!`"),
    Forbidden(is_handwritten, r"\bfatalError\s*\(", "throw an error, or `precondition` with the state in its text"),
    Forbidden(is_handwritten, r"\bcatch\s*\{\s*\}", "handle the error or say why it does not matter"),
    Forbidden(
        is_handwritten,
        r"\bimport\s+FoundationNetworking\b",
        "FoundationNetworking brings a second HTTP client and 30 libraries; use HTTPClient",
    ),
    Forbidden(
        has_effects,
        r"\.lazy\b.*\.compactMap\b",
        "a lazy `compactMap` calls its closure twice for each value and traps if the second result is nil: use a loop",
    ),
    Forbidden(
        is_handwritten,
        r'(contentsOfFile|contents\(atPath):\s*"/proc/[^"]*(/mount|/s?maps"|/cgroup|/net/)',
        "Foundation reads only the first page of this file: read until the end of the file",
        includes_comments_and_literals=True,
    ),
    Forbidden(
        is_handwritten,
        r"//.*(TODO|FIXME)",
        "do it now or file an issue: no TODO or FIXME",
        includes_comments_and_literals=True,
    ),
    Forbidden(
        is_handwritten,
        r"@TaskLocal\b.*(->|=\s*\{)",
        "a task-local value must not be a closure: Swift 6.3 miscompiles withValue for function types under -O; "
        "wrap the closure in a struct",
    ),
    Forbidden(
        is_handwritten,
        r"""\.replacing\("(['$%]|\\["\\])", with""",
        "`replacing` compares grapheme clusters and misses a character next to a combining one; use `replacingBytes`",
    ),
    Forbidden(
        may_hold_vectors_across_await,
        r"\bSIMD(2|3|4|8|16|32|64)\b",
        "optimised code that keeps a wide SIMD vector across an await overwrites the heap; use InlineArray or a struct",
    ),
    Forbidden(is_pure, r"\b(async|await)\b", "pure code has no `async`: take values in, give effects out"),
    Forbidden(
        is_pure,
        r"\bTask(\s*<[^>]*>)?(\.detached)?\s*(\(.*\))?\s*\{|\bTaskGroup\b|\bactor\s+\w+",
        "pure code starts no tasks",
    ),
    Forbidden(
        is_pure,
        r"\bDate\s*\(\)|\bDate\.now\b|\b(Continuous|Suspending)Clock\b|\bclock_gettime\b|\bgettimeofday\b"
        r"|\btime\s*\(nil\)",
        "pure code has no clock: time comes in with the event",
    ),
    Forbidden(
        is_pure,
        r"\bUUID\s*\(\)|\bSystemRandomNumberGenerator\b|\barc4random|\bgetrandom\b",
        "randomness comes in with the event, from a seed",
    ),
    Forbidden(
        is_pure,
        r"\b(Mutex|NSLock|Atomic|pthread_mutex_\w+|DispatchQueue|OSAllocatedUnfairLock)\b",
        "pure code has one owner and no lock",
    ),
    Forbidden(
        is_pure, r"(^|[^.\w])(print|debugPrint|dump)\s*\(|\bLogger\b", "return it: pure code prints and logs nothing"
    ),
    Forbidden(
        is_pure,
        r"\b(ProcessInfo|getenv|CommandLine|FileManager)\b",
        "pure code knows no process, environment or file",
    ),
]


def licence_line(file: SwiftSource) -> Iterator[Violation]:
    line = f"// {SPDX}\n"
    is_manifest = file.raw.startswith("// swift-tools-version:")
    if not (is_generated(file.path) or file.raw.startswith(line) or (is_manifest and f"\n{line}" in file.raw)):
        yield Violation(file.path, 1, "the first line is not the SPDX line")


def file_name(file: SwiftSource) -> Iterator[Violation]:
    name = file.path.rpartition("/")[2].partition(".")[0]
    if name.endswith(VAGUE_NAMES):
        yield Violation(file.path, 1, f"name the idea of the file, not `{name}`")


def seeded_randomness(file: SwiftSource) -> Iterator[Violation]:
    """The arguments of a call may span lines, so this rule does not work line by line."""
    if is_pure(file.path):
        for call in RANDOM_CALL.finditer(file.code):
            if "using:" not in call[2]:
                line = file.code.count("\n", 0, call.start()) + 1
                yield Violation(file.path, line, f"`.{call[1]}` without `using:` is not repeatable")


def closures_in_locks(files: list[SwiftSource]) -> Iterator[Violation]:
    """Arrays and dictionaries of closures are safe. `hops` reads its closures only once or twice."""
    files = [file for file in files if file.path.startswith("Sources/") and not file.path.startswith("Sources/Hops/")]
    top_level = {name for file in files for indent, name in FUNCTION_ALIAS.findall(file.code) if not indent}
    for file in files:
        aliases = top_level | {name for _, name in FUNCTION_ALIAS.findall(file.code)}
        closure = "|".join(["->", *(rf"\b{name}\b" for name in sorted(aliases))])
        yield from Forbidden(
            is_handwritten,
            rf"\bMutex<[^\[=\n]*({closure})",
            "a closure in a Mutex is wrapped once more on every access, which leaks memory; put it in a struct",
        ).check(file)


def check(file: SwiftSource) -> list[Violation]:
    rules: list[Callable[[SwiftSource], Iterator[Violation]]] = [licence_line, file_name, seeded_randomness]
    rules += [forbidden.check for forbidden in FORBIDDEN]
    return [violation for rule in rules for violation in rule(file)]
