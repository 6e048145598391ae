# SPDX-License-Identifier: Apache-2.0
"""Reads the backups that version 0.3.0 made of PostgreSQL 16 and later, with pg_basebackup.

`base/STANZA/LABEL/` has the numbered parts of a tar.gz file, and `wal/STANZA/` has the archive.
`catalog/STANZA/LABEL` was written last, so it names only complete backups.
"""

import dataclasses
import io
import json
import sys
import tarfile
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import IO, cast

from .bucket import Bucket, Missing
from .link import Json
from .settings import TOOLS, Fault, write_atomically

# The exit code for a file that is not in the archive. Python uses 1 for any exception.
ABSENT = 10


def is_tar(backup: Json) -> bool:
    return "parts" in backup


def backups(bucket: Bucket) -> list[Json]:
    return [json.loads(bucket.get(f"catalog/{name}")) for name in bucket.names("catalog")]


def is_complete(bucket: Bucket, backup: Json) -> bool:
    return bool(len(bucket.names(f"base/{backup['stanza']}/{backup['label']}")) >= backup["parts"])


def archive(bucket: Bucket, stanza: str) -> dict[str, str]:
    return {name.removesuffix(".gz"): f"wal/{stanza}/{name}" for name in bucket.names(f"wal/{stanza}")}


def delete(bucket: Bucket, stanza: str) -> None:
    for directory in (f"catalog/{stanza}", f"base/{stanza}", f"wal/{stanza}"):
        for name in bucket.names(directory):
            bucket.delete(f"{directory}/{name}")


def download(bucket: Bucket, name: str) -> bytes:
    try:
        return zlib.decompress(bucket.get(name), wbits=31)
    except zlib.error as error:
        raise Fault(f"the object {name} is damaged: {error}") from error


def unpack(bucket: Bucket, backup: Json, target: Path) -> None:
    names = (f"base/{backup['stanza']}/{backup['label']}/{part:08}.gz" for part in range(backup["parts"]))
    stream = Joined(download(bucket, name) for name in names)
    target.mkdir(0o700)
    with tarfile.open(fileobj=cast(IO[bytes], stream), mode="r|") as members:
        for member in members:
            is_inside = (target / member.name).resolve().is_relative_to(target.resolve())
            if not (is_inside and (member.isfile() or member.isdir())):
                raise Fault(f"the backup has the unexpected entry {member.name}")
            members.extract(member, target, set_attrs=False)
    (target / "backup_manifest").unlink(missing_ok=True)


class Joined:
    """Reads parts as one file."""

    def __init__(self, parts: Iterator[bytes]) -> None:
        self.parts, self.current = parts, io.BytesIO()

    def read(self, size: int) -> bytes:
        if piece := self.current.read(size):
            return piece
        self.current = io.BytesIO(next(self.parts, b""))
        return self.current.read(size)


def fetch_command(bucket: Bucket, configuration: Path, stanza: str) -> str:
    """A restore_command that runs `fetch`."""
    write_atomically(configuration, json.dumps(dataclasses.asdict(bucket)))
    return f"{TOOLS}/bin/python3 -m replica wal {configuration} {stanza} %f %p"


def fetch(configuration: str, stanza: str, name: str, path: str) -> None:
    bucket = Bucket(**json.loads(Path(configuration).read_text()))
    try:
        Path(path).write_bytes(download(bucket, f"wal/{stanza}/{name}.gz"))
    except Missing:
        sys.exit(ABSENT)
    except Fault as fault:
        sys.exit(f"error: {fault}")
