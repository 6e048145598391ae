# SPDX-License-Identifier: Apache-2.0
"""`hops setup` on three nodes: Python, Valkey, replicas, upgrades, and backups under load."""

import json
import shutil
import socket
import subprocess
import threading
import urllib.request

import servers
from cluster import ClusterTest
from support import CACHE, HOPS, wait_until

FUNCTION = "@udf(float, drop=['x'])\ndef doubled(x):\n    return x * 2\n"
READ_VECTOR = """
import json, sys, urllib.request
key = open("/run/secrets/hops-read").read()
request = urllib.request.Request(sys.argv[1], b'{"entries": [{"id": 1}]}', {"Authorization": "Bearer " + key})
print(json.dumps(json.load(urllib.request.urlopen(request, timeout=60))["rows"]))
"""


class SetupOnThreeNodes(ClusterTest):
    nodes = 3

    def create_group(self):
        self.hops("fg", "create", "g", "--primary-key", "id", "--features", "id:bigint,x:double", "--online")

    def test_python_valkey_and_replicas(self):
        self.env["XDG_CACHE_HOME"] = str(CACHE.parent)
        self.assertIn("not installed", self.fails("setup", "--package", "no-such-package", code=6))
        self.setup_store("--online", "valkey", "--read-replicas", 2)
        self.create_group()
        self.insert("g", [{"id": 1, "x": 1.5}])
        self.hops("transformation", "create", "--code", FUNCTION)
        for code in ["open('/run/secrets/hops-write')", "open('/proc/1/environ')", "import socket; socket.socket()"]:
            self.assertIn("PermissionError", self.fails("transformation", "create", "--code", code))
        self.hops("fv", "create", "v", "--feature-group", "g", "--transform", "doubled:x")
        expected = [{"id": 1, "doubled_x_": 3.0}]
        self.assertEqual(self.json("fv", "read", "v"), expected)
        self.assertEqual(self.json("td", "compute", "v", 1)["numRows"], 1)
        self.assertEqual(self.json("setup")["status"], "unchanged")
        self.assertEqual(len({task["node"] for task in self.hivemind_json("ps", "hops-online")["items"]}), 2)

        def read(host):
            command = ["python3", "-c", READ_VECTOR, f"http://{host}:8080/v1/views/v/vectors"]
            return json.loads(self.hivemind("exec", "hops-online.1", "--", *command, check=False) or "null")

        self.assertEqual(read("hops"), expected)
        self.assertEqual(read("hops-online"), expected)
        self.hivemind("app", "stop", "hops")
        self.assertIsNone(read("hops"))
        self.assertEqual(read("hops-online"), expected)

        self.setup_store("--online", "sqlite", "--discard-online-only")
        self.assertEqual([app["name"] for app in self.hivemind_json("app", "ls")["items"]], ["hops"])
        self.assertIn("doubled_x_: 3", self.hops("fv", "get", "v", "--entry", "id=1"))

    def test_valkey_can_come_from_an_image(self):
        self.env["XDG_CACHE_HOME"] = str(CACHE.parent)

        def image():
            return self.hivemind_json("app", "info", "hops-valkey")["services"][0]["spec"]["image"]

        self.setup_store("--no-python", "--online", "valkey")
        self.create_group()
        self.hops("fv", "create", "v", "--feature-group", "g")
        self.insert("g", [{"id": 1, "x": 1.5}], "--online-only")
        built = image()
        self.hivemind("image", "tag", built, "own.invalid/valkey:9")
        self.setup_store("--valkey-image", "own.invalid/valkey:9")
        self.assertEqual((self.json("setup")["status"], image()), ("unchanged", "own.invalid/valkey:9"))
        self.assertIn("x: 1.5", self.hops("fv", "get", "v", "--entry", "id=1"))
        self.setup_store("--valkey-image", "")
        self.assertEqual(image(), built)

    def test_an_upgrade_keeps_data_keys_and_settings(self):
        first = self.setup_store("--no-python", "--env", "HOPS_MEMORY_LIMIT=300MB")
        self.create_group()
        self.hops("fg", "insert", "g", "--generate", 300000)
        self.hops("fg", "preview", "g", "--n", 300000, "--output", "rows.csv")
        key = self.hivemind("exec", "hops", "--", "cat", "/run/secrets/hops-write")
        newer = shutil.copy(HOPS, self.directory / "hops")
        with newer.open("ab") as file:
            file.write(b"newer")
        output = self.hops("setup", executable=newer)
        self.assertIn("(updated)", output)
        self.assertLess(int(output.split("(")[1].split()[0]) * 10**6, newer.stat().st_size * 1.2, "only hops is sent")
        spec = self.hivemind_json("app", "info", "hops")["services"][0]["spec"]
        self.assertNotEqual(spec["image"], first["image"])
        self.assertEqual(spec["environment"]["HOPS_MEMORY_LIMIT"], "300MB")
        self.assertEqual(self.hivemind("exec", "hops", "--", "cat", "/run/secrets/hops-write"), key)

        # Another user connects through another node.
        other = {"HOME": str(self.directory / "other"), "HIVEMIND_SOCKET": self.cluster.nodes[2]["socket"]}
        self.assertEqual(self.json("setup", "--connect", env=other)["status"], "connected")
        self.assertEqual(self.json("fg", "insert", "g", "--file", "rows.csv", env=other)["rows"], 300000)
        self.assertEqual(self.json("fg", "info", "g", env=other)["numRows"], 300000)

    def test_a_remote_user_moves_a_local_store_to_the_cluster(self):
        self.create_group()
        self.hops("fg", "insert", "g", "--generate", 200000)
        rows = self.hops("fg", "preview", "g", "--n", 200000, "--json")
        subprocess.run(["tar", "-C", self.store, "-cf", self.directory / "store.tar", "."], check=True)
        token = self.hivemind_json(
            "auth", "token", "create", "--name", "anna", "--role", "operator", "--namespace", self.namespace
        )
        address = self.cluster.nodes[1]["address"].split(":")[0]
        self.hivemind(
            "context",
            "create",
            "anna",
            "--address",
            address,
            "--ca-digest",
            token["authority_digest"],
            "--token",
            token["token"],
        )
        self.env |= {"HIVEMIND_CONTEXT": "anna", "HIVEMIND_SOCKET": "", "HIVEMIND_NAMESPACE": ""}

        summary = self.setup_store("--python", "/usr/bin/python3", "--port", 8080)
        self.assertEqual(summary["host"], f"hivemind://{self.namespace}?context=anna")
        self.hivemind("exec", "hops", "--", "python3", "-c", "import sqlite3, ssl, zoneinfo; zoneinfo.ZoneInfo('CET')")
        self.hivemind("volume", "restore", "hops-data", "store.tar", "--stop", "--yes")
        self.assertTrue(self.hops("fg", "preview", "g", "--n", 200000, "--json") == rows)

        self.hivemind("secret", "set", "hops-read", stdin="a-new-key-0123456789\n")
        self.assertEqual(self.json("setup")["status"], "unchanged")
        request = urllib.request.Request(
            f"http://{address}:8080/v1/groups", headers={"Authorization": "Bearer a-new-key-0123456789"}
        )
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120) as response:
            self.assertEqual(json.load(response)[0]["numRows"], 200000)

    def test_a_backup_during_inserts_restores_a_consistent_store(self):
        self.setup_store("--no-python")
        self.create_group()
        self.hops("fv", "create", "v", "--feature-group", "g")
        is_done, results = threading.Event(), []

        def write():
            while not is_done.is_set():
                rows = [{"id": n, "x": len(results)} for n in range(2000)]
                results.append(self.run_hops("fg", "insert", "g", stdin=json.dumps(rows)).returncode)

        writer = threading.Thread(target=write)
        writer.start()
        try:
            wait_until(lambda: len(results) > 1, "rows are inserted")
            self.hops("backup", "begin")
            self.hivemind("volume", "backup", "hops-data", "store.tar")
            self.hops("backup", "end")
            count = len(results)
            wait_until(lambda: len(results) > count + 1, "inserts continue")
        finally:
            is_done.set()
            writer.join()
        self.assertEqual(set(results), {0})
        self.hivemind("volume", "restore", "hops-data", "store.tar", "--stop", "--yes")
        rows = self.rows("g")
        (value,) = {row["x"] for row in rows}
        self.assertEqual(len(rows), 2000)
        self.assertLess(value, len(results) - 1)
        self.assertIn(f"x: {value}", self.hops("fv", "get", "v", "--entry", "id=1999"))


