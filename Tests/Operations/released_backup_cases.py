# SPDX-License-Identifier: Apache-2.0
"""A replica reads the catalogs of the backups of each release. test_database.py runs this with Debian's Python."""

import json
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from postgres.backup_cases import SEGMENT, Objects, repository
from replica import migration, pgbackrest, server

sys.path.append(str(Path(__file__).parents[1] / "Released"))
from recordings import unpacked  # noqa: E402


class ReleasedBackups(unittest.TestCase):
    def folders(self, name):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        found = [folder / name for folder in unpacked("database-backups", directory) if (folder / name).exists()]
        self.assertTrue(found)
        return found

    def assert_listed(self, folder, found):
        listed = [(one["name"], one["type"], one["size_bytes"]) for one in read(folder / "backups.json")]
        self.assertEqual(len(listed), 2)
        self.assertEqual([(one["label"], one["type"], one["info"]["repository"]["delta"]) for one in found], listed)

    def test_pgbackrest_lists_the_backups(self):
        for folder in self.folders("pgbackrest"):
            # The machine's pgBackRest is the one that a replica gets. Here it reads a directory, not a bucket.
            def execute(_program, _configuration, *words, path=folder / "objects", **_):
                return server.execute("pgbackrest", "--no-config", f"--repo1-path={path}", *words)

            store = repository(Objects({name: bytes(size) for name, size in read(folder / "sizes.json").items()}))
            with mock.patch.object(pgbackrest, "execute", execute):
                self.assert_listed(folder, found := store.backups())
            self.assertEqual(store.incomplete(found), [])

    def test_a_restore_of_a_base_backup_asks_for_objects_that_exist(self):
        for folder in self.folders("basebackup"):
            objects, sizes = folder / "objects", read(folder / "sizes.json")
            store = repository(
                Objects({name: (objects / name).read_bytes() if (objects / name).exists() else b"" for name in sizes})
            )
            self.assert_listed(folder, found := migration.backups(store.bucket))
            self.assertEqual(store.incomplete(found), [])
            for backup in found:
                # The parts are not recorded. Each reads as an empty tar archive.
                with mock.patch.object(migration, "download", return_value=bytes(1024)) as download:
                    store.unpack(backup, folder / backup["label"], None)
                self.assertIn(download.call_args.args[1], sizes)
                history = store.history(backup, store.archive(backup["stanza"]), SEGMENT)
                self.assertIsNone(history.first_gap(backup["archive"]["stop"]))


def read(path):
    return json.loads(path.read_text())
