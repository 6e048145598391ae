# SPDX-License-Identifier: Apache-2.0
"""Safety rules of a database replica that real faults hit too rarely. test_database.py runs them with Debian's Python."""

import gzip
import shutil
import unittest
from types import SimpleNamespace
from unittest import mock

from replica import backups, basebackups, data, failover, pgbackrest, wal
from replica.bucket import Missing
from replica.settings import DATA, VOLUME, Fault, overrides


class Objects(dict):
    put, delete = dict.__setitem__, dict.pop

    def get(self, name):
        if name not in self:
            raise Missing(name)
        return self[name]

    def names(self, directory):
        return sorted(name.removeprefix(f"{directory}/") for name in self if name.startswith(f"{directory}/"))


def segment(number, timeline=1):
    return f"{timeline:08X}{number >> 8:08X}{number & 255:08X}"


class Replica(unittest.TestCase):
    def setUp(self):
        # This fails for an existing directory, so the tests cannot delete real data.
        VOLUME.mkdir()
        self.addCleanup(shutil.rmtree, VOLUME)
        DATA.mkdir()

    def test_a_standby_must_catch_up_again_after_any_partner_could_acknowledge(self):
        loop = mock.MagicMock()
        loop.link.reply = {"peers": [{"replica": 2, "partner": True}, {"replica": 3, "partner": False}]}
        loop.state_handler.sync_handler._ready_replicas = {"replica2": 1}
        self.assertEqual(failover.Loop.any_partner(loop), "ANY 1 (replica2)")
        self.assertEqual(loop.state_handler.sync_handler._ready_replicas, {})

    def test_a_standby_is_on_record_only_while_postgresql_waits_for_it(self):
        for state, doubts, is_revoked in [
            ("sync", False, False),
            ("sync", True, True),
            ("async", False, True),
            ("quorum", False, True),
        ]:
            loop = mock.MagicMock(doubts_standby=doubts)
            loop.link.state = {"standby": 2}
            loop.state_handler.sync_handler._ready_replicas = {"replica2": 1}
            loop.state_handler.pg_stat_replication.return_value = [
                {"application_name": "replica2", "sync_state": state},
                {"application_name": "replica3", "sync_state": "async"},
            ]
            with mock.patch.object(failover, "log"):
                self.assertEqual(failover.Loop.revoke_standby(loop), is_revoked)
            self.assertEqual(
                [call.args[1] for call in loop.dcs.write_sync_state.mock_calls if call.args], [None] * is_revoked
            )
            self.assertEqual(not loop.state_handler.sync_handler._ready_replicas, is_revoked)

    def test_only_managed_settings_are_removed_from_those_of_alter_system(self):
        kept = b"# fsync = off\nwork_mem = '8MB'\nsynchronous_commit = 'remote_apply'\napp.archive_mode = '\xe4'\n"
        file = DATA / "postgresql.auto.conf"
        self.assertEqual(overrides(is_synchronous=True, remove=True), set())
        file.write_bytes(b"synchronous_standby_names = ''\n" + kept + b" Archive_Command 'true'\nfsync = 'off'\n")
        self.assertNotIn("fsync", overrides(is_synchronous=False))
        self.assertEqual(
            overrides(is_synchronous=True, remove=True), {"synchronous_standby_names", "archive_command", "fsync"}
        )
        self.assertEqual(file.read_bytes(), kept)

    def test_only_a_finished_rewind_keeps_its_files(self):
        self.assertTrue(data.rewriting(data.REWRITING.exists, success=True)())
        self.assertEqual(list(VOLUME.iterdir()), [DATA])
        data.rewriting(lambda: False, success=True)()
        self.assertEqual(list(VOLUME.iterdir()), [])
        DATA.mkdir()
        self.assertRaises(OSError, data.rewriting(mock.Mock(side_effect=OSError), success=True))
        self.assertEqual(list(VOLUME.iterdir()), [])

    def test_after_a_restore_only_a_standby_without_space_deletes_its_old_data(self):
        for epoch, (replica, free, is_kept) in enumerate([(1, 0, True), (2, 10**9, True), (2, 0, False)], 1):
            DATA.mkdir(exist_ok=True)
            (DATA / "table").write_text("rows")
            (VOLUME / "epoch").write_text("x 0")
            state = {"id": "x", "backups": [], "last_primary": 1}
            with mock.patch("shutil.disk_usage", return_value=SimpleNamespace(free=free)):
                data.enter_epoch(SimpleNamespace(state=state, report={"epoch": epoch}, reply={"replica": replica}))
            self.assertEqual((VOLUME / f"before-restore-{epoch}/table").exists(), is_kept)

    def test_a_restore_takes_another_database_of_the_same_name_only_on_request(self):
        found = [{"stanza": stanza, "label": "", "info": {"size": 0}} for stanza in ("mine-0", "other-0")]
        link = SimpleNamespace(state={"id": "mine"}, report={"state": "streaming"}, reply={"name": "db"})
        worker = backups.Backups(link)
        worker.open = lambda *_: mock.Mock(backups=lambda: found)
        worker.recover = lambda _, backup, __: (VOLUME / "restoring" / backup["stanza"]).mkdir(parents=True)
        worker.restore(1, {"repository": {}})
        self.assertTrue((VOLUME / "restored-1/mine-0").exists())
        worker.restore(2, {"repository": {}, "source": "db"})
        self.assertTrue((VOLUME / "restored-2/other-0").exists())

    def test_archived_wal_is_never_overwritten(self):
        bucket, file = Objects(), DATA / segment(1)
        file.write_text("first")
        wal.push(bucket, "s", file)
        wal.push(bucket, "s", file)
        file.write_text("second")
        self.assertRaisesRegex(Fault, "different content", wal.push, bucket, "s", file)
        self.assertEqual(list(map(gzip.decompress, bucket.values())), [b"first"])

    def test_only_a_missing_file_ends_the_archive(self):
        (VOLUME / "bucket").write_text("{}")
        bucket = Objects({"wal/s/empty.gz": b"", "wal/s/short.gz": gzip.compress(b"rows")[:-1]})
        for name in ("empty", "short", "missing"):
            with mock.patch.object(wal, "Bucket", return_value=bucket), self.assertRaises(SystemExit) as end:
                wal.main("get", VOLUME / "bucket", "s", DATA / "fetched", name)
            self.assertEqual(end.exception.code == wal.ABSENT, name == "missing")

    def test_wal_is_dropped_only_beyond_its_limit(self):
        (VOLUME / "bucket").write_text("{}")
        (DATA / "archive_status").mkdir()
        bucket = Objects()
        with mock.patch.multiple(wal, Bucket=lambda: bucket, wal_megabytes_max=lambda: 2):
            for name in "abc":
                (DATA / name).write_bytes(bytes(1 << 20))
                (DATA / f"archive_status/{name}.ready").touch()
                wal.main("push", VOLUME / "bucket", "s", DATA / name)
        self.assertEqual(bucket.names("wal/s"), ["a.gz", "b.gz"])

    def test_a_backup_needs_all_its_wal(self):
        bucket = Objects({f"wal/s/{segment(number)}.gz": b"" for number in range(253, 259)})
        history = f"STOP WAL LOCATION: 1/1000100 (file {segment(257)})"
        bucket[f"wal/s/{segment(254)}.00000028.backup.gz"] = gzip.compress(history.encode())
        repository = SimpleNamespace(bucket=bucket, stanza="s")
        self.enterContext(mock.patch.object(data, "session"))().__enter__().fetchone.return_value = [16 << 20]
        self.assertEqual(basebackups.BaseBackups.verify_wal(repository, segment(254))["stop"], segment(257))
        del bucket[f"wal/s/{segment(256)}.gz"]
        self.assertRaises(Fault, basebackups.BaseBackups.verify_wal, repository, segment(254))

    def test_a_gap_is_a_missing_file_before_later_wal_of_the_same_history(self):
        history = {"00000002.history": b"1\t1/1000100\tno recovery target specified\n"}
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
            self.assertEqual(wal.first_gap(whole - set(missing), history.get, first[1], 16 << 20), gap, missing)
        large = {"000000010000000000000003", "000000010000000100000000"}
        self.assertIsNone(wal.first_gap(large, history.get, min(large), 1 << 30))

    def test_both_formats_find_a_gap_after_a_failover(self):
        history, names = b"1\t0/2000100\treason\n", [segment(1), segment(2, 2), segment(4, 2)]
        bucket = Objects(
            {"wal/s/00000002.history.gz": gzip.compress(history), "archive/s/15-1/00000002.history": history}
        )
        for name in names:
            bucket[f"wal/s/{name}.gz"] = bucket[f"archive/s/15-1/{name[:16]}/{name}-{'a' * 40}.zst"] = b""
        backup = {"stanza": "s", "archive": {"start": segment(1)}}
        for kind in (basebackups.BaseBackups, pgbackrest.PgBackRest):
            self.assertEqual(kind.first_gap(SimpleNamespace(bucket=bucket), backup, 16 << 20), segment(3, 2))

    def test_backups_after_failovers_do_not_shorten_the_retention(self):
        for kinds, kept in [("FxxxF", [0, 2, 3, 4]), ("FxFxF", [2, 3, 4]), ("xxx", [1, 2])]:
            found = [
                {"type": "full" if kind == "F" else "extra", "archive": {"start": segment(number)}}
                for number, kind in enumerate(kinds)
            ]
            self.assertEqual(basebackups.retained(found, 2), [found[number] for number in kept])
