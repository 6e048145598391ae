# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Fills the timeline and the audit log before a long run, as months of use would.

Until they reach their limits they grow by design, which would hide a table or a cache that grows by mistake.
"""

import contextlib
import http.client
import json
import os
import socket
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from noise import Team

TIMELINE_ROWS, AUDIT_ROWS = 20_000, 100_000
CLIENTS, BATCH = 24, 50


def count(node: Any, table: str) -> int:
    return int(node.api("POST", "/v1/query", {"sql": f"SELECT count(*) FROM {table}"})["rows"][0][0])


def fill(node: Any, table: str, rows: int, add_rows: Callable[[str], None], names: list[str]) -> None:
    began, found = time.monotonic(), count(node, table)
    with ThreadPoolExecutor(len(names)) as clients:
        while found < rows:
            list(clients.map(add_rows, names))
            before, found = found, count(node, table)
            assert found > before, f"{table} has stopped growing at {found} of {rows} rows"
    print(f"{table} has {found:,} rows after {time.monotonic() - began:.0f} s", file=sys.stderr)


def fill_histories(node: Any, image: str) -> None:
    names = [f"history{number}" for number in range(CLIENTS)]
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
