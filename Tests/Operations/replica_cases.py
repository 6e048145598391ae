# SPDX-License-Identifier: Apache-2.0
"""Safety rules of a database replica that real faults hit too rarely. test_database.py runs them with Debian's Python."""

import shutil
import unittest
from types import SimpleNamespace
from unittest import mock

from replica import data, failover
from replica.settings import DATA, VOLUME, overrides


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
