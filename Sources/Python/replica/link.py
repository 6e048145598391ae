# SPDX-License-Identifier: Apache-2.0
"""Heartbeats to the operator, through the socket of this node's daemon. `ReplicaHeartbeat.swift` describes the messages."""

import contextlib
import http.client
import json
import logging
import os
import socket
import struct
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from .settings import START_MAX, is_disk_full, now

Json = dict[str, Any]
# Seconds after a renewal was sent. The operator waits `DatabaseKeeper.shortLeaseMilliseconds` after it has arrived.
DEMOTE_AFTER, FENCE_AFTER, LEASE = 4.5, 5.4, 6
# The lease of a primary with old tools, which runs until the update of its tools has replaced it.
OLD_LEASE = 9
log = logging.getLogger(__name__)


class Unreachable(Exception):
    """The request has failed, but it may still take effect."""


def call(path: str, body: Json | None = None) -> Any:
    try:
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(2)
            connection.sock.connect("/run/hivemind/database.sock")
            headers = {"Authorization": "Bearer " + Path(os.environ["HIVEMIND_TOKEN_FILE"]).read_text().strip()}
            connection.request("POST" if body else "GET", path, json.dumps(body) if body else None, headers)
            response = connection.getresponse()
            reply = json.loads(response.read() or "{}")
    except (OSError, ValueError, http.client.HTTPException) as error:
        raise Unreachable(f"the node's daemon does not respond: {error}") from error
    if response.status >= 300:
        raise Unreachable(reply.get("detail"))
    return reply


def repeat(step: Callable[[], None], pause_after_failure: float = 0) -> None:
    """Runs a step twice a second in a new thread. A failure that repeats is logged once."""

    def run() -> None:
        last = ""
        while True:
            try:
                step()
                last = ""
            except Exception as error:
                if last != (last := str(error)):
                    log.warning("%s", error)
                time.sleep(pause_after_failure)
            time.sleep(0.5)

    threading.Thread(target=run, daemon=True).start()


class Link:
    def __init__(self, supervisor: int) -> None:
        self.supervisor = supervisor
        self.report: Json = {"epoch": -1, "state": "starting", "short_lease": True}
        self.reply: Json = {}
        self.started_at = now()
        self.heard_at = self.renewed_at = 0.0
        # When this standby last promised the primary not to take over, and for how many seconds.
        self.promised_at, self.promised_seconds = 0.0, LEASE
        # The start of Patroni's current cycle; None while its loop is not running.
        self.cycle_at: float | None = None
        self.is_stopping = False
        # An action may be in flight, also one from the previous process.
        self.is_unsure = True
        self.on_change: Callable[[], None] = lambda: None
        self.lock = threading.Lock()

    @property
    def state(self) -> Json:
        state: Json = self.reply["state"]
        return state

    @property
    def holds_lease(self) -> bool:
        return self.state.get("holder") == self.reply["replica"] and now() - self.renewed_at < DEMOTE_AFTER

    @property
    def is_hung(self) -> bool:
        return self.cycle_at is not None and now() - self.cycle_at > 5 and not self.is_stopping

    @property
    def is_starting(self) -> bool:
        """Patroni's first cycles may be slow. A replica that has held the lease gets no extra time."""
        return self.report["state"] == "starting" and not self.renewed_at and now() - self.started_at < START_MAX

    def peer(self, replica: int | None) -> Json:
        return next((peer for peer in self.reply["peers"] if peer["replica"] == replica), {})

    def start(self) -> None:
        """Returns after the first reply."""
        threading.Thread(target=self.beat, daemon=True).start()
        while not self.reply:
            time.sleep(0.05)
        self.report["epoch"] = self.state["epoch"]

    def send(self, kind: str | None = None, **fields: Any) -> bool:
        """Sends the report with an optional action, and returns whether the action took effect."""
        with self.lock:
            if self.is_unsure and self.report["epoch"] >= 0:
                self.is_unsure = not self.exchange({"kind": "settle"})
            try:
                return self.exchange({"kind": kind, **fields} if kind else None)
            except Unreachable:
                self.is_unsure |= kind in ("acquire", "sync", "release")
                raise

    def insist(self, kind: str, **fields: Any) -> bool:
        while True:
            try:
                return self.send(kind, **fields)
            except Unreachable:
                time.sleep(1)

    def extend_lease(self, since: float) -> None:
        self.renewed_at = max(self.renewed_at, since)
        os.write(self.supervisor, struct.pack("d", self.renewed_at and self.renewed_at + FENCE_AFTER))

    def exchange(self, action: Json | None) -> bool:
        def essence(reply: Json) -> object:
            peers = [peer | {"report": peer.get("report", {}).get("state")} for peer in reply.get("peers", [])]
            return reply.get("state"), peers

        report = self.report | {
            "responsive": self.cycle_at is not None and not self.is_hung,
            "disk_full": is_disk_full(),
            "backs_primary": now() - self.promised_at < self.promised_seconds,
        }
        sent = now()
        reply = call("/replica/heartbeat", {"report": report, "action": action})
        if reply["renewed"]:
            self.extend_lease(sent)
        before, self.reply, self.heard_at = self.reply, reply, sent
        if essence(before) != essence(reply):
            self.on_change()
        return bool(reply["accepted"])

    def beat(self) -> None:
        is_connected = True
        while True:
            # This shows the supervisor that the agent lives, and does not move the end of the lease.
            if not self.is_hung or self.is_starting:
                self.extend_lease(0)
            try:
                self.send()
                is_connected = True
                call(f"/replica/changes?after={self.reply['index']}")
            except Unreachable as error:
                if is_connected:
                    log.warning("cannot reach the operator: %s", error)
                is_connected = False
                time.sleep(0.1)
