# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found,import-untyped,misc"
"""Runs Patroni 4.1 on the operator's store, with the adjustments that its configuration cannot express."""

import contextlib
import functools
import json
import logging
import os
import re
import socket
import time
import types
from collections.abc import Callable
from typing import Any

import patroni.api
import patroni.dcs
import patroni.ha
import patroni.postgresql
import patroni.postgresql.config
import patroni.utils
import psutil
import psycopg2.extensions
from patroni.__main__ import Patroni
from patroni.config import Config
from patroni.log import PatroniLogger

from . import data, health
from .configuration import Configuration, has_backups
from .link import LEASE, OLD_LEASE, Json, Link, Unreachable
from .server import KEEPALIVES, session
from .settings import DATA, ROLE, RUN, is_disk_full, now
from .store import Store, member_name
from .tuning import Tuning

log = logging.getLogger(__name__)
# The replication slots that Patroni manages. All others belong to the user.
OWN_SLOT = "^replica[0-9]+$"
FINDINGS_MAX = 12


def local_configuration(link: Link, custom_file: str | None) -> Json:
    login = {"username": ROLE, "password": link.reply["secrets"]["replication"]}
    address = link.peer(link.reply["replica"])["address"]
    # `md5` uses SCRAM for every password that is stored that way, and still admits older data.
    method = os.environ.get("POSTGRES_HOST_AUTH_METHOD") or "md5"
    access = ["local all all trust", "local replication all trust", f"host all,replication {ROLE} all scram-sha-256"]
    postgresql = {
        "listen": "*:5432",
        "connect_address": f"{address}:5432",
        "data_dir": str(DATA),
        "pgpass": str(RUN / "pgpass"),
        "use_unix_socket": True,
        "use_unix_socket_repl": True,
        "authentication": {"superuser": login, "replication": login},
        "pg_hba": [*access, f"host all all all {method}"],
        "basebackup": {"checkpoint": "fast"},
        "use_pg_rewind": True,
        "remove_data_directory_on_diverged_timelines": True,
    }
    return {
        "scope": link.reply["name"],
        "name": member_name(link.reply["replica"]),
        "restapi": {"listen": "0.0.0.0:8008", "connect_address": f"{address}:8008", "authentication": login},
        "watchdog": {"mode": "off"},
        # The primary must ask all other replicas at once, or its lease ends before the last one has answered.
        "thread_pool_size": 10,
        "postgresql": postgresql | ({"custom_conf": custom_file} if custom_file else {}),
    }


def shared_configuration(link: Link) -> Json:
    return {
        # Patroni accepts no less, but only passes it to the store. Its own times follow `Store.ttl`, which is the lease.
        "ttl": 20,
        "loop_wait": 1,
        "retry_timeout": 3,
        "primary_start_timeout": 0,
        "failsafe_mode": True,
        "synchronous_mode": link.state["synchronous"],
        # Standbys would keep slots for each other. The store has no positions to advance them, so they would hold WAL.
        "member_slots_ttl": 0,
    }


def is_starting() -> bool:
    """Spares the log a rejected connection for each poll during a recovery."""
    with contextlib.suppress(OSError):
        return (DATA / "postmaster.pid").read_text().split()[-1:] == ["starting"]
    return False


def replay_marks() -> list[object]:
    """A server has no position until it is consistent. The WAL file and the disk I/O of its replay show progress."""
    return [
        (title[1], process.info["io_counters"][2:4])
        for process in psutil.process_iter(["cmdline", "io_counters"])
        if process.info["io_counters"]
        and (title := re.search(r"startup .*(\w{16})", " ".join(process.info["cmdline"] or [])))
    ]


