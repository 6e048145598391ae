# SPDX-License-Identifier: Apache-2.0
"""PostgreSQL's archive_command and restore_command for `BaseBackups`."""

import gzip
import json
import sys
import zlib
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
