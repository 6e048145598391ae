# SPDX-License-Identifier: Apache-2.0
"""A pgBackRest repository in a bucket, together with the backups that `migration.py` reads there."""

import contextlib
import json
import os
import re
import subprocess
import tempfile
import threading
from collections import defaultdict
from pathlib import Path

from . import migration, relay, wal
from .bucket import Bucket, Missing
from .link import Json
from .server import execute
from .settings import DATA, ROLE, RUN, TOOLS, Fault, write_atomically

# pgBackRest fails instead of waiting for its locks, which are per purpose and stanza. One thread runs the commands of a
# purpose, except that a target's archiver also pushes and creates. A push is synchronous, so it takes no lock.
CREATING: dict[str, threading.Lock] = defaultdict(threading.Lock)
# The purposes with a running backup.
BACKING_UP: set[str] = set()
# The directories of a stanza. Each has a catalog, PART.info, and a copy of it.
PARTS = ("archive", "backup")
# Starts a program that the kernel kills before the server if the memory runs out.
EXPENDABLE = ["sh", "-c", 'echo 1000 >/proc/self/oom_score_adj; exec "$@"', "sh"]


def processes(most: int) -> str:
    """Each takes about 30 MB of a memory limit that the live server shares."""
    with contextlib.suppress(OSError, ValueError):
        most = min(most, int(Path("/sys/fs/cgroup/memory.max").read_text()) >> 28)
    return f"--process-max={max(1, min(most, len(os.sched_getaffinity(0))))}"


def data_id(backup: Json) -> str:
    return str(backup["stanza"].rpartition("-")[0])


def epoch(backup: Json) -> int:
    number = backup["stanza"].rpartition("-")[2]
    return int(number) if number.isdigit() else 0


def plain_cause(message: str) -> str:
    """The relay's words, or else pgBackRest's without its codes."""
    if found := re.search(r"failed with \d+ \((.*)\)", message):
        return found[1]
    if "CryptoError" in message:
        return "a file in the bucket is damaged, or was encrypted with another key"
    return re.sub(r"\[(\d+|\w+Error)\]:? ", "", message.partition("\n")[0])


