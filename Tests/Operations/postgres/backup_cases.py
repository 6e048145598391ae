# SPDX-License-Identifier: Apache-2.0
"""The decisions of a replica's backups and restores. test_database.py runs them with Debian's Python."""

import contextlib
import gzip
import shutil
import struct
import threading
import unittest
from concurrent import futures
from unittest import mock

from replica import archiver, backups, migration, pgbackrest, recovery, target, wal
from replica.bucket import Missing
from replica.settings import DATA, VOLUME, Fault

SEGMENT = 16 << 20


class Objects(dict):
    put, delete, password = dict.__setitem__, dict.pop, None

    def get(self, name):
        if name not in self:
            raise Missing(name)
        return self[name]

    def sizes(self, directory):
        return {
            name.removeprefix(f"{directory}/"): len(content)
            for name, content in self.items()
            if name.startswith(f"{directory}/")
        }

    def names(self, directory):
        return sorted(self.sizes(directory))


def segment(number, timeline=1):
    return f"{timeline:08X}{number >> 8:08X}{number & 255:08X}"


def repository(objects):
    found = pgbackrest.PgBackRest.__new__(pgbackrest.PgBackRest)
    found.file, found.bucket, found.stanza = VOLUME / "cluster.conf", objects, "mine-5"
    return found


def backup(stanza, stop, **fields):
    return {"stanza": stanza, "label": f"{stop}F", "timestamp": {"stop": stop}} | fields