class ConnectorsOnACluster(ClusterTest):
    def expose(self, server):
        """Returns an address of the dev cluster's own network at which containers reach a server on loopback."""
        with socket.socket(type=socket.SOCK_DGRAM) as probe:
            probe.connect((self.cluster.nodes[0]["address"].split(":")[0], 1))
            relay = self.enterContext(servers.relay(server.port, probe.getsockname()[0]))
        return "{}:{}".format(*relay.server_address)

    def check(self, connector):
        options = ["--connector", connector, "--table=t", "--primary-key=id", "--online"]
        self.hops("fg", "create-external", connector, *options)
        self.hops("fv", "create", connector, "--feature-group", connector)
        self.assertEqual(self.json("fv", "get", connector, "--entry=id=1"), {"id": 1, "word": "é"})

    def test_databases_and_s3(self):
        self.setup_store("--no-python")
        table = "CREATE TABLE t (id int, word text); INSERT INTO t VALUES (1, 'é')"
        for scheme, kind, system, user in [
            ("postgresql", servers.Postgres, "postgres", "CREATE USER app SUPERUSER PASSWORD 'pw'"),
            ("mysql", servers.MariaDB, "mysql", "GRANT ALL ON *.* TO app IDENTIFIED BY 'pw'"),
        ]:
            with self.subTest(scheme), kind() as server:
                server.sql(f"CREATE DATABASE shop; {user}", system)
                server.sql(table)
                url = f"{scheme}://app:pw@{self.expose(server)}/shop?sslmode=require"
                self.hops("connector", "create", "jdbc", scheme, "--url", url)
                self.check(scheme)
        with servers.S3() as server:
            server.put("t.csv", "id,word\n1,é\n".encode())
            keys = {"AWS_ACCESS_KEY_ID": server.access_key, "AWS_SECRET_ACCESS_KEY": server.secret_key}
            endpoint = f"--endpoint=http://{self.expose(server)}"
            self.hops("connector", "create", "s3", "lake", "--bucket=lake", endpoint, env=keys)
            self.check("lake")

    def test_files_in_a_volume_or_on_the_node(self):
        (self.directory / "offered/default").mkdir(parents=True)
        self.write("offered/default/t.csv", "id,word\n1,é\n")
        self.setup_store("--no-python", "--file-root", "hops-files")
        self.hivemind("cp", "offered/default", "hops:/files/default")
        self.hops("connector", "create", "file", "exports", "--path=.")
        self.check("exports")
        self.assertEqual(self.json("setup")["status"], "unchanged")

        self.write("offered/default/t.csv", "id,word\n2,node\n")
        self.setup_store("--file-root", self.directory / "offered")
        self.assertEqual(self.rows("exports"), [{"id": 2, "word": "node"}])
        self.setup_store("--file-root", "")
        self.assertIn("hops setup --file-root", self.fails("connector", "test", "exports", code=5))
