# SPDX-License-Identifier: Apache-2.0
"""A group changes without a new version. slow_changes.py has further cases."""

from store.changes import ChangeTest


class Changes(ChangeTest):
    def test_a_type_widens_and_a_new_feature_is_filled(self):
        self.hops("fg", "update", "g", "--widen=n:bigint", "--add-features=city")
        self.insert("g", self.row(3, n=2**40))
        reply = self.json("fg", "fill", "g", stdin=f"id,at,city\n1,{self.at},Oslo\n9,{self.at},Rome\n")
        self.assertIn("1 of the given rows match no row", reply["warnings"][0])
        self.assertEqual([(row["n"], row["city"]) for row in self.rows("g")], [(7, "Oslo"), (7, None), (2**40, None)])
        self.assertEqual(self.json("fv", "get", "v", "--entry=id=3")["g_max_n_1d"], 2**40)
        self.assertEqual([row["n"] for row in self.json("fv", "read", "v")], [7, 7, 2**40])
