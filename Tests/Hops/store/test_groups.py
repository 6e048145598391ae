# SPDX-License-Identifier: Apache-2.0
"""Feature groups in a local store: commits, upserts, the online store and failures."""

import contextlib
import json
import re
import resource
import sqlite3
from pathlib import Path

from support import CHECKOUT, HopsTest, through_server, wait_until


class Groups(HopsTest):
    def create(self, features="id:bigint,v:string", *arguments):
        return self.json("fg", "create", "g", "--primary-key", "id", "--features", features, *arguments)

    def sql(self, file, statement):
        with contextlib.closing(sqlite3.connect(self.store / file)) as db:
            return db.execute(statement).fetchall()

    def online(self):
        return [json.loads(row)["v"] for (row,) in self.sql("online.sqlite", "SELECT json FROM group_1 ORDER BY key")]

    def test_the_version_is_that_of_hivemind(self):
        version = re.search(r'let version = "(.*)"', (CHECKOUT / "Sources/Model/Cluster/BuildInfo.swift").read_text())[
            1
        ]
        self.assertEqual(self.hops("--version"), f"hops {version}\n")

    @through_server
    def test_options_projects_and_tables(self):
        self.create()
        self.assertEqual(json.loads(self.hops("--json", "fg", "list"))[0]["name"], "g")
        self.assertEqual(self.hops("--project", "other", "fg", "list"), "(none)\n")
        self.insert("g", {"id": 1, "v": "a\x1b"})
        self.assertEqual(self.hops("fg", "preview", "g"), "id  v\n--  -------\n1   a\\u{1b}\n")
        self.assertIn("more than once", self.fails("fg", "info", "g", "--version", 1, "--version=2", code=2))
        self.assertIn("more than once", self.fails("--project", "a", "fg", "list", "--project", "b", code=2))
        self.fails("fg", "info", "g", "--version", 2, code=6)
        self.assertIn("g --version 1", self.fails("fg", "info", "g:1", code=6))
        self.assertIn("did you mean `preview`", self.fails("fg", "preveiw", "g", code=2))
        self.hops("fg", "delete", "g")
        self.assertEqual(list(self.store.glob("groups/*")), [])

    @through_server
    def test_values_stay_exact(self):
        self.create("id:bigint,d:decimal(38,20),f:float,n:double,b:binary,t:timestamp,s:struct<a:array<int>>,v")
        row = {"id": 2**63 - 1, "f": 0.1, "n": "NaN", "b": "a\\x00\\xFF", "s": {"a": [1, None]}, "v": "=1';\n.quit\0"}
        self.insert("g", row | {"d": "0.10000000000000000001", "t": "2024-01-01T02:00:00.000001+02:00"})
        self.assertEqual(self.rows("g"), [row | {"d": 0.1, "t": "2024-01-01 00:00:00.000001"}])
        self.assertIn('"d":0.10000000000000000001,', self.hops("fg", "preview", "g", "--json"))
        self.assertEqual(self.json("fg", "preview", "g", "--output", "g.csv")["rows"], 1)
        self.assertIn("'=1", (self.directory / "g.csv").read_text())
        self.hops("fg", "insert", "g", "--file", self.write("one.csv", "id,v\n1,007\n"))
        self.assertEqual(self.rows("g")[0]["v"], "007")

    def test_the_later_commit_and_the_newest_event_win(self):
        self.create("id:int,t:date,v", "--event-time", "t", "--online")
        for rows in [[(1, 2, "a"), (1, 2, "b"), (2, 1, "c")], [(1, 1, "d"), (2, 1, "e")], [(2, 1, "f")]]:
            self.insert("g", [{"id": key, "t": f"2024-01-0{day}", "v": value} for key, day, value in rows])
        self.assertEqual([row["v"] for row in self.rows("g")], ["d", "b", "f"])
        self.assertEqual(self.online(), ["b", "f"])
        self.hops("fg", "compact", "g")
        (self.store / "online.sqlite").unlink()
        self.insert("g", {"id": 3, "t": "2024-01-01", "v": "g"}, "--online-only")
        self.assertEqual(self.online(), ["b", "f", "g"])
        self.assertEqual([row["v"] for row in self.rows("g")], ["d", "b", "f"])

    @through_server
    def test_concurrent_writers_generate_new_keys(self):
        self.create("id:string,v:decimal(4,2)", "--embedding", "e:4:cosine")
        for writer in [self.start("fg", "insert", "g", "--generate", 2000) for _ in range(3)]:
            self.assertEqual(writer.communicate()[1], "")
        self.assertEqual(self.json("fg", "info", "g")["numRows"], 6000)
        self.assertEqual(len({row["id"] for row in self.rows("g")}), 6000)
        self.assertEqual(len(self.online()), 6000)

    def test_a_failed_insert_changes_nothing(self):
        self.create("id:int,v", "--embedding", "e:2")
        for row, text in [({"id": 1.5}, "row 2"), ({}, "row 2"), ({"id": 2, "e": [1]}, "row 2"), ({"x": 1}, "`x`")]:
            self.assertIn(text, self.fails("fg", "insert", "g", stdin=json.dumps([{"id": 1}, row]), code=2))

        def small_files():
            resource.setrlimit(resource.RLIMIT_FSIZE, (200_000, 200_000))

        self.assertIn("disk", self.fails("fg", "insert", "g", "--generate", 100_000, preexec_fn=small_files))
        self.assertEqual(self.rows("g"), [])

    def test_a_killed_insert_ends_its_engine_and_shows_as_failed(self):
        self.create()
        writer = self.start("fg", "insert", "g", "--generate", 10**9)
        wait_until(lambda: list(self.store.glob("scratch/*/*.parquet")), "the engine writes")
        engine = Path(f"/proc/{writer.pid}/task/{writer.pid}/children").read_text().split()[0]
        writer.kill()

        def has_ended():
            with contextlib.suppress(OSError):
                return "State:\tZ" in Path(f"/proc/{engine}/status").read_text()
            return True

        wait_until(has_ended, "the engine ends", seconds=30)
        self.assertEqual(self.json("job", "status", self.json("job", "list")[0]["name"])["state"], "FAILED")
        self.insert("g", {"id": 1})
        self.assertEqual(self.rows("g"), [{"id": 1, "v": None}])
        self.assertEqual(list(self.store.glob("scratch/*")), [])

    def test_a_newer_format_and_a_lost_catalog_are_rejected(self):
        self.create()
        self.sql("catalog.sqlite", "PRAGMA user_version = 4")
        self.assertIn("format 4", self.fails("fg", "list"))
        (self.store / "catalog.sqlite").unlink()
        self.assertIn("missing", self.fails("fg", "list"))
