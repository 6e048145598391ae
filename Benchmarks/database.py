#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls, disable-error-code="import-not-found"
"""Measures failover, switchover and pgbench on three nodes. Start it as `Benchmarks/run database`."""

import os
import pwd
import re
import sys
import time
from pathlib import Path
from typing import Any

from measuring import BINARIES, DIRECTORY, begin_table, row

os.environ |= {"HIVEMIND_BUILD_DIR": BINARIES, "TMPDIR": DIRECTORY}
sys.path.append(str(Path(__file__).resolve().parents[1] / "Tests/Operations"))
from databases import BIN, IMAGE, PASSWORD, PORT, DatabaseCluster, Writer  # noqa: E402
from nodes import run  # noqa: E402

TURNS = int(os.environ.get("TURNS", "3"))
SECONDS = os.environ.get("SECONDS_EACH", "7")
AS_POSTGRES = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
LOGIN = {"PGUSER": "postgres", "PGDATABASE": "postgres", "PGPASSWORD": PASSWORD}


def by_hand(nodes: list[Any], port: int, in_containers: bool) -> None:
    """A primary, a synchronous standby and a second standby, with PostgreSQL's default settings."""
    user = pwd.getpwnam("postgres")
    os.chmod(DIRECTORY, 0o711)
    for number, node in enumerate(nodes):
        data = Path(DIRECTORY, f"hand-{port}-{number}")
        data.mkdir(mode=0o700)
        os.chown(data, user.pw_uid, user.pw_gid)
        if number == 0:
            run(*AS_POSTGRES, BIN / "initdb", "--no-locale", "-E", "UTF8", data, cwd="/")
            (data / "pg_hba.conf").write_text("host all,replication all all trust\n")
            settings = f"listen_addresses='*'\nport={port}\nunix_socket_directories=''\nsynchronous_standby_names=s1\n"
            # The second copy would otherwise recycle WAL that the first standby still needs.
            (data / "postgresql.conf").write_text(settings + "wal_keep_size=256MB\n")
        else:
            run(
                *AS_POSTGRES,
                BIN / "pg_basebackup",
                "-h",
                nodes[0].address,
                "-p",
                port,
                "-D",
                data,
                "-Rc",
                "fast",
                cwd="/",
            )
            source = f"host={'hand0' if in_containers else nodes[0].address} port={port} user=postgres"
            (data / "postgresql.auto.conf").write_text(f"primary_conninfo='{source} application_name=s{number}'\n")
        if in_containers:
            flags = ["--image", IMAGE, "--user", user.pw_uid, "--constraint", f"node.hostname=={node.name}"]
            flags += ["--volume", f"{data}:/data", *(["--port", f"{port}:{port}"] if number == 0 else ["--no-wait"])]
            node.cli("deploy", f"hand{number}", *flags, "--", "postgres", "-D", "/data")
        else:
            run(*node.enter, *AS_POSTGRES, BIN / "pg_ctl", "start", "-D", data, "-l", data / "log", cwd="/")


def pgbench(node: Any, port: int, *flags: str) -> str:
    return str(run(BIN / "pgbench", "-h", node.address, "-p", port, *flags, env=LOGIN).stdout)


def throughput(cluster: Any) -> None:
    nodes = [cluster.roles()[role] for role in ("primary", "sync", "replica")]
    by_hand(nodes, PORT + 1, in_containers=True)
    by_hand(nodes, PORT + 2, in_containers=False)
    rates: dict[int, list[float]] = {PORT: [], PORT + 1: [], PORT + 2: []}
    for port in rates:
        pgbench(nodes[0], port, "-i", "-s", "4")
    for _ in range(TURNS):
        for port, values in rates.items():
            values.append(float(re.findall(r"tps = ([\d.]+)", pgbench(nodes[0], port, "-c", "4", "-T", SECONDS))[0]))
    row("pgbench, 4 clients", "tps", rates[PORT], ("by hand, as apps", rates[PORT + 1]), "0.95 x")
    row("pgbench, 4 clients", "tps", rates[PORT], ("by hand, without containers", rates[PORT + 2]))
    cluster[0].cli("app", "delete", "hand0", "hand1", "hand2", "--yes", "--no-wait")


def pauses(cluster: Any) -> None:
    switchovers = []
    failovers: dict[bool, list[float]] = {False: [], True: []}
    with Writer(cluster, pause=0.01) as writer:
        for turn in range(2 * TURNS):
            start = time.monotonic()
            cluster[0].cli("database", "switchover", "db")
            node = cluster.roles()["primary"]
            writer.progress()
            switchovers.append(writer.longest_pause(start))
            is_leader = turn % 2 == 1
            leader = node if is_leader else next(other for other in cluster.nodes if other is not node)
            if cluster.leader() is not leader:
                node.cli("cluster", "transfer-leader", leader.name)
            # The node dies at another moment between two heartbeats each time.
            time.sleep(1 + turn / (2 * TURNS))
            start = time.monotonic()
            cluster.cut_power(node)
            writer.progress()
            failovers[is_leader].append(writer.longest_pause(start))
            cluster.bring_back(node)
            cluster.wait()
    row("pause of writes in a switchover", "s", switchovers, aim="2 s")
    row("pause of writes after the primary's node is lost", "s", failovers[False], aim="8 s")
    row("pause of writes after the leader with the primary is lost", "s", failovers[True], aim="8 s")


if __name__ == "__main__":
    begin_table()
    with DatabaseCluster() as three:
        three.create()
        throughput(three)
        pauses(three)
