# SPDX-License-Identifier: Apache-2.0
"""`hops` opens the store of each release."""

import json
import shlex
import sys

from support import CHECKOUT, HopsTest

sys.path.append(str(CHECKOUT / "Tests/Released"))
from recordings import lacking, unpacked  # noqa: E402


class ReleasedStores(HopsTest):
    def test_a_store_answers_as_before_and_takes_new_rows(self):
        for folder in unpacked("hops", self.directory):
            with self.subTest(folder.name):
                self.env["HOPS_STORE"] = str(folder / "store")
                for command, answer in json.loads((folder / "answers.json").read_text()).items():
                    self.assertEqual(lacking(answer, self.json(*shlex.split(command)), ("location",)), [], command)
                self.hops("model", "download", "price", "--output", folder / "model")
                self.assertEqual((folder / "model/model.bin").read_text(), "weights\n")

                before = self.json("fv", "get", "sales", "--entry", "id=2")
                self.insert("orders", [{"id": 2, "city": "Oslo", "amount": 5, "at": "2024-03-01", "paid": None}])
                self.hops("fg", "compact", "orders")
                self.assertEqual([row["amount"] for row in self.rows("orders")], [10.5, 30, 20, 5, None])
                self.assertNotEqual(self.json("fv", "get", "sales", "--entry", "id=2"), before)
                if folder.name != "0.3.0":
                    self.check_format_2(folder)
                if folder.name not in ("0.3.0", "0.4.0"):
                    self.check_format_3()
                self.hops("fg", "update", "orders", "--add-features=stars:int", "--ttl=36500d")
                self.hops("fg", "update", "orders", "--widen=stars:bigint")
                self.hops("fg", "fill", "orders", stdin=f"id,at,stars\n2,2024-03-01,{2**40}\n")
                self.assertEqual([row["amount"] for row in self.rows("orders") if row["stars"] == 2**40], [5])

    def check_format_3(self):
        """Rows from before and after a wider type compact together, and keep their filled features."""
        self.insert("visits", [{"id": 4, "user": 7, "pages": 2**40, "at": "2024-01-02T00:00:00Z"}])
        self.hops("fg", "compact", "visits")
        rows = [(row["id"], row["pages"], row["source"]) for row in self.rows("visits")]
        self.assertEqual(rows, [(1, 2, "mail"), (2, 4, None), (4, 2**40, None)])

    def check_format_2(self, folder):
        """Stored checks, windows, deletions and deleted model versions still apply to new writes."""
        row = {"id": 6, "user": 7, "amount": 10, "at": 1704121200}
        negative = json.dumps([row | {"amount": -1}])
        self.assertIn("amount >= 0", self.fails("fg", "insert", "payments", stdin=negative, code=2))
        self.insert("payments", [row])
        self.hops("fg", "compact", "payments")
        self.assertEqual([row["id"] for row in self.rows("payments")], [1, 2, 5, 6])
        served = self.json("fv", "get", "spending", "--entry", "user=7,amount=1")
        self.assertEqual(served["payments_sum_amount_36500d"], 30)
        self.assertEqual(self.json("model", "register", "price", folder / "model/model.bin")["version"], 4)
