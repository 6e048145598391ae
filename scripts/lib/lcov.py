# SPDX-License-Identifier: Apache-2.0
"""Filters and sums up coverage reports in the lcov format."""

import re
from collections.abc import Iterator

from checks.manifest import Manifest
from checks.tree import is_generated


def own_records(report: str, mirror: str) -> dict[str, str]:
    """Returns the records of the handwritten sources that were compiled in `mirror`, with paths of the checkout."""
    pattern = rf"^SF:{re.escape(mirror)}/(Sources/[^\n]*)\n(.*?^end_of_record\n)"
    records = re.findall(pattern, report, re.MULTILINE | re.DOTALL)
    return {path: f"SF:{path}\n{body}" for path, body in records if not is_generated(path)}


def table(records: dict[str, str], manifest: Manifest) -> Iterator[str]:
    is_covered: dict[str, list[bool]] = {}
    for path, record in records.items():
        if module := manifest.module_of(path):
            counts = re.findall(r"^DA:\d+,(\d+)", record, re.MULTILINE)
            is_covered.setdefault(module.name, []).extend(count != "0" for count in counts)
    yield f"{'MODULE':<24} {'LINES':>7} {'COVERED':>8} {'SHARE':>7}"
    for name, lines in [*sorted(is_covered.items()), ("total", [line for m in is_covered.values() for line in m])]:
        if lines:
            yield f"{name:<24} {len(lines):>7} {sum(lines):>8} {sum(lines) / len(lines):>7.1%}"
