# SPDX-License-Identifier: Apache-2.0
"""The files, logs and resources of one namespace take neither the daemon's memory nor the threads that others need."""

import contextlib
import os
import random
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import quote

import scanners
import standbys
from kubernetes.test_resources import watching
from nodes import NodeTest, eventually

from security import test_shares
from security.test_workers import workers


@contextlib.contextmanager
def memory_limit(node):
    process = Path(f"/proc/{node.process.pid}")
    (process / "clear_refs").write_text("5")
    yield
    peak = int((process / "status").read_text().split("VmHWM:")[1].split()[0])
    assert peak < 200_000, f"the daemon of {node.name} has used {peak} kB"


def fill(folder, count):
    """Creates many long names. Most are hard links, which are quick to create."""
    for number in range(count):
        path = f"{folder}/{number:0250}"
        if number % 50_000 == 0:
            Path(first := path).touch()
        else:
            os.link(first, path)


class LargeStandby(NodeTest):
    def test_a_huge_volume_is_copied_and_failed_over_with_little_memory(self):
        spare, home = self.real_cluster(2).nodes
        home.cli("volume", "create", "sql")
        fill(standbys.files(home), 400_000)
        with memory_limit(spare):
            with memory_limit(home):
                spare.cli("volume", "standby", "sql", "--every", "1h", timeout=600)
            home.kill()
            standbys.wait_lost(spare)
            spare.cli("volume", "failover", "sql", "--yes", timeout=600)
            eventually(lambda: len(os.listdir(standbys.files(spare))) == 400_000, "the files")


class LargeFiles(test_shares.SharedNode):
    def full_volume(self, namespace, count):
        self.one.api("PUT", f"/v1/volumes/data?namespace={namespace}")
        self.addCleanup(self.one.discard, "volume", "rm", "data", "--yes", "-n", namespace)
        self.deploy(namespace, "-v", "data:/data")
        fill(self.one.data / f"volumes/{namespace}/data/data", count)

    def test_a_huge_list_of_users_is_read_with_little_memory(self):
        files = {"etc/passwd": "ann:x:7:7::/:\n" + "#\n" * (4 << 20), "etc/group": "g:x:9:ann," + "a," * (4 << 20)}
        scanners.import_image(self.one, "users:1", scanners.busybox() | files)
        with memory_limit(self.one):
            self.deploy("users", "--user", "ann", image="users:1")
            self.assertIn("ann", self.one.cli("top", "web", "-n", "users").stdout)
        self.assertRegex(
            self.one.cli("exec", "-n", "users", "web", "--", "cat", "/proc/1/status").stdout, r"Groups:\s7 9"
        )

    def test_a_huge_directory_is_listed_and_backed_up_with_little_memory(self):
        self.full_volume("names", 600_000)
        archive = self.one.directory / "names.tar"
        self.addCleanup(archive.unlink, missing_ok=True)
        with memory_limit(self.one):
            listing = self.one.api("GET", "/v1/volumes/data/files?namespace=names")
            self.one.cli("volume", "backup", "data", "-n", "names", "--freeze", archive, timeout=600)
        self.assertEqual(listing["count"], 600_000)
        self.assertEqual([int(item["name"]) for item in listing["items"]], list(range(1000)))
        self.assertEqual(self.one.run("sh", "-c", f"tar -tf {archive} | uniq | wc -l").stdout, "600001\n")

    def test_uploads_with_the_largest_zstd_window_run_at_the_same_time_with_little_memory(self):
        archive = self.one.directory / "zeros.tar.zst"
        script = f"cd {archive.parent}; truncate -s 300M zeros; tar -c zeros | zstd --long=27 >{archive}; rm zeros"
        self.one.run("sh", "-c", script)
        with memory_limit(self.one), ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda name: self.one.cli("volume", "import", name, archive, "-n", "windows"), "abcd"))
        for name in "abcd":
            self.assertEqual((self.one.data / f"volumes/windows/{name}/data/zeros").stat().st_size, 300 << 20)

    def test_a_download_whose_worker_is_killed_leaves_no_incomplete_file(self):
        self.deploy("download", "-v", "data:/data", "--stop-timeout", "1s")
        source = self.one.data / "volumes/download/data/data/large"
        source.write_bytes(b"x" * (400 << 20))
        self.addCleanup(source.unlink)
        (target := self.one.directory / "download").mkdir()
        with ThreadPoolExecutor(1) as pool:
            copy = pool.submit(self.one.cli, "cp", "-n", "download", "web:/data/large", target, code=1)
            while not (found := workers(self.one)):
                self.assertFalse(copy.done())
            # The worker runs in short steps, so that it cannot finish before it is killed.
            worker = found.pop()
            while not any(target.iterdir()):
                for step in (signal.SIGCONT, signal.SIGSTOP):
                    os.kill(worker, step)
                    time.sleep(0.002)
            os.kill(worker, signal.SIGKILL)
            self.assertIn("was killed or crashed", copy.result().stderr)
        self.assertEqual(list(target.iterdir()), [])

    def test_many_measurements_of_a_volume_wait_for_each_other(self):
        self.full_volume("sizes", 20_000)
        with ThreadPoolExecutor(100) as pool:
            sizes = pool.map(
                lambda _: self.one.api("GET", "/v1/volumes/data?namespace=sizes").get("used_bytes"), range(100)
            )
            self.deploy("other", "-v", "data:/data")
            self.assertEqual(set(sizes) - {None}, {0})

    def test_resources_with_many_values_are_listed_and_watched_with_little_memory(self):
        self.one.api("PUT", "/v1/resource-definitions/ticks", {"kind": "Tick", "schema": {}})
        for number in range(40):
            self.one.api("PUT", f"/v1/resources/ticks/t{number}", {"spec": {"n": [[0]] * 40_000}})
        with memory_limit(self.one):
            names = [item["metadata"]["name"] for item in self.one.api("GET", "/v1/resources/ticks")["items"]]
            self.assertEqual(names, sorted(f"t{number}" for number in range(40)))
            for _ in range(3):
                events = self.enterContext(watching(self.one, "/v1/resources/ticks?watch=true"))
                self.assertEqual([next(events)["object"]["metadata"]["name"] for _ in names], names)

    def test_slow_searches_in_logs_do_not_delay_another_namespace(self):
        line = "".join(random.Random(1).choices("ab", k=500_000))
        scanners.import_image(self.one, "noisy:1", scanners.busybox() | {"lines": f"{line}\n" * 4 + "done\n"})
        self.one.cli("quota", "set", "noisy", "--tasks", "10")
        self.deploy("noisy", "--", "sh", "-c", "cat /lines; sleep 1000", image="noisy:1")
        eventually(lambda: "done" in self.one.cli("logs", "web", "-n", "noisy", "--tail", "1").stdout, "the lines")
        request = (
            f"GET /v1/logs?namespace=noisy&grep={quote('a[ab]{250}[ab]{250}[ab]{250}c')} HTTP/1.1\r\nHost: node\r\n\r\n"
        )
        for _ in range(90):
            client = self.enterContext(socket.socket(socket.AF_UNIX))
            client.connect(str(self.one.socket))
            client.sendall(request.encode())
        self.deploy("quiet", "-v", "data:/data", "--", "sh", "-c", "echo ready; sleep 1000")
        self.assertIn("ready", self.one.cli("logs", "web", "-n", "quiet", "--grep", "rea").stdout)
        self.assertIn(b" 200 ", client.recv(100))
