# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found,import-untyped"
"""Runs the image's PostgreSQL programs, and connects to its servers."""

import contextlib
import functools
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import psycopg2

from .settings import ROLE, RUN, VOLUME, Fault

# They override the settings of the server, of a role and of a database.
OPTIONS = "-c log_statement=none -c default_transaction_read_only=off -c statement_timeout=0 -c idle_in_transaction_session_timeout=0"
# Without them, a client such as pg_rewind waits two hours for the reply of a server that has lost power.
KEEPALIVES = {"keepalives_idle": 10, "keepalives_interval": 5, "tcp_user_timeout": 40_000}
# For a private server on live data: it keeps the WAL for the archive, and confirms nothing to a publisher.
QUIET = {"archive_command": "", "max_logical_replication_workers": "0", "default_transaction_read_only": "on"}


def execute(*words: str | Path, **options: Any) -> str:
    done = subprocess.run(words, capture_output=True, text=True, errors="replace", **options)
    if done.returncode:
        raise Fault(error_in(done.stderr or done.stdout) or f"{words[0]} exited with code {done.returncode}")
    return str(done.stdout)


def error_in(output: str) -> str:
    print(output[-8000:], file=sys.stderr)
    output = re.sub(r".*FATAL: +the database system is .*", "", output)
    # pgBackRest gives the cause in a warning. Its error says only that it found no primary.
    found = re.search(r"(?:ERROR|FATAL|PANIC|error|unable to check pg-?1): +(.*(?:\n +(?!HINT|\*| ).*)?)", output)
    return " ".join((found[1] if found else output[-300:]).split())[:500]


def connect(host: Path | str = RUN, user: str = ROLE, database: str = "postgres", **more: Any) -> Any:
    """If clients have taken all connections, it uses one of those that PostgreSQL keeps for replication."""
    login = {"host": str(host), "user": user, "dbname": database, "connect_timeout": 3}
    login |= KEEPALIVES | {"tcp_user_timeout": 3000}
    login |= {"options": f"{OPTIONS} -c synchronous_commit=local -c search_path=pg_catalog"} | more
    try:
        connection = psycopg2.connect(**login)
    except psycopg2.OperationalError as error:
        if "too many clients" not in str(error):
            raise
        connection = psycopg2.connect(**login, replication="database")
    connection.autocommit = True
    return connection


@contextlib.contextmanager
def session(
    host: Path | str = RUN, password: str | None = None, user: str = ROLE, database: str = "postgres"
) -> Iterator[Any]:
    with contextlib.closing(connect(host, user, database, password=password, client_encoding="UTF8")) as connection:
        yield connection.cursor()


def databases(cursor: Any) -> list[str]:
    """The SQL databases that accept connections. An interrupted DROP DATABASE leaves one with the limit -2."""
    cursor.execute("SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY oid")
    return [name for (name,) in cursor.fetchall()]


@functools.cache
def major_version() -> str:
    return str(re.findall(r"\d+", execute("postgres", "--version"))[0])


def control_number(directory: Path, label: str) -> int:
    control = execute("pg_controldata", directory, env=os.environ | {"LC_ALL": "C"})
    return int(re.findall(rf"{label}: *(\d+)", control)[0])


def system_id(directory: Path) -> str:
    return str(control_number(directory, "Database system identifier"))


@contextlib.contextmanager
def private_server(directory: Path, settings: dict[str, str]) -> Iterator[str]:
    """Runs PostgreSQL without a network port, and yields its socket directory once it accepts writes."""
    with (
        tempfile.TemporaryDirectory(dir=RUN) as sockets,
        tempfile.TemporaryFile("a+", dir=VOLUME, errors="replace") as output,
    ):
        Path(sockets, "hba").write_text("local all all trust\n")
        settings = settings | {
            "listen_addresses": "",
            "port": "5432",
            "unix_socket_directories": sockets,
            "hba_file": f"{sockets}/hba",
        }
        settings |= {"hot_standby": "off", "synchronous_standby_names": "", "logging_collector": "off"}
        flags = [f"--{name}={value}" for name, value in settings.items()]
        server = subprocess.Popen(["postgres", "-D", directory, *flags], stderr=output)
        try:
            while subprocess.call(["pg_isready", "-q", "-h", sockets, "-d", "postgres"]):
                if server.poll() is not None:
                    output.seek(0)
                    raise Fault(error_in(output.read()))
                time.sleep(0.2)
            yield sockets
        finally:
            subprocess.call(["pg_ctl", "stop", "-s", "-W", "-D", directory], stderr=subprocess.DEVNULL)
            server.wait()


def check(given: dict[str, str]) -> str:
    """Checks the image and the parameters, and returns the major version of PostgreSQL."""
    programs = ("postgres", "initdb", "pg_basebackup", "pg_controldata", "pg_ctl", "pg_isready", "psql")
    if missing := [name for name in programs if not shutil.which(name)]:
        raise Fault(f"the image lacks PostgreSQL's programs: {', '.join(missing)}")
    version = major_version()
    if int(version) < 13:
        raise Fault(f"the image has PostgreSQL {version}, but 13 or later is required")
    if os.environ["POSTGRES_USER"] == ROLE:
        raise Fault(f"the user name {ROLE} is reserved for replication")
    flags = [f"--{name}={value}" for name, value in ({"config_file": "/dev/null"} | given).items()]
    execute("postgres", "-C", "port", "-D", RUN, *flags)
    return version
