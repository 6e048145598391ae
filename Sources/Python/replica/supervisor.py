# SPDX-License-Identifier: Apache-2.0
"""The container's first process. It restarts the agent, and kills a primary that outlives its lease.

Patroni stops such a primary earlier. This fence is for a Patroni that hangs or is frozen.
"""

import contextlib
import ctypes
import fcntl
import os
import pwd
import select
import signal
import struct
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from .settings import DATA, FATAL, RUN, START_MAX, TOOLS, VOLUME, now, prepare_environment

PR_SET_CHILD_SUBREAPER = 36
SILENCE_MAX = 45


def supervise(command: Sequence[str]) -> int:
    prepare_environment()
    os.umask(0o077)
    RUN.mkdir(exist_ok=True)
    if os.getuid() == 0:
        become_postgres()
    os.environ["TMPDIR"] = str(RUN) if not os.access("/tmp", os.W_OK) else "/tmp"
    os.chdir("/")
    fcntl.flock(os.open(VOLUME, os.O_RDONLY), fcntl.LOCK_EX)
    # PostgreSQL detaches from Patroni. It must become a child of this process, also behind an init process.
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    stops: list[int] = []
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda received, _: stops.append(received))
    while not stops:
        reader, writer = os.pipe()
        os.set_inheritable(writer, True)
        python = f"{TOOLS}/bin/python3"
        agent = os.posix_spawn(python, [python, "-u", "-m", "replica", "agent", str(writer), *command], os.environ)
        code = watch(agent, reader, stops)
        kill_descendants()
        os.close(reader)
        os.close(writer)
        if code == FATAL:
            return 1
        if code and not stops:
            time.sleep(1)
    return 0


def watch(agent: int, deadlines: int, stops: list[int]) -> int:
    """Returns when the agent has exited or must be killed. It sends the end of its lease with each heartbeat."""
    # The agent loads Patroni before its first heartbeat, and starts PostgreSQL only after it.
    deadline, due, is_stopping = 0.0, now() + START_MAX, False
    while True:
        if select.select([deadlines], [], [], 0.2)[0]:
            (deadline,), due = struct.unpack("d", os.read(deadlines, 4096)[-8:]), now() + SILENCE_MAX
        while (ended := os.waitpid(-1, os.WNOHANG))[0]:
            if ended[0] == agent:
                return os.waitstatus_to_exitcode(ended[1])
        if stops and not is_stopping:
            is_stopping = True
            os.kill(agent, signal.SIGTERM)
        if 0 < deadline < now() and runs_as_primary():
            print("killing PostgreSQL: the lease of this primary has ended", file=sys.stderr)
            return 1
        if now() > due:
            print("restarting Patroni and PostgreSQL: they do not respond", file=sys.stderr)
            return 1


def runs_as_primary() -> bool:
    try:
        # Crash recovery in single-user mode has a negative number here.
        server = int((DATA / "postmaster.pid").read_text().partition("\n")[0])
    except (OSError, ValueError):
        return False
    return not (DATA / "standby.signal").exists() and Path(f"/proc/{server}").exists()


def kill_descendants() -> None:
    """Orphans become children, so each round reaches the next generation."""
    with contextlib.suppress(ChildProcessError):
        while True:
            for process in filter(str.isdigit, os.listdir("/proc")):
                with contextlib.suppress(OSError):
                    if int(Path(f"/proc/{process}/stat").read_bytes().rpartition(b")")[2].split()[1]) == os.getpid():
                        os.kill(int(process), signal.SIGKILL)
            while os.waitpid(-1, os.WNOHANG)[0]:
                continue
            time.sleep(0.01)


def become_postgres() -> None:
    if "postgres" not in (user.pw_name for user in pwd.getpwall()):
        # initdb requires a user with a name.
        with open("/etc/passwd", "a") as users:
            users.write("\npostgres:x:999:999::/tmp:/bin/sh\n")
        os.chmod("/etc/passwd", 0o644)
    user = pwd.getpwnam("postgres")
    paths = [str(RUN)]
    if any(path.exists() and path.stat().st_uid != user.pw_uid for path in (VOLUME, DATA)):
        for directory, _, names in os.walk(VOLUME, topdown=False):
            paths += [*(f"{directory}/{name}" for name in names), directory]
    for path in paths:
        os.lchown(path, user.pw_uid, user.pw_gid)
    os.setgroups([group for group in {*os.getgroups(), *os.getgrouplist("postgres", user.pw_gid)} if group])
    os.setgid(user.pw_gid)
    os.setuid(user.pw_uid)
    os.environ["HOME"] = user.pw_dir
