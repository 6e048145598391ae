#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Compares `hops` with Feast and with bare DuckDB. Start it as `Benchmarks/run hops`."""

import contextlib
import http.client
import json
import os
import random
import shutil
import socket
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

from measuring import BINARIES, DIRECTORY, begin_table, eventually, program, row, run

ROWS = int(os.environ.get("ROWS", "10000000"))
TURNS = int(os.environ.get("TURNS", "3"))
REQUESTS = int(os.environ.get("REQUESTS", "2000"))
# CLOCK=cpu reports CPU time instead of elapsed time, for a machine that is busy with other work.
USES_CPU_TIME = os.environ.get("CLOCK") == "cpu"
UNIT = "CPU s" if USES_CPU_TIME else "s"
MEMORY_BYTES = 512_000_000
TTL_SECONDS = 86400
FEATURES = ["a", "b", "c"]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "hivemind"
FEAST_TOOLS = CACHE / "hops-slow-tools/bin"
PEER = Path(__file__).resolve().parents[1] / "Tests/Hops/feast_peer.py"
CLIENTS = Path(__file__).resolve().with_name("feature_clients.py")
# The program itself, because the script that pip puts in front of it would add the start of Python to the peer.
DUCKDB = next((CACHE / "hops-tools/lib").glob("python*/site-packages/duckdb_cli/duckdb"), None)


def seconds(work: Callable[[], object]) -> float:
    def clock() -> float:
        times = os.times()
        return times.children_user + times.children_system if USES_CPU_TIME else time.monotonic()

    started = clock()
    work()
    return clock() - started


def take_turns(ways: dict[str, Callable[[], object]]) -> dict[str, list[float]]:
    """A different way goes first in each turn. The inputs were just written, so no turn is needed to warm caches."""
    names = list(ways)
    times: dict[str, list[float]] = {name: [] for name in names}
    for turn in range(TURNS):
        for name in names[turn % len(names) :] + names[: turn % len(names)]:
            times[name].append(seconds(ways[name]))
    return times


def megabytes(pid: int) -> float:
    """The resident memory of a process and its descendants."""
    total = 0.0
    # A process can end while it is read.
    with contextlib.suppress(OSError):
        total += int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(OSError):
                total += sum(megabytes(int(child)) for child in (thread / "children").read_text().split())
    return total


