# SPDX-License-Identifier: Apache-2.0
"""Deleting rows, and erasing them from the history. online_contract.py has the cases for each online store."""

import kills
from kills import SECRET, files_with
from support import HopsTest, through_server


class Delete(HopsTest):
    def delete(self, *arguments):
        return self.json("fg", "delete-rows", "g", *arguments, "--yes")

    @through_server
    def test_a_deleted_key_stays_in_the_history_and_can_return(self):
        self.hops("fg", "create", "g", "--primary-key=a,b", "--features=a:int,b,v:int")
        rows = [{"a": a, "b": b, "v": 1} for a in (1, 2) for b in "xy"]
        first = self.insert("g", rows)["commit"]
        self.hops("fv", "create", "view", "--feature-group=g")
        self.hops("td", "create", "view", 1)
        for arguments, cause in [
            (["--entry=a=1,b=x"], "--yes"),
            (["--entry=a=1", "--yes"], "--partial-key"),
            (["--entry=a=1,b=x,v=2", "--yes"], "`v` is not a key"),
            (["--entry=a=one,b=x", "--yes"], "not a valid int"),
            (["--entry=a=1,b=x", "--entry=a=2", "--yes"], "without a value for `b`"),
        ]:
            self.assertIn(cause, self.fails("fg", "delete-rows", "g", *arguments, code=2))
        deletion = self.delete("--file", self.write("keys.csv", "b;a\nx;1\nx;7\n"))
        self.assertEqual((deletion["rows"], self.rows("g")), (1, rows[1:]))
        self.assertEqual(self.delete("--entry=a=2", "--partial-key")["rows"], 2)
        self.assertNotIn("commit", self.delete("--entry=a=2,b=x"))
        self.insert("g", rows[0] | {"v": 2})
        for _ in range(2):
            self.assertEqual([row["v"] for row in self.rows("g")], [2, 1])
            self.assertEqual(self.rows("g", "--commit", deletion["commit"]), rows[1:])
            self.assertEqual(self.rows("g", "--commit", first), rows)
            self.hops("fg", "compact", "g")
        self.assertIn("fg commits", self.fails("fg", "preview", "g", "--commit", 99, code=6))
        self.assertEqual(self.json("fg", "info", "g")["numRows"], 2)
        self.assertEqual(self.json("td", "read", "view", 1), rows)

    @through_server
    def test_an_erasure_leaves_the_key_only_in_the_datasets_that_it_lists(self):
        self.hops("fg", "create", "g", "--primary-key=id", "--features=id,mail,v:int", "--online")
        self.hops("fv", "create", "view", "--feature-group=g")
        self.hops("fv", "create", "keyless", "--feature-group=g", "--features=mail")
        self.insert("g", [{"id": f"k{n}", "mail": "", "v": n} for n in range(300)])
        for view in ("view", "keyless"):
            self.hops("td", "compute", view, 1)
        for value in range(2):
            self.insert("g", [{"id": SECRET, "mail": SECRET, "v": value}, {"id": "kept", "mail": "m", "v": value}])
            self.hops("fg", "compact", "g")
        for arguments in (["view", 1], ["view", 1, "--filter=v > 5"], ["keyless", 1]):
            self.hops("td", "compute", *arguments)
        self.hops("fg", "stats", "g")
        self.fails("fg", "insert", "g", stdin=f"id,v\na,{SECRET}\n")
        self.delete(f"--entry=id={SECRET}")
        self.insert("g", {"id": SECRET, "mail": SECRET}, "--online-only")
        self.assertGreater(len(files_with(self.store, SECRET)), 5)

        reply = self.delete(f"--entry=id={SECRET}", "--erase")
        listed = [(item["featureView"]["name"], item["version"], item["confirmed"]) for item in reply["datasets"]]
        self.assertEqual(listed, [("keyless", 2, False), ("view", 2, True)])
        self.assertEqual([path.split("/")[0] for path in files_with(self.store, SECRET)], ["datasets"] * 2)
        for view in ("view", "keyless"):
            self.hops("td", "delete", view, 1, 2)
        self.assertEqual(files_with(self.store, SECRET), [])
        self.assertEqual(len(self.rows("g")), 301)
        self.assertEqual(self.json("fv", "get", "view", "--entry=id=kept")["v"], 1)
        history = [len(self.rows("g", "--commit", commit["id"])) for commit in self.json("fg", "commits", "g")]
        self.assertEqual(history, [300, 301, 301, 301, 301])

    def test_other_copies_are_named(self):
        for name, version in [("g", 1), ("g", 2), ("h", 1)]:
            self.hops("fg", "create", name, "--version", version, "--primary-key=id")
            self.insert(name, {"id": "a"}, "--version", version)
        self.hops("fg", "derive", "both", "--base=g", "--join=h LEFT id")
        self.assertIn("--version", self.fails("fg", "delete-rows", "g", "--entry=id=a", "--yes", code=2))
        self.assertIn("g:2, both:1", self.delete("--entry=id=a", "--version=1")["warnings"][0])
        self.hops("fg", "materialize", "both")
        self.assertEqual(self.rows("both"), [])


class Kills(kills.KillTest):
    def test_a_killed_erasure_leaves_the_old_state_or_the_new_one(self):
        self.kill_an_erasure(["/^rename"])
