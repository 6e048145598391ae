# SPDX-License-Identifier: Apache-2.0
"""Archiving, scheduled backups, and the backups and restores that users request."""

import contextlib
import logging
import shutil
import threading
import time
from collections.abc import Callable
from datetime import UTC, datetime, timedelta

from . import data
from .basebackups import BaseBackups
from .bucket import Bucket
from .link import Json, Link
from .pgbackrest import PgBackRest
from .settings import DATA, ROLE, RUN, VOLUME, Fault, flush, now, write_atomically

# While this file exists, `bin/pgbackrest-archive` sends WAL to the stanza that it names.
STANZA = RUN / "stanza"
# `bin/pgbackrest-archive` creates it. WAL is dropped once too much of it waits, so a new backup must follow a failure.
FAILED = RUN / "archive.failed"
log = logging.getLogger(__name__)
Repository = PgBackRest | BaseBackups


def moment(microseconds: int) -> datetime:
    return datetime.fromtimestamp(0, UTC) + timedelta(microseconds=microseconds)


class Backups:
    def __init__(self, link: Link) -> None:
        self.link = link
        self.lock = threading.Lock()
        self.configured: object = None
        self.repository: Repository | None = None
        self.applied: object = None
        # The backups of this epoch; None until this primary has listed them.
        self.own: list[Json] | None = None
        self.fault: str | None = None
        self.retry_at = 0.0

    @property
    def is_primary(self) -> bool:
        return bool(self.link.report["state"] == "primary" and self.link.state["epoch"] == self.link.report["epoch"])

    def is_own(self, backup: Json) -> bool:
        return bool(backup["stanza"].startswith(self.link.state["id"] + "-"))

    def open(self, purpose: str, place: Json, database: str) -> Repository:
        # Only the major version decides, so that no update of the image changes the format of an archive.
        kind = PgBackRest if int(data.major_version()) < 16 else BaseBackups
        stanza = f"{self.link.state['id']}-{self.link.report['epoch']}"
        return kind(purpose, Bucket.at(place, self.link, database), stanza)

    def start(self) -> None:
        def repeat(step: Callable[[], None]) -> None:
            while True:
                time.sleep(0.5)
                try:
                    step()
                except Exception as error:
                    log.warning("%s", error)
                    time.sleep(2)

        self.configure()
        # A long backup must not delay new credentials.
        for step in (self.watch, self.work):
            threading.Thread(target=repeat, args=[step], daemon=True).start()

    def configure(self) -> None:
        with self.lock:
            rule = self.link.state.get("backup")
            if (wanted := (rule, self.link.reply["secrets"]["buckets"])) == self.configured:
                return
            self.configured, self.own, self.retry_at, self.fault = wanted, None, 0, None
            if not rule:
                self.repository = None
                return STANZA.unlink(missing_ok=True)
            try:
                self.repository = self.open("archive", rule["repository"], self.link.reply["name"])
            except Fault as fault:
                self.fault = str(fault)
            write_atomically(STANZA, f"{self.link.state['id']}-{self.link.report['epoch']}\n")

    def watch(self) -> None:
        self.configure()
        if not self.is_primary:
            self.own = self.applied = None
            return
        if self.applied != (secrets := self.link.reply["secrets"]):
            with data.session() as cursor:
                data.apply_password(cursor, self.link)
            self.applied = secrets
        is_failing = bool(self.own) and FAILED.exists()
        self.link.report["backup_fault"] = self.fault or ("WAL cannot be archived" if is_failing else None)

    def work(self) -> None:
        state = self.link.state
        if state["epoch"] != self.link.report["epoch"]:
            return
        order = state.get("order")
        if order and (order["replica"] == self.link.reply["replica"] if "replica" in order else self.is_primary):
            job, error, system_id = state["job"], None, None
            try:
                if job["kind"] == "restore":
                    self.restore(job["id"], order)
                    system_id = data.system_id(VOLUME / f"restored-{job['id']}")
                else:
                    self.back_up_on_request(job["id"], order)
            except Exception as fault:
                error = str(fault)
            self.link.insist("finish", job=job["id"], error=error, system_id=system_id)
        elif self.is_primary and self.repository and now() > self.retry_at:
            try:
                self.back_up_if_due(self.repository)
            except Exception as fault:
                self.fault, self.retry_at = str(fault), now() + 30

    def back_up_on_request(self, job: int, order: Json) -> None:
        candidate = self.open("job", order["rule"]["repository"], self.link.reply["name"])
        candidate.bucket.check()
        candidate.create()
        if not self.link.insist("verified", job=job):
            raise Fault("the primary has changed")
        self.configure()
        self.back_up(candidate, "full")

    def back_up_if_due(self, repository: Repository) -> None:
        own = self.own
        if own is None:
            repository.bucket.check()
            repository.create()
            own = self.publish(repository)
        fulls = [backup["timestamp"]["stop"] for backup in own if backup["type"] == "full"]
        is_new_primary = own and int(own[-1]["archive"]["stop"][:8], 16) < (self.link.report.get("timeline") or 0)
        if is_new_primary:
            self.archive_inherited(repository, own[-1]["archive"]["stop"])
        if not fulls or time.time() - fulls[-1] >= self.link.state["backup"]["every_seconds"]:
            self.back_up(repository, "full")
        elif is_new_primary or FAILED.exists():
            self.back_up(repository, "incr")

    def archive_inherited(self, repository: Repository, after: str) -> None:
        """The previous primary may have been lost before it archived its last segments."""
        repository.bucket.check()
        current = f"{self.link.report['timeline']:08X}"
        for status in sorted((DATA / "pg_wal/archive_status").glob("?" * 24 + ".done")):
            if after < status.stem < current:
                # A segment that is archived already, or recycled by now, is no fault.
                with contextlib.suppress(Fault, FileNotFoundError):
                    repository.push(DATA / "pg_wal" / status.stem)

    def back_up(self, repository: Repository, kind: str) -> None:
        repository.bucket.check()
        keep, before = self.link.state["backup"]["keep"], repository.backups()
        repository.back_up(kind, keep)
        log.info("finished a backup")
        # The backups from before a restore expire together with the first backup after it.
        if (
            kind == "full"
            and sum(old["stanza"] == repository.stanza and old["type"] == "full" for old in before) >= keep
        ):
            for stanza in {old["stanza"] for old in before if self.is_own(old)} - {repository.stanza}:
                repository.delete(stanza)
        FAILED.unlink(missing_ok=True)
        self.publish(repository)

    def publish(self, repository: Repository) -> list[Json]:
        found = list(filter(self.is_own, repository.backups()))
        files = [
            {
                "name": backup["label"],
                "type": backup["type"],
                "finished_at": moment(backup["timestamp"]["stop"] * 10**6).isoformat(),
                "size_bytes": backup["info"]["repository"]["delta"],
            }
            for backup in found[:1] + found[1:][-29:]
        ]
        self.link.insist("catalog", backups=files)
        own = [backup for backup in found if backup["stanza"] == repository.stanza]
        self.own, self.fault = own, None
        return own

    def restore(self, job: int, order: Json) -> None:
        """Recovers a backup beside the live data. `data.enter_epoch` swaps the two once the operator has agreed."""
        draft, target = VOLUME / "restoring", order.get("microseconds")
        if (VOLUME / f"restored-{job}").exists():
            return
        if target and target > time.time() * 10**6:
            raise Fault(f"{moment(target)} is in the future")
        source: str = order.get("source") or self.link.reply["name"]
        repository = self.open("job", order["repository"], source)
        repository.bucket.check()
        # Another cluster, or a deleted database, may have used the same name. Only --source prefers its backups.
        found = repository.backups()
        backup = choose([one for one in found if self.is_own(one) != ("source" in order)] or found, target, source)
        log.info("restoring backup %s of stanza %s", backup["label"], backup["stanza"])
        for old in [draft, *VOLUME.glob("restored-*")]:
            shutil.rmtree(old, ignore_errors=True)
        if shutil.disk_usage(VOLUME).free < backup["info"]["size"] * 1.1 + (128 << 20):
            raise Fault(f"the disk has no room for a second copy of {backup['info']['size'] >> 20} MiB")
        if self.is_primary and backup["stanza"] == repository.stanza:
            archive_all()
        try:
            self.recover(repository, backup, target)
            draft.rename(VOLUME / f"restored-{job}")
            flush(VOLUME)
        finally:
            shutil.rmtree(draft, ignore_errors=True)

    def recover(self, repository: Repository, backup: Json, target: int | None) -> None:
        draft = VOLUME / "restoring"
        fetch = repository.unpack(backup, draft)
        (draft / "recovery.signal").touch()
        settings = {"restore_command": fetch, "archive_mode": "off", "shared_buffers": "128MB"}
        if target:
            settings |= {"recovery_target_time": str(moment(target)), "recovery_target_action": "promote"}
        # Patroni's file may still have the empty recovery targets of a standby.
        lines = (draft / "postgresql.conf").read_text().splitlines(keepends=True)
        write_atomically(
            draft / "postgresql.conf", "".join(line for line in lines if not line.startswith("recovery_target"))
        )
        segment_bytes = data.control_number(draft, "Bytes per WAL segment")
        # PostgreSQL takes the first missing file for the end. Files come and go meanwhile, so look before and after.
        gap = repository.first_gap(backup, segment_bytes)
        try:
            with data.private_server(draft, settings) as sockets, data.session(sockets) as cursor:
                if not target and (gap := gap or repository.first_gap(backup, segment_bytes)):
                    cursor.execute("SELECT pg_last_xact_replay_timestamp()")
                    raise gap_fault(gap, cursor.fetchone()[0])
                data.set_superuser(cursor, ROLE, self.link.reply["secrets"]["replication"])
                data.apply_password(cursor, self.link)
        except Fault as fault:
            if "recovery ended before" not in str(fault):
                raise
            if gap:
                raise gap_fault(gap, None) from fault
            raise Fault(
                "the archive has no commit after that time; choose an earlier time, or omit --to-time"
            ) from fault