class Tables:
    """A history with 100 rows for each key, and a tenth as many events, in Parquet files and in a store."""

    def __init__(self, rows: int, features: list[str] = FEATURES) -> None:
        self.rows, self.keys, self.directory = rows, rows // 100, Path(DIRECTORY, f"hops-{rows}-{len(features)}")
        self.features, self.is_live = features, False
        self.directory.mkdir()
        self.command = [f"{BINARIES}/hops", "--store", str(self.directory / "store")]
        # A key has one row in each of 100 days, at a random second, so the TTL of one day excludes some matches.
        values = ", ".join(f"hash(i, '{name}') % 1000000 / 1e3::DOUBLE AS {name}" for name in features)
        self.duckdb(f"""
            COPY (SELECT i % {self.keys} AS key, TIMESTAMP '2024-01-01'
                    + to_seconds(i // {self.keys} * 86400 + (hash(i, 'second') % 86400)::BIGINT) AS ts, {values}
                FROM range({rows}) numbers(i) ORDER BY hash(i)) TO 'history.parquet';
            COPY (SELECT i AS id, (hash(i, 'key') % {self.keys})::BIGINT AS key,
                    TIMESTAMP '2024-01-01' + to_seconds((hash(i, 'time') % 8640000)::BIGINT) AS ts
                FROM range({rows // 10}) numbers(i)) TO 'events.parquet'""")
        self.load("history", "--ttl", str(TTL_SECONDS))
        self.load("events")
        columns = ",".join(["id", "key", "ts", *(f"h_{name}" for name in features)])
        join = ("--join", "history LEFT key h_", "--features", columns)
        self.hops("fv", "create", "training", "--feature-group", "events", *join)
        self.hops("fv", "create", "history", "--feature-group", "history")

    def hops(self, *words: str) -> None:
        run(*self.command, *words, cwd=self.directory)

    def duckdb(self, sql: str) -> str:
        return str(run(str(DUCKDB), "-init", "/dev/null", "-csv", "-noheader", "-c", sql, cwd=self.directory))

    def feast(self, *words: str) -> None:
        run(str(FEAST_TOOLS / "python3"), str(PEER), *words, cwd=self.directory)

    def load(self, group: str, *options: str) -> None:
        history = ("key", "history", ",".join(f"{name}:double" for name in self.features))
        key, file, features = ("id", "events", "id:bigint") if group == "events" else history
        schema = ("--primary-key", key, "--event-time", "ts", "--features", f"key:bigint,ts:timestamp,{features}")
        self.hops("fg", "create", group, *schema, *options)
        self.hops("fg", "insert", group, "--file", f"{file}.parquet")

    def load_live(self) -> None:
        """This group has no TTL, because hops would not serve its old rows."""
        if not self.is_live:
            self.load("live", "--online")
            self.hops(
                "fv", "create", "live", "--feature-group", "live", "--features", ",".join(["key", *self.features])
            )
            self.is_live = True

    def through_client(self, client: str, work: str, *url: str) -> tuple[float, float]:
        """The p99 of the seconds of the calls, and the peak megabytes of the Python process and its children."""
        settings = {"KEYS": str(self.keys), "REQUESTS": str(REQUESTS), "HOPS_PROGRAM": self.command[0]}
        environment = os.environ | settings | {"PYTHONPATH": str(CLIENTS.parents[1] / "Sources/Python")}
        command, peak = [str(FEAST_TOOLS / "python3"), str(CLIENTS), client, work, *url], 0.0
        with program("client", *command, cwd=self.directory, env=environment) as process:
            while process.poll() is None:
                # Sampling would add to the latency of online reads.
                peak = max(peak, megabytes(process.pid)) if work == "train" else 0
                time.sleep(0.02 if work == "train" else 0.5)
        log = Path(DIRECTORY, "client.log").read_text()
        if process.returncode:
            sys.exit(f"error: {client} {work}: {log}")
        times = sorted(json.loads(next(line for line in reversed(log.splitlines()) if line.startswith("["))))
        return times[len(times) * 99 // 100], peak

    def join(self) -> None:
        self.hops("fv", "read", "training", "--output", "view.parquet")

    def join_entities(self) -> None:
        self.hops("fv", "read", "history", "--entities", "events.parquet", "--output", "entities.parquet")

    def join_bare(self) -> None:
        fresh = f"h.ts >= e.ts - to_seconds({TTL_SECONDS})"
        values = ", ".join(f"CASE WHEN {fresh} THEN {name} END AS {name}" for name in FEATURES)
        self.duckdb(f"""
            COPY (SELECT e.*, {values} FROM 'events.parquet' e
                ASOF LEFT JOIN 'history.parquet' h ON e.key = h.key AND e.ts >= h.ts) TO 'bare.parquet'""")

    def require_same(self, result: str, prefix: str = "") -> None:
        def checksum(file: str, prefix: str) -> str:
            columns = ", ".join(prefix + name for name in FEATURES)
            return self.duckdb(f"SELECT count(*), sum(hash(id, key, {columns})) FROM '{file}.parquet'")

        if checksum(result, prefix) != checksum("bare", ""):
            sys.exit(f"error: {result}.parquet differs from the result of bare DuckDB")


@contextlib.contextmanager
def memory_cgroup() -> Iterator[tuple[Path, Path]]:
    """A cgroup with the memory limit and no swap. Yields its list of processes and the file with its peak usage."""
    is_v1 = Path("/sys/fs/cgroup/memory").is_dir()
    group = Path("/sys/fs/cgroup", "memory" * is_v1, Path(DIRECTORY).name)
    group.mkdir()
    try:
        (group / ("memory.limit_in_bytes" if is_v1 else "memory.max")).write_text(str(MEMORY_BYTES))
        if (swap := group / ("memory.swappiness" if is_v1 else "memory.swap.max")).exists():
            swap.write_text("0")
        yield group / "cgroup.procs", group / ("memory.max_usage_in_bytes" if is_v1 else "memory.peak")
    finally:
        group.rmdir()


def joins(tables: Tables) -> None:
    ways: dict[str, Callable[[], object]] = {
        "`fv read`": tables.join,
        "`fv read --entities`": tables.join_entities,
        "bare DuckDB": tables.join_bare,
        "Feast": partial(tables.feast, "join", "events.parquet", "feast.parquet"),
    }
    times = take_turns(ways)
    tables.require_same("view", "h_")
    tables.require_same("entities")
    tables.require_same("feast")
    for name in list(ways)[:2]:
        what = f"point-in-time join of {tables.rows // 10:,} x {tables.rows:,} rows, {name}"
        row(what, UNIT, times[name], ("Feast", times["Feast"]), "≤ 0.4")
        row("", UNIT, times[name], ("bare DuckDB", times["bare DuckDB"]), "≤ 1.2")


def memory(tables: Tables) -> None:
    with memory_cgroup() as (processes, peak):
        inside = ["sh", "-c", f'echo 0 >{processes} && exec "$@"', "sh", *tables.command]
        read = partial(run, *inside, "fv", "read", "training", "--output", "limited.parquet", cwd=tables.directory)
        row("the same join in a cgroup of 512 MB", UNIT, [seconds(read)], aim="completes")
        if peak.exists():
            row("its peak memory, with the page cache", "MB", [int(peak.read_text()) / 1e6])
    tables.join_bare()
    tables.require_same("limited", "h_")


def scaling(tables: Tables) -> None:
    small = Tables(tables.rows // 10)
    times = take_turns({"large": tables.join, "small": small.join})
    row("the join with ten times the rows", UNIT, times["large"], ("a tenth", times["small"]), "≤ 12")
    shutil.rmtree(small.directory)


@contextlib.contextmanager
def server(name: str, command: Callable[[int], list[str]], directory: Path) -> Iterator[int]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]

    def is_listening() -> bool:
        with socket.socket() as connection:
            return connection.connect_ex(("127.0.0.1", port)) == 0

    with program(name, *command(port), cwd=directory) as process:
        try:
            eventually(f"{name} listens", is_listening, seconds=300)
            yield port
        finally:
            # Feast's server has a worker process.
            os.killpg(process.pid, 9)


def latencies(port: int, path: str, bodies: list[dict[str, Any]]) -> tuple[list[float], list[Any]]:
    """Milliseconds and replies, with one request at a time on one connection."""
    times, replies = [], []
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=120)) as connection:
        for body in (json.dumps(body).encode() for body in bodies):
            started = time.perf_counter()
            connection.request("POST", path, body, {"Content-Type": "application/json"})
            reply = connection.getresponse()
            text = reply.read()
            times.append((time.perf_counter() - started) * 1000)
            if reply.status != 200:
                sys.exit(f"error: POST {path}: {reply.status} {text.decode()}")
            replies.append(json.loads(text))
    return times, replies