class Loop(patroni.ha.Ha):
    def __init__(self, daemon: Any, configuration: Configuration) -> None:
        super().__init__(daemon)
        self.link: Link = daemon.dcs.link
        self.published: object = None
        self.progress: int | None = None
        self.progress_at = self.replayed_at = now()
        self.marks: list[object] = []
        self.has_streaming_partner = False
        # Commits may have been acknowledged without the standby since the last cycle.
        self.doubts_standby = False
        server = self.state_handler
        set_names = server.config.set_synchronous_standby_names
        server.config.set_synchronous_standby_names = lambda names: set_names(
            # Without a value in Patroni's file, one in the user's file would apply.
            names or self.any_partner() or ""
        )
        server.config.set_synchronous_standby_names(None)
        dsn = server.config.format_dsn
        server.config.format_dsn = lambda login: psycopg2.extensions.make_dsn(dsn(login), **KEEPALIVES)
        is_ready = server.pg_isready
        server.pg_isready = lambda: (
            patroni.postgresql.PgIsReadyStatus.REJECT if server.is_running() and is_starting() else is_ready()
        )
        # Patroni removes the data directory only within a copy, or after a failure that has already removed it.
        server.bootstrap.create_replica = data.rewriting(server.bootstrap.create_replica, success=0)
        rewind = data.rewriting(self._rewind.pg_rewind, success=True)
        # An unreachable bucket must not delay a recovery. The next primary archives this WAL.
        self._rewind.get_archive_command = self._rewind.cleanup_archive_status = lambda: None
        server.slots_handler.ignore_replication_slot = lambda _, name: not re.match(OWN_SLOT, name)
        self.tuning = Tuning(self, configuration)
        start = server.start

        def start_tuned(*arguments: Any, **options: Any) -> Any:
            self.tuning.before_start()
            return start(*arguments, **options)

        def rewind_tuned(*arguments: Any) -> Any:
            self.tuning.before_replacement()
            return rewind(*arguments)

        server.start, self._rewind.pg_rewind = start_tuned, rewind_tuned

    def any_partner(self) -> str | None:
        """Strict mode. Patroni's own `*` would also count pg_basebackup and a standby on the same node."""
        # Any partner may acknowledge commits from now on, so the next standby must prove that it has caught up.
        self.state_handler.sync_handler._ready_replicas.clear()
        if not (self.link.state["needs_standby"] or self.has_streaming_partner):
            return None
        names = [member_name(peer["replica"]) for peer in self.link.reply["peers"] if peer["partner"]]
        return f"ANY 1 ({','.join(names or ['none'])})"

    def process_sync_replication(self) -> None:
        if not self.is_synchronous_mode():
            return
        server = self.state_handler
        allowed = {member.name for member in self.cluster.members if not member.tags["nosync"]}
        self.has_streaming_partner = any(row["application_name"] in allowed for row in server.pg_stat_replication())
        if self.revoke_standby():
            return
        super().process_sync_replication()
        # Patroni changes the setting only when its choice changes, but strict mode comes and goes too.
        has_none = not self.link.is_unsure and "standby" not in self.link.state and self.link.holds_lease
        if has_none and not server.sync_handler.current_state(self.cluster).active:
            server.sync_handler.set_synchronous_standby_names([])

    def revoke_standby(self) -> bool:
        """Patroni keeps a connected standby on record even if PostgreSQL does not wait for it. Returns whether it was so."""
        server, standby = self.state_handler, self.link.state.get("standby")
        name = standby and member_name(standby)
        rows = server.pg_stat_replication()
        if not self.doubts_standby and all(
            row["sync_state"] == "sync" for row in rows if row["application_name"] == name
        ):
            return False
        # Patroni then notes the current position, and counts a standby only once it has reached that.
        server.sync_handler._ready_replicas.clear()
        server.sync_handler._synchronous_standby_names = None
        if name:
            log.warning("%s may lack commits, so it does not count as synchronous until it has caught up", name)
        self.doubts_standby = bool(name) and not self.dcs.write_sync_state(
            server.name, None, 0, version=self.cluster.sync.version
        )
        return True

    def process_manual_failover_from_leader(self) -> Any:
        # The next primary must have the latest ALTER SYSTEM. The operator ends a switchover that waits too long.
        if self.cluster.failover and self.tuning.lacks_settings(self.link.state.get("switchover_to")):
            return None
        return super().process_manual_failover_from_leader()

    def bootstrap(self) -> Any:
        # A copy fails if its source is promoted meanwhile.
        return super().bootstrap() if self.has_primary() else "waiting for a primary"

    def while_not_sync_standby(self, action: Callable[[], Any]) -> Any:
        # The operator hands this duty over before it stops a replica.
        return action()

    def fetch_node_status(self, member: Any) -> Any:
        # Waiting for a lost primary would add two seconds to each failover.
        if any(peer["silent"] and member_name(peer["replica"]) == member.name for peer in self.link.reply["peers"]):
            return patroni.ha._MemberStatus.unknown(member)
        return super().fetch_node_status(member)

    def check_failsafe_topology(self) -> bool:
        """Without the operator, the primary continues while its lease lasts or all replicas promise not to take over."""
        asked = now()
        if self.link.state["epoch"] != self.link.report["epoch"]:
            return False
        if super().check_failsafe_topology():
            self.link.extend_lease(asked)
        return self.link.holds_lease

    def call_failsafe_member(self, body: Json, member: Any) -> Any:
        body = body | {"short_lease": True}
        try:
            status = self.patroni.request(member, "post", "failsafe", body, timeout=0.7, retries=0).status
        except Exception as error:
            log.warning("%s does not confirm this primary: %s", member.name, error)
            status = None
        return patroni.ha._FailsafeResponse(member.name, status == 200, None)

    def update_failsafe(self, body: Json) -> Any:
        # If only the primary's node is cut off, a failover is better than a primary that the cluster cannot manage.
        # Until the operator calls it silent, its daemon may only be restarting.
        is_cut_off = now() - self.link.heard_at < 1.5 and self.primary().get("silent")
        if is_cut_off or self.link.is_unsure or member_name(self.link.state.get("holder", 0)) != body["name"]:
            return "This replica follows the operator"
        self.link.promised_at = now()
        self.link.promised_seconds = LEASE if body.get("short_lease") else OLD_LEASE
        return super().update_failsafe(body)

    def run_cycle(self) -> Any:
        self.link.cycle_at = now()
        if self.link.state["epoch"] != self.link.report["epoch"]:
            log.info("switching to the restored data")
            raise SystemExit
        if self.state_handler.state != "running" and not self._async_executor.busy:
            # Crash recovery and pg_rewind read the file too.
            self.tuning.note_undone(self.tuning.configuration.overrides(remove=True))
        message = super().run_cycle()
        try:
            self.link.report["state"] = self.observe()
            if self.link.report["state"] in ("primary", "streaming", "not streaming"):
                # A full disk must not end the loop.
                with contextlib.suppress(OSError):
                    self.tuning.step()
            self.repair()
        except (patroni.psycopg.Error, patroni.exceptions.PatroniException):
            self.link.report["state"] = "not responding"
        before, self.link.report["findings"] = self.link.report.get("findings", []), self.findings()[:FINDINGS_MAX]
        for finding in self.link.report["findings"]:
            # PostgreSQL logs refused connections itself, and their number changes all the time.
            if finding not in before and finding["kind"] != "connections":
                log.warning("%s", finding["text"])
        news = (self.link.report["state"], self.link.report.get("patroni"), self.link.report["findings"])
        if news != self.published and now() - self.link.heard_at < 2:
            self.published = news
            with contextlib.suppress(Unreachable):
                self.link.send()
        return message

    def observe(self) -> str:
        server = self.state_handler
        if server.state == "creating replica":
            return "copying"
        if server.role == "uninitialized":
            return "waiting for a primary"
        if server.state != "running":
            return "failing to start" if "failed" in server.state else "starting"
        # A receiver whose WAL is gone also has this status for a moment. Its two times are equal until a message arrives.
        is_receiving = "status = 'streaming' AND last_msg_send_time <> last_msg_receipt_time"
        query = f"SELECT pg_is_in_recovery(), (SELECT sender_host FROM pg_stat_wal_receiver WHERE {is_receiving})"
        with server.connection().cursor() as cursor:
            cursor.execute(query)
            is_standby, source = cursor.fetchone()
        if not is_standby:
            return "primary" if self.link.holds_lease and server.role == "primary" else "starting"
        return "streaming" if source and source == self.primary().get("address") else "not streaming"

    def findings(self) -> list[Json]:
        state = self.link.state
        found: list[Json] = []
        if self.link.report["state"] not in ("primary", "streaming"):
            return []
        try:
            with self.state_handler.connection().cursor() as cursor:
                if self.link.report["state"] == "primary":
                    if state["synchronous"]:
                        found += health.commits(cursor, state.get("standby") and member_name(state["standby"]))
                    if has_backups(state):
                        found += health.archive(cursor, self.state_handler.config._server_parameters["archive_command"])
                found += health.connections(cursor)
                found += self.tuning.findings(cursor)
        except (patroni.psycopg.Error, patroni.exceptions.PatroniException) as error:
            found.append(health.finding("unknown", str(error).partition("\n")[0]))
        return found

    def primary(self) -> Json:
        return self.link.peer(self.link.state.get("holder"))

    def has_primary(self) -> bool:
        return self.primary().get("report", {}).get("state") == "primary" and now() - self.link.heard_at < 2

    def repair(self) -> None:
        """Copies the primary again if this standby cannot catch up. Patroni does that only after a failed pg_rewind."""
        report, server = self.link.report, self.state_handler
        if report["state"] == "primary" and not self._async_executor.busy:
            lost = "wal_status = 'lost' AND slot_name ~ %s AND NOT active"
            if server.query(
                f"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE {lost}", OWN_SLOT
            ):
                server.slots_handler.schedule()
        marks = replay_marks() if server.is_starting() else []
        if not marks or marks != self.marks:
            self.marks, self.replayed_at = marks, now()
        is_stuck = report["state"] in ("not streaming", "failing to start") or now() - self.replayed_at > 60
        is_needed = self.link.reply["replica"] in (self.link.state["last_primary"], self.link.state.get("standby"))
        is_working = report["state"] in ("streaming", "copying") or report.get("position") != self.progress
        if is_needed or is_working or not self.has_primary() or is_disk_full():
            self.progress, self.progress_at = report.get("position"), now()
        elif is_stuck and now() - self.progress_at > 15 and self.cannot_catch_up():
            log.warning("this replica cannot catch up, so it copies the primary again")
            self.reinitialize()

    def cannot_catch_up(self) -> bool:
        address, password = self.primary()["address"], self.link.reply["secrets"]["replication"]
        try:
            socket.create_connection((address, 5432), 1).close()
        except OSError:
            self.progress_at = now()
            return False
        with session(address, password) as cursor:
            cursor.execute("SELECT min(substr(name, 9)) FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$'")
            (oldest,) = cursor.fetchone()
            high, low = divmod((self.progress or 0) + 1, 1 << 32)
            cursor.execute("SELECT substr(pg_walfile_name(%s), 9)", [f"{high:X}/{low:X}"])
            (needed,) = cursor.fetchone()
        return bool(self.progress and needed < oldest) or now() - self.progress_at > 90


