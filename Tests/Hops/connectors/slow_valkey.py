# SPDX-License-Identifier: Apache-2.0
"""The online store in a real Valkey server."""

import json
import shutil
import sqlite3
import time
from contextlib import closing

import online_contract
import servers
from support import HopsTest


class Valkey(online_contract.OnlineContract, HopsTest):
    def setUp(self):
        super().setUp()
        self.valkey = self.enterContext(servers.Valkey())
        password = self.write("password", servers.PASSWORD + "\n")
        self.env |= {"HOPS_ONLINE_STORE": self.valkey.url, "HOPS_ONLINE_PASSWORD_FILE": str(password)}

    def put(self, key, value):
        return self.insert("g", [{"id": key, "at": 1, "v": value}])

    def test_lost_and_outdated_data_is_loaded_again(self):
        self.create()
        self.put("a", "1")
        self.assertFalse((self.store / "online.sqlite").exists())
        self.valkey.call("FLUSHALL")
        self.put("b", "1")
        self.assertEqual(self.get("a", "b"), ["1", "1"])
        self.valkey.call("FLUSHALL")
        readers = [self.start("fv", "get", "view", "--entry=id=a", "--json") for _ in range(4)]
        for reader in readers:
            self.assertIn('"v": "1"', reader.communicate(timeout=300)[0])
        self.valkey.call("SAVE")
        self.put("a", "2")
        self.valkey.stop()
        self.valkey.start()
        self.assertEqual(self.get("a", "b"), ["2", "1"])

    def test_an_erased_key_does_not_return_from_an_old_snapshot(self):
        self.create()
        for key in "abc":
            self.put(key, "1")
        self.valkey.call("SAVE")
        self.hops("fg", "delete-rows", "g", "--entry=id=a", "--erase", "--yes")
        self.valkey.stop()
        erase = ["fg", "delete-rows", "g", "--entry=id=b", "--erase", "--yes"]
        self.assertIn("not yet erased everywhere", self.fails(*erase, code=3))
        self.valkey.start()
        self.hops(*erase)
        self.assertEqual(self.get(*"abc"), [None, None, "1"])

    def test_an_erasure_clears_the_rows_and_windows_of_the_earlier_sqlite_store(self):
        valkey, secret = self.env.pop("HOPS_ONLINE_STORE"), "secret-key-4711"
        self.create()
        self.hops("fv", "create", "counts", "--feature-group=g", "--window=g id 1d count")
        self.insert("g", [{"id": key, "at": int(time.time()) - 60, "v": "1"} for key in (secret, "b")])

        def holders():
            with closing(sqlite3.connect(self.store / "online.sqlite")) as online:
                tables = online.execute("SELECT name FROM sqlite_master WHERE name LIKE 'group%'").fetchall()
                return sum(secret in str(online.execute(f"SELECT * FROM {name}").fetchall()) for (name,) in tables)

        self.assertEqual(holders(), 2)
        self.env["HOPS_ONLINE_STORE"] = valkey
        self.hops("fg", "delete-rows", "g", f"--entry=id={secret}", "--erase", "--yes")
        for path in self.store.glob("online.sqlite*"):
            self.assertNotIn(secret.encode(), path.read_bytes(), path.name)
        for self.env["HOPS_ONLINE_STORE"] in (valkey, "sqlite"):
            rows = self.json("fv", "get", "counts", f"--entry=id={secret}", "--entry=id=b")
            self.assertEqual([row["g_count_1d"] for row in rows], [0, 1])

    def test_writes_while_valkey_is_down(self):
        self.create()
        self.hops("fg", "create", "gone", "--primary-key=id", "--online")
        self.insert("gone", [{"id": "a"}])
        self.valkey.call("SAVE")
        self.valkey.stop()
        self.assertIn("cannot reach Valkey", self.put("a", "1")["warnings"][-1])
        self.fails("fv", "get", "view", "--entry=id=a", code=3)
        self.fails("fg", "insert", "g", "--online-only", stdin='{"id": "b", "at": 1}', code=3)
        self.hops("fg", "delete", "gone")
        self.valkey.start()
        self.assertEqual(self.get("a", "b"), ["1", None])
        self.assertEqual([key.split(":")[2] for key in self.valkey.call("KEYS", "*")], ["g"])

    def test_a_load_that_runs_out_of_memory_is_repeated(self):
        self.create()
        self.valkey.call("CONFIG", "SET", "maxmemory", "3mb")
        rows = [{"id": f"k{n}", "at": 1, "v": "x" * 100} for n in range(50000)]
        self.assertIn("out of memory", self.insert("g", rows)["warnings"][-1])
        self.valkey.call("CONFIG", "SET", "maxmemory", "0")
        self.assertEqual(self.get("k0", "k9999"), ["x" * 100] * 2)
        self.assertEqual(self.valkey.call("HLEN", *self.valkey.call("KEYS", "*")), "50001")

    def test_a_restored_store_replaces_the_later_rows(self):
        self.create()
        self.put("a", "1")
        shutil.copytree(self.store, self.directory / "backup")
        self.put("b", "lost")
        self.env["HOPS_STORE"] = str(self.directory / "backup")
        self.put("c", "1")
        self.assertEqual(self.get("a", "b", "c"), ["1", None, "1"])

    def test_stores_that_share_a_server_stay_apart(self):
        self.create()
        self.put("a", "1")
        self.env["HOPS_STORE"] = str(self.directory / "other")
        self.create()
        self.put("b", "2")
        self.assertEqual(self.get("a", "b"), [None, "2"])
        self.assertEqual(len(self.valkey.call("KEYS", "*")), 2)

    def test_expired_rows_free_their_memory(self):
        self.create("--ttl=1h")
        self.insert("g", [{"id": "old", "at": 1}, {"id": "new", "at": int(time.time())}])
        (key,) = self.valkey.call("KEYS", "*")
        self.assertEqual(sorted(self.valkey.call("HKEYS", key)), [json.dumps(["new"]), "commit"])
        self.assertGreater(int(self.valkey.call("HTTL", key, "FIELDS", 1, json.dumps(["new"]))[0]), 0)

    def test_the_setting_chooses_the_server_and_a_wrong_password_is_reported(self):
        (self.directory / ".hops").mkdir()
        self.write(".hops/config", f"online_store: {self.env.pop('HOPS_ONLINE_STORE')}/3\n")
        self.create()
        self.put("a", "1")
        self.assertIn("db3:keys=1", self.valkey.call("INFO", "keyspace"))
        error = self.fails("fv", "get", "view", "--entry=id=a", env={"HOPS_ONLINE_PASSWORD": "hunter2"}, code=4)
        self.assertNotIn("hunter2", error)
