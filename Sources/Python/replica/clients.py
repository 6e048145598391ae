# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found,import-untyped"
"""The programs of `database shell` and `database export`. They connect as the superuser, through the server's socket."""

import contextlib
import gzip
import os
import re
import subprocess
import sys
from typing import IO

import psycopg2
from psycopg2.extensions import make_dsn

from .roles import APP
from .script import COPY, Script
from .server import OPTIONS, session
from .settings import ROLE, RUN, Fault, prepare_environment

# Another server has no use for these statements, and an import gives apps their privileges again.
MANAGED = re.compile(
    rf"(?:GRANT|ALTER DEFAULT PRIVILEGES) .* TO {APP};\s*$|(?:CREATE|ALTER|COMMENT ON) ROLE {ROLE}\b".encode()
)


def has_free_connections() -> bool:
    query = "SELECT current_setting('max_connections')::int - count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'"
    try:
        with session() as cursor:
            cursor.execute(query)
            return bool(cursor.fetchone()[0] >= 2)
    except psycopg2.Error:
        # The client reports the cause.
        return True


def prepare() -> None:
    prepare_environment()
    os.environ.update(PGHOST=str(RUN), PGUSER=os.environ["POSTGRES_USER"], PGDATABASE=os.environ["POSTGRES_DB"])
    if not has_free_connections():
        # Connections for replication have their own limit, and also accept SQL. No variable selects one.
        service = os.memfd_create("service", 0)
        os.write(service, b"[spare]\nreplication=database\n")
        os.environ.update(PGSERVICEFILE=f"/proc/self/fd/{service}", PGSERVICE="spare")


def shell(*words: str) -> None:
    prepare()
    os.execvp("psql", ["psql", *words])


def export(form: str, database: str | None = None) -> None:
    """Writes a dump to standard output. Without `database` it has all of them; an empty name is the one for apps."""
    prepare()
    os.environ["PGOPTIONS"] = OPTIONS
    words = ["pg_dumpall"]
    if database is not None:
        words = ["pg_dump", "-d", make_dsn(dbname=database or os.environ["POSTGRES_DB"]), *["-Fc"] * (form == "custom")]
    output = None if form == "custom" else subprocess.PIPE
    with subprocess.Popen(words, stdout=output, bufsize=1 << 18, close_fds=False) as dump:
        if dump.stdout:
            target: IO[bytes] | gzip.GzipFile = sys.stdout.buffer
            if form == "gzip":
                target = gzip.GzipFile("", "wb", 4, sys.stdout.buffer)
            # An incomplete dump is a failure of the program, which has printed the cause.
            with contextlib.suppress(Fault):
                write_portable(Script(dump.stdout), target)
                if not dump.wait():
                    target.close()
                    return
    if dump.returncode or dump.stdout:
        # A gzip stream must stay without its end, so that a reader notices the failure too.
        print(
            f"error: the export failed, because {words[0]} ended with code {dump.returncode}",
            file=sys.stderr,
            flush=True,
        )
        os._exit(1)


def write_portable(script: Script, target: IO[bytes] | gzip.GzipFile) -> None:
    for statement in script:
        # A role that is granted to apps is the owner of imported objects.
        is_managed = MANAGED.match(statement.text) and (b" ON " in statement.text or APP.encode() not in statement.text)
        target.write(statement.lead + (b"" if is_managed else statement.text))
        if COPY.match(statement.text):
            target.writelines(script.rows())
            target.write(b"\\.\n")
