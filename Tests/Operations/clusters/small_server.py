# SPDX-License-Identifier: Apache-2.0
"""A node on a server with little memory, a small disk, its own copy of /usr, and a clock that a test can set."""

import contextlib
import http.client
import os
import signal
import struct
import subprocess
import threading
import time
from pathlib import Path

from nodes import Network, eventually, run

ROOT = Path("/sys/fs/cgroup")
IS_UNIFIED = (ROOT / "cgroup.controllers").exists()
# The first process holds the namespaces. Its cgroups become the roots of their trees, as in a system container.
BOOT = """
for group in $TREES; do mount --bind "$group" "${group%/*}"; done
mount -t overlay -o lowerdir=/usr,upperdir=upper,workdir=scratch overlay /usr
mount -o loop disk data
mount --make-rshared /
touch booted
exec sleep infinity
"""
CLOCK = """
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec *now) {
    static volatile long *seconds;
    if (!seconds) seconds = mmap(0, 8, PROT_READ, MAP_SHARED, open(FILE, O_RDONLY | O_CLOEXEC), 0);
    int result = syscall(SYS_clock_gettime, clock, now);
    if (clock == CLOCK_REALTIME && seconds != MAP_FAILED) now->tv_sec += *seconds;
    return result;
}
time_t time(time_t *copy) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return copy ? *copy = now.tv_sec : now.tv_sec;
}
"""


def fake_clock(node):
    """The words that run the node's daemon with a system clock that `set_clock` moves."""
    library = node.directory / "clock.so"
    (node.directory / "clock").write_bytes(bytes(8))
    run("clang", "-shared", "-fPIC", f'-DFILE="{node.directory}/clock"', "-xc", "-", "-o", library, stdin=CLOCK)
    return ["env", f"LD_PRELOAD={library}"]


def set_clock(node, days):
    with (node.directory / "clock").open("r+b") as file:
        file.write(struct.pack("q", days * 86_400))


class SmallServer:
    """`node` is not started yet. The memory limit covers the daemon and all that it starts, but not the CLI."""

    def __init__(self, network: Network, *flags, megabytes=1024, disk_megabytes=1500, has_fake_clock=False):
        self.node = network.node("--min-healthy", "1s", *flags)
        self.nodes, home = [self.node], self.node.directory
        self.wrapper = fake_clock(self.node) if has_fake_clock else []
        trees = [ROOT] if IS_UNIFIED else [path for path in ROOT.iterdir() if path.is_mount() and not path.is_symlink()]
        self.groups = [tree / home.name for tree in trees]
        self.memory = self.groups[0] if IS_UNIFIED else ROOT / "memory" / home.name
        for group in self.groups:
            group.mkdir()
            for name in ("cpuset.cpus", "cpuset.mems") if group.parent.name == "cpuset" else ():
                (group / name).write_text((group.parent / name).read_text())
        (self.memory / ("memory.max" if IS_UNIFIED else "memory.limit_in_bytes")).write_text(f"{megabytes}M")
        for name in ("data", "upper", "scratch"):
            (home / name).mkdir(mode=0o755)
        run("truncate", "--size", f"{disk_megabytes}M", home / "disk")
        run("mkfs.ext4", "-q", "-m", "0", "-i", "4096", home / "disk")
        words = [*self.join(self.groups), "unshare", "--cgroup", "--mount", "sh", "-ec", BOOT]
        self.init = subprocess.Popen(words, cwd=home, env=os.environ | {"TREES": " ".join(map(str, self.groups))})
        eventually(lambda: (home / "booted").exists(), "the server to boot")
        if IS_UNIFIED:
            # A cgroup with processes cannot pass its controllers on.
            self.groups = [self.memory / "init"]
            self.groups[0].mkdir()
            (self.groups[0] / "cgroup.procs").write_text(str(self.init.pid))

    @staticmethod
    def join(groups):
        return ["sh", "-c", "".join(f"echo $$ >{group}/cgroup.procs; " for group in groups) + 'exec "$@"', "sh"]

    @property
    def enter(self):
        return [*self.join(self.groups), "nsenter", f"--target={self.init.pid}", "--mount", "--cgroup", "--"]

    def start(self):
        self.node.wrapper = [*self.enter, *self.wrapper]
        return self.node.start()

    def sh(self, script):
        return run(*self.enter, "sh", "-ec", script).stdout

    def update(self, pattern):
        """Replaces a file as dpkg does: a new one takes its name."""
        self.sh(f'file=$(realpath {pattern}); cp -p "$file" "$file.new"; mv "$file.new" "$file"')

    def pids(self, name=None):
        """The server's processes with that name, without those in containers."""
        files = [file for file in self.memory.rglob("cgroup.procs") if not name or "hivemind" not in file.parts[5:]]
        return [pid for pid in self.pids_in(files) if name in (None, self.name_of(pid))]

    def contained_pids(self, name):
        return [pid for pid in self.pids() if self.name_of(pid) == name and pid not in self.pids(name)]

    @staticmethod
    def pids_in(files):
        found = []
        for file in files:
            with contextlib.suppress(OSError):
                found += map(int, file.read_text().split())
        return sorted(found)

    @staticmethod
    def name_of(pid):
        with contextlib.suppress(OSError):
            return Path(f"/proc/{pid}/comm").read_text().strip()

    def free_megabytes(self):
        disk = os.statvfs(f"/proc/{self.init.pid}/root{self.node.data}")
        return disk.f_bavail * disk.f_frsize >> 20

    def used_megabytes(self):
        """The memory that the kernel cannot reclaim from processes: anonymous and shared."""
        counts = dict(line.split() for line in (self.memory / "memory.stat").read_text().splitlines())
        return (
            sum(int(counts[name]) for name in (("anon", "shmem") if IS_UNIFIED else ("total_rss", "total_shmem"))) >> 20
        )

    def remove(self):
        def is_gone():
            for state in ROOT.glob(f"freezer/{self.memory.name}/**/freezer.state"):
                state.write_text("THAWED")
            for pid in self.pids():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            self.init.poll()
            tops = [self.memory] if IS_UNIFIED else self.groups
            for folder in [Path(path) for top in tops for path, _, _ in os.walk(top, topdown=False)]:
                with contextlib.suppress(OSError):
                    folder.rmdir()
            return not any(top.exists() for top in tops)

        self.node.kill()
        eventually(is_gone, "the server's processes to end")


class Visitors(threading.Thread):
    """Calls `visit` five times a second, and collects the time and the error of each failure."""

    def __init__(self, visit):
        super().__init__(daemon=True)
        self.visit, self.failures, self.count, self.is_over = visit, [], 0, threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.join()

    def run(self):
        while not self.is_over.wait(0.2):
            self.count += 1
            try:
                self.visit()
            except (AssertionError, OSError, http.client.HTTPException) as error:
                self.failures.append((time.strftime("%X"), repr(error)))
