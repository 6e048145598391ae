# SPDX-License-Identifier: Apache-2.0
"""Safety rules of a database replica that real faults hit too rarely. test_database.py runs them with the tools' Python."""

import os
import shutil
import struct
import unittest
from types import SimpleNamespace
from unittest import mock

from replica import backups, data, failover, supervisor, upgrade
from replica.configuration import Configuration
from replica.link import Link
from replica.settings import DATA, VOLUME, now


class Replica(unittest.TestCase):
    def setUp(self):
        # This fails for an existing directory, so the tests cannot delete real data.
        VOLUME.mkdir()
        self.addCleanup(shutil.rmtree, VOLUME)
        DATA.mkdir()

    def fill(self, system_id, directory=DATA):
        """Without a system ID, the files are not a data directory."""
        (directory / "global").mkdir(parents=True, exist_ok=True)
        (directory / "table").write_text(f"rows of {system_id}")
        if system_id:
            (directory / "global/pg_control").write_bytes(struct.pack("=Q", system_id))
            (directory / "PG_VERSION").write_text("15")

    def tables(self):
        return {path.parent.name: path.read_text() for path in VOLUME.glob("*/table")}

    def link(self, epoch, replica, **state):
        state = {"id": "x", "epoch": epoch, "system_id": "7", "backups": ["1F"], "last_primary": 1} | state
        return mock.Mock(state=state, report={"epoch": epoch}, reply={"replica": replica})

    def start(self, epoch, replica, free=10**9, **state):
        """Prepares the volume as a starting agent does, without PostgreSQL's programs."""
        programs = {"check": lambda _: "15", "has_other_data": lambda _: False, "collation": mock.Mock()}
        with (
            mock.patch.multiple(data, RUN=VOLUME, Path=lambda *_: VOLUME / "absent", **programs),
            mock.patch("shutil.disk_usage", return_value=SimpleNamespace(free=free)),
            mock.patch.dict(os.environ),
        ):
            data.prepare(self.link(epoch, replica, **state), {})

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
        self.assertEqual(Configuration({}, True).overrides(remove=True), set())
        file.write_bytes(b"synchronous_standby_names = ''\n" + kept + b" Archive_Command 'true'\nfsync = 'off'\n")
        self.assertNotIn("fsync", Configuration({}, False).overrides())
        self.assertEqual(
            Configuration({}, True).overrides(remove=True), {"synchronous_standby_names", "archive_command", "fsync"}
        )
        self.assertEqual(file.read_bytes(), kept)

    def test_the_command_wins_over_alter_system_and_that_over_the_files(self):
        (DATA / "more").mkdir()
        (DATA / "more/1.conf").write_text("Max_Connections 300 # tuned\nwal_level = logical\napp.text = 'it''s #1'\n")
        (DATA / "postgresql.conf").write_text(
            "max_connections = 50\n#max_wal_senders = 5\ninclude_dir 'more'\nfsync = off\nmax_worker_processes = 9\n"
        )
        (DATA / "postgresql.auto.conf").write_text("max_worker_processes = '16'\nmax_prepared_transactions = '7'\n")
        configuration = Configuration({"max_prepared_transactions": "3", "wal_log_hints": "off"}, True)
        parameters = configuration.parameters({})
        expected = {"max_connections": "300", "wal_level": "logical", "max_wal_senders": "24", "fsync": "on"}
        expected |= {"max_worker_processes": "16", "max_prepared_transactions": "3", "wal_log_hints": "on"}
        self.assertEqual({name: parameters[name] for name in expected}, expected)
        self.assertEqual(configuration.base()["app.text"], "it's #1")
        self.assertEqual(
            set(configuration.rejected(parameters)), {"fsync", "wal_log_hints", "max_prepared_transactions"}
        )

    def test_a_write_of_the_standby_returns_its_own_revision(self):
        store = mock.Mock()
        for is_accepted, result in [(True, 8), (False, False)]:
            store.act.return_value = is_accepted
            self.assertIs(failover.Store.set_sync_state_value(store, '{"sync_standby": "replica2"}', 7), result)
            store.act.assert_called_with("sync", revision=7, standby=2)

    def test_a_restore_ends_an_agent_whose_patroni_is_still_starting(self):
        # The operator does not accept `settle` from an earlier epoch, so the link may stay unsure.
        for is_unsure in (False, True):
            link = Link(-1)
            link.reply = {"replica": 1, "name": "db", "state": {"epoch": 2}}
            link.report["epoch"], link.is_unsure, link.heard_at = 1, is_unsure, now()
            daemon = SimpleNamespace(dcs=failover.Store(link, {}))
            with mock.patch("time.sleep", side_effect=AssertionError("Patroni waits for the earlier epoch")):
                self.assertRaises(SystemExit, failover.Patroni.ensure_dcs_access, daemon)
            # A running loop stops its server first.
            link.cycle_at = now()
            self.assertRaises(failover.patroni.exceptions.DCSError, daemon.dcs.get_cluster)

    def seconds_until_killed(self, lease_end):
        """Watches a primary on a simulated clock. Its agent sends one heartbeat, or none for None."""
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)
        if lease_end is not None:
            os.write(writer, struct.pack("d", lease_end))
        ticks, ready = [], [[reader]] * (lease_end is not None)
        with (
            mock.patch.multiple(supervisor, now=lambda: len(ticks), runs_as_primary=lambda: True),
            mock.patch("select.select", lambda *_: ticks.append(1) or [ready and ready.pop()]),
            mock.patch("os.waitpid", return_value=(0, 0)),
        ):
            self.assertEqual(supervisor.watch(-1, reader, []), 1)
        return len(ticks)

    def test_only_an_agent_that_is_still_loading_may_be_silent_for_minutes(self):
        self.assertEqual([self.seconds_until_killed(end) for end in (None, 0, 8.4)], [301, 47, 9])

    def test_a_slow_cycle_counts_as_alive_only_during_a_start_without_a_lease(self):
        for state, renewed_at, age, is_alive in [
            ("starting", 0, 60, True),
            ("starting", 0, 400, False),
            ("starting", 1, 60, False),
            ("streaming", 0, 60, False),
        ]:
            link = Link(-1)
            link.report["state"], link.renewed_at = state, renewed_at
            link.started_at = link.cycle_at = now() - age
            link.send = mock.Mock(side_effect=SystemExit)
            with mock.patch("os.write") as write:
                self.assertRaises(SystemExit, link.beat)
            self.assertEqual(write.call_args_list, [mock.call(-1, struct.pack("d", 0))] * is_alive)

    def test_the_overridden_methods_exist_in_patroni(self):
        names = "process_sync_replication process_manual_failover_from_leader bootstrap while_not_sync_standby"
        names += " fetch_node_status check_failsafe_topology call_failsafe_member update_failsafe run_cycle"
        overridden = {name for name in vars(failover.Loop) if hasattr(failover.Loop.__base__, name)}
        self.assertEqual({name for name in overridden if name[0] != "_"}, set(names.split()))
        self.assertEqual(failover.Store.__abstractmethods__, set())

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
            self.fill(7)
            (VOLUME / "epoch").write_text("x 0")
            state = {"id": "x", "epoch": epoch, "system_id": "7", "backups": [], "last_primary": 1}
            with mock.patch("shutil.disk_usage", return_value=SimpleNamespace(free=free)):
                data.enter_epoch(SimpleNamespace(state=state, report={"epoch": epoch}, reply={"replica": replica}))
            self.assertEqual((VOLUME / f"before-restore-{epoch}/table").exists(), is_kept)

    def test_no_restore_or_upgrade_deletes_the_foreign_files_of_a_stopped_replica(self):
        self.start(0, 2)
        self.fill(9)
        self.start(1, 2)
        self.fill(None)
        self.start(2, 2, free=0)
        self.fill(8)
        self.start(3, 2, free=0, upgrade={"epoch": 3, "replica": 1})
        self.start(4, 2)
        self.assertEqual(
            self.tables(), {"other-data-1": "rows of 9", "other-data-2": "rows of None", "other-data-3": "rows of 8"}
        )

    def test_a_restore_deletes_only_the_earlier_data_of_this_database(self):
        # Version 0.3.0 recorded no system IDs, and also marked foreign files.
        (VOLUME / "epoch").write_text("x 2")
        for system_id, name in [(9, "before-restore-1"), (7, "before-restore-2")]:
            self.fill(system_id, VOLUME / name)
            (VOLUME / name / data.ARCHIVED).touch()
        # The later restores bring the backups of other databases.
        for epoch, (old, new) in enumerate([(7, 7), (7, 5), (5, 6), (6, 6)], 3):
            self.fill(old)
            self.start(epoch, 2, system_id=str(new))
            self.assertEqual(
                self.tables(), {"before-restore-1": "rows of 9", f"before-restore-{epoch}": f"rows of {old}"}
            )

    def test_a_standby_keeps_unknown_files_but_not_those_of_an_interrupted_copy(self):
        for _ in range(2):
            self.fill(None)
            self.start(0, 2)
        self.fill(None)
        data.REWRITING.touch()
        self.start(0, 2)
        self.assertEqual(sorted(self.tables()), ["other-data-0", "other-data-0-2"])

    def test_a_finished_copy_survives_a_restart_after_a_failed_removal(self):
        # The WAL streamer of a killed pg_basebackup may still create files.
        with mock.patch("shutil.rmtree", side_effect=OSError("Directory not empty")):
            self.assertRaises(OSError, data.rewriting(lambda: 1, success=0))
        data.rewriting(lambda: self.fill(7) or 0, success=0)()
        self.start(0, 1)
        self.assertEqual(self.tables(), {DATA.name: "rows of 7"})

    def test_only_numbered_directories_are_the_leftovers_of_an_upgrade(self):
        for name in ("upgrade-1", "upgrade-notes"):
            self.fill(None, VOLUME / name)
        upgrade.remove_leftovers(self.link(0, 1))
        self.assertEqual(list(self.tables()), ["upgrade-notes"])

    def test_a_restore_from_a_volume_copy_can_be_repeated_after_a_timeout(self):
        self.fill(7)
        link = self.link(0, 1, lost="imported", order={"replica": 1, "from_volume": True})
        (VOLUME / "epoch").write_text("x 0")
        agent = backups.Backups(link)
        agent.adapt = mock.Mock()
        with mock.patch.multiple(backups, private_server=mock.MagicMock(), system_id=lambda _: "7"):
            # The operator has given up the first job, so the epoch stays.
            for job in (5, 6):
                link.state["job"] = {"id": job, "kind": "restore"}
                agent.obey()
                link.insist.assert_called_with("finish", job=job, system_id="7", results=[{}])
        self.start(6, 1)
        self.assertEqual(self.tables(), {DATA.name: "rows of 7"})
        self.fill(8, VOLUME / "restored-9")
        self.start(9, 1, system_id="8")
        self.assertEqual(self.tables(), {DATA.name: "rows of 8", "before-restore-9": "rows of 7"})
