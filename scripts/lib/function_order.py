# SPDX-License-Identifier: Apache-2.0
"""Generates the linker's input that places the daemon's commonly used functions side by side.

A running daemon uses little of its code, and the kernel maps code in blocks of 64 KiB. With these functions together,
it needs few blocks. `Benchmarks/run hot-functions` records them; an outdated profile costs only memory.
"""

import lzma
import subprocess
from bisect import bisect_left
from pathlib import Path

# One line for each function, in the order for the linker. A line that ends with `*` is a prefix.
PROFILE = Path("Sources/Executables/hot-functions.xz")
# Package.swift names these two files.
SCRIPT, ORDER = "function-order.ld", "function-order.txt"
# Private functions, such as the destructors of closures, have no symbols, so the profile misses them. They are small.
SCRIPT_TEXT = "OVERWRITE_SECTIONS { .text : { *(.text..L*) *(.text .text.*) } }\n"


def matching(patterns: list[str], symbols: list[str]) -> list[str]:
    """The linker could match prefixes itself, but it would take a minute."""
    names = sorted(set(symbols))
    found: list[str] = []
    for pattern in patterns:
        prefix = pattern.removesuffix("*")
        end = prefix + ("\U0010ffff" if pattern.endswith("*") else "\0")
        found += names[bisect_left(names, prefix) : bisect_left(names, end)]
    return list(dict.fromkeys(found))


def prepare(directory: Path) -> None:
    """The first link has no order yet."""
    (directory / SCRIPT).write_text(SCRIPT_TEXT)
    (directory / ORDER).touch()


def update(directory: Path, daemon: Path) -> bool:
    """Writes the order for the functions that `daemon` has. Returns whether it must be linked again."""
    if not (directory / PROFILE).exists():
        return False
    listing = subprocess.check_output(["nm", "--defined-only", "--no-sort", daemon], text=True, errors="replace")
    lines = (line.split(" ", 2) for line in listing.splitlines())
    symbols = [name for _, kind, name in lines if kind in "tTW"]
    patterns = lzma.decompress((directory / PROFILE).read_bytes()).decode().splitlines()
    text = "".join(f"{name}\n" for name in matching(patterns, symbols))
    if text == (directory / ORDER).read_text():
        return False
    # Without the daemon, an interrupted build cannot take it for ordered.
    daemon.unlink()
    (directory / ORDER).write_text(text)
    return True