def gap_fault(name: str, last_commit: datetime | None) -> Fault:
    earlier = f"a time before {last_commit.astimezone(UTC).isoformat()}" if last_commit else "an earlier time"
    return Fault(
        f"the archive lacks the WAL file {name} but has later ones, so the restore would lose changes; "
        f"put that file back, or restore {earlier} with --to-time; to accept the loss of all changes after the gap, "
        "move the later WAL files out of the bucket"
    )


def choose(backups: list[Json], target: int | None, source: str) -> Json:
    """The newest backup that ended before the target."""
    if not backups:
        raise Fault(f"the bucket has no backup of database `{source}` for PostgreSQL {data.major_version()}")
    # The end of a backup is rounded down to seconds, so one in the target's own second is the second choice.
    for margin in (1, 0):
        if fitting := [one for one in backups if not target or (one["timestamp"]["stop"] + margin) * 10**6 <= target]:
            return fitting[-1]
    raise Fault(f"the earliest time that can be restored is {moment((backups[0]['timestamp']['stop'] + 1) * 10**6)}")


def archive_all() -> None:
    """Archives the WAL up to now, with a commit at its end: recovery stops only at a commit after its target."""
    with data.session() as cursor:
        cursor.execute("SELECT txid_current()")
        cursor.execute("SELECT pg_walfile_name(pg_switch_wal())")
        status = DATA / f"pg_wal/archive_status/{cursor.fetchone()[0]}.ready"
    end = now() + 120
    while status.exists():
        if now() > end:
            raise Fault("the latest WAL cannot be archived; check the bucket")
        time.sleep(0.1)
