# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls, disable-error-code="import-not-found"
"""Fills the timeline, the audit log and the smaller histories at the start of a long run, as months of use would.

Until they reach their limits they grow by design, which would hide a table or a cache that grows by mistake.
"""

import contextlib
import http.client
import json
import os
import socket
import sqlite3
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from docker_clients import Engine
from noise import Team

TIMELINE_ROWS, AUDIT_ROWS = 20_000, 100_000
EVENT_RECORDS, CHANGE_RECORDS, EXIT_RECORDS = 1000, 1000, 256
CLIENTS, BATCH = 8, 50


def count(node: Any, table: str) -> int:
    """The API does not show every table."""
    with contextlib.closing(sqlite3.connect(f"file:{node.data / 'state.sqlite'}?mode=ro", uri=True)) as database:
        return int(database.execute(f"SELECT count(*) FROM {table}").fetchone()[0])


def fill(node: Any, table: str, rows: int, add_rows: Callable[[str], None], names: list[str]) -> None:
    began, counts = time.monotonic(), [count(node, table)]
    with ThreadPoolExecutor(len(names)) as clients:
        while counts[-1] < rows:
            list(clients.map(add_rows, names))
            counts.append(count(node, table))
            # A trim can remove more rows than one round adds.
            assert len(counts) < 10 or counts[-1] > counts[-10], f"{table} stopped growing at {counts[-1]} rows"
    print(f"{table} has {counts[-1]:,} rows after {time.monotonic() - began:.0f} s", file=sys.stderr)


def fill_records(node: Any, image: str, hub: str, names: list[str]) -> None:
    engine = Engine(node.docker_socket)

    def refresh_hub(_: str) -> None:
        for _round in range(BATCH):
            node.api("POST", "/v1/hub/refresh", {"endpoint": hub})

    def change_resource(name: str) -> None:
        for _ in range(BATCH // 2):
            node.api("PUT", f"/v1/resources/websites/{name}", {"spec": {"image": image}})
            node.api("DELETE", f"/v1/resources/websites/{name}")

    def run_container(name: str) -> None:
        path = f"/containers/{name}"
        engine.http("POST", f"/containers/create?name={name}", {"Image": image, "Cmd": ["echo", "hello"]})
        engine.http("POST", f"{path}/start")
        engine.http("POST", f"{path}/wait")
        engine.http("DELETE", f"{path}?force=1&v=1")

    fill(node, "feature_records WHERE kind = 'event'", EVENT_RECORDS, refresh_hub, names[:2])
    fill(node, "feature_records WHERE kind = 'resource_change'", CHANGE_RECORDS, change_resource, names[:4])
    fill(node, "feature_records WHERE kind = 'container-exit'", EXIT_RECORDS, run_container, names[:4])


def fill_histories(node: Any, image: str, hub: str) -> None:
    names = [f"history{number}" for number in range(CLIENTS)]
    fill_records(node, image, hub, names)
    # The audit log keeps only 20,000 records of one token.
    tokens = {name: node.api("POST", "/v1/tokens", {"name": name, "role": "admin"})["token"] for name in names}

    def restart(name: str) -> None:
        for _ in range(BATCH):
            node.api("POST", f"/v1/apps/{name}/restart")

    def write_configs(name: str) -> None:
        headers = {"Authorization": f"Bearer {tokens[name]}", "Content-Type": "application/json"}
        with contextlib.closing(http.client.HTTPConnection(node.address)) as connection:
            connection.sock = Team(node, tokens[name]).connect()
            connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for number in range(BATCH):
                # Repeats for one name would share an audit record.
                body = json.dumps({"data": os.urandom(8).hex()})
                connection.request("PUT", f"/v1/configs/{name}-{number % 2}", body, headers)
                reply = connection.getresponse()
                text = reply.read()
                assert reply.status < 300, text

    for name in names:
        node.api("PUT", f"/v1/apps/{name}", {"services": [{"name": name, "image": image, "replicas": 0}]})
    fill(node, "timeline", TIMELINE_ROWS, restart, names)
    for name in names:
        node.api("DELETE", f"/v1/apps/{name}")
    fill(node, "audit_records", AUDIT_ROWS, write_configs, names)
