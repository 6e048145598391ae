# SPDX-License-Identifier: Apache-2.0
"""Compares the output that a page shows with the real one."""

import re

NUMBER = r"\d+(?:\.\d+)?"
CLOCK = r"\d\d:\d\d(?::\d\d(?:\.\d+)?)?Z?"
# Text that differs from run to run. Any text of a kind stands for any other of that kind.
VARYING = {
    "token": r"hm[a-z]?_[\w-]*[\w…-]",
    "recovery_code": r"(?:\w{4}-){12}\w{4}",
    "time": rf"\d{{4}}-\d\d-\d\d(?:[T ]{CLOCK})?|{CLOCK}",
    "stamp": r"\d{8}[T-]?\d{6}(?:\d{3})?[ZF]?",
    "address": r"(?!127\.|0\.)\d+\.\d+\.\d+\.\d+",
    "id": r"[a-z0-9]{12}|[0-9a-f]{8,}…?",
    "host": r"from [\w-]+-[a-z0-9]{6}",
    "duration": rf"(?:{NUMBER}(?:ms|µs|s|m|h|d) ?)*{NUMBER} ?(?:ms|µs|s|m|h|d|seconds?|minutes?)",
    "size": rf"{NUMBER} ?(?:[kKMGT]i?B|B|bytes)",
    "share": rf"{NUMBER}%",
    "node": r"node\d",
}
# Later commands of the page may use these.
NAMES = ("token", "recovery_code", "time", "stamp", "id")
PROGRESS = re.compile(r"(?:^(?:\S+: release \d+, \d+/\d+ |  \S+ on \S+ [a-z]|  pulling |watching ).*\n)+", re.MULTILINE)
GAP = re.compile(r" ?(?:\.\.\.|…) ?")


def pieces(shown, numbers):
    """Splits shown text into triples of a kind, the text and its pattern. The kind of fixed text is None."""
    kinds = VARYING | ({"number": NUMBER} if numbers else {})
    either = "|".join(f"(?P<{kind}>{pattern})" for kind, pattern in kinds.items())
    position = 0
    for found in re.finditer(rf"(?<![^\W_])(?:{either})(?![^\W_])|(?P<gap>{GAP.pattern})", shown):
        yield None, shown[position : found.start()], re.escape(shown[position : found.start()])
        yield found.lastgroup, found[0], kinds.get(found.lastgroup)
        position = found.end()
    yield None, shown[position:], re.escape(shown[position:])


def match_text(shown, real, numbers):
    parts, names = [""], []
    for kind, text, pattern in pieces(" ".join(shown.split()), numbers):
        if kind == "gap":
            parts.append("")
        elif kind in NAMES:
            parts[-1] += f"({pattern})"
            names.append(text)
        else:
            parts[-1] += f"(?:{pattern})"
    parts[-1] += r"\Z"
    # Atomic groups keep a mismatch from trying every length of every gap.
    found = re.match(parts[0] + "".join(f"(?>.*?{part})" for part in parts[1:]), " ".join(real.split()))
    return found and {name: value for name, value in zip(names, found.groups(), strict=True) if name != value}


def match(shown, real, numbers=False, unordered=False):
    """None if the shown lines do not describe the real text. Otherwise the real value of each shown ID or token."""
    if not unordered:
        return match_text("\n".join(shown), real, numbers)
    left, values = [line for line in real.splitlines() if line.strip()], {}
    wanted = [line for line in shown if line.strip()]
    for line in (line for line in wanted if not GAP.fullmatch(line.strip())):
        other = next((other for other in left if match_text(line, other, numbers) is not None), None)
        if other is None:
            return None
        left.remove(other)
        values |= match_text(line, other, numbers)
    return values if not left or any(GAP.fullmatch(line.strip()) for line in wanted) else None


def shortened(text):
    """Real output for a page: without complete tokens, and without progress, which depends on timing."""
    text = PROGRESS.sub("...\n", text)
    return re.sub(r"(hm[a-z]?_[\w-]{4})[\w-]{12,}", r"\1…", text)


def replaced(text, replacements):
    """Replaces each key once, the longest first. A key does not match the start of a longer number."""
    keys = sorted(filter(None, replacements), key=len, reverse=True)
    pattern = "|".join(re.escape(key) + r"(?!\d)" * key[-1].isdigit() for key in keys)
    return re.sub(pattern, lambda found: replacements[found[0]], text) if keys else text