class NoRepeats(logging.Filter):
    """Patroni logs its state in every cycle."""

    last = ""

    def filter(self, record: logging.LogRecord) -> bool:
        previous, self.last = self.last, record.getMessage()
        return previous != self.last


def use_parameters(link: Link, configuration: Configuration) -> None:
    """Makes Patroni take the parameters as they are. It would drop values that it does not know or finds too low."""
    module, given = patroni.postgresql.config, configuration.given
    handler = module.ConfigHandler
    complete, transform = handler.get_server_parameters, module.transform_postgresql_parameter_value
    handler.get_server_parameters = lambda self, config: complete(
        self, {**config, "parameters": configuration.parameters(link.state)}
    )
    # `data.check` has validated the command's parameters.
    module.transform_postgresql_parameter_value = lambda version, name, value, known: (
        value if name in given else transform(version, name, value, known)
    )
    # On the command line they win over ALTER SYSTEM, as in the official image.
    for name in set(given) - set(handler._RECOVERY_PARAMETERS):
        handler.CMDLINE_OPTIONS.setdefault(name, (None, bool, 0))


def is_news(record: logging.LogRecord) -> bool:
    """Patroni logs these in every cycle, the last one while it has no standby to choose."""
    return not record.getMessage().startswith(
        ("Lock owner", "pg_controldata", "Assigning synchronous standby status to []")
    )


