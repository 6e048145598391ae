# SPDX-License-Identifier: Apache-2.0
"""Runs the backup targets of a replica, and the backups, restores and verifications that the operator orders."""

import logging
import shutil
import threading
import time
from datetime import datetime
from pathlib import Path

from . import archiver, collation, data, recovery, roles
from .bucket import Bucket
from .link import Json, Link, repeat
from .pgbackrest import PgBackRest, data_id
from .push import FIRST, await_archive
from .recovery import Recovery
from .server import private_server, session, system_id
from .settings import DATA, ROLE, RUN, VOLUME, Fault, flush, now, write_atomically
from .target import CLUSTER, OWN, Target, other_data, timestamp

# Says that WAL may have bypassed the archive, so that a new backup must follow.
FAILED = RUN / "archive.failed"
RESTORING, VERIFYING = VOLUME / "restoring", VOLUME / "verifying"
log = logging.getLogger(__name__)


class Backups:
    def __init__(self, link: Link) -> None:
        self.link = link
        self.targets = {name: Target(link, name) for name in (OWN, CLUSTER)}
        # The running transactions at the last look, the time of that look, and the segment with the last commit.
        self.snapshot, self.looked_at, self.newest_segment = "", 0.0, "~"
        # The verification for which the WAL was switched.
        self.switched_for: int | None = None
        self.restorable_until: dict[str | None, float] = {}

    @property
    def is_current(self) -> bool:
        return bool(self.link.state["epoch"] == self.link.report["epoch"])

    @property
    def is_primary(self) -> bool:
        return self.link.report["state"] == "primary" and self.is_current

    def open(self, purpose: str, place: Json, database: str) -> PgBackRest:
        repository = PgBackRest(purpose, Bucket.at(place, self.link, database), self.targets[OWN].stanza)
        repository.bucket.check()
        return repository

    def await_restore(self) -> None:
        """After a restore of the cluster, no server starts until this database is restored too."""
        if self.link.state.get("lost") != "imported":
            return
        # `data.enter_epoch` swaps directories only for the same database. A copy of a volume has another's marker.
        write_atomically(VOLUME / "epoch", f"{self.link.state['id']} {self.link.report['epoch']}")
        self.link.report.update(state="waiting for a restore", has_data=False)
        while self.is_current:
            self.obey()
            time.sleep(0.1)
        raise SystemExit

    def await_replacement(self, fault: Fault) -> None:
        """A replica with other data starts no server, but it must be able to restore. Those files are never deleted."""
        log.error("%s", fault)
        self.link.report.update(state="failed", fault=str(fault), has_data=False)
        while self.is_current:
            if not self.obey() and not data.has_other_data(self.link):
                raise SystemExit
            time.sleep(1)
        data.keep_other_data(self.link.state["epoch"])
        raise SystemExit

    def start(self) -> None:
        for draft in (RESTORING, VERIFYING):
            recovery.remove(draft)
        self.configure()
        archiver.serve({name: target.queue for name, target in self.targets.items()})
        for target in self.targets.values():
            threading.Thread(target=target.queue.run, args=[lambda: self.is_primary], daemon=True).start()
        # A long backup must delay neither new credentials nor the other target.
        for step in (self.watch, self.work_on_own, self.work_on_cluster, self.verify):
            repeat(step, pause_after_failure=2)

    def configure(self) -> None:
        for target in self.targets.values():
            target.configure()
        if not any(target.url for target in self.targets.values()):
            archiver.ARCHIVING.unlink(missing_ok=True)
        elif not archiver.ARCHIVING.exists():
            archiver.ARCHIVING.touch()

    def watch(self) -> None:
        self.configure()
        report, targets = self.link.report, [target for target in self.targets.values() if target.url]
        report["has_data"] = (DATA / "global/pg_control").exists()
        if not self.is_primary or not targets:
            for target in targets:
                target.own = None
            report.update(targets=None, backup_fault=None)
            return
        if FAILED.exists():
            for target in targets:
                target.queue.note_hole()
            FAILED.unlink()
        faults = [f"{target.url}: {target.problem}" for target in targets if target.problem]
        report["backup_fault"] = faults[0][:500] if faults else None
        report["targets"] = [self.describe(target) for target in targets]
        self.look_for_commits()

    def look_for_commits(self) -> None:
        test = self.link.state.get("verification", {})
        is_tested = test.get("running") and test["id"] != self.switched_for
        if abs(time.time() - self.looked_at) < 3 and not is_tested:
            return
        at = time.time()
        with session() as cursor:
            # The snapshot changes with each commit.
            cursor.execute("SELECT pg_current_snapshot()::text, pg_current_wal_lsn() - '0/1'")
            snapshot, last_byte = cursor.fetchone()
            cursor.execute("SELECT pg_walfile_name(%s)", [f"{int(last_byte) >> 32:X}/{int(last_byte) & 0xFFFFFFFF:X}"])
            segment = cursor.fetchone()[0]
            if is_tested:
                cursor.execute("SELECT pg_switch_wal()")
                self.switched_for = test["id"]
        if snapshot != self.snapshot:
            self.snapshot, self.newest_segment = snapshot, segment
        self.looked_at = at

    def describe(self, target: Target) -> Json:
        """A `TargetReport`. The time stands still while the archive has a hole."""
        segment, ended = target.queue.last
        if target.own and not (target.queue.has_hole or target.gap or target.is_bridging):
            self.restorable_until[target.url] = max(ended, self.looked_at if segment >= self.newest_segment else 0)
        until = target.own and max(
            target.own[-1]["timestamp"]["stop"], 0 if target.gap else self.restorable_until.get(target.url, 0)
        )
        return {
            "url": target.url,
            "restorable_until": timestamp(until) if until else None,
            "fault": target.problem and target.problem[:500],
        }

    def work_on_own(self) -> None:
        if self.is_current and not self.obey() and self.is_primary:
            self.targets[OWN].work()

    def work_on_cluster(self) -> None:
        if self.is_primary:
            self.targets[CLUSTER].work()

    def obey(self) -> bool:
        """Runs the job, and returns whether there was one for this replica."""
        state = self.link.state
        order = state.get("order")
        if not order or not (order["replica"] == self.link.reply["replica"] if "replica" in order else self.is_primary):
            return False
        job = state["job"]["id"]
        outcome: Json
        try:
            if order.get("from_volume"):
                self.recover_copy()
                # The copy stays in place, because the operator may have given up this job and order another.
                write_atomically(data.RECOVERED, f"{state['id']} {job}")
                outcome = {"system_id": system_id(DATA), "results": [{}]}
            elif state["job"]["kind"] == "restore":
                result = self.restore(job, order)
                outcome = {"system_id": system_id(VOLUME / f"restored-{job}"), "results": [result]}
            else:
                outcome = {"error": self.back_up_on_request(job, order)}
        except Exception as fault:
            outcome = {"error": str(fault)[:1000]}
        self.link.report["restore_progress"] = None
        self.link.insist("finish", job=job, **outcome)
        return True

    def back_up_on_request(self, job: int, order: Json) -> str | None:
        self.open("job", order["rule"]["repository"], self.link.reply["name"]).create()
        if not self.link.insist("verified", job=job):
            raise Fault("the primary has changed")
        self.configure()
        return self.targets[OWN].attempt(is_requested=True)

    def restore(self, job: int, order: Json) -> Json:
        """Recovers a backup beside the live data. `data.enter_epoch` swaps the two once the operator has agreed."""
        restored = VOLUME / f"restored-{job}"
        target = order.get("microseconds")
        if target and target > time.time() * 10**6:
            raise Fault(f"{recovery.moment(target)} is in the future")
        place, source = order["repository"], order.get("source") or self.link.reply["name"]
        repository = self.open("job", place, source)
        found = repository.backups(order.get("data_id") or self.link.state["id"])
        if "source" in order or not any(data_id(one) == self.link.state["id"] for one in found):
            # Any stanza may be the wanted one.
            found = repository.backups(order.get("data_id", ""))
        fitting = recovery.candidates(found, self.link.state, order, self.link.reply["name"])
        incomplete = repository.incomplete(fitting)
        # An older backup reaches the same time with more WAL, but not across a restore.
        usable = [one for one in fitting if one not in incomplete and one["stanza"] == fitting[-1]["stanza"]]
        if not usable:
            raise Fault(f"files of the backup {fitting[-1]['label']} are missing in the bucket")
        backup, notes = usable[-1], other_data(found, data_id(usable[-1]), source)
        if backup is not fitting[-1]:
            notes.append(f"files of the newer backup {fitting[-1]['label']} are missing in the bucket")
        if backup.get("error"):
            notes.append(damaged_pages(backup))
        for old in VOLUME.glob("restored-*"):
            if old.name.removeprefix("restored-").isdigit():
                shutil.rmtree(old)
        for name, one in self.targets.items():
            if self.is_primary and backup["stanza"] == one.stanza and one.url == place["url"]:
                archive_all(name)

        def tick(progress: str) -> bool:
            self.link.report["restore_progress"] = progress
            return "order" in self.link.state and self.link.state["job"]["id"] == job

        attempt = Recovery(repository, backup, RESTORING, is_test=False)
        # A cluster is restored to one time, at which some of its databases were idle.
        attempt.accepts_end = self.link.state.get("lost") == "imported"
        try:
            result = attempt.run(target, self.adapt, tick)
            RESTORING.rename(restored)
            flush(VOLUME)
        finally:
            recovery.remove(RESTORING)
        return result | {"url": place["url"], "notes": notes}

    def recover_copy(self) -> None:
        """The volume holds the primary's files as after a power cut."""
        if not (DATA / "global/pg_control").exists() or data.REWRITING.exists():
            raise Fault("the volume of replica 1 has no copy of the primary's volume")
        if self.link.state["system_id"] not in ("0", system_id(DATA)):
            raise Fault("the volume of replica 1 holds the data of another database")
        for name in ("postmaster.pid", "standby.signal"):
            (DATA / name).unlink(missing_ok=True)
        self.link.report["restore_progress"] = "replaying WAL"
        DATA.chmod(0o700)
        with private_server(DATA, recovery.SETTINGS) as sockets:
            self.adapt(sockets, DATA)

    def adapt(self, sockets: str, directory: Path = RESTORING) -> None:
        """Checks that this image can run restored data, and gives it the passwords of this database."""
        collation.check_restored(sockets, directory)
        with session(sockets) as cursor:
            roles.set_superuser(cursor, ROLE, self.link.reply["secrets"]["replication"])
            roles.apply_password(cursor, self.link)

    def verify(self) -> None:
        test = self.link.state.get("verification", {})
        if not (self.is_current and test.get("running") and test["replica"] == self.link.reply["replica"]):
            return
        results, errors = [], []
        for target in self.targets.values():
            if not (rule := target.entry.get("rule")):
                continue
            try:
                results.append(self.test_restore(rule["repository"], test))
            except Exception as fault:
                errors.append(f"{rule['repository']['url']}: {fault}")
            finally:
                recovery.remove(VERIFYING)
        self.link.report["verify_progress"] = None
        self.link.insist("verification_ended", job=test["id"], results=results, error="; ".join(errors)[:1000] or None)

    def test_restore(self, place: Json, test: Json) -> Json:
        def tick(progress: str) -> bool:
            self.link.report["verify_progress"] = progress
            current = self.link.state.get("verification", {})
            return bool(current.get("running") and current["id"] == test["id"])

        def is_archived() -> bool:
            reports = self.link.peer(self.link.state.get("holder")).get("report", {}).get("targets", [])
            times = [
                one["restorable_until"] for one in reports if one["url"] == place["url"] and "restorable_until" in one
            ]
            return any(datetime.fromisoformat(one) >= datetime.fromisoformat(test["started_at"]) for one in times)

        repository, identity = self.open("test", place, self.link.reply["name"]), self.link.state["id"]
        # The primary archives its latest commits when it sees the verification.
        end = now() + 10
        while tick("waiting for the archive") and not is_archived() and now() < end:
            time.sleep(0.2)
        # An earlier epoch has other data, so it proves nothing.
        found = [one for one in repository.backups(repository.stanza) if one["stanza"] == repository.stanza]
        if not found:
            raise Fault(f"the bucket has no backup of the current data, which has the ID {identity}")
        if found[-1] in repository.incomplete(found):
            raise Fault(f"files of the backup {found[-1]['label']} are missing in the bucket")
        checks: list[str] = []
        run = Recovery(repository, found[-1], VERIFYING, is_test=True).run
        result = run(None, lambda sockets: checks.append(recovery.check_data(sockets)), tick)
        if found[-1].get("error"):
            raise Fault(damaged_pages(found[-1]))
        return result | {"url": place["url"], "check": checks[0]}


def damaged_pages(backup: Json) -> str:
    return f"the database had pages with a wrong checksum when the backup {backup['label']} was made"


def archive_all(target: str = FIRST) -> None:
    """Archives the WAL up to now, with a commit at its end: recovery stops only at a commit after its target."""
    with session() as cursor:
        cursor.execute("SELECT txid_current()")
        cursor.execute("SELECT pg_walfile_name(pg_switch_wal())")
        file = cursor.fetchone()[0]
    end = now() + 15
    while fault := await_archive(file, target):
        if now() > end:
            raise Fault(f"the latest WAL is not in the bucket: {fault}")
        time.sleep(1)
