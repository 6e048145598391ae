# SPDX-License-Identifier: Apache-2.0
"""Runs a command, and adopts the processes that it orphans, such as containerd's shims with their containers.

They stay descendants of this process, so their CPU time and memory can be measured, and they can be told apart from the
processes of other runs. After SIGTERM, or when the runner dies, the command gets time to clean up. The rest is killed.
"""

import ctypes
import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from build_stop import descendants

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
CLEAN_UP_SECONDS = 60


def megabytes_below(ancestor: int) -> int:
    """The resident memory of the descendants, without mapped files, which they share with other tests."""
    pages = 0
    for pid in descendants(ancestor):
        with suppress(OSError):
            _, resident, shared, *_ = Path(f"/proc/{pid}/statm").read_text(encoding="ascii").split()
            pages += int(resident) - int(shared)
    return pages * os.sysconf("SC_PAGE_SIZE") >> 20


def kill_descendants() -> bool:
    """Returns whether there were any."""
    pids = descendants(os.getpid())
    for pid in pids:
        with suppress(OSError):
            os.kill(pid, signal.SIGKILL)
    return bool(pids)


def main(words: list[str]) -> int:
    # Signals wait in the mask until the loop takes them, so none is lost while the command starts.
    awaited = {signal.SIGCHLD, signal.SIGINT, signal.SIGTERM, signal.SIGALRM}
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, awaited)
    for option, value in ((PR_SET_CHILD_SUBREAPER, 1), (PR_SET_PDEATHSIG, signal.SIGTERM)):
        ctypes.CDLL(None).prctl(option, ctypes.c_ulong(value))
    command = subprocess.Popen(words, preexec_fn=lambda: signal.pthread_sigmask(signal.SIG_SETMASK, mask))

    def reap() -> None:
        with suppress(ChildProcessError):
            while (ended := os.waitpid(-1, os.WNOHANG))[0]:
                if ended[0] == command.pid and command.returncode is None:
                    command.returncode = os.waitstatus_to_exitcode(ended[1])

    is_stopped = False
    while command.returncode is None:
        number = signal.sigwait(awaited)
        if number == signal.SIGCHLD:
            reap()
        elif number == signal.SIGALRM:
            kill_descendants()
        elif not is_stopped:
            is_stopped = True
            os.kill(command.pid, signal.SIGTERM)
            signal.alarm(CLEAN_UP_SECONDS)
    # A process in a frozen cgroup does not end, so the number of rounds is limited.
    for _ in range(50 if is_stopped else 0):
        if not kill_descendants():
            break
        time.sleep(0.1)
        reap()
    return command.returncode if command.returncode >= 0 else 128 - command.returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
