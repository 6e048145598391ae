# SPDX-License-Identifier: Apache-2.0
"""Backups with the image's own pg_basebackup, for versions of PostgreSQL that Debian 12's pgBackRest cannot read.

`base/STANZA/LABEL/` has the numbered parts of a tar.gz file, and `wal/STANZA/` has the archive.
`catalog/STANZA/LABEL` is written last and deleted first, so it names only complete backups.
"""

import dataclasses
import gzip
import io
import json
import re
import select
import shlex
import subprocess
import tarfile
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import IO, cast

from . import data, wal
from .bucket import Bucket
from .link import Json
from .settings import ROLE, RUN, TOOLS, Fault, write_atomically

PART_BYTES = 16 << 20
# pg_basebackup sends nothing during its checkpoint, and while it waits for the archive.
SILENCE_SECONDS_MAX = 900


class BaseBackups:
    """Has the methods of `PgBackRest`."""

    def __init__(self, purpose: str, bucket: Bucket, stanza: str) -> None:
        self.file, self.bucket, self.stanza = RUN / f"{purpose}.json", bucket, stanza
        write_atomically(self.file, json.dumps(dataclasses.asdict(bucket)))

    def create(self) -> None:
        """Checks that the keys may list and write. Some servers create a missing bucket on a write."""
        self.bucket.names("catalog")
        self.bucket.put("format", b"1\n")

    def backups(self) -> list[Json]:
        found = [json.loads(self.bucket.get(f"catalog/{name}")) for name in self.bucket.names("catalog")]
        return sorted(found, key=lambda backup: backup["timestamp"]["stop"])

    def push(self, file: Path) -> None:
        wal.push(self.bucket, self.stanza, file)

    def back_up(self, kind: str, keep: int) -> None:
        """Always copies all data. The type `extra` keeps unscheduled backups from shortening the retention."""
        self.delete_unlisted_parts()
        label = time.strftime("%Y%m%d-%H%M%S", time.gmtime()) + f"-{time.time_ns() // 10**6 % 1000:03}"
        parts, size, stored, head = 0, 0, 0, b""
        for part in copy_server():
            # The first file of the tar archive is backup_label.
            head, packed = head or part[:2048], gzip.compress(part, 1)
            self.bucket.put(f"base/{self.stanza}/{label}/{parts:08}.gz", packed)
            parts, size, stored = parts + 1, size + len(part), stored + len(packed)
        backup = {
            "stanza": self.stanza,
            "label": label,
            "type": "full" if kind == "full" else "extra",
            "timestamp": {"stop": int(time.time())},
            "archive": self.verify_wal(segment_in(head, "START")),
            "info": {"size": size, "repository": {"delta": stored}},
            "parts": parts,
        }
        self.bucket.put(f"catalog/{self.stanza}/{label}", json.dumps(backup).encode())
        self.expire(keep)

    def verify_wal(self, start: str) -> Json:
        """Returns the range of WAL that a backup needs. PostgreSQL also counts dropped files as archived."""
        with data.session() as cursor:
            cursor.execute("SELECT bytes_per_wal_segment FROM pg_control_init()")
            per_group = (1 << 32) // cursor.fetchone()[0]
        names = [name.removesuffix(".gz") for name in self.bucket.names(f"wal/{self.stanza}")]
        for history in (name for name in names if name.startswith(start) and name.endswith(".backup")):
            stop = segment_in(wal.download(self.bucket, f"wal/{self.stanza}/{history}.gz"), "STOP")
            first, last = (int(name[8:16], 16) * per_group + int(name[16:], 16) for name in (start, stop))
            if sum(len(name) == 24 and start <= name <= stop for name in names) == last - first + 1:
                return {"start": start, "stop": stop}
        raise Fault("the archive lacks WAL that was written during the backup")

    def expire(self, keep: int) -> None:
        own = [backup for backup in self.backups() if backup["stanza"] == self.stanza]
        kept = retained(own, keep)
        for backup in own:
            if backup not in kept:
                self.bucket.delete(f"catalog/{self.stanza}/{backup['label']}")
        self.delete_unlisted_parts()
        for name in self.bucket.names(f"wal/{self.stanza}"):
            if name < kept[0]["archive"]["start"] and ".history" not in name:
                self.bucket.delete(f"wal/{self.stanza}/{name}")

    def delete_unlisted_parts(self) -> None:
        names, labels = self.bucket.names(f"base/{self.stanza}"), self.bucket.names(f"catalog/{self.stanza}")
        # A deposed primary must not delete the parts that its successor is uploading.
        with data.session() as cursor:
            cursor.execute("SELECT pg_is_in_recovery()")
            if cursor.fetchone()[0]:
                raise Fault("the primary has changed")
        for name in names:
            if name.partition("/")[0] not in labels:
                self.bucket.delete(f"base/{self.stanza}/{name}")

    def delete(self, stanza: str) -> None:
        for directory in (f"catalog/{stanza}", f"base/{stanza}", f"wal/{stanza}"):
            for name in self.bucket.names(directory):
                self.bucket.delete(f"{directory}/{name}")

    def first_gap(self, backup: Json, segment_bytes: int) -> str | None:
        directory = f"wal/{backup['stanza']}"
        return wal.first_gap(
            {name.removesuffix(".gz") for name in self.bucket.names(directory)},
            lambda name: wal.download(self.bucket, f"{directory}/{name}.gz"),
            backup["archive"]["start"],
            segment_bytes,
        )

    def unpack(self, backup: Json, target: Path) -> str:
        names = (f"base/{backup['stanza']}/{backup['label']}/{part:08}.gz" for part in range(backup["parts"]))
        stream = Joined(wal.download(self.bucket, name) for name in names)
        target.mkdir(0o700)
        with tarfile.open(fileobj=cast(IO[bytes], stream), mode="r|") as archive:
            for member in archive:
                is_inside = (target / member.name).resolve().is_relative_to(target.resolve())
                if not (is_inside and (member.isfile() or member.isdir())):
                    raise Fault(f"the backup has the unexpected entry {member.name}")
                archive.extract(member, target, set_attrs=False)
        (target / "backup_manifest").unlink(missing_ok=True)
        fetch = f"{TOOLS}/bin/python3 -m replica wal get {self.file} {shlex.quote(backup['stanza'])} %p %f"
        return f"{fetch} || exit $(($? == {wal.ABSENT} ? 1 : 200))"


