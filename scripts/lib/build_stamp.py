# SPDX-License-Identifier: Apache-2.0
"""Writes the commit, the build time and the compiler into a linked program (Sources/Base/CBuildStamp).

The stamp depends only on the commit and the toolchain, so two builds of one commit stay identical.
"""

import mmap
import os
import re
import subprocess
import time
from pathlib import Path

MARKER = b"hivemind-build-stamp-v1:"
SIZE = 256 - len(MARKER)
PROGRAMS = ("hivemind", "hivemindd")


def git(checkout: Path, *words: str) -> str:
    """Empty without Git, and for sources that are not a repository of their own."""
    if not (checkout / ".git").exists():
        return ""
    try:
        done = subprocess.run(["git", "-C", checkout, *words], capture_output=True, text=True, check=False)
    except FileNotFoundError:
        return ""
    return done.stdout.strip() if done.returncode == 0 else ""


def make_stamp(checkout: Path, compiler_version: str) -> bytes:
    """The build time is SOURCE_DATE_EPOCH, or else the time of the commit."""
    commit, _, seconds = git(checkout, "log", "-1", "--no-show-signature", "--format=%H %ct").partition(" ")
    if commit and git(checkout, "--no-optional-locks", "status", "--porcelain", "--untracked-files=no"):
        commit += "-dirty"
    seconds = os.environ.get("SOURCE_DATE_EPOCH") or seconds
    if not re.fullmatch("[0-9]{0,11}", seconds):
        raise SystemExit(f"error: SOURCE_DATE_EPOCH `{seconds}` is not a number of seconds since 1970")
    built = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(int(seconds))) if seconds else "unknown"
    version = re.search(r"Swift version (\S{1,40})", compiler_version)
    compiler = f"Swift {version[1]}" if version else "Swift"
    return f"{commit or 'unknown'}\n{built}\n{compiler}".encode().ljust(SIZE, b"\0")


def has_stamp(program: Path, stamp: bytes) -> bool:
    with program.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
        return content.find(MARKER + stamp) >= 0


def write_stamp(program: Path, stamp: bytes) -> None:
    """Keeps the modification time, by which the build recognizes a current copy."""
    before = program.stat()
    with program.open("r+b") as file, mmap.mmap(file.fileno(), 0) as content:
        start = content.find(MARKER)
        if start < 0 or content.find(MARKER, start + 1) >= 0:
            raise SystemExit(f"error: {program} does not contain the marker of the build stamp exactly once")
        content[start + len(MARKER) : start + len(MARKER) + SIZE] = stamp
    os.utime(program, ns=(before.st_atime_ns, before.st_mtime_ns))
