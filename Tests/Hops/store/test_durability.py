# SPDX-License-Identifier: Apache-2.0
"""A store stays correct after a full disk, a kill, a timeout and concurrent writes."""

import contextlib
import json
import sqlite3
import subprocess
from pathlib import Path

from support import HopsTest, wait_until


class Durability(HopsTest):
    def create(self):
        self.hops("fg", "create", "g", "--primary-key", "id", "--features", "id:int,v", "--online")
        self.hops("fv", "create", "view", "--feature-group", "g")

    def online(self, *keys):
        rows = self.json("fv", "get", "view", *[f"--entry=id={key}" for key in keys])
        return [row["v"] for row in rows]

    def offline(self):
        return [row["v"] for row in self.rows("g")]

    def test_a_full_disk_changes_nothing(self):
        # The mount lives in the namespace of a process that ends with this test, so no failure leaves it behind.
        (self.directory / "disk").mkdir()
        script = "mount -t tmpfs -o size=2m tmpfs disk && echo mounted && exec cat"
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        holder = self.enterContext(subprocess.Popen(["unshare", "-m", "sh", "-c", script], cwd=self.directory, **pipes))
        self.assertEqual(holder.stdout.readline(), b"mounted\n")
        disk = Path(f"/proc/{holder.pid}/cwd/disk")
        self.launcher = ["nsenter", f"--target={holder.pid}", "--mount", "--wd"]
        self.env["HOPS_STORE"] = "disk/store"
        self.create()
        self.insert("g", {"id": 1, "v": "old"})
        big = self.write("big.csv", "id,v\n" + "".join(f"{key},{'x' * 100}\n" for key in range(30_000)))
        for arguments in [["--file", big], ["--generate", 10**6]]:
            self.assertIn("disk", self.fails("fg", "insert", "g", *arguments, code=1))
        self.assertEqual(list(disk.glob("store/scratch/*")), [])
        with contextlib.suppress(OSError), (disk / "filler").open("wb") as filler:
            filler.write(bytes(3 << 20))
        self.assertIn("disk", self.fails("fg", "insert", "g", stdin='{"id": 1, "v": "new"}', code=1))
        self.assertEqual(self.offline(), ["old"])
        (disk / "filler").unlink()
        self.insert("g", {"id": 2, "v": "later"})
        self.assertEqual((self.offline(), self.online(1, 2)), (["old", "later"], ["old", "later"]))
        with contextlib.suppress(OSError), (disk / "filler").open("wb") as filler:
            filler.write(bytes(3 << 20))
        self.hops("fv", "delete", "view")
        self.hops("fg", "delete", "g")
        self.assertEqual(list(disk.glob("store/groups/*")), [])

    def test_a_kill_before_or_after_the_commit_leaves_both_stores_equal(self):
        self.create()
        self.insert("g", [{"id": 1, "v": "old"}, {"id": 2, "v": "old"}])
        rows = self.write("new.csv", "id,v\n1,new\n2,new\n")
        # The engine stops at the statement that has the marker.
        engine = self.write(
            "engine",
            "#!/bin/sh\nsql=$(cat)\ncase $sql in *$(cat marker)*) touch reached; exec sleep 600;; esac\n"
            'printf "%s\\n" "$sql" | duckdb "$@"\n',
        )
        engine.chmod(0o755)
        for marker, expected in [("AS hashes", ["old", "old"]), ("_hops_sequence", ["new", "new"])]:
            self.write("marker", marker)
            writer = self.start("fg", "insert", "g", "--file", rows, env={"HOPS_DUCKDB": str(engine)})
            wait_until((self.directory / "reached").exists, f"the insert reaches {marker}")
            writer.kill()
            writer.wait()
            (self.directory / "reached").unlink()
            self.assertEqual((self.offline(), self.online(1, 2)), (expected, expected))
        self.insert("g", {"id": 3})
        self.assertEqual(list(self.store.glob("scratch/*")), [])

    def test_concurrent_writers_lose_nothing(self):
        self.create()
        files = [self.write(f"{key}.csv", f"id,v\n0,{key}\n{key},{key}\n") for key in range(1, 5)]
        for writer in [self.start("fg", "insert", "g", "--file", file) for file in files]:
            self.assertEqual((writer.communicate(timeout=300)[1], writer.returncode), ("", 0))
        self.assertEqual(self.offline()[1:], ["1", "2", "3", "4"])
        self.assertEqual(self.online(*range(5)), self.offline())

    def test_a_query_has_a_timeout(self):
        self.create()
        engine = self.write("engine", "#!/bin/sh\nexec sleep 600\n")
        engine.chmod(0o755)
        for timeout, code in [("1s", 10), ("soon", 2)]:
            env = {"HOPS_QUERY_TIMEOUT": timeout, "HOPS_DUCKDB": str(engine)}
            message = self.fails("fg", "insert", "g", stdin=json.dumps({"id": 1}), env=env, code=code)
            self.assertIn("HOPS_QUERY_TIMEOUT", message)
        self.assertEqual(self.offline(), [])

    def test_an_old_cpu_is_named_as_the_cause(self):
        self.create()
        engine = self.write("engine", "#!/bin/sh\nulimit -c 0; kill -ILL $$\n")
        engine.chmod(0o755)
        env = {"HOPS_DUCKDB": str(engine)}
        self.assertIn("AVX2", self.fails("fg", "insert", "g", stdin=json.dumps({"id": 1}), env=env, code=1))

    def test_a_store_of_a_newer_format_is_not_touched(self):
        self.create()
        with contextlib.closing(sqlite3.connect(self.store / "catalog.sqlite")) as db:
            db.execute("PRAGMA user_version = 99")
        before = (self.store / "catalog.sqlite").read_bytes()
        for command in [["insert", "g", "--generate", 1], ["delete", "g"]]:
            self.assertIn("newer version", self.fails("fg", *command, code=7))
        self.assertEqual((self.store / "catalog.sqlite").read_bytes(), before)
