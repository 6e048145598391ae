# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found,import-untyped"
"""Keeps a running server in step with its settings, and a standby with the ALTER SYSTEM settings of its primary."""

import logging
from typing import Any

import psycopg2
from patroni.utils import parse_int

from . import health
from .backups import FAILED
from .configuration import ALTERED, Configuration, Values, digest, keep_base
from .link import Json
from .server import session
from .settings import now, write_atomically

log = logging.getLogger(__name__)
# The parameters that must not be lower on a standby than on its primary, with their names in pg_controldata.
LIMITS = {
    "max_connections": "max_connections setting",
    "max_locks_per_transaction": "max_locks_per_xact setting",
    "max_prepared_transactions": "max_prepared_xacts setting",
    "max_wal_senders": "max_wal_senders setting",
    "max_worker_processes": "max_worker_processes setting",
}
# For how many seconds an undone ALTER SYSTEM is reported.
UNDONE_SECONDS = 3600


class Tuning:
    def __init__(self, loop: Any, configuration: Configuration) -> None:
        self.loop, self.link, self.server = loop, loop.link, loop.state_handler
        self.configuration = configuration
        self.loaded: object = None
        # The parameters that were wanted when the server started.
        self.started: Values = {}
        self.undone: dict[str, tuple[str, float]] = {}
        # The unshared changes in a file that has been replaced with that of the primary.
        self.replaced: dict[str, str | None] = {}
        self.copy_at = self.inspect_at = 0.0
        self.unapplied: list[Json] = []

    def inputs(self) -> tuple[Values, Values, Values]:
        return self.configuration.parameters(self.link.state), self.configuration.base(), self.configuration.altered()

    def before_start(self) -> None:
        """A copy, a rewind or a restore may have brought other files."""
        keep_base()
        self.note_undone(self.configuration.overrides(remove=True))
        self.loaded = inputs = self.inputs()
        self.started, self.inspect_at, self.unapplied = inputs[0], 0, []
        self.server.config.setup_server_parameters()

    def step(self) -> None:
        self.undo_overrides()
        if self.loop._async_executor.busy:
            return
        if self.link.report["state"] == "streaming":
            self.copy_from_primary()
        _, base, altered = inputs = self.inputs()
        if inputs != self.loaded:
            self.server.reload_config(self.loop.patroni.config["postgresql"], sighup=True)
            self.loaded, self.inspect_at = inputs, 0
        self.loop.dcs.additions = {"altered": digest(altered), "base": digest(base)}
        self.lower_limits()
        if self.link.report["state"] == "primary" and all(
            self.record(peer["replica"]).get("altered") in (None, digest(altered))
            for peer in self.link.reply["peers"]
            if peer["replica"] != self.link.reply["replica"]
        ):
            self.configuration.mark_shared(altered)

    def before_replacement(self) -> None:
        self.replaced = self.configuration.unshared() | self.replaced

    def after_replacement(self, altered: Values) -> None:
        lost = {name for name, value in self.replaced.items() if altered.get(name) != value}
        self.note_undone(lost, "it ran on a standby, or just before a failover; run it on the primary")
        self.replaced = {}
        self.configuration.mark_shared(altered)

    def note_undone(self, names: set[str], reason: str = "replication and backups depend on this parameter") -> None:
        for name in sorted(names):
            log.warning("undid ALTER SYSTEM SET %s: %s", name, reason)
            self.undone = self.undone | {name: (f"ALTER SYSTEM SET {name} was rejected and undone: {reason}", now())}

    def undo_overrides(self) -> None:
        """Resets the managed settings that ALTER SYSTEM has changed on the running server."""
        stored = self.configuration.overrides()
        with self.server.connection().cursor() as cursor:
            # A value stays in effect until the next reload, also if the file no longer has it.
            cursor.execute(
                "SELECT name, setting FROM pg_settings WHERE sourcefile ~ 'postgresql.auto.conf$' AND context <> 'postmaster'"
            )
            names = stored | {name for name, value in cursor.fetchall() if self.configuration.is_override(name, value)}
            if not names:
                return
            if self.link.report["state"] == "primary":
                self.loop.doubts_standby |= any(name.startswith("synchronous_") for name in names)
                if any(name.startswith("archive_") for name in names):
                    FAILED.touch()
            try:
                # Unlike an edit of the file, this cannot lose a concurrent ALTER SYSTEM.
                for name in stored:
                    cursor.execute(f"ALTER SYSTEM RESET {name}")
            except psycopg2.Error:
                self.configuration.overrides(remove=True)
        self.server.reload()
        self.note_undone(names)

    def record(self, replica: int | None) -> Json:
        record: Json = self.loop.dcs.records.get(replica, {})
        return record

    def copy_from_primary(self) -> None:
        """WAL does not carry ALTER SYSTEM. A primary with old tools announces no digest, so it is asked regularly."""
        own = self.configuration.altered()
        if self.record(self.link.state.get("holder")).get("altered") == digest(own):
            return self.after_replacement(own)
        if now() < self.copy_at or not self.loop.has_primary():
            return
        self.copy_at = now() + 1
        try:
            with session(self.loop.primary()["address"], self.link.reply["secrets"]["replication"]) as cursor:
                cursor.execute(
                    "SET statement_timeout = 1000; SELECT pg_read_binary_file(%s, 0, 1 << 20, true)", [ALTERED.name]
                )
                content = bytes(cursor.fetchone()[0] or b"")
        except psycopg2.Error as error:
            log.warning("cannot read the settings of the primary: %s", error)
            self.copy_at = now() + 5
            return
        if not ALTERED.exists() or content != ALTERED.read_bytes():
            self.before_replacement()
            write_atomically(ALTERED, content)
            self.configuration.overrides(remove=True)
        self.after_replacement(self.configuration.altered())

    def lacks_settings(self, replica: int | None) -> bool:
        """Whether a replica that copies this primary's ALTER SYSTEM settings has not done so yet."""
        return self.record(replica).get("altered") not in (None, digest(self.configuration.altered()))

    def excess_limits(self) -> dict[str, int]:
        """The limits that the server started with only because its primary had them."""
        rows = self.server.query("SELECT name, setting::int FROM pg_settings WHERE name = ANY(%s)", [*LIMITS])
        wanted = self.server.config._server_parameters
        return {
            name: value for name, value in rows if value > max(parse_int(self.started[name]), parse_int(wanted[name]))
        }

    def lower_limits(self) -> None:
        """Restarts a server that runs with higher limits than the service sets, such as `max_connections`.

        A standby needs at least the limits of its primary, so Patroni starts it with those, and never restarts it.
        """
        state = self.link.report["state"]
        excess = self.excess_limits() if state in ("primary", "streaming") else {}
        if excess and state == "streaming":
            # It has to replay the primary's lower values first.
            needed = self.server.controldata()
            excess = {name: value for name, value in excess.items() if int(needed.get(LIMITS[name], value)) < value}
        if excess:
            log.info("restarting to lower %s", ", ".join(excess))
            # The replica is not ready before this, so a deploy waits for it.
            self.link.report["state"] = "starting"
            self.loop.restart({"timeout": 60}, run_async=True)

    def findings(self, cursor: Any) -> list[Json]:
        rejected = self.configuration.rejected(self.configuration.parameters(self.link.state))
        if now() >= self.inspect_at:
            self.unapplied, self.inspect_at = list(health.unapplied(cursor, rejected)), now() + 5
        texts = [*rejected.values(), *(text for text, at in self.undone.values() if now() - at < UNDONE_SECONDS)]
        found = self.unapplied + [health.finding("rejected", text) for text in texts]
        for name in self.excess_limits():
            found.append(health.finding("waiting", f"a lower {name} is pending until the primary has it"))
        if self.link.report["state"] == "streaming":
            own, primary = self.loop.dcs.additions, self.record(self.link.state.get("holder"))
            if primary.get("altered") not in (None, own.get("altered")):
                found.append(health.finding("waiting", "ALTER SYSTEM is pending until it is copied from the primary"))
            if primary.get("base") not in (None, own.get("base")):
                found.append(health.finding("waiting", "the configuration file differs from that of the primary"))
        return found
