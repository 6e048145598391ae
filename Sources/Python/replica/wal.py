# SPDX-License-Identifier: Apache-2.0
"""The WAL archive: its gaps, and PostgreSQL's archive_command and restore_command for `BaseBackups`."""

import gzip
import json
import re
import sys
import zlib
from collections.abc import Callable
from pathlib import Path

from .bucket import Bucket, Missing
from .settings import Fault, wal_megabytes_max

# The exit code for a file that is not in the archive. Python uses 1 for any exception.
ABSENT = 10


def download(bucket: Bucket, name: str) -> bytes:
    try:
        return zlib.decompress(bucket.get(name), wbits=31)
    except zlib.error as error:
        raise Fault(f"the object {name} is damaged: {error}") from error


def push(bucket: Bucket, stanza: str, file: Path) -> None:
    """PostgreSQL may archive a file twice, but different content means that another server wrote it."""
    name, content = f"wal/{stanza}/{file.name}.gz", file.read_bytes()
    try:
        if download(bucket, name) != content:
            raise Fault(f"the archive already has {file.name} with different content")
    except Missing:
        bucket.put(name, gzip.compress(content, 1))


def first_gap(names: set[str], read: Callable[[str], bytes], start: str, segment_bytes: int) -> str | None:
    """The first file that a recovery from the segment `start` needs and the archive lacks, if it has later WAL."""
    per_group = (1 << 32) // segment_bytes

    def number(name: str) -> int:
        return int(name[8:16], 16) * per_group + int(name[16:], 16)

    # Like PostgreSQL, follow the last timeline before the first missing history file.
    latest = first = int(start[:8], 16)
    while f"{latest + 1:08X}.history" in names:
        latest += 1
    history = read(f"{latest:08X}.history").decode(errors="replace") if latest > first else ""
    ends = [
        (int(timeline), (int(high, 16) << 32 | int(low, 16)) // segment_bytes)
        for timeline, high, low in re.findall(r"^\s*(\d+)\s+([0-9A-F]+)/([0-9A-F]+)", history, re.MULTILINE)
    ]

    def needed(segment: int) -> str:
        # The segment in which a timeline ends is read from the next one.
        timeline = next((timeline for timeline, end in ends if segment < end), latest)
        return f"{timeline:08X}{segment // per_group:08X}{segment % per_group:08X}"

    segments = [name for name in names if re.fullmatch("[0-9A-F]{24}", name)]
    last = max((number(name) for name in segments if name == needed(number(name))), default=0)
    gap = next((needed(segment) for segment in range(number(start), last) if needed(segment) not in names), None)
    if gap is None and any(int(name[:8], 16) > latest for name in segments):
        return f"{latest + 1:08X}.history"
    return gap


def main(action: str, configuration: str, stanza: str, path: str, name: str = "") -> None:
    bucket, file = Bucket(**json.loads(Path(configuration).read_text())), Path(path)
    try:
        if action == "get":
            file.write_bytes(download(bucket, f"wal/{stanza}/{name}.gz"))
        elif len(list(file.parent.glob("archive_status/*.ready"))) * file.stat().st_size > wal_megabytes_max() << 20:
            print(f"dropped WAL file {file.name} to keep the disk from filling up", file=sys.stderr)
        else:
            push(bucket, stanza, file)
    except Missing:
        sys.exit(ABSENT)
    except Fault as fault:
        sys.exit(f"error: {fault}")