@contextlib.contextmanager
def both_servers(tables: Tables) -> Iterator[tuple[int, int]]:
    """Yields the ports of `hops serve` and of Feast's feature server."""
    ours = [*tables.command, "serve", "--listen"]
    # By default Feast restarts its worker after 1,000 requests, which drops the connection.
    options = ["--host", "127.0.0.1", "--no-access-log", "--max-requests", "0", "--max-requests-jitter", "0"]
    theirs = [str(FEAST_TOOLS / "feast"), "serve", *options, "--port"]
    with (
        server("hops", lambda port: [*ours, f"127.0.0.1:{port}"], tables.directory) as our_port,
        server("feast", lambda port: [*theirs, str(port)], tables.directory) as their_port,
    ):
        yield our_port, their_port


def online_reads(tables: Tables) -> None:
    references = [f"history:{name}" for name in FEATURES]
    cuts: dict[str, list[list[float]]] = {"hops": [], "Feast": []}
    with both_servers(tables) as (our_port, their_port):
        for turn in range(TURNS + 1):
            keys = random.Random(turn).choices(range(tables.keys), k=REQUESTS if turn else 100)
            times, vectors = latencies(our_port, "/v1/views/live/vectors", [{"entries": [{"key": k}]} for k in keys])
            cuts["hops"].append(statistics.quantiles(times, n=100))
            bodies = [{"features": references, "entities": {"key": [key]}} for key in keys]
            times, replies = latencies(their_port, "/get-online-features", bodies)
            cuts["Feast"].append(statistics.quantiles(times, n=100))
            for vector, reply in zip(vectors, replies, strict=True):
                values = (result["values"][0] for result in reply["results"])
                if vector["rows"] != [dict(zip(reply["metadata"]["feature_names"], values, strict=True))]:
                    sys.exit(f"error: the online features differ: {vector} and {reply}")
    for percent in (50, 99):
        # The first turn only warms up the servers.
        hops, feast = ([turn[percent - 1] for turn in cuts[name][1:]] for name in cuts)
        row(f"online read over HTTP, p{percent}", "ms", hops, ("Feast", feast), "≤ 0.3")


