# SPDX-License-Identifier: Apache-2.0
"""Sends WAL to each backup target independently, so that one that fails does not hold up the other.

PostgreSQL archives one file at a time, and its archive_command succeeds only when all targets have that file. So each
target has a thread that works through all waiting files, and the command only waits for these threads.
"""

import contextlib
import logging
import os
import socketserver
import threading
from collections.abc import Callable
from pathlib import Path

from .push import FIRST, SOCKET
from .settings import DATA, RUN, VOLUME, flush, now, wal_megabytes_max

# Without this file, `archive.sh` succeeds immediately.
ARCHIVING = RUN / "archiving"
RETRY_SECONDS = 3
log = logging.getLogger(__name__)


class Queue:
    """The WAL that waits for one target."""

    def __init__(self, push: Callable[[Path], bool], name: str) -> None:
        """`push` returns False to skip a file, and raises an exception to keep it."""
        self.push = push
        self.is_on = False
        # The files that the target no longer needs, although PostgreSQL still offers them.
        self.done: set[str] = set()
        # The last segment that the target has received, and the time at which that was complete.
        self.last: tuple[str, float] = ("", 0)
        # A file was skipped, so only a new backup makes later times restorable. The mark outlives the agent.
        self.hole_mark = VOLUME / f"archive-hole-{name}"
        self.has_hole = self.hole_mark.exists()
        self.fault: str | None = None
        self.retry_at = 0.0
        self.waiters = 0
        self.wake = threading.Event()
        self.changed = threading.Condition()

    def reset(self, is_on: bool) -> None:
        with self.changed:
            self.is_on, self.done, self.last, self.fault, self.retry_at = is_on, set(), ("", 0), None, 0
            self.changed.notify_all()

    def note_hole(self) -> None:
        with self.changed:
            self.has_hole = True
            # A full disk must not keep WAL from being dropped.
            try:
                self.hole_mark.touch()
                flush(VOLUME)
            except OSError as error:
                log.warning("cannot record the hole in the WAL archive: %s", error)

    def note_backup(self) -> None:
        """A backup has ended. It bridges only the holes from before its start."""
        with self.changed:
            if not self.has_hole:
                self.hole_mark.unlink(missing_ok=True)

    def run(self, is_primary: Callable[[], bool]) -> None:
        while True:
            self.wake.wait(1)
            self.wake.clear()
            if self.is_on and (self.waiters or is_primary()):
                with contextlib.suppress(OSError):
                    self.send_waiting()

    def send_waiting(self) -> None:
        status, done = DATA / "pg_wal/archive_status", self.done
        while self.done is done:
            ready = {name.removesuffix(".ready") for name in os.listdir(status) if name.endswith(".ready")}
            done &= ready
            # PostgreSQL's own order.
            waiting = sorted(ready - done, key=lambda name: (not name.endswith(".history"), name))
            segments = [name for name in waiting if len(name) == 24]
            if segments and len(segments) * (DATA / "pg_wal" / segments[0]).stat().st_size > wal_megabytes_max() << 20:
                log.warning("dropped %d WAL files to keep the disk from filling up", len(segments))
                self.note_hole()
                self.finish(done, segments)
                continue
            if not waiting or now() < self.retry_at:
                return
            name, ended = waiting[0], (status / f"{waiting[0]}.ready").stat().st_mtime
            try:
                is_sent = self.push(DATA / "pg_wal" / name)
            except Exception as error:
                self.fault, self.retry_at = str(error), now() + RETRY_SECONDS
                return self.finish(done, [])
            self.fault = None
            if not is_sent:
                self.note_hole()
            if is_sent and len(name) == 24:
                self.last = (name, ended)
            self.finish(done, [name])

    def finish(self, done: set[str], names: list[str]) -> None:
        with self.changed:
            done.update(names)
            self.changed.notify_all()

    def wait(self, name: str) -> str | None:
        """Returns why the target lacks a file. A target that is known to fail must not delay a shutdown."""
        with self.changed:
            self.waiters += 1
            self.wake.set()
            try:
                while self.is_on and name not in self.done and (DATA / f"pg_wal/archive_status/{name}.ready").exists():
                    if self.fault:
                        return self.fault
                    self.changed.wait(1)
                return None
            finally:
                self.waiters -= 1


def serve(queues: dict[str, Queue]) -> None:
    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            name, _, target = self.rfile.readline(200).decode().strip().partition(" ")
            chosen = [queue for key, queue in queues.items() if queue.is_on and target in ("", FIRST, key)]
            chosen = chosen[:1] if target else chosen
            for queue in chosen:
                queue.wake.set()
            faults = [fault for queue in chosen if (fault := queue.wait(name))]
            self.wfile.write((f"cannot archive {name}: {faults[0]}" if faults else "archived").encode())

    SOCKET.unlink(missing_ok=True)
    server = socketserver.ThreadingUnixStreamServer(str(SOCKET), Handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, args=[3600], daemon=True).start()