class PgBackRest:
    """Writes the configuration `PURPOSE.conf`. Each database has a path in the bucket, and each epoch a stanza there."""

    def __init__(self, purpose: str, bucket: Bucket, stanza: str) -> None:
        self.file, self.bucket, self.stanza = RUN / f"{purpose}.conf", bucket, stanza
        options = {
            "repo1-type": "s3",
            "repo1-path": f"/{bucket.prefix}",
            "repo1-s3-bucket": bucket.name,
            "repo1-s3-endpoint": f"http://127.0.0.1:{relay.port()}",
            "repo1-s3-region": "relay",
            "repo1-s3-uri-style": "path",
            "repo1-s3-key": relay.register(purpose, bucket),
            "repo1-s3-key-secret": "unused",
            "repo1-cipher-type": bucket.password and "aes-256-cbc",
            "repo1-cipher-pass": bucket.password,
            "repo1-bundle": "y",
            "compress-type": "zst",
            "start-fast": "y",
            # Longer than the relay waits for the bucket, so that the relay names the cause.
            "io-timeout": 20,
            "cmd": TOOLS / "bin/pgbackrest",
            "lock-path": RUN / f"{purpose}.locks",
            "spool-path": RUN,
            "log-level-file": "off",
            "log-level-console": "off",
            "log-level-stderr": "warn",
        }
        lines = ["[global]", *(f"{name}={value}" for name, value in options.items() if value)]
        lines += [f"[{self.stanza}]", f"pg1-path={DATA}", f"pg1-socket-path={RUN}", f"pg1-user={ROLE}", ""]
        write_atomically(self.file, "\n".join(lines))

    def execute(self, *words: str, seconds_max: int | None = 900) -> str:
        try:
            prefix = EXPENDABLE if "backup" in words else []
            return execute(*prefix, TOOLS / "bin/pgbackrest", f"--config={self.file}", *words, timeout=seconds_max)
        except Fault as fault:
            raise Fault(plain_cause(str(fault))) from fault
        except subprocess.TimeoutExpired as error:
            raise Fault(f"pgBackRest did not finish within {seconds_max} seconds") from error

    def lost_catalogs(self, stanza: str) -> dict[str, str]:
        """By part, the catalogs that are missing together with their copies."""

        def exists(name: str) -> bool:
            with contextlib.suppress(Missing):
                return bool(self.bucket.get(name))
            return False

        names = {part: f"{part}/{stanza}/{part}.info" for part in PARTS}
        return {part: name for part, name in names.items() if not exists(name) and not exists(f"{name}.copy")}

    def has_stanza(self) -> bool:
        return not self.lost_catalogs(self.stanza)

    def create(self) -> None:
        """Does nothing during a backup. The archiver must not wait for its end, because the backup waits for WAL."""
        with CREATING[self.file.stem]:
            if self.file.stem in BACKING_UP:
                return
            lost = self.lost_catalogs(self.stanza)
            if lost and any(self.bucket.names(f"{part}/{self.stanza}") for part in PARTS):
                self.repair(lost)
            self.execute(f"--stanza={self.stanza}", "stanza-create")
            if "backup" in lost and self.bucket.names(f"backup/{self.stanza}/backup.history"):
                # Without a retention, this only enters the existing backups in the catalog.
                self.execute(f"--stanza={self.stanza}", "expire")

    def repair(self, lost: dict[str, str]) -> None:
        """Writes new catalogs. pgBackRest creates them only in an empty repository."""
        for part, name in lost.items():
            if self.bucket.password and self.bucket.names(f"{part}/{self.stanza}"):
                raise Fault(
                    f"the bucket lacks {self.bucket.prefix}/{name} and its copy, which hold the key of the backups; put one "
                    "back, or give up these backups: move that directory out of the bucket, and a new backup follows"
                )
        with tempfile.TemporaryDirectory(dir=RUN) as empty:
            self.execute(f"--stanza={self.stanza}", "--repo1-type=posix", f"--repo1-path={empty}", "stanza-create")
            for name in lost.values():
                self.bucket.put(name, Path(empty, name).read_bytes())

    def push(self, file: Path) -> None:
        self.execute(f"--stanza={self.stanza}", "archive-push", str(file))

    def back_up(self, kind: str, keep: int, thinned: list[str]) -> None:
        """Keeps the last `keep` full backups, except those with a label in `thinned`."""
        # A resumed backup would trust the files of an attempt that a full bucket has cut short.
        flags = [f"--type={kind}", f"--repo1-retention-full={keep}", processes(2), "--no-resume"]
        with CREATING[self.file.stem]:
            BACKING_UP.add(self.file.stem)
        try:
            self.execute(f"--stanza={self.stanza}", "backup", *flags, seconds_max=None)
            for label in thinned:
                self.execute(f"--stanza={self.stanza}", "expire", f"--set={label}", seconds_max=None)
        finally:
            BACKING_UP.remove(self.file.stem)

    def delete(self, stanza: str) -> None:
        self.execute(f"--stanza={stanza}", "stop", "--force")
        self.execute(f"--stanza={stanza}", "stanza-delete", "--force", f"--pg1-path={DATA}", seconds_max=None)

    def backups(self, needed: str = "") -> list[Json]:
        """The backups of all stanzas, oldest first. Fails if it cannot read a stanza whose name starts with `needed`."""
        found = [] if self.bucket.password else migration.backups(self.bucket)
        # `info` tests each lock by taking it for a moment.
        with CREATING[self.file.stem]:
            stanzas = json.loads(self.execute("--output=json", "info"))
        empty = []
        for stanza in stanzas:
            if not stanza["backup"] and stanza["name"].startswith(needed):
                empty.append({"stanza": stanza["name"]})
            for status in (repository["status"] for repository in stanza["repo"]):
                if status["code"] == 99 and stanza["name"].startswith((needed, "[invalid]")):
                    raise Fault(plain_cause(status["message"]))
            servers = {server["id"]: server for server in stanza["db"]}
            for backup in stanza["backup"]:
                server = servers[backup["database"]["id"]]
                facts = {"stanza": stanza["name"], "version": server["version"], "system_id": str(server["system-id"])}
                found.append(backup | facts)
        for one in empty:
            # Older data must not take its place unnoticed. An interrupted expiry leaves an earlier epoch like this.
            if any(data_id(other) == data_id(one) and epoch(other) > epoch(one) for other in found):
                continue
            lost = self.lost_catalogs(one["stanza"])
            if lost and any(name.endswith("/backup.manifest") for name in self.bucket.names(f"backup/{one['stanza']}")):
                raise Fault(
                    f"the bucket lacks {self.bucket.prefix}/{min(lost.values())} and its copy; put one back, or wait for "
                    "the running database to repair it; to restore older backups, move that stanza out of the bucket"
                )
        return sorted(found, key=lambda backup: backup["timestamp"]["stop"])

    def incomplete(self, backups: list[Json]) -> list[Json]:
        """Those that lack files, or need a backup that does. The catalog lists them all the same."""
        sizes: dict[tuple[str, str], int] = {}
        described, lacking = set(), set()
        for stanza in {backup["stanza"] for backup in backups if not migration.is_tar(backup)}:
            for name, size in self.bucket.sizes(f"backup/{stanza}").items():
                label, _, file = name.partition("/")
                if file.startswith("backup.manifest"):
                    described.add((stanza, label))
                else:
                    sizes[stanza, label] = sizes.get((stanza, label), 0) + size
        for backup in backups:
            key = (backup["stanza"], backup["label"])
            if migration.is_tar(backup):
                is_complete = migration.is_complete(self.bucket, backup)
            else:
                is_complete = key in described and sizes.get(key, 0) >= backup["info"]["repository"]["delta"]
            if not is_complete:
                lacking.add(key)
        return [
            backup
            for backup in backups
            if any(
                (backup["stanza"], label) in lacking for label in [backup["label"], *(backup.get("reference") or [])]
            )
        ]

    def archive(self, stanza: str) -> dict[str, str]:
        """The objects of a stanza's WAL, by file name. An old database may have changed its format on the way."""
        # A segment is stored as NAME-CHECKSUM.zst, and a history file as it is.
        paths = (f"archive/{stanza}/{name}" for name in self.bucket.names(f"archive/{stanza}"))
        found = {Path(path).name.partition("-")[0]: path for path in paths}
        return found if self.bucket.password else migration.archive(self.bucket, stanza) | found

    def history(self, backup: Json, archive: dict[str, str], segment_bytes: int) -> wal.History:
        def read(name: str) -> str:
            if archive[name].startswith("archive/"):
                return self.execute("repo-get", archive[name])
            return migration.download(self.bucket, archive[name]).decode(errors="replace")

        return wal.History(set(archive), read, backup["archive"]["start"], segment_bytes)

    def unpack(self, backup: Json, target: Path, tablespaces: Path | None) -> None:
        """Only a test has a directory for `tablespaces`. Otherwise they get their original paths, which must be empty."""
        if migration.is_tar(backup):
            return migration.unpack(self.bucket, backup, target)
        flags = [f"--pg1-path={target}", f"--set={backup['label']}", "--type=none", processes(1 if tablespaces else 4)]
        # One page that was damaged before the backup must not cost all other data.
        flags += ["--no-checksum-page-error"]
        flags += [f"--tablespace-map-all={tablespaces}"] if tablespaces else []
        self.execute(f"--stanza={backup['stanza']}", "restore", *flags, seconds_max=None)

    def restore_command(self, stanza: str, archive: dict[str, str], target: Path) -> str:
        if not re.fullmatch(r"[\w-]+", stanza, re.ASCII):
            raise Fault(f"the bucket has a backup with the invalid stanza {stanza!r}")
        formats, steps = {path.partition("/")[0] for path in archive.values()}, []
        if "archive" in formats:
            flags = f"--config={self.file} --stanza={stanza} --pg1-path={target}"
            steps.append((f"{TOOLS}/bin/pgbackrest {flags} archive-get %f %p", 1))
        if "wal" in formats:
            steps.append(
                (migration.fetch_command(self.bucket, self.file.with_suffix(".json"), stanza), migration.ABSENT)
            )
        # PostgreSQL takes exit codes below 126 for the end of the archive. Only a missing file means that.
        return "".join(f"{step} && exit 0; [ $? = {absent} ] || exit 200; " for step, absent in steps) + "exit 1"
