# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Fills the timeline and the audit log before a long run, as months of use would.

Until they reach their limits they grow by design, which would hide a table or a cache that grows by mistake.
"""

import contextlib
import http.client
import json
import socket
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from noise import Team

TIMELINE_ROWS, AUDIT_ROWS = 20_000, 100_000
# The audit log keeps 20,000 records of one token.
TOKENS, BATCH = 6, 500


def count(node: Any, table: str) -> int:
    return int(node.api("POST", "/v1/query", {"sql": f"SELECT count(*) FROM {table}"})["rows"][0][0])


def write_configs(team: Team, prefix: str, turn: int) -> None:
    headers = {"Authorization": f"Bearer {team.token}", "Content-Type": "application/json"}
    with contextlib.closing(http.client.HTTPConnection(team.node.address)) as connection:
        connection.sock = team.connect()
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for number in range(BATCH):
            # Repeats for one name would share an audit record.
            body = json.dumps({"data": f"{turn}-{number}"})
            connection.request("PUT", f"/v1/configs/{prefix}-{number % 2}", body, headers)
            reply = connection.getresponse()
            assert reply.status < 300, reply.read()
            reply.read()


def create_and_delete_app(node: Any, image: str, name: str) -> None:
    node.api("PUT", f"/v1/apps/{name}", {"services": [{"name": name, "image": image, "replicas": 0}]})
    node.api("DELETE", f"/v1/apps/{name}")


def fill_histories(node: Any, image: str) -> None:
    tokens = [node.api("POST", "/v1/tokens", {"name": f"history{n}", "role": "admin"}) for n in range(TOKENS)]
    teams, names = [Team(node, token["token"]) for token in tokens], [token["name"] for token in tokens]
    with ThreadPoolExecutor(TOKENS) as clients:
        for turn in range(-(-AUDIT_ROWS // (TOKENS * BATCH))):
            list(clients.map(write_configs, teams, names, [turn] * TOKENS))
        for first in range(0, TIMELINE_ROWS, BATCH):
            if count(node, "timeline") >= TIMELINE_ROWS:
                break
            apps = [f"history{number}" for number in range(first, first + BATCH)]
            list(clients.map(lambda name: create_and_delete_app(node, image, name), apps))
    found = (count(node, "timeline"), count(node, "audit_records"))
    assert found[0] >= TIMELINE_ROWS and found[1] >= AUDIT_ROWS, f"the histories have only {found} rows"