class Retention(unittest.TestCase):
    def ages(self, rule):
        """The hours of the backups that are left of an hourly schedule after ten weeks from a Monday."""
        found, hours = [], range(96, 96 + 70 * 24)
        for hour in hours:
            keep, thinned = target.retention(rule, found, hour * 3600)
            found = [*found, backup("mine-5", hour * 3600, type="full")][-keep:]
            found = [one for one in found if one["label"] not in thinned]
        return [hours[-1] - one["timestamp"]["stop"] // 3600 for one in reversed(found)]

    def test_days_and_weeks_stay_unless_the_user_has_chosen_a_number(self):
        self.assertEqual(self.ages({"keep": 7}), [*range(7), *(day * 24 for day in (*range(1, 8), 14, 21))])
        self.assertEqual(self.ages({"keep": 7, "keep_only": True}), [*range(7)])
        self.assertEqual(self.ages({"keep": 2}), [0, 1])


class Choice(unittest.TestCase):
    # The database `mine` was created at second 50, after `old` was lost.
    state = {"id": "mine", "system_id": str(50 << 32)}

    def choose(self, found, state=state, **order):
        return recovery.candidates(found, state, order, "db")[-1]["label"]

    def test_another_database_of_the_same_name_is_taken_only_on_request_and_always_named(self):
        found = [backup("older-0", 5), backup("old-0", 10), backup("mine-0", 60)]
        self.assertEqual(self.choose(found), "60F")
        self.assertEqual(self.choose(found, source="db"), "10F")
        self.assertEqual(self.choose(found, data_id="older"), "5F")
        self.assertEqual(self.choose(found[:2]), "10F")
        self.assertRaisesRegex(Fault, "it has mine, old, older", self.choose, found, data_id="absent")
        notes = target.other_data(found, "mine", "db")
        self.assertEqual(
            [note.rpartition(" with ")[2] for note in notes],
            [f"--source db --data-id {one}" for one in ("old", "older")],
        )

    def test_a_time_before_the_loss_means_the_lost_database(self):
        found = [backup("old-0", 10, system_id="7"), backup("mine-0", 60)]
        self.assertEqual(self.choose(found, microseconds=40 * 10**6), "10F")
        self.assertRaisesRegex(Fault, "earliest time.*--source db", self.choose, found, microseconds=55 * 10**6)
        restored = {"id": "mine", "system_id": "7"}
        self.assertEqual(self.choose(found, restored, microseconds=55 * 10**6), "10F")

    def test_later_backups_of_an_abandoned_epoch_are_not_preferred(self):
        found = [backup("mine-0", 60), backup("mine-9", 70), backup("mine-0", 80)]
        self.assertEqual(self.choose(found), "70F")
        self.assertEqual(self.choose(found, microseconds=65 * 10**6), "60F")

    def test_only_earlier_backups_of_the_same_data_expire(self):
        tar = backup("mine-5", 4, parts=1)
        found = [backup(stanza, 1) for stanza in ("old-0", "mine-0", "mine-5", "mine-9", "mine-x-0")] + [tar]
        store = mock.Mock(stanza="mine-5", bucket=Objects({"catalog/mine-5/4F": b"", "catalog/old-0/1F": b""}))
        link = mock.Mock(state={"id": "mine"}, report={"epoch": 5})
        target.Target(link, target.OWN).expire_earlier(store, found)
        self.assertEqual(store.delete.mock_calls, [mock.call("mine-0")])
        self.assertEqual(list(store.bucket), ["catalog/old-0/1F"])

    def test_a_backup_is_incomplete_without_any_file_of_its_own_or_of_its_full_backup(self):
        info = {"info": {"repository": {"delta": 4}}}
        full, changes = backup("s", 1, **info), backup("s", 2, reference=["1F"], **info)
        files = {"backup.manifest": b"long enough", "bundle/1": b"ab", "bundle/2": b"cd"}
        whole = {f"backup/s/{label}/{name}": content for label in ("1F", "2F") for name, content in files.items()}
        self.assertEqual(repository(Objects(whole)).incomplete([full, changes]), [])
        for name in whole:
            rest = Objects({other: content for other, content in whole.items() if other != name})
            self.assertEqual(repository(rest).incomplete([full, changes]), [full, changes]["2F" in name :], name)


class Schedule(unittest.TestCase):
    def setUp(self):
        rule = {"repository": {"url": "s3://backups"}, "every_seconds": 10**12}
        self.link = mock.Mock(state={"id": "mine", "backups": [], "backup": rule}, report={}, reply={"name": "db"})
        self.target = target.Target(self.link, target.OWN)
        self.store = mock.Mock(stanza="mine-0", **{"incomplete.return_value": [], "archive.return_value": {}})
        self.target.open, self.target.complete_archive = lambda: self.store, lambda *_: {}
        self.enterContext(mock.patch.multiple(target, control_number=lambda *_: SEGMENT, log=mock.Mock()))

    def fill(self, kinds, gap=None):
        facts = {"archive": {"stop": segment(1)}, "info": {"repository": {"delta": 4}}}
        self.store.backups.return_value = [backup("mine-0", at, type=kind, **facts) for at, kind in enumerate(kinds)]
        self.store.history.return_value.first_gap.return_value = gap

    def test_a_gap_causes_backups_until_one_succeeds(self):
        self.fill(["full"], gap=segment(2))
        self.target.back_up = mock.Mock(side_effect=[Fault("is full"), None])
        for _ in range(3):
            self.target.attempt(is_requested=False)
        self.assertEqual(self.target.back_up.mock_calls, [mock.call("incr")] * 2)

    def test_the_operator_always_gets_the_full_backup_from_which_it_schedules_the_next(self):
        for count, expected in [(0, [0, 1]), (28, range(30)), (29, [0, 1, *range(3, 31)])]:
            self.fill(["full", "full", *["incr"] * count])
            self.target.check(self.store)
            names = [file["name"] for file in self.link.insist.call_args.kwargs["backups"]]
            self.assertEqual(names, [f"{number}F" for number in expected])


class Locks(unittest.TestCase):
    """A new target: its archiver finds no stanza while its other thread starts the first backup."""

    def setUp(self):
        self.lock, self.commands, self.during = threading.Lock(), [], {}
        self.enterContext(mock.patch.object(pgbackrest, "execute", self.execute))
        self.threads = self.enterContext(futures.ThreadPoolExecutor())
        self.target = target.Target(mock.Mock(), target.CLUSTER)
        self.target.repository = repository(Objects())

    def execute(self, *words, timeout):
        """Like pgBackRest, it does not wait for its lock."""
        arguments = words[words.index(pgbackrest.TOOLS / "bin/pgbackrest") + 1 :]
        command = next(word for word in arguments if not word.startswith("--"))
        lock = threading.Lock() if command == "archive-push" else self.lock
        if not lock.acquire(blocking=False):
            raise Fault(f"{command} is unable to acquire lock")
        try:
            self.commands.append(command)
            self.during.pop(command, lambda: None)()
        finally:
            lock.release()
        return "[]"

    def push(self):
        return self.target.push(DATA / segment(1))

    def back_up(self):
        self.target.repository.back_up("full", 1, [])

    def run_during_creation(self, step):
        started = []

        def start():
            started.append(self.threads.submit(step))
            futures.wait(started, timeout=0.2)

        self.during["stanza-create"] = start
        self.assertTrue(self.push())
        started[0].result()

    def test_a_backup_waits_for_the_creation_of_the_stanza(self):
        self.run_during_creation(self.back_up)
        self.assertCountEqual(self.commands, ["stanza-create", "archive-push", "backup"])

    def test_a_listing_waits_for_the_creation_of_the_stanza(self):
        self.run_during_creation(self.target.repository.backups)
        self.assertCountEqual(self.commands, ["stanza-create", "archive-push", "info"])

    def test_a_running_backup_gets_its_wal(self):
        self.during["backup"] = lambda: self.threads.submit(self.push).result(timeout=60)
        self.back_up()
        self.assertEqual(self.commands, ["backup", "archive-push"])

    def test_the_stanza_is_created_after_a_failed_backup(self):
        self.during["backup"] = mock.Mock(side_effect=Fault("has no stanza"))
        self.assertRaises(Fault, self.back_up)
        self.push()
        self.assertEqual(self.commands, ["backup", "stanza-create", "archive-push"])


class Archive(unittest.TestCase):
    def setUp(self):
        # This fails for an existing directory, so the tests cannot delete real data.
        VOLUME.mkdir()
        self.addCleanup(shutil.rmtree, VOLUME)
        (DATA / "pg_wal/archive_status").mkdir(parents=True)

    def offer(self, *names):
        for name in names:
            (DATA / "pg_wal" / name).write_bytes(bytes(1 << 20))
            (DATA / f"pg_wal/archive_status/{name}.ready").touch()

    def test_a_failing_target_keeps_its_wal_up_to_the_limit_and_the_other_gets_all(self):
        sent = []
        good = archiver.Queue(lambda file: sent.append(file.name) or True, "good")
        bad = archiver.Queue(mock.Mock(side_effect=Fault("is full")), "bad")
        self.enterContext(mock.patch.multiple(archiver, wal_megabytes_max=lambda: 2, log=mock.Mock()))
        for queue in (good, bad):
            queue.reset(is_on=True)
        for number in (1, 2, 3):
            self.offer(segment(number))
            for queue in (good, bad):
                queue.send_waiting()
            self.assertEqual((good.wait(segment(number)), good.has_hole), (None, False))
            self.assertEqual((bad.wait(segment(1)), bad.has_hole), ("is full", False) if number < 3 else (None, True))
        self.assertEqual(sent, [segment(1), segment(2), segment(3)])

    def test_a_hole_outlives_the_agent_until_a_backup_has_bridged_it(self):
        rule = {"repository": {"url": "s3://backups", "bucket": {"credentials": "keys"}}, "keep": 1}
        state = {"id": "mine", "backups": ["1F"], "backup": rule}
        link = mock.Mock(state=state, reply={"secrets": {"buckets": []}})
        self.enterContext(mock.patch.multiple(archiver, wal_megabytes_max=lambda: 0, log=mock.Mock()))

        def restarted():
            agent = backups.Backups(link)
            one = agent.targets[target.OWN]
            one.configure()
            one.own, one.queue.last = [backup("mine-0", 1, type="full")], (segment(2), 60)
            return one, agent.describe(one)["restorable_until"]

        one, until = restarted()
        self.assertEqual(until, target.timestamp(60))
        self.offer(segment(1))
        one.queue.send_waiting()
        one, until = restarted()
        self.assertEqual(until, target.timestamp(1))
        self.assertFalse(target.Target(link, target.CLUSTER).queue.has_hole)

        one.check = mock.Mock()
        one.repository = mock.Mock(stanza="mine-0", backups=lambda _: one.own, incomplete=lambda _: [])
        # The agent is killed during the first backup, and WAL is dropped during the second.
        for during, end in [(SystemExit, 1), (lambda *_: one.queue.note_hole(), 1), (None, 60)]:
            one.repository.back_up.side_effect = during
            with contextlib.suppress(SystemExit):
                one.back_up("incr")
            self.assertEqual(restarted()[1], target.timestamp(end))

    def test_a_target_without_a_reported_backup_gets_wal_until_it_fails(self):
        one = target.Target(mock.Mock(state={"cluster_backup": {"backups": []}}), target.CLUSTER)
        one.repository = mock.Mock()
        self.assertTrue(one.push(DATA / segment(1)))
        one.fault = "cannot connect"
        self.assertFalse(one.push(DATA / segment(2)))
        one.repository.push.assert_called_once_with(DATA / segment(1))

    def test_only_a_missing_file_ends_an_archive_of_the_old_format(self):
        (VOLUME / "bucket").write_text("{}")
        bucket = Objects({"wal/s/empty.gz": b"", "wal/s/short.gz": gzip.compress(b"rows")[:-1]})
        for name in ("empty", "short", "missing"):
            with mock.patch.object(migration, "Bucket", return_value=bucket), self.assertRaises(SystemExit) as end:
                migration.fetch(VOLUME / "bucket", "s", name, DATA / "fetched")
            self.assertEqual(end.exception.code == migration.ABSENT, name == "missing")

    def test_a_gap_is_a_missing_file_before_later_wal_of_the_same_history(self):
        history = {"00000002.history": "1\t1/1000100\tno recovery target specified\n"}
        first, second = ([segment(number, timeline) for number in range(254, 261)] for timeline in (1, 2))
        # Timeline 2 starts in segment 257. The old primary has archived more of timeline 1.
        whole = {*first, *second[3:6], *history, f"{first[3]}.partial", f"{first[0]}.00000028.backup"}
        for missing, gap in [
            ([], None),
            ([first[0]], None),
            ([first[4]], None),
            ([second[5]], None),
            ([first[2], *second], None),
            ([first[2]], first[2]),
            ([second[3]], second[3]),
            ([second[4]], second[4]),
            (history, "00000002.history"),
        ]:
            self.assertEqual(
                wal.History(whole - set(missing), history.get, first[1], SEGMENT).first_gap(), gap, missing
            )
        large = {"000000010000000000000003", "000000010000000100000000"}
        self.assertIsNone(wal.History(large, history.get, min(large), 1 << 30).first_gap())
        # A backup needs its own WAL, also at the end of the archive.
        self.assertEqual(wal.History({first[0]}, history.get, first[0], SEGMENT).first_gap(first[1]), first[1])

    def test_a_new_primary_finds_the_last_segment_of_the_old_timeline_without_a_status_file(self):
        history = wal.History({segment(1), "00000002.history"}, lambda _: "1 0/4000000", segment(1), SEGMENT)
        # Segment 2 is a recycled file, and segment 4 belongs to the next timeline.
        for number, position in [(1, 1), (2, 0), (3, 3), (4, 4)]:
            (DATA / "pg_wal" / segment(number)).write_bytes(struct.pack("=8xQ", position * SEGMENT))
        self.assertEqual([file.name for file in history.missing_in(DATA / "pg_wal")], [segment(3)])

    def test_an_archive_that_changes_its_format_has_no_gap(self):
        objects = Objects(
            {f"wal/s/{segment(1)}.gz": b"", "wal/s/00000002.history.gz": gzip.compress(b"1\t0/2000100\t")}
        )
        for number in (2, 3, 5):
            objects[f"archive/s/18-1/0000000200000000/{segment(number, 2)}-{'a' * 40}.zst"] = b""
        store = repository(objects)
        history = store.history({"archive": {"start": segment(1)}}, store.archive("s"), SEGMENT)
        self.assertEqual(history.first_gap(), segment(4, 2))

    def test_the_last_commit_is_found_across_pages_and_segments(self):
        size, content = 1 << 14, bytearray(3 << 14)

        def write(at, previous, manager, info):
            for byte in struct.pack("=IIQBB6x", 24, 0, previous, info, manager):
                at += 0 if at % wal.PAGE else wal.PAGE_HEADER if at % size else wal.FIRST_PAGE_HEADER
                content[at] = byte
                at += 1

        # A commit, an abort and an update, whose headers span a page and a segment, and the commit after the target.
        commit, abort, update, stop = 1000, wal.PAGE - 8, size - 16, 2 * size
        for record in [(commit, 900, 1, 0x80), (abort, commit, 1, 0x20), (update, abort, 10, 0), (stop, update, 1, 0)]:
            write(*record)
        self.assertEqual(wal.last_commit_before(stop, size, lambda number: content[number * size :][:size]), commit)
