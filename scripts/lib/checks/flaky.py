# SPDX-License-Identifier: Apache-2.0
"""Keeps the known causes of flaky tests out of Tests/."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from .tree import Tree, Violation

UNDER_30_SECONDS = r"\.(milliseconds\(|seconds\([12]?\d\))"
# These tests run on an idle machine, and measure times that the manual promises.
MEASURING = ("/ClusterFailoverTests.swift", "/TokenFaultTests.swift")


@dataclass(frozen=True)
class Rule:
    extension: str
    pattern: str
    advice: str
    exempt: tuple[str, ...] = ()


RULES = [
    Rule(
        ".py",
        r"""eventually\(.*["']feature_level["']\] >=""",
        "a new node or cluster has settled; after a restart or a join, call `settled()`",
    ),
    Rule(
        ".py",
        r"def (free|unused)_(ports?|subnet)\(",
        "another test can take a released port or subnet; use Tests/Harness/reserved.py",
        exempt=("/Harness/reserved.py",),
    ),
    Rule(
        ".py",
        r"\b(eventually|wait_until)\(.*\b(within|seconds)=1?\d(\.\d+)?\)",
        "a deadline only ends a test that hangs; use the default",
    ),
    Rule(
        ".swift",
        rf"(\beventually\(.*|(#expect|expectEqual)\(.*\.wait(End)?\()within: {UNDER_30_SECONDS}|within limit: Duration = {UNDER_30_SECONDS}",
        "a deadline only ends a test that hangs; use the default, or at least 30 seconds",
        exempt=MEASURING,
    ),
    Rule(
        ".swift",
        r"#expect\((?!.*(median|Host\.isBusy))(?=.*(\.now|[Tt]ime|elapsed|took|measure|p99)).* <=? \.(milliseconds\(|seconds\(\d\))",
        "a busy machine exceeds a short time; inject the clock, or compare a median",
        exempt=MEASURING,
    ),
    Rule(
        ".py",
        r"""addCleanup\([\w.\[\]]+\.cli, [^=\n]*"(delete|rm)"[^=\n]*\)\n""",
        "clean-up must accept that the object is gone; use `node.discard`",
    ),
    Rule(
        ".swift",
        r"guard case .* else \{ return \}",
        "the test would pass without its other expectations; call `Issue.record` before `return`",
    ),
    Rule(".swift", r"isIntermittent: true", "fix the test or the product; a test must not fail now and then"),
    Rule(".py", r"@(unittest\.)?expectedFailure|@(flaky|retry)\b", "fix the test or the product; never repeat a test"),
]


def check(tree: Tree) -> Iterator[Violation]:
    for path in tree.paths:
        # The tests of the checks contain the patterns on purpose.
        if not path.startswith("Tests/") or path.startswith("Tests/Scripts/"):
            continue
        for rule in RULES:
            if path.endswith(rule.extension) and not path.endswith(rule.exempt):
                text = tree.text(path)
                for match in re.finditer(rule.pattern, text):
                    yield Violation(path, text.count("\n", 0, match.start()) + 1, rule.advice)