class Joined:
    """Reads parts as one file."""

    def __init__(self, parts: Iterator[bytes]) -> None:
        self.parts, self.current = parts, io.BytesIO()

    def read(self, size: int) -> bytes:
        if piece := self.current.read(size):
            return piece
        self.current = io.BytesIO(next(self.parts, b""))
        return self.current.read(size)


def retained(backups: list[Json], keep: int) -> list[Json]:
    """The last `keep` full backups, and as many extra ones since the first of them. The order is the WAL's."""
    ordered = sorted(backups, key=lambda backup: backup["archive"]["start"])
    fulls, extras = ([one for one in ordered if one["type"] == kind][-keep:] for kind in ("full", "extra"))
    return [one for one in ordered[ordered.index(fulls[0]) if fulls else 0 :] if one in fulls + extras]


def segment_in(label: bytes, end: str) -> str:
    if found := re.search(rf"{end} WAL LOCATION: \S+ \(file (\w{{24}})\)", label.decode(errors="replace")):
        return found[1]
    raise Fault("pg_basebackup wrote no backup label")


def copy_server() -> Iterator[bytes]:
    """Yields a tar archive of the running server in parts. It ends when the WAL of the backup is archived."""
    command = ["pg_basebackup", f"--host={RUN}", f"--username={ROLE}", "-D-", "-Ft", "-Xnone", "--checkpoint=fast"]
    with (
        tempfile.TemporaryFile("a+", dir=RUN, errors="replace") as errors,
        subprocess.Popen(command, stdout=subprocess.PIPE, stderr=errors, bufsize=0) as process,
    ):
        output, part = cast(IO[bytes], process.stdout), bytearray()
        try:
            while True:
                if not select.select([output], [], [], SILENCE_SECONDS_MAX)[0]:
                    raise Fault("pg_basebackup makes no progress; check that WAL can be archived")
                if not (piece := output.read(1 << 16)):
                    break
                if len(part) >= PART_BYTES:
                    yield bytes(part)
                    part.clear()
                part += piece
            if process.wait():
                errors.seek(0)
                raise Fault(data.error_in(errors.read()) or "pg_basebackup was interrupted")
            yield bytes(part)
        finally:
            process.kill()
