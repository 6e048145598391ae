# SPDX-License-Identifier: Apache-2.0
"""A kill at any step that changes the disk leaves the old state or the new one."""

import contextlib
import shutil
import sqlite3
import sys

import kills
from support import CHECKOUT

sys.path.append(str(CHECKOUT / "Tests/Released"))
from recordings import unpacked  # noqa: E402

CALLS = ["fsync", "fdatasync", "/^rename", "/^unlink", "ftruncate"]


class Kills(kills.KillTest):
    def test_insert(self):
        self.create()
        rows = self.write("rows.csv", f"id,at,v\n{kills.SECRET},2024-01-03,3\nkept,2024-01-02,4\n")
        self.kill_at_each(CALLS, "fg", "insert", "g", "--file", rows, state=self.state)

    def test_delete(self):
        self.create()
        self.kill_at_each(CALLS, "fg", "delete-rows", "g", "--entry=id=kept,at=2024-01-02", "--yes", state=self.state)

    def test_erase(self):
        self.kill_an_erasure(CALLS)

    def test_apply(self):
        self.create()
        file = self.write(
            "features.yaml",
            "groups:\n- {name: g, primary_key: id, event_time: at, online: true, features: 'id,at:date,v:int,w'}\n"
            "- {name: h, primary_key: id}\nviews:\n- {name: both, feature_group: g, joins: h LEFT id}\n",
        )

        def state():
            return self.json("plan", "-f", file), self.state()

        self.kill_at_each(
            CALLS, "apply", "-f", file, state=state, then=lambda is_new: is_new and self.insert("h", {"id": "a"})
        )

    def test_migration(self):
        folder = next(folder for folder in unpacked("hops", self.directory) if folder.name == "0.3.0")
        shutil.move(folder / "store", self.store)

        def state():
            rows = self.rows("orders"), self.json("fv", "get", "sales", "--entry=id=2")
            with contextlib.closing(sqlite3.connect(self.store / "catalog.sqlite")) as db:
                return rows, db.execute("PRAGMA user_version").fetchone()

        self.assertEqual(state()[1], (1,))
        self.kill_at_each(CALLS, "fg", "update", "orders", "--version=1", "--add-features=note", state=state)
        self.assertEqual(state()[1], (2,))

    def test_an_erasure_beside_readers_and_writers(self):
        self.create()
        others = [["fg", "compact", "g"], ["fv", "read", "view"], ["fg", "materialize", "g"], ["fg", "stats", "g"]]
        flags = []
        for turn in range(6):
            if turn == 3:
                # A group rejects online-only rows while a view has windows over it.
                self.hops("fv", "delete", "view", "--version=1")
                self.hops("fv", "create", "view", "--feature-group=g")
                flags = ["--online-only"]
            self.insert("g", {"id": kills.SECRET, "at": "2024-02-01", "v": 1})
            commands = [
                ["fg", "insert", "g", "--file", self.write(f"{name}.csv", f"id,at,v\n{name},2024-01-01,1\n"), *options]
                for name, options in [(f"a{turn}", []), (f"b{turn}", flags)]
            ] + others
            commands.insert(turn, ["fg", "delete-rows", "g", f"--entry=id={kills.SECRET}", "--erase", "--yes"])
            for process in [self.start(*command) for command in commands]:
                errors = process.communicate(timeout=120)[1].splitlines()
                self.assertEqual((errors, process.returncode), ([], 0), process.args)
            self.assertEqual(kills.files_with(self.store, kills.SECRET), [])
        self.hops("fg", "materialize", "g")
        self.assertEqual(len(self.rows("g")), 14)