def online(tables: Tables) -> None:
    tables.load_live()
    times = take_turns(
        {
            "hops": partial(tables.hops, "fg", "materialize-online", "live"),
            "Feast": partial(tables.feast, "materialize"),
        }
    )
    what = f"newest rows of {tables.keys:,} keys into the online store"
    row(what, UNIT, times["hops"], ("Feast", times["Feast"]), "≤ 0.2")
    online_reads(tables)


def require_same_vectors(tables: Tables) -> None:
    query = f"SELECT key, {', '.join(FEATURES)} FROM '%s-vectors.parquet'"
    if tables.duckdb(query % "hops") != tables.duckdb(query % "feast"):
        sys.exit("error: the online features of the two clients differ")


def python_clients(tables: Tables) -> None:
    small = Tables(tables.rows // 10)
    wide = Tables(small.rows, [f"f{number}" for number in range(10 * len(FEATURES))])
    ways = [(tables, "hops"), (tables, "feast"), (small, "hops"), (wide, "hops")]
    for some in (tables, small, wide):
        some.load_live()
    for work, what, unit, factor, aim in [
        ("train", f"training data for {tables.rows // 10:,} labels over {tables.rows:,} rows", "s", 1, "≤ 0.2"),
        ("load", f"{tables.keys:,} keys into the online store", "s", 1, "≤ 0.2"),
        ("vectors", "one online vector from a local store, p99", "ms", 1000, "≤ 0.5"),
    ]:
        results: list[list[tuple[float, float]]] = [[] for _ in ways]
        for turn in range(TURNS):
            for index in ((turn + offset) % len(ways) for offset in range(len(ways))):
                results[index].append(ways[index][0].through_client(ways[index][1], work))
        ours, theirs, tenth, widened = ([time * factor for time, _ in result] for result in results)
        row(f"Python: {what}", unit, ours, ("Feast", theirs), aim)
        row("with ten times the rows", unit, ours, ("a tenth", tenth), "≤ 12")
        row("with ten times the columns", unit, widened, ("a tenth", tenth), "≤ 12")
        if work == "train":
            ours, theirs, tenth, widened = ([peak for _, peak in result] for result in results)
            row("its peak memory", "MB", ours, ("Feast", theirs), "≤ 0.5")
            row("with ten times the rows", "MB", ours, ("a tenth", tenth), "≤ 12")
            row("with ten times the columns", "MB", widened, ("a tenth", tenth), "≤ 12")
    require_same_vectors(tables)
    with both_servers(tables) as ports:
        served: list[list[float]] = [[], []]
        for _ in range(TURNS):
            for times, client, port in zip(served, ("hops", "feast"), ports, strict=True):
                times.append(tables.through_client(client, "vectors", f"http://127.0.0.1:{port}")[0] * 1000)
    row("Python: one online vector from a server, p99", "ms", served[0], ("Feast", served[1]), "≤ 0.5")
    require_same_vectors(tables)
    tables.join_bare()
    for client in ("hops", "feast"):
        tables.require_same(f"{client}-train")
    for some in (small, wide):
        shutil.rmtree(some.directory)


class Payments(Tables):
    """A year of payments, each with windows over the earlier payments of its key."""

    def __init__(self, rows: int, keys: int, days: list[int], functions: list[str]) -> None:
        self.directory = Path(DIRECTORY, f"hops-payments-{rows}-{keys}")
        self.directory.mkdir()
        self.command = [f"{BINARIES}/hops", "--store", str(self.directory / "store")]
        self.columns = {f"{function}_x_{period}d": (function, period) for period in days for function in functions}
        self.duckdb(f"""
            COPY (SELECT i AS id, (hash(i, 'key') % {keys})::BIGINT AS key, hash(i, 'x') % 10000 / 100 AS x,
                    TIMESTAMP '2024-01-01' + to_seconds((hash(i, 'time') % 31536000)::BIGINT) AS ts
                FROM range({rows}) numbers(i)) TO 'payments.parquet'""")
        schema = (
            "--primary-key",
            "id",
            "--event-time",
            "ts",
            "--features",
            "id:bigint,key:bigint,x:double,ts:timestamp",
        )
        self.hops("fg", "create", "payments", *schema)
        self.hops("fg", "insert", "payments", "--file", "payments.parquet")
        window = f"payments key {','.join(f'{n}d' for n in days)} {','.join(f'{name}:x' for name in functions)} w_"
        self.hops("fv", "create", "training", "--feature-group", "payments", "--window", window)

    def join_bare(self) -> None:
        frame = "PARTITION BY key ORDER BY epoch_us(ts) RANGE BETWEEN %d PRECEDING AND 1 PRECEDING"
        calls = {"last": "arg_max(x, (ts, id))", "count_distinct": "count(DISTINCT x)"}
        cells = ", ".join(
            f"{calls.get(function, function + '(x)')} OVER ({frame % (period * 86_400_000_000)}) AS {name}"
            for name, (function, period) in self.columns.items()
        )
        self.duckdb(f"COPY (SELECT *, {cells} FROM 'payments.parquet') TO 'bare.parquet'")

    def require_close(self) -> None:
        """The sums of bare DuckDB have rounding errors."""
        close = (
            f"abs(coalesce(w_{name}, 0) - coalesce({name}, 0)) <= 1e-9 * coalesce({name}, 0)" for name in self.columns
        )
        tables = "'view.parquet' FULL JOIN 'bare.parquet' USING (id)"
        if self.duckdb(f"SELECT bool_and({' AND '.join(close)}) FROM {tables}").strip() != "true":
            sys.exit("error: the windows differ from those of bare DuckDB")


def windows() -> None:
    rows = ROWS // 25
    many, framed = max(rows // 200, 2), ["min", "max", "last", "count_distinct"]
    cases = [(many, [1, 7, 30], ["count", "sum", "mean"]), (1, [30], ["sum"]), (many, [30], framed), (1, [30], framed)]
    for keys, days, functions in cases:
        large, small = Payments(rows, keys, days, functions), Payments(rows // 10, keys, days, functions)
        times = take_turns({"hops": large.join, "bare": large.join_bare, "small": small.join})
        large.require_close()
        what = f"windows over {rows:,} rows; keys: {keys:,}, periods: {len(days)}, {', '.join(functions)}"
        row(what, UNIT, times["hops"], ("bare DuckDB", times["bare"]), "≤ 1.5")
        row("with ten times the rows", UNIT, times["hops"], ("a tenth", times["small"]), "≤ 12")
        for some in (large, small):
            shutil.rmtree(some.directory)


def main() -> None:
    parts = {"hops-join": joins, "hops-memory": memory, "hops-online": online, "hops-scaling": scaling}
    parts["hops-python"] = python_clients
    chosen = [word for word in sys.argv[1:] if word != "hops"] or ["hops-windows", *parts]
    with_feast = [word for word in chosen if word != "hops-windows"]
    if not DUCKDB or (with_feast and not (FEAST_TOOLS / "feast").exists()):
        sys.exit("error: DuckDB or Feast is missing\nhint: run scripts/setup hops-slow")
    os.environ["HOPS_DUCKDB"] = str(DUCKDB)
    begin_table()
    if "hops-windows" in chosen:
        windows()
    if not with_feast:
        return
    tables = Tables(ROWS)
    tables.feast("apply", f"history={TTL_SECONDS}")
    for word in with_feast:
        parts[word](tables)
    shutil.rmtree(tables.directory)


if __name__ == "__main__":
    main()
