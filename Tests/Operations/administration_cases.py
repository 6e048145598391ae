# SPDX-License-Identifier: Apache-2.0
"""The decisions of upgrades, dumps and collation checks. test_database.py runs them with Debian's Python."""

import contextlib
import gzip
import io
import shutil
import unittest
from types import SimpleNamespace

from replica import clients, collation, data, initdb, loader, upgrade
from replica.script import Script
from replica.settings import DATA, VOLUME, Fault

HEADER, TRAILER = b"-- PostgreSQL database dump\n", b"-- PostgreSQL database dump complete\n"


def statements(text):
    return [statement.text.strip() for statement in Script(io.BytesIO(text)) if statement.text]


class Dumps(unittest.TestCase):
    def test_only_a_semicolon_outside_of_quotes_and_bodies_ends_a_statement(self):
        texts = [
            b"SELECT 'a;''\n;', E'\\';''\\';', \"b;\" /* ; /* ; */ ; */ -- ;\n;",
            b"SELECT $A$ $a$; $$;\n$A$, a$b$, date'\\';",
            b"CREATE RULE r AS ON INSERT TO t DO (SELECT 1; SELECT 2);",
            b"CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; SELECT 2; END;",
            b"\\connect a;b",
            b"BEGIN;",
            b"SELECT 1",
        ]
        self.assertEqual(statements(b"\n".join(texts)), texts)

    def test_a_dump_that_is_cut_off_is_rejected(self):
        self.assertEqual(statements(HEADER + b"SELECT 1;\n" + TRAILER), [b"SELECT 1;"])
        for text in (HEADER + b"SELECT 1;\n", b"SELECT 'a"):
            self.assertRaisesRegex(Fault, "incomplete", statements, text)
        self.assertRaisesRegex(Fault, "incomplete", list, Script([b"1\n"]).rows())

    def test_a_lost_connection_is_not_the_end_of_the_dump(self):
        def read(sent):
            return list(loader.lines_of(io.BufferedReader(loader.Frames(io.BytesIO(sent)))))

        pieces = b"".join(b"\0\0\0\1" + bytes([byte]) for byte in gzip.compress(b"SELECT 1;\n"))
        self.assertEqual(read(pieces + bytes(4)), [b"SELECT 1;\n"])
        self.assertRaisesRegex(Fault, "lost", read, pieces)

    def test_an_export_leaves_out_the_managed_grants_but_no_row(self):
        grant = b"GRANT ALL ON SCHEMA public TO hivemind_app;\n"
        kept = b"GRANT shop TO hivemind_app;\nCOPY t FROM stdin;\n" + grant + b"\\.\n-- end\n"
        clients.write_portable(Script(io.BytesIO(grant + kept)), output := io.BytesIO())
        self.assertEqual(output.getvalue(), kept)


class Collations(unittest.TestCase):
    def test_a_change_shows_in_a_version_or_in_the_order(self):
        def entry(stored, version, order="a"):
            return [
                {
                    "provider": "c",
                    "locale": "en",
                    "encoding": "UTF8",
                    "stored": stored,
                    "version": version,
                    "order": order,
                }
            ]

        glibc, musl = entry("2.36", "2.36"), entry(None, None, "b")
        for actual, earlier, is_changed in [
            (glibc, glibc, False),
            (glibc, [], False),
            (musl, musl, False),
            (entry("2.36", "2.41"), [], True),
            (entry("2.36", None, "b"), [], True),
            (entry(None, "2.36"), [], True),
            (entry(None, None), musl, True),
            (entry("2.31", "2.36"), glibc, True),
        ]:
            self.assertEqual(bool(collation.difference(actual, earlier)), is_changed, (actual, earlier))
        # A backup must come back with the image that wrote it.
        self.assertIsNone(collation.difference(entry("2.31", "2.36"), glibc, trusts_record=True))


