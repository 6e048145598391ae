# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found,import-untyped,misc"
"""Patroni's distributed configuration store (DCS). Reads use the last heartbeat's reply; writes are compare-and-set."""

import contextlib
import json
from typing import Any

from patroni.dcs import AbstractDCS, Cluster, ClusterConfig, Failover, Leader, Member, Status, SyncState
from patroni.exceptions import DCSError
from patroni.postgresql.mpp import Null

from .link import Json, Link, Unreachable
from .settings import now

# A reply that is older than this many seconds counts as a lost connection.
REPLY_AGE_MAX = 2.5


def member_name(replica: int) -> str:
    return f"replica{replica}"


class Store(AbstractDCS):
    def __init__(self, link: Link, configuration: Json) -> None:
        names = {"name": member_name(link.reply["replica"]), "scope": link.reply["name"]}
        super().__init__(names | {"loop_wait": 1}, Null())
        self.link, self.configuration = link, configuration
        self.records: dict[int, Json] = {}
        # Our own fields in this replica's member record.
        self.additions: Json = {}
        self.revision = 0
        self.changed_at = now()
        link.on_change = self.wake

    def wake(self) -> None:
        self.changed_at = now()
        self.event.set()

    def watch(self, leader_version: Any, timeout: float) -> bool:
        # A handover takes several cycles, so they follow each other quickly after a change.
        self.event.wait(0.15 if now() - self.changed_at < 2 else 1)
        self.event.clear()
        return True

    @property
    def ttl(self) -> int:
        return self.link.promised_seconds

    def _load_cluster(self, path: str, loader: Any) -> Any:
        if self.link.cycle_at is None and self.link.state["epoch"] != self.link.report["epoch"]:
            # Patroni retries every error until its loop starts, and only the loop switches to the restored data.
            raise SystemExit
        if self.link.is_unsure or now() - self.link.heard_at > REPLY_AGE_MAX:
            raise DCSError("the operator is unreachable")
        return loader(path)

    def _postgresql_cluster_loader(self, path: str) -> Any:
        reply = self.link.reply
        state = reply["state"]
        if state["epoch"] != self.link.report["epoch"]:
            raise DCSError("the database was restored")
        self.revision = state["revision"]
        members = {peer["replica"]: self.member(peer) for peer in reply["peers"]}
        holder, standby, target = state.get("holder"), state.get("standby"), state.get("switchover_to")
        leader = holder and Leader(self.revision, None, members.get(holder) or Member(0, member_name(holder), None, {}))
        last = member_name(state["last_primary"])
        sync, failover = SyncState.empty(), None
        if state["synchronous"]:
            sync = SyncState(self.revision, last, standby and member_name(standby), 0)
        # The target of a switchover first becomes the synchronous standby.
        if target and (target == standby or not state["synchronous"]):
            failover = Failover(self.revision, last, member_name(target), None)
        config = ClusterConfig(1, self.configuration, 1)
        failsafe = {member.name: member.api_url for member in members.values() if member.api_url}
        return Cluster(
            state.get("system_id"), config, leader, Status.empty(), [*members.values()], failover, sync, None, failsafe
        )

    def member(self, peer: Json) -> Any:
        """A silent replica stays a member, so that its replication slot keeps the WAL that it will need."""
        if peer["silent"] or "report" in peer:
            self.records[peer["replica"]] = json.loads(peer.get("report", {}).get("patroni", "{}"))
        data = self.records.get(peer["replica"], {}) | {"tags": {"nosync": not peer["may_sync"]}}
        if address := peer.get("address"):
            data |= {"conn_url": f"postgres://{address}:5432/postgres", "api_url": f"http://{address}:8008/patroni"}
        return Member(0, member_name(peer["replica"]), None, data)

    def act(self, kind: str, **fields: Any) -> bool:
        with contextlib.suppress(Unreachable):
            return self.link.send(kind, **fields)
        return False

    def touch_member(self, data: Json) -> bool:
        unread = ("conn_url", "api_url", "xlog_location", "receive_lsn", "replay_lsn", "pending_restart_reason")
        record = {key: value for key, value in data.items() if key not in unread} | self.additions
        self.link.report.update(
            patroni=json.dumps(record), timeline=data.get("timeline"), position=data.get("xlog_location")
        )
        return True

    def attempt_to_acquire_leader(self) -> bool:
        return self.act("acquire", revision=self.revision)

    take_leader = attempt_to_acquire_leader

    def _update_leader(self, leader: Any) -> bool:
        # The heartbeats renew the lease, but only once Patroni's loop runs.
        if not self.link.holds_lease:
            self.act("settle")
        return self.link.holds_lease

    def _delete_leader(self, leader: Any) -> bool:
        self.link.report["state"] = "starting"
        return self.act("release", revision=self.link.state["revision"])

    def set_sync_state_value(self, value: str, version: int) -> int | bool:
        """Returns the revision that this write has made, and never a later one, for the next compare-and-set."""
        name = json.loads(value)["sync_standby"]
        return self.act("sync", revision=version, standby=name and int(name.removeprefix("replica"))) and version + 1

    def ignore(self, *_: Any, **__: Any) -> bool:
        return True

    # The operator owns the configuration, the list of members and requests for a switchover.
    initialize = cancel_initialization = delete_cluster = delete_sync_state = ignore
    set_config_value = set_failover_value = set_history_value = set_retry_timeout = set_ttl = ignore
    _write_failsafe = _write_leader_optime = _write_status = _mpp_cluster_loader = ignore
