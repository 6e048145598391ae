# SPDX-License-Identifier: Apache-2.0
"""One backup target of the primary: the database's own bucket, or the cluster's target. Each has its own threads."""

import contextlib
import logging
import threading
import time
from collections.abc import Iterable
from datetime import UTC, datetime
from pathlib import Path

from . import migration
from .archiver import Queue
from .bucket import Bucket
from .link import Json, Link, Unreachable, call
from .pgbackrest import PgBackRest, data_id, epoch
from .server import control_number
from .settings import DATA, Fault, now

OWN, CLUSTER = "own", "cluster"
# pgBackRest allows one backup of a server at a time.
ONE_BACKUP = threading.Lock()
log = logging.getLogger(__name__)


def timestamp(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def check_clock() -> None:
    """A backup with a label in the future would count as the newest, and pgBackRest would reject each later one."""
    with contextlib.suppress(Unreachable):
        if call("/replica/clock")["skew_ms"]:
            raise Fault("backups wait, because the system clock of the node has jumped")


def other_data(backups: list[Json], known: str, name: str) -> list[str]:
    """Notes about the other databases that have written backups under this name."""
    newest = {data_id(backup): backup["timestamp"]["stop"] for backup in backups if data_id(backup) != known}
    return [
        f"the bucket also has backups of another database named `{name}`, the last one from {timestamp(at)}; "
        f"`database restore` takes those with --source {name} --data-id {other[:64]}"
        for other, at in sorted(newest.items(), key=lambda item: -item[1])[:5]
    ]


def retention(rule: Json, backups: list[Json], at: float) -> tuple[int, list[str]]:
    """Applies the rule of `BackupRetention.swift` to `backups`, oldest first, and a new full backup.

    Returns how many full backups pgBackRest must keep, and the labels of those among them that expire too.
    """
    if rule["keep"] != 7 or rule.get("keep_only"):
        return rule["keep"], []
    fulls = [one for one in reversed(backups) if one["type"] == "full" and not migration.is_tar(one)]
    days = [int(seconds // 86400) for seconds in [at, *(one["timestamp"]["stop"] for one in fulls)]]
    kept = set(range(7))
    for periods, count in (days, 7), ([(day + 3) // 7 for day in days], 4):
        kept.update(periods.index(period) for period in list(dict.fromkeys(periods))[:count])
    return max(kept) + 1, [one["label"] for index, one in enumerate(fulls[: max(kept)], 1) if index not in kept]


class Target:
    def __init__(self, link: Link, name: str) -> None:
        self.link, self.name = link, name
        self.queue = Queue(self.push, name)
        self.lock = threading.RLock()
        self.configured: object = None
        self.url: str | None = None
        self.repository: PgBackRest | None = None
        # The complete backups of this epoch; None until this primary has listed them.
        self.own: list[Json] | None = None
        # The labels of the other ones.
        self.incomplete: set[str] = set()
        # The WAL file that is missing after the newest backup, and the last one that has caused a backup.
        self.gap: str | None = None
        self.bridged: str | None = None
        # A backup is running that follows a hole in the archive.
        self.is_bridging = False
        self.fault: str | None = None
        self.retry_at = self.check_at = 0.0

    @property
    def entry(self) -> Json:
        """The rule and the state of the target, in the form of `DatabaseState.ClusterBackup`."""
        state = self.link.state
        if self.name == CLUSTER:
            return dict(state.get("cluster_backup", {}))
        own = {"backups": state["backups"], "due_at": state.get("backup_due_at")}
        return own | {"rule": state["backup"]} if "backup" in state else {}

    @property
    def stanza(self) -> str:
        return f"{self.link.state['id']}-{self.link.report['epoch']}"

    @property
    def problem(self) -> str | None:
        return self.queue.fault and f"WAL cannot be archived: {self.queue.fault}" or self.fault

    def configure(self) -> None:
        with self.lock:
            place = (entry := self.entry).get("rule", {}).get("repository")
            secret = place and place["bucket"]["credentials"]
            wanted = place, [keys for keys in self.link.reply["secrets"]["buckets"] if keys["secret"] == secret]
            if wanted == self.configured:
                return
            self.configured, self.url, self.repository, self.own = wanted, place and place["url"], None, None
            self.fault, self.retry_at = None, 0
            self.queue.reset(is_on=bool(place))
            # The bucket may have backups from before they were turned off.
            self.queue.has_hole |= not entry.get("backups")
            if place and self.queue.has_hole:
                self.queue.note_hole()

    def open(self) -> PgBackRest:
        if repository := self.repository:
            return repository
        configured, place = self.configured, self.entry["rule"]["repository"]
        bucket = Bucket.at(place, self.link, self.link.reply["name"])
        with self.lock:
            if configured is not self.configured:
                raise Fault("the backup target has changed")
            self.repository = self.repository or PgBackRest(self.name, bucket, self.stanza)
            return self.repository

    def push(self, file: Path) -> bool:
        # WAL is of no use without a backup, so a target that has never worked must not fill the disk.
        # It has to fail first: a primary may have stopped between its first backup and the report of it.
        if self.fault and self.own is None and not self.entry.get("backups"):
            return False
        repository = self.open()
        if self.queue.fault:
            repository.bucket.check()
        # The first file of a new epoch may come before the first check.
        if (self.own is None or self.queue.fault) and not repository.has_stanza():
            repository.create()
        repository.push(file)
        return True

    def work(self) -> None:
        """Makes the backup that is due, if any. Only the primary calls this."""
        entry = self.entry
        # `configure` runs in another thread, and may not have seen a new target yet.
        if not entry or entry["rule"]["repository"]["url"] != self.url:
            return
        if (requested := entry.get("requested", 0)) > entry.get("ended", 0):
            error = self.attempt(is_requested=True)
            self.link.insist("cluster_backup_ended", url=entry["rule"]["repository"]["url"], job=requested, error=error)
        elif now() > self.retry_at:
            self.attempt(is_requested=False)

    def attempt(self, is_requested: bool) -> str | None:
        """Returns the cause of a failure."""
        started, configured = now(), self.configured
        try:
            self.back_up_if_due(is_requested)
        except Exception as error:
            log.warning("backups to %s fail: %s", self.url, error)
            if configured is self.configured:
                # The daemon may have a new endpoint. A long backup that fails is not repeated immediately.
                self.fault, self.check_at, self.retry_at = str(error), 0, now() + max(10, now() - started)
                self.repository = None
            return str(error)
        return None

    def back_up_if_due(self, is_requested: bool) -> None:
        own = self.own
        if own is None or is_requested or now() > self.check_at:
            own = self.check(self.open())
        entry, timeline = self.entry, self.link.report.get("timeline") or 0
        fulls = [one["timestamp"]["stop"] for one in own if one["type"] == "full" and not migration.is_tar(one)]
        if is_new_primary := bool(own) and int(own[-1]["archive"]["stop"][:8], 16) < timeline:
            self.check(self.open())
        if not fulls or is_requested or is_due(entry, fulls[-1]):
            self.back_up("full")
        elif any(label > own[-1]["label"] for label in self.incomplete):
            self.fault = f"files of the backup {max(self.incomplete)} are missing; a new backup is in progress"
            self.back_up("full")
        elif is_new_primary or self.queue.has_hole or self.gap not in (None, self.bridged):
            gap = self.gap
            self.back_up("incr")
            self.bridged = gap
        if self.gap:
            raise Fault(f"the WAL file {self.gap} is missing in the bucket")
        self.fault = None

    def complete_archive(self, repository: PgBackRest, first: Json, size: int) -> dict[str, str]:
        """Sends the files that the archive lacks and pg_wal still has, and returns the archive.

        A primary may be lost before it has archived its last files, and PostgreSQL does not offer them on the next one.
        """
        archive, current = repository.archive(repository.stanza), f"{self.link.report.get('timeline') or 0:08X}"

        def send(files: Iterable[Path]) -> dict[str, str]:
            missing = [file for file in files if file.name not in archive]
            for file in missing:
                # A segment may have been recycled by now. The gap is then reported, and a backup bridges it.
                with contextlib.suppress(Fault):
                    repository.push(file)
            return repository.archive(repository.stanza) if missing else archive

        histories = sorted((DATA / "pg_wal").glob("????????.history"))
        archive = send(file for file in histories if first["archive"]["start"][:8] < file.stem <= current)
        return send(repository.history(first, archive, size).missing_in(DATA / "pg_wal"))

    def back_up(self, kind: str) -> None:
        check_clock()
        repository, before = self.open(), self.own or []
        keep, thinned = retention(self.entry["rule"], before, time.time())
        repository.bucket.check()
        if self.incomplete and not before:
            self.fault = f"files of the backup {max(self.incomplete)} are missing; a new backup is in progress"
        is_expiring = sum(one["type"] == "full" and not migration.is_tar(one) for one in before) >= keep
        # pgBackRest counts the incomplete backups too. A backup in the old format needs the WAL before its first one.
        keep += sum(label.endswith("F") for label in self.incomplete)
        keep += not is_expiring and any(map(migration.is_tar, before))
        with ONE_BACKUP:
            self.is_bridging, self.queue.has_hole = self.queue.has_hole, False
            try:
                repository.back_up(kind, keep, thinned if kind == "full" else [])
            except Exception:
                self.queue.has_hole |= self.is_bridging
                raise
            finally:
                self.is_bridging = False
            self.queue.note_backup()
        log.info("finished a backup to %s", self.url)
        found = repository.backups(repository.stanza)
        newest = [one for one in found if one["stanza"] == repository.stanza][-1:]
        if not newest or repository.incomplete(newest):
            raise Fault("files of the new backup are missing in the bucket")
        if kind == "full" and is_expiring:
            self.expire_earlier(repository, found)
        self.check(repository)

    def expire_earlier(self, repository: PgBackRest, found: list[Json]) -> None:
        """The backups from before a restore, or in the old format, expire together with the first backup after them."""
        current = self.link.report["epoch"]
        earlier = [one for one in found if data_id(one) == self.link.state["id"] and epoch(one) <= current]
        for stanza, is_tar in {(one["stanza"], migration.is_tar(one)) for one in earlier}:
            if is_tar:
                migration.delete(repository.bucket, stanza)
            elif stanza != repository.stanza:
                repository.delete(stanza)

    def check(self, repository: PgBackRest) -> list[Json]:
        """Compares the catalog with the objects in the bucket, and publishes the result."""
        url, identity = self.url, self.link.state["id"]
        repository.bucket.check()
        if not self.own or not repository.has_stanza():
            repository.create()
        found = repository.backups(repository.stanza)
        listed = [one for one in found if data_id(one) == identity]
        incomplete = repository.incomplete(listed)
        complete = [one for one in listed if one not in incomplete]
        own = [one for one in complete if one["stanza"] == repository.stanza]
        notes = [f"files of the backup {one['label']} are missing in the bucket" for one in incomplete[-3:]]
        gap, archive = None, {}
        if own:
            size = control_number(DATA, "Bytes per WAL segment")
            archive = self.complete_archive(repository, own[0], size)
            # The list is in the order of time.
            if others := [one for one in listed[listed.index(own[0]) :] if epoch(one) < epoch(own[0])]:
                notes.append(
                    f"the backup {others[-1]['label']} is from a cluster that still runs the data from before the last "
                    "restore; stop that cluster, or turn off its backups"
                )
            gap = repository.history(own[-1], archive, size).first_gap(own[-1]["archive"]["stop"])
            if earlier := repository.history(own[0], archive, size).first_gap():
                notes.append(
                    f"the WAL file {earlier} is missing, so times from there to the next backup cannot be restored"
                )
        shown = complete[:1] + complete[1:][-29:]
        if (fulls := [one for one in complete if one["type"] == "full"]) and fulls[-1] not in shown:
            # The operator schedules the next full backup from the last one in this list.
            shown[1] = fulls[-1]
        files = [
            {
                "name": backup["label"],
                "type": backup["type"],
                "finished_at": timestamp(backup["timestamp"]["stop"]),
                "size_bytes": backup["info"]["repository"]["delta"],
            }
            for backup in shown
        ]
        notes += other_data(found, identity, self.link.reply["name"])
        if url != self.url:
            raise Fault("the backup target has changed")
        self.link.insist("catalog", url=url, backups=files, notes=notes)
        self.own, self.gap = own, gap
        self.incomplete = {one["label"] for one in incomplete if one["stanza"] == repository.stanza}
        # Listings cost money, so a large archive is checked less often.
        self.check_at = now() + min(3600, 60 * (1 + len(archive) // 500 + len(listed) // 5))
        return own


def is_due(entry: Json, last: float) -> bool:
    if "schedule" not in entry["rule"]:
        return bool(time.time() - last >= entry["rule"]["every_seconds"])
    return bool(entry.get("due_at")) and last < datetime.fromisoformat(entry["due_at"]).timestamp() <= time.time()