class Directories(unittest.TestCase):
    def setUp(self):
        # This fails for an existing directory, so the tests cannot delete real data.
        VOLUME.mkdir()
        self.addCleanup(shutil.rmtree, VOLUME)

    def put(self, name, version):
        (VOLUME / name).mkdir()
        (VOLUME / name / "PG_VERSION").write_text(version)

    def versions(self):
        return {path.parent.name: path.read_text() for path in VOLUME.glob("*/PG_VERSION")}

    def swap(self, previous, epoch, progress=None, **more):
        record = {"epoch": epoch, "replica": 1, "progress": progress or {}, **more}
        for _ in range(2):
            upgrade.swap_data(SimpleNamespace(reply={"replica": 1}), record, previous)

    def enter(self, epoch, state, replica=1):
        link = SimpleNamespace(state={"epoch": epoch} | state, report={"epoch": epoch}, reply={"replica": replica})
        data.enter_epoch(link)

    def test_an_upgrade_and_its_undo_keep_both_directories_until_they_are_deleted(self):
        self.put(DATA.name, "15")
        self.assertRaisesRegex(Fault, "lacks", self.swap, 0, 1)
        self.put("restored-1", "18")
        self.swap(0, 1)
        self.assertEqual(self.versions(), {"pgdata": "18", "before-upgrade-1": "15"})
        self.swap(1, 2, undoes={"epoch": 1, "own_epoch": 0})
        upgrade.remove_leftovers(SimpleNamespace(state={"deleted_old_data": 1}))
        self.assertEqual(self.versions(), {"pgdata": "15", "before-upgrade-2": "18"})
        upgrade.remove_leftovers(SimpleNamespace(state={"deleted_old_data": 2}))
        self.assertEqual(self.versions(), {"pgdata": "15"})

    def test_a_failed_upgrade_returns_to_the_old_data_whether_or_not_it_was_left(self):
        self.put(DATA.name, "15")
        for has_left in (0, 1):
            self.put("restored-1", "18")
            if has_left:
                self.swap(0, 1)
            self.swap(has_left, 2, {"error": "x"}, undoes={"epoch": 1, "own_epoch": 0})
            self.assertEqual(self.versions(), {"pgdata": "15"})

    def test_a_replica_that_starts_while_an_upgrade_goes_back_returns_to_the_old_data(self):
        self.put(DATA.name, "15")
        self.put("restored-1", "18")
        (VOLUME / "epoch").write_text("x 0")
        old = {"epoch": 1, "own_epoch": 0, "replicas": [1, 2]}
        undo = {"epoch": 2, "replica": 1, "progress": {"error": "it was cancelled"}, "undoes": old}
        state = {"id": "x", "backups": [], "last_primary": 1, "upgrade": undo}
        for epoch in (1, 2):
            self.enter(epoch, state)
        self.assertEqual(self.versions(), {"pgdata": "15"})

    def test_an_empty_start_during_the_start_of_a_replica_deletes_no_files(self):
        self.put(DATA.name, "damaged")
        self.put("before-restore-3", "earlier")
        (VOLUME / "before-restore-3" / data.ARCHIVED).touch()
        (VOLUME / "epoch").write_text("lost 4")
        state = {"id": "new", "epoch": 5, "backups": [], "last_primary": 1}
        # The first heartbeat still had the epoch of the lost data.
        with contextlib.suppress(SystemExit):
            self.enter(4, state)
        self.enter(5, state)
        self.assertEqual(self.versions(), {"before-restore-3": "earlier", "before-restore-5": "damaged"})

    def test_a_standby_that_starts_late_after_an_empty_start_puts_the_lost_data_aside(self):
        self.put(DATA.name, "15")
        state = {"id": "new", "system_id": "7", "last_primary": 1, "standby": 2}
        for marker, epoch, replica, place in [
            # These files may be the database's own.
            ("lost 0", 5, 1, DATA.name),
            ("lost 0", 5, 2, DATA.name),
            ("adopted 0", 0, 3, DATA.name),
            ("", 5, 3, DATA.name),
            ("new 5", 5, 3, DATA.name),
            ("lost 0", 5, 3, "before-restore-5"),
        ]:
            (VOLUME / "epoch").write_text(marker)
            self.enter(epoch, state, replica)
            self.assertEqual(self.versions(), {place: "15"}, (marker, replica))

    def test_an_interrupted_creation_loses_only_its_own_files(self):
        (VOLUME / "mine").touch()
        initdb.UNFINISHED.write_text(f'{{"home": "{VOLUME}", "entries": ["mine"]}}')
        (VOLUME / "PG_VERSION").touch()
        initdb.remove_unfinished()
        self.assertEqual([path.name for path in VOLUME.iterdir()], ["mine"])
