# SPDX-License-Identifier: Apache-2.0
"""Kills `hops` with SIGKILL at each call of some system calls, and finds a value in the files of a store."""

import itertools
import shutil

import pyarrow.parquet as pq
from support import HopsTest

SECRET = "q7Zk2-gone@example.com"


def files_with(store, value):
    """Parquet is compressed, so its rows are searched as well as its bytes."""

    def has(path):
        data = path.read_bytes()
        return value.encode() in data or (
            data[:4] == data[-4:] == b"PAR1" and value in str(pq.read_table(path).to_pylist())
        )

    return sorted(str(path.relative_to(store)) for path in store.rglob("*") if path.is_file() and has(path))


class KillTest(HopsTest):
    def create(self):
        features = "--features=id,at:date,v:int"
        self.hops("fg", "create", "g", "--primary-key=id", "--event-time=at", features, "--online")
        self.hops("fv", "create", "view", "--feature-group=g", "--window=g id 36500d sum:v")
        self.commits = [
            self.insert("g", [{"id": key, "at": f"2024-01-0{day}", "v": day} for key in (SECRET, "kept")])["commit"]
            for day in (1, 2)
        ]
        self.hops("fg", "compact", "g")

    def state(self):
        online = self.json("fv", "get", "view", f"--entry=id={SECRET}", "--entry=id=kept")
        return online, self.rows("g"), self.rows("g", "--commit", self.commits[0])

    def kill_at_each(self, calls, *command, state, then=lambda is_new: None):
        """Expects the old or the new state after each kill. `then` continues from it."""
        original = self.directory / "original"
        shutil.copytree(self.store, original)
        old = state()
        self.hops(*command)
        new, outcomes = state(), set()
        self.assertNotEqual(old, new)
        for call in calls:
            for count in itertools.count(1):
                shutil.rmtree(self.store)
                shutil.copytree(original, self.store)
                self.launcher = [
                    "strace",
                    "-o/dev/null",
                    f"-etrace={call}",
                    f"-einject={call}:signal=KILL:when={count}",
                ]
                result = self.run_hops(*command)
                self.launcher = ()
                if result.returncode == 0:
                    break
                self.assertEqual(result.returncode, -9, result.stderr)
                with self.subTest(call=call, count=count):
                    found = state()
                    self.assertIn(found, [old, new])
                    outcomes.add(found == new)
                    then(found == new)
        shutil.rmtree(original)
        self.assertEqual(outcomes, {False, True}, "the kills must hit before and after the commit")

    def kill_an_erasure(self, calls):
        def finish(is_new):
            # After the commit, any write completes the erasure.
            self.hops(*(["fg", "create", "other", "--primary-key=id"] if is_new else command))
            self.assertEqual(files_with(self.store, SECRET), [])

        self.create()
        command = ["fg", "delete-rows", "g", f"--entry=id={SECRET}", "--erase", "--yes"]
        self.kill_at_each(calls, *command, state=self.state, then=finish)
