# SPDX-License-Identifier: Apache-2.0
"""`hops hdfs` against a stand-in for WebHDFS, and its fallback to the store's files."""

import itertools

from stand_in import ServiceTest
from webhdfs import NameNode, file_status

NAMES = sorted(["a b", "a+b", "100%", "x?op=DELETE&y#z", "é\x1b[2J", "day=1", "z;1"])
TREE = {"data": dict.fromkeys(NAMES, 5), "odd ?#%": {"file": 7, "empty": {}}}


def batch(names, remaining):
    page = {"FileStatuses": {"FileStatus": [file_status(name, 1) for name in names]}}
    return {"DirectoryListing": {"partialListing": page, "remainingEntries": remaining}}


class WebHDFSTest(ServiceTest):
    def name_node(self, reply=None, **options):
        server = self.stand_in({"*": reply or NameNode(TREE, **options)})
        self.env["HOPS_HDFS_URL"] = server.url
        return server

    def test_a_listing_is_complete_with_and_without_batches(self):
        for size, requests in [(1, 7), (3, 3), (None, 2)]:
            server = self.name_node(batch=size)
            entries = self.json("hdfs", "ls", "/data")
            self.assertEqual([entry["path"] for entry in entries], [f"/data/{name}" for name in NAMES])
            self.assertEqual(len(server.requests), requests)
        table = self.hops("hdfs", "ls", "hdfs://cluster/data/")
        self.assertRegex(table, r"-rw-r-----  +3  +ann  +data  +5 B  +2023-11-14T22:13:20Z  /data/a b\n")
        self.assertNotIn("\x1b", table)
        self.assertIn("drwxrwxrwt", self.hops("hdfs", "ls"))

    def test_paths_stay_text(self):
        self.name_node()
        self.assertEqual(self.json("hdfs", "ls", "/odd ?#%/file")[0]["path"], "/odd ?#%/file")
        self.assertEqual(self.json("hdfs", "ls", "/odd ?#%/empty"), [])
        self.assertIn("no such file", self.fails("hdfs", "du", "/data/../jmx", code=6))
        self.assertIn("leaves the root", self.fails("hdfs", "ls", "/../../jmx", code=2))

    def test_usage(self):
        self.name_node()
        total = {"path": "/", "size": 42, "spaceConsumed": 126, "files": 8, "directories": 4, "source": "hdfs"}
        self.assertEqual(self.json("hdfs", "du", "/"), [total])
        self.assertEqual([usage["size"] for usage in self.json("hdfs", "du", "/", "--each")], [35, 7])

    def test_standby_and_unreachable_name_nodes_are_skipped(self):
        standby = self.name_node(state="standby")
        self.assertIn("is a standby name node", self.fails("hdfs", "ls", "/", code=3))
        self.assertIn("no name node is active", self.fails("hdfs", "status", code=3))
        self.env["HOPS_HDFS_URL"] = f"127.0.0.1:{self.closed_port()},{standby.url},{self.name_node().url}"
        standby.requests.clear()
        self.assertEqual(len(self.json("hdfs", "ls", "/data")), len(NAMES))
        self.assertEqual(len(standby.requests), 1)
        status = self.json("hdfs", "status")
        self.assertEqual([node["state"] for node in status["nameNodes"]], ["unreachable", "standby", "active"])
        self.assertEqual((status["capacity"], status["liveDataNodes"], status["safeMode"]), (4096, 1, False))
        self.assertRegex(self.hops("hdfs", "status"), r"dn1:9866  +live  +4.0 KiB  +1.0 KiB\ndn2:9866  +dead")

    def test_the_user_or_the_token_is_in_the_query(self):
        server = self.name_node()
        self.hops("hdfs", "du", "/", env={"HOPS_HDFS_USER": "ann&op=DELETE"})
        self.hops("hdfs", "du", "/", env={"HOPS_HDFS_TOKEN": "secret"})
        logins = [{"user.name": "ann&op=DELETE"}, {"delegation": "secret"}]
        for request, login in zip(server.requests, logins, strict=True):
            self.assertEqual(request.query, {"op": "GETCONTENTSUMMARY"} | login)
            self.assertNotIn("Authorization", request.headers)
        self.name_node((401, "<html>", {"WWW-Authenticate": "Negotiate"}))
        self.assertIn("Kerberos", self.fails("hdfs", "ls", "/", code=4))

    def test_bad_services(self):
        self.check_bad_services("hdfs", "ls", "/")
        self.check_bad_services("hdfs", "status")
        numbers = itertools.count()
        for reply, words in [
            (batch(["a"], 1), "same page"),
            (batch([], 1), "empty page"),
            ({"a": 1}, "unexpected form"),
        ]:
            self.name_node(reply)
            self.assertIn(words, self.fails("hdfs", "ls", "/", code=1))
        self.name_node(lambda _: batch([str(next(numbers))], 1))
        self.fails("hdfs", "ls", "/", "--timeout", "0.3", code=10)


class StoreFilesTest(ServiceTest):
    def test_without_hdfs_the_files_of_the_project_are_shown(self):
        self.hops("fg", "create", "orders", "--primary-key", "id", "--features", "id:int")
        self.hops("fg", "create", "private", "--primary-key", "id", "--features", "id:int", "--project", "other")
        self.insert("orders", [{"id": 1}])
        (data,) = self.store.glob("groups/*/*.parquet")
        (data.parent / "link").symlink_to(self.store / "projects")
        for where in ([], ["--host", self.serve().url]):
            result = self.run_hops("hdfs", "ls", "/groups", *where)
            self.assertEqual(result.stderr, "note: cannot find HDFS; showing the store's files\n")
            self.assertRegex(result.stdout, r"\ndirectory .* /groups/orders_1\n\Z")
            (entry,) = self.json("hdfs", "ls", f"/groups/orders_1/{data.name}", *where)
            self.assertEqual((entry["size"], entry["source"]), (data.stat().st_size, "store"))
            self.assertEqual(self.json("hdfs", "du", "/", *where)[0]["size"], entry["size"])
            self.assertEqual(self.json("hdfs", "status", *where)["used"], entry["size"])
        self.assertEqual([entry["name"] for entry in self.json("hdfs", "ls")], ["datasets", "groups", "models"])
        self.assertEqual(self.json("hdfs", "ls", "groups", "--project", "other")[0]["name"], "private_1")
        for path in ["/projects", "/catalog.sqlite", "/groups/private_1", "/groups/orders_1/link/other"]:
            self.fails("hdfs", "ls", path, code=6)
