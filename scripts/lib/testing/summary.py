# SPDX-License-Identifier: Apache-2.0
"""The text at the end of a run. The most important lines come last, where a log that is cut still shows them."""

from collections.abc import Iterable, Iterator

from .parts import part_name
from .results import Result, log_name

# For all parts of `make test` together, on an EPYC. It is only reported, because other CPUs need up to twice as long.
CPU_SECONDS_BUDGET = 1000


def counts(results: list[Result]) -> str:
    passed, skipped = sum(len(each.passed) for each in results), sum(len(each.skipped) for each in results)
    return f"{passed} passed, {sum(each.failures for each in results)} failed, {skipped} skipped"


def line(name: str, results: list[Result]) -> str:
    seconds, cpu_seconds = sum(each.seconds for each in results), sum(each.cpu_seconds for each in results)
    return f"{name}: {seconds:.0f} s, {cpu_seconds:.0f} CPU s, {counts(results)}"


def budget(results: list[Result]) -> str:
    used = sum(each.cpu_seconds for each in results)
    advice = "; unless this machine is slow or busy, move end-to-end cases to Tests/slow.txt"
    return f"budget: {used:.0f} of {CPU_SECONDS_BUDGET} CPU s{advice * (used > CPU_SECONDS_BUDGET)}"


def times(results: list[Result]) -> list[str]:
    """One line for each passed test, the slowest first."""
    rows = sorted(
        ((seconds, part_name(each.name), test) for each in results for test, seconds in each.passed), reverse=True
    )
    return [f"{seconds:.1f} {part}: {test}" for seconds, part, test in rows]


def section(title: str, texts: Iterable[str]) -> Iterator[str]:
    if lines := [f"  {row}" for text in texts for row in text.split("\n")]:
        yield title
        yield from lines


def summary(results: list[Result], notes: list[str]) -> Iterator[str]:
    parts: dict[str, list[Result]] = {}
    for each in results:
        parts.setdefault(part_name(each.name), []).append(each)
    for name, jobs in parts.items():
        skipped = sorted(f"{test}: {reason}" for each in jobs for test, reason in each.skipped)
        yield from section(f"Skipped in {name}:", skipped)
    if len(results) > 1:
        yield from section("The slowest tests, in seconds (out/times.txt has all):", times(results)[:10])
    for each in results:
        log = f" (out/{log_name(each.name)})" if each.seconds else ""
        yield from section(f"Failed in {each.name}{log}:", each.issues[:10] + each.problems)
    order = sorted(parts, key=lambda name: -sum(each.cpu_seconds for each in parts[name]))
    yield from section("Parts, by CPU time:", (line(name, parts[name]) for name in order))
    yield from notes
    for each in results:
        if each.failures:
            for text in (each.issues + each.problems)[:5]:
                yield f"{each.name}: {' '.join(text.removeprefix('✘ ').split())}"[:950]
    yield counts(results)
