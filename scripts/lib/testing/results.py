# SPDX-License-Identifier: Apache-2.0
"""Reads the log of a part, which has the output format of Swift Testing."""

import re
from dataclasses import dataclass, field

COLOUR = re.compile(r"\x1b\[[0-9;]*m")
TEST = r"Test (?!run (?:with|started)|case )(.*?)"
STARTED = re.compile(rf"◇ {TEST} started\.$")
ENDED = re.compile(rf"[✔✘━] {TEST}(?: with \d+ test cases?)? (passed|failed) after ([0-9.]+) seconds")
SKIPPED = re.compile(rf"[➜✘━] {TEST} skipped(?:\.|: (.*))$")
CLOSING = re.compile(r"Test run with (\d+) tests?\b.* (?:passed|failed) after ")
ISSUE = re.compile(r"✘ (Test|Suite) .* recorded an issue|[Ff]atal error|error: Exited with")
DETAIL_LINES_MAX = 12
# A skip reason with these words names a program that can be installed.
INSTALLABLE = "scripts/setup"


@dataclass
class Result:
    """The outcome of one part or class. A problem is a failure that is not that of one test."""

    name: str
    seconds: float = 0
    cpu_seconds: float = 0
    megabytes: int = 0
    passed: list[tuple[str, float]] = field(default_factory=list)
    failed: list[str] = field(default_factory=list)
    skipped: list[tuple[str, str]] = field(default_factory=list)
    issues: list[str] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)

    @property
    def failures(self) -> int:
        return len(self.failed) or int(bool(self.problems))


def log_name(job: str) -> str:
    return f"{job.replace('/', '-')}.log"


def issues_in(lines: list[str]) -> list[str]:
    """Each recorded issue with its details: the lines after it that do not start with a symbol of the runner."""
    issues: list[list[str]] = []
    is_open = False
    for line in lines:
        if ISSUE.search(line):
            issues.append([line])
            is_open = True
        elif line.startswith(("✘", "✔", "◇", "➜")):
            is_open = False
        elif is_open and len(issues[-1]) < DETAIL_LINES_MAX:
            issues[-1].append(line)
    return ["\n".join(line[:1500] for line in issue) for issue in issues]


def parse(name: str, log: str, expected: int | None, requires_programs: bool) -> Result:
    """`expected` is the number of tests that the part has, if that is known before it runs."""
    lines = COLOUR.sub("", log).splitlines()
    result = Result(name, issues=issues_in(lines))
    unfinished: list[str] = []
    total = None
    for line in lines:
        if match := CLOSING.search(line):
            total = int(match[1])
        elif match := STARTED.search(line):
            unfinished.append(match[1])
        elif match := ENDED.search(line) or SKIPPED.search(line):
            test = match[1]
            if test in unfinished:
                unfinished.remove(test)
            if match.re is SKIPPED:
                reason = (match[2] or "no reason given").strip('"')
                if requires_programs and INSTALLABLE in reason:
                    result.failed.append(test)
                    result.issues.append(f"Test {test} must not be skipped with --all: {reason}")
                else:
                    result.skipped.append((test, reason))
            elif match[2] == "passed":
                result.passed.append((test, float(match[3])))
            else:
                result.failed.append(test)
    if total is None:
        result.problems.append("the run did not reach its end")
        result.problems += [f"test {test} did not end" for test in unfinished[-10:]]
    elif expected is not None and total != expected:
        result.problems.append(f"the part has {expected} tests, but the run reported {total}")
    return result
