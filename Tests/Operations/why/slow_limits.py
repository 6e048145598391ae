# SPDX-License-Identifier: Apache-2.0
"""Apps that keep running at a limit, and healthy apps that only look like them."""

import os
import signal
import typing

from nodes import eventually, run

from why import containers
from why.containers import forever, shell
from why.support import findings

SLEEP = "exec sleep 100000"


class Limits(containers.Faults):
    apps: typing.ClassVar = {
        "busy": shell("while true; do :; done", "--cpu", "0.05"),
        "tight": shell(f"head -c 63000k /dev/zero > /mnt/x; {SLEEP}", "--memory", "64m", "--tmpfs", "/mnt:size=1g"),
        "worker": shell(f"sleep 3; dd if=/dev/zero of=/dev/null bs=40M count=1; {SLEEP}", "--memory", "32m"),
        "forks": forever("for i in 1 2 3 4 5 6 7 8 9 10; do sleep 0.3 & done; wait", "--pids", "8"),
        "files": shell("exec tail -f $(yes /etc/group | head -n 100) > /dev/null", "--ulimit", "nofile=64"),
        "zombies": shell(f"for i in $(seq 30); do (sleep 5 &); done; {SLEEP}"),
        "stopped": shell(SLEEP),
        "child": shell(SLEEP, "--init"),
        "bytes": forever("head -c 5000000 /dev/zero | cat >> /data/x", "--volume", "@HOME/bytes:/data"),
        "inodes": shell(f"touch $(seq 30); {SLEEP}", "-w", "/data", "-v", "@HOME/inodes:/data"),
        "shm": shell(f"head -c 70000000 /dev/zero > /dev/shm/x; {SLEEP}"),
        "calm": shell(
            "touch /etc/x; echo 'write /data/x: No space left on device'; echo 'WARN: LOG_LEVEL is not set'; "
            f"timeout 1 sh -c 'while true; do :; done'; echo ready; {SLEEP}",
            *("--user", "1234", "--cpu", "0.1", "--memory", "64m"),
        ),
    }

    @classmethod
    def prepare(cls):
        for name, options in {"bytes": "size=4m", "inodes": "size=4m,nr_inodes=10"}.items():
            (cls.one.directory / name).mkdir()
            run("mount", "-t", "tmpfs", "-o", options, "tmpfs", cls.one.directory / name)
            cls.addClassCleanup(run, "umount", "--lazy", cls.one.directory / name)

    def test_a_cpu_limit(self):
        self.fix("busy", "cpu_throttled", "CPU limit of 0.05", "--cpu 1.0")
        self.one.cli("stop", "busy")

    def test_memory_at_its_limit(self):
        self.fix("tight", "memory_at_limit", "64 MiB")

    def test_a_killed_worker(self):
        self.fix("worker", "out_of_memory", "one of its processes", "32 MiB")

    def test_the_process_limit(self):
        self.fix("forks", "process_limit", "limit of 8")

    def test_the_limit_of_open_files(self):
        self.fix("files", "open_files_limit", "limit of 64 open files")

    def test_zombies(self):
        self.fix("zombies", "zombie_processes", "--init")

    def test_a_stopped_process(self):
        self.recovered("stopped")
        [task] = self.one.json("ps", "stopped")["items"]
        os.kill(task["pid"], signal.SIGSTOP)
        self.fix("stopped", "process_stopped")

    def test_a_suspended_program_below_an_init_process(self):
        self.recovered("child")
        [task] = self.one.json("ps", "child")["items"]
        os.kill(int(run("pgrep", "-P", task["pid"]).stdout), signal.SIGSTOP)
        self.fix("child", "process_stopped")

    def test_a_full_mount_of_the_node(self):
        eventually(lambda: self.check("bytes", "mount_full", "`/data` is full", "of 4 MiB", "No space left on device"))
        run("mount", "-o", "remount,size=2g", self.one.directory / "bytes")
        self.recovered("bytes")
        self.one.cli("stop", "bytes")

    def test_a_mount_without_inodes(self):
        self.check("inodes", "mount_full", "no free inodes")
        for file in (self.one.directory / "inodes").iterdir():
            file.unlink()
        self.recovered("inodes")

    def test_full_shared_memory(self):
        self.fix("shm", "mount_full", "`/dev/shm` is full")

    def test_errors_and_throttling_at_the_start_are_no_findings(self):
        eventually(lambda: "ready" in self.one.cli("logs", "calm").stdout, "the app's start")
        self.assertEqual(findings(self.one, "calm"), [])
