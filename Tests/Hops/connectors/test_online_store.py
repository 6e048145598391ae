# SPDX-License-Identifier: Apache-2.0
"""The SQLite online store, materialization, and the choice of the online store."""

import socket

import online_contract
from support import HopsTest


class SQLite(online_contract.OnlineContract, HopsTest):
    def test_materialize_keeps_online_only_values_exact(self):
        self.create(
            features="id:string,at:timestamp,v:decimal(38,10),b:binary,f:float,l:array<string>,s:struct<x:double>"
        )
        row = {"id": "a", "at": "2024-01-31 08:00:00.000001", "v": "1234567890123456789012345678.0123456789"}
        row |= {"b": "a\\x00\\xFF", "f": "NaN", "l": ["x,'\"", None], "s": {"x": 0.1}}
        self.insert("g", [row], "--online-only")
        self.assertIn(row["v"], self.hops("fv", "get", "view", "--entry=id=a"))
        self.assertEqual(self.rows("g"), [])
        self.hops("fg", "materialize", "g")
        self.insert("g", [row | {"id": "b"}])
        materialized, inserted = (
            line.rstrip(",")[12:] for line in self.hops("fg", "preview", "g", "--json").split("\n")[1:3]
        )
        self.assertEqual(materialized, inserted)
        self.assertIn(row["v"], materialized)

    def test_materialize_computes_a_derived_group_again(self):
        for name in "ab":
            self.hops("fg", "create", name, "--primary-key=id", f"--features=id:int,{name}:int")
            self.insert(name, [{"id": 1, name: 1}])
        self.hops("fg", "derive", "both", "--base=a", "--join=b LEFT id", "--primary-key=id")
        self.insert("b", [{"id": 1, "b": 2}])
        self.hops("fg", "materialize", "both")
        self.assertEqual(self.rows("both"), [{"id": 1, "a": 1, "b": 2}])
        self.assertIn("not online", self.fails("fg", "materialize-online", "both", code=2))

    def test_an_insert_survives_an_online_store_that_does_not_answer(self):
        self.create()
        port = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        mute = {"HOPS_ONLINE_STORE": f"valkey://:hunter2@127.0.0.1:{port}", "HOPS_ONLINE_TIMEOUT": "1s"}
        result = self.run_hops("fg", "insert", "g", stdin='{"id": "a", "at": 1, "v": "x"}', env=mute)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn("did not answer", result.stderr)
        self.assertNotIn("hunter2", result.stderr)
        self.assertEqual(self.get("a"), ["x"])
        for address in ["valkey", "valkeys://:hunter2@127.0.0.1", "valkey://:hunter2", "valkey://:hunter2/x@127.0.0.1"]:
            self.assertNotIn("hunter2", self.fails("fg", "list", env={"HOPS_ONLINE_STORE": address}, code=2))
