# SPDX-License-Identifier: Apache-2.0
"""Child processes pack and unpack files. slow_large_files.py measures the daemon's memory meanwhile."""

import contextlib
import gzip
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from nodes import eventually

from security import test_shares


def is_worker(pid):
    with contextlib.suppress(OSError):
        return b"--file-worker" in Path(f"/proc/{pid}/cmdline").read_bytes()
    return False


def workers(node):
    children = node.run("pgrep", "-P", str(node.process.pid), code=None).stdout.split()
    return {int(pid) for pid in children if is_worker(pid)}


class Workers(test_shares.SharedNode):
    def start_copy(self, namespace):
        """Returns the worker of an upload that gets no data, and the future output of its session."""
        before = workers(self.one)
        task = self.one.api("GET", f"/v1/tasks?namespace={namespace}")["items"][0]["id"]
        request = {"task": task, "purpose": {"write_files": {"path": "/"}}}
        session = self.one.api("POST", f"/v1/sessions?namespace={namespace}", request)["id"]
        url = f"http://node/v1/sessions/{session}/output"
        output = self.pool.submit(
            self.one.run, "sh", "-c", f"curl -sm 100 --unix-socket {self.one.socket} {url} | cat -v"
        )
        return eventually(lambda: workers(self.one) - before, "a worker").pop(), output

    def test_an_image_import_uses_the_share_of_its_namespace(self):
        self.pool = self.enterContext(ThreadPoolExecutor(2))
        self.deploy("importer", "--stop-timeout", "1s")
        copy = self.start_copy("importer")[0]
        self.addCleanup(os.kill, copy, signal.SIGKILL)
        # Decompressing these 8 GiB takes much longer than finding the worker.
        (archive := self.one.directory / "zeros.gz").write_bytes(gzip.compress(bytes(1 << 20)) * 8192)
        made = self.one.json("auth", "token", "create", "--role", "operator", "--namespace", "importer")
        flags = ["--server", f"https://{self.one.address}:{self.one.api_port}", "--ca-digest", made["authority_digest"]]
        result = self.pool.submit(self.one.cli, "image", "import", archive, *flags, "--token", made["token"], code=1)
        eventually(lambda: workers(self.one) - {copy} or result.done(), "the worker of the import")
        self.assertFalse(result.done() and result.result().stderr)
        (worker,) = workers(self.one) - {copy}
        os.kill(worker, signal.SIGSTOP)
        try:
            expected = min(19, os.getpriority(os.PRIO_PROCESS, self.one.process.pid) + 8)
            eventually(lambda: os.getpriority(os.PRIO_PROCESS, worker) == expected, "the priority of two workers")
        finally:
            os.kill(worker, signal.SIGKILL)
        self.assertIn("was killed or crashed", result.result().stderr)
        self.assertNotIn("docker save", result.result().stderr)

    def test_workers_share_the_cpus_and_end_with_an_error_or_with_the_daemon(self):
        self.pool = self.enterContext(ThreadPoolExecutor(8))
        for namespace in ("noisy", "quiet"):
            self.deploy(namespace, "--stop-timeout", "1s")
        noisy = [self.start_copy("noisy")[0] for _ in range(4)]
        quiet, output = self.start_copy("quiet")
        own = os.getpriority(os.PRIO_PROCESS, self.one.process.pid)
        expected = [min(19, own + steps) for steps in (5, 11, 11, 11, 11)]
        eventually(lambda: [os.getpriority(os.PRIO_PROCESS, pid) for pid in (quiet, *noisy)] == expected, "priorities")
        self.assertEqual(Path(f"/proc/{quiet}/oom_score_adj").read_text(), "1000\n")

        os.kill(quiet, signal.SIGKILL)
        self.assertIn("was killed or crashed", output.result().stdout)
        eventually(lambda: not Path(f"/proc/{quiet}").exists(), "the removal of the zombie")

        self.one.kill()
        self.addCleanup(self.one.start)
        eventually(lambda: not any(map(is_worker, noisy)), "the end of the workers")
