# SPDX-License-Identifier: Apache-2.0
"""Deleting and erasing rows by the values of any column."""

import random

from kills import SECRET, files_with
from support import HopsTest


class Where(HopsTest):
    def delete(self, *arguments):
        return self.json("fg", "delete-rows", "g", *arguments, "--yes")

    def test_every_type_selects_its_rows(self):
        values = {
            "tinyint": (1, 2),
            "bigint": (2**62, 2**62 + 1),
            "float": (0.1, 0.2),
            "double": (0.1, 0.2),
            "decimal(9,2)": ("1.10", "1.11"),
            "boolean": ("true", "false"),
            "string": ("O'Neil, Å,id=1", "O'Neil, Å"),
            "binary": ("ab", "abc"),
            "date": ("2024-01-01", "2024-01-02"),
            "timestamp": ("2024-01-01 01:02:03.000004", "2024-01-01 01:02:03"),
            "array<int>": ([1, 2], [1]),
        }
        features = ",".join(f"c{n}:{kind}" for n, kind in enumerate(values))
        self.hops("fg", "create", "g", "--primary-key=id", f"--features=id:int,{features}", "--online")
        rows = [{f"c{n}": pair[side] for n, pair in enumerate(values.values())} for side in (0, 1)]
        self.insert("g", rows[1] | {"id": 0})
        for column, value in rows[0].items():
            self.insert("g", rows[0] | {"id": 1})
            self.insert("g", rows[0] | {"id": 2}, "--online-only")
            self.assertEqual(self.delete(f"--where={column}={value}", "--erase")["rows"], 2, column)
        self.assertEqual([row["id"] for row in self.rows("g")], [0])

    def test_conditions_combine_and_bad_ones_change_nothing(self):
        self.hops("fg", "create", "g", "--primary-key=id", "--features=id:int,a:int,b")
        self.assertEqual(self.delete("--where=a=1", "--erase")["rows"], 0)
        self.insert("g", [{"id": n, "a": n // 2, "b": "xy"[n % 2]} for n in range(6)] + [{"id": 6}])
        for arguments, cause in [
            (["--where=c=1"], "no feature `c`"),
            (["--where=c=1", "--where=a=1", "--ignore-unknown-columns"], "no feature `c`"),
            (["--where=a=one"], "not a valid int"),
            (["--where=a"], "COLUMN=VALUE"),
            (["--where=a="], "`a`"),
            (['--where={"b":null}'], "no null"),
            (["--where={}"], "--where"),
            (["--where=a=1", "--entry=id=1"], "either"),
            (["--entry=a=1"], "use --where"),
        ]:
            self.assertIn(cause, self.fails("fg", "delete-rows", "g", *arguments, "--erase", "--yes", code=2))
        self.assertEqual(self.delete("--where=a=0", "--where=B=x", "--where=a=1")["rows"], 2)
        self.assertEqual([row["id"] for row in self.rows("g")], [1, 3, 4, 5, 6])
        self.assertEqual(len(self.rows("g", "--commit=1")), 7)

    def test_no_file_keeps_the_value_or_its_keys_except_the_listed_datasets(self):
        self.hops("fg", "create", "g", "--primary-key=id", "--features=id,v:int", "--online")
        self.insert("g", [{"id": SECRET, "v": 1}, {"id": "kept", "v": 1}])
        self.hops("fg", "update", "g", "--add-features=mail")
        self.assertEqual(self.delete(f"--where=mail={SECRET}", "--erase")["rows"], 0)
        self.insert("g", [{"id": SECRET, "mail": SECRET}, {"id": "other", "mail": SECRET}])
        for view, features in [("mails", "mail"), ("keys", "id")]:
            self.hops("fv", "create", view, "--feature-group=g", "--features", features)
            self.hops("td", "compute", view, 1)
        self.hops("fg", "compact", "g")
        self.delete(f"--entry=id={SECRET}")
        reply = self.delete(f"--where=mail={SECRET}", "--erase")
        self.assertEqual([item["featureView"]["name"] for item in reply["datasets"]], ["keys", "mails"])
        self.assertEqual({path.split("/")[0] for path in files_with(self.store, SECRET)}, {"datasets"})
        self.assertEqual([row["id"] for row in self.rows("g")], ["kept"])

    def test_an_erasure_changes_no_other_current_row(self):
        generator = random.Random(3)
        self.hops("fg", "create", "g", "--primary-key=id", "--features=id:int,owner:int", "--online")
        self.hops("fv", "create", "view", "--feature-group=g")
        for owner in range(4):
            for _ in range(4):
                self.insert("g", [{"id": n, "owner": generator.randrange(4)} for n in generator.sample(range(30), 12)])
                self.delete(*(f"--entry=id={n}" for n in generator.sample(range(30), 3)))
                if generator.random() < 0.3:
                    self.hops("fg", "compact", "g")
            expected = [row for row in self.rows("g") if row["owner"] != owner]
            self.delete(f"--where=owner={owner}", "--erase")
            self.assertEqual(self.rows("g"), expected)
            online = self.json("fv", "get", "view", *(f"--entry=id={n}" for n in range(30)))
            self.assertEqual([row for row in online if row["owner"] is not None], expected)
        for commit in self.json("fg", "commits", "g"):
            self.assertNotIn(3, [row["owner"] for row in self.rows("g", "--commit", commit["id"])])