def run(link: Link, configuration: Configuration) -> None:
    def serving(handler: Any) -> None:
        is_serving = link.report["state"] in ("primary", "streaming") and not link.is_hung
        handler.write_response(200 if is_serving else 503, link.report["state"], "text/plain")

    os.environ["PATRONI_CONFIGURATION"] = json.dumps(local_configuration(link, configuration.custom_file))
    # Patroni times its waits by the wall clock, and polls PostgreSQL once a second.
    offset = time.time() - now()
    clock = types.SimpleNamespace(time=lambda: now() + offset, sleep=lambda seconds: time.sleep(seconds / 10))
    for module in (patroni.ha, patroni.dcs, patroni.postgresql, patroni.postgresql.config, patroni.utils):
        module.time = clock
    use_parameters(link, configuration)
    patroni.psycopg.connect = functools.partial(patroni.psycopg.connect, **KEEPALIVES)
    patroni.dcs.get_dcs = lambda _: Store(link, shared_configuration(link))
    patroni.ha.Ha = lambda daemon: Loop(daemon, configuration)
    patroni.api.RestApiHandler.do_GET_serving = serving
    # The operator accepts heartbeats from only one task of each replica.
    Patroni.ensure_unique_name = lambda *_: None
    logging.getLogger("patroni.__main__").addFilter(NoRepeats())
    logging.getLogger("patroni.ha").addFilter(is_news)
    link.insist("settle")
    logger = PatroniLogger()
    logger.reload_config({})
    daemon = Patroni(Config("", validator=None), logger)
    try:
        daemon.run()
    finally:
        link.is_stopping = True
        link.report["state"] = "stopping"
        daemon.shutdown()
