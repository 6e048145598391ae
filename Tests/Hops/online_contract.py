# SPDX-License-Identifier: Apache-2.0
"""The behaviour that every online store must have. It runs against SQLite and against Valkey."""

import random
import time

from support import through_server, wait_until


class OnlineContract:
    def create(self, *options, features="id:string,at:bigint,v:string"):
        self.hops(
            "fg", "create", "g", "--primary-key=id", "--event-time=at", "--online", "--features", features, *options
        )
        self.hops("fv", "create", "view", "--feature-group=g")

    def get(self, *keys):
        rows = self.json("fv", "get", "view", *(f"--entry=id={key}" for key in keys))
        return [row["v"] for row in (rows if isinstance(rows, list) else [rows])]

    def test_the_newest_event_wins_and_the_later_write_breaks_ties(self):
        self.create()
        generator, newest = random.Random(7), {}
        keys = ["commit", "loading", "ü\r\n", *(f"k{n}" for n in range(600))]
        for batch, options in enumerate([[], ["--online-only"], []]):
            times = [-(2**53) - 1, -(2**53), -5, 0, 9, 10]
            rows = [{"id": key, "at": generator.choice(times), "v": f"{batch}"} for key in generator.sample(keys, 500)]
            self.insert("g", rows, *options)
            for row in rows:
                newest[row["id"]] = max(newest.get(row["id"], (-(2**60), "")), (row["at"], row["v"]))
        asked = [key for key in keys if key.isascii()]
        expected = [newest.get(key, (0, None))[1] for key in asked]
        self.assertEqual(self.get(*asked), expected)
        self.hops("fg", "materialize-online", "g")
        self.assertEqual(self.get(*asked), expected)
        self.hops("fg", "materialize", "g")
        offline = {row["id"]: (row["at"], row["v"]) for row in self.rows("g")}
        self.assertEqual(offline, newest)
        self.assertEqual(self.json("fg", "materialize", "g")["rows"], 0)

    @through_server
    def test_deleted_rows_are_not_served(self):
        self.create()
        self.insert("g", [{"id": key, "at": at, "v": f"{at}"} for key in "abcd" for at in (1, 2)])
        self.insert("g", [{"id": key, "at": 3, "v": "3"} for key in "cde"], "--online-only")
        for options in (["--entry=id=a", "--entry=id=e"], ["--entry=id=b,at=2", "--entry=id=c,at=1"]):
            self.hops("fg", "delete-rows", "g", *options, "--yes")
        self.assertEqual(self.get(*"abcde"), [None, "1", "3", "3", None])
        self.hops("fg", "delete-rows", "g", "--entry=id=d", "--erase", "--yes")
        self.insert("g", {"id": "a", "at": 0, "v": "0"})
        for _ in range(2):
            self.assertEqual(self.get(*"abcde"), ["0", "1", "3", None, None])
            self.hops("fg", "materialize", "g")
        self.assertEqual([row["id"] + row["v"] for row in self.rows("g")], ["a0", "b1", "c2", "c3"])

    def test_an_erasure_by_value_finds_deleted_and_online_only_rows(self):
        self.create()
        rows = [{"id": key, "at": 1, "v": v} for key, v in zip("abcdef", "xxxxyy", strict=True)]
        first = self.insert("g", rows)["commit"]
        self.hops("fg", "delete-rows", "g", "--entry=id=a", "--yes")
        self.insert("g", [{"id": "c", "at": 1, "v": "new"}, {"id": "e", "at": 1, "v": "x"}])
        rows = [{"id": "d", "at": 1, "v": "new"}, {"id": "f", "at": 2, "v": "x"}, {"id": "g", "at": 1, "v": "x"}]
        self.insert("g", rows, "--online-only")
        self.assertEqual(self.json("fg", "delete-rows", "g", "--where=v=x", "--erase", "--yes")["rows"], 7)
        self.assertEqual(self.get(*"abcdefg"), [None, None, "new", "new", None, "y", None])
        self.assertEqual([row["id"] for row in self.rows("g")], ["c", "f"])
        self.assertEqual([row["id"] for row in self.rows("g", "--commit", first)], ["f"])

    def test_rows_older_than_the_ttl_are_not_served(self):
        self.create("--ttl=1d")
        now = int(time.time())
        self.insert("g", [{"id": "new", "at": now - 3600, "v": "a"}, {"id": "old", "at": now - 86401, "v": "b"}])
        self.assertEqual(self.get("new", "old"), ["a", None])
        self.assertEqual([row["v"] for row in self.rows("g")], ["a", "b"])

    @through_server
    def test_a_new_ttl_applies_to_the_stored_rows(self):
        self.create("--ttl=1h")
        self.insert("g", [{"id": "a", "at": int(time.time()) - 86400, "v": "a"}])
        for ttl, value in [("2d", "a"), ("2h", None), ("none", "a")]:
            self.hops("fg", "update", "g", "--ttl", ttl)
            self.assertEqual(self.get("a"), [value])

    def test_a_future_row_is_served_from_its_time(self):
        self.create("--ttl=1d")
        now = int(time.time())

        def insert(*rows):
            self.insert("g", [{"id": key, "at": now + offset, "v": f"{offset}"} for key, offset in rows])

        insert(("a", 10**6), ("b", 10**6), ("b", -9), ("b", -8), ("c", 10**6), ("c", -86401))
        self.assertEqual(self.get(*"abc"), [None, "-8", None])
        insert(("a", -5))
        self.hops("fg", "delete-rows", "g", f"--entry=id=b,at={now - 8}", "--yes")
        self.assertEqual(self.get(*"abc"), ["-5", "-9", None])
        # The online store lists 256 rows before the last one, so `c` needs another load.
        now = int(time.time()) + 2
        insert(("a", 0), ("b", 0))
        self.insert("g", [{"id": "c", "at": now * 10**6 + n, "v": f"{n}"} for n in range(300)])
        wait_until(lambda: self.get(*"abc") == ["0", "0", "299"], "the rows are valid", pause=0.5)

    @through_server
    def test_a_new_copy_of_a_source_replaces_all_rows(self):
        path = self.offered_folder() / "t.csv"
        path.write_text("id,at,v\na,5,first\nb,5,first\n")
        self.hops("connector", "create", "file", "here", "--path", path)
        self.hops("fg", "create-external", "g", "--connector=here", "--primary-key=id", "--event-time=at", "--online")
        self.hops("fv", "create", "view", "--feature-group=g")
        path.write_text("id,at,v\na,4,second\nc,4,second\n")
        self.assertEqual(self.get("a", "b", "c"), ["first", "first", None])
        reply = self.json("fg", "materialize-online", "g")
        self.assertEqual(self.get("a", "b", "c"), ["second", None, "second"])
        self.assertEqual(reply["rows"], 2)
        self.assertEqual(self.json("job", "status", reply["job"])["finalStatus"], "SUCCEEDED")
