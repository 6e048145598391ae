# SPDX-License-Identifier: Apache-2.0
"""A group changes without a new version. slow_changes.py has further cases."""

import json

from support import through_server

from store.changes import ChangeTest


class Changes(ChangeTest):
    @through_server
    def test_a_type_widens_and_a_new_feature_is_filled(self):
        self.hops("fg", "update", "g", "--widen=n:bigint", "--add-features=city")
        self.insert("g", self.row(3, n=2**40))
        cities = f"id,at,city\n1,{self.at},Oslo\n9,{self.at},Rome\n"
        self.assertIn("1 of the given rows match no row", self.fails("fg", "fill", "g", stdin=cities, code=2))
        self.hops("fg", "fill", "g", "--ignore-unknown-rows", stdin=cities)
        self.assertEqual([(row["n"], row["city"]) for row in self.rows("g")], [(7, "Oslo"), (7, None), (2**40, None)])
        self.assertEqual(self.json("fv", "get", "v", "--entry=id=3")["g_max_n_1d"], 2**40)
        self.assertEqual([row["n"] for row in self.json("fv", "read", "v")], [7, 7, 2**40])

    def test_a_write_changes_only_the_values_that_it_names(self):
        one, two = ({"id": key, "at": self.at} for key in (1, 2))
        for verb, n in [("insert", 8), ("fill", 9)]:
            self.insert("g", [self.row(1), self.row(2)])
            self.hops("fg", verb, "g", stdin=json.dumps([one | {"n": n}, two | {"x": None}, one | {"price": 2}]))
            self.assertEqual(self.rows("g"), [self.row(1, n=n, price=2), self.row(2, x=None)])
        later = f"id,at,n\n1,{self.at + 1},3\n"
        self.assertIn("lacks `price`", self.fails("fg", "insert", "g", stdin=later, code=2))
        self.hops("fg", "insert", "g", "--missing-as-null", stdin=later)
        self.assertIsNone(self.json("fv", "get", "v", "--entry=id=1")["price"])
