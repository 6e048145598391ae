# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found,import-untyped"
"""The job of an upgrade. It runs in the new image, and builds a data directory from a dump of the old server.

Unlike pg_upgrade, this needs no second set of programs, and it sorts every index with the new image's libraries.
"""

import fcntl
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import psycopg2
from psycopg2.extensions import make_dsn, quote_ident

from . import collation, configuration
from .link import Json
from .server import OPTIONS, check, databases, error_in, execute, major_version, private_server, session, system_id
from .settings import DATA, MANAGED, ROLE, RUN, VOLUME, Fault, now, parameters, prepare_environment, write_atomically
from .upgrade import work_directory

# A dump would silently leave out what these queries find.
OBSTACLES = {
    "SELECT gid FROM pg_prepared_xacts": "the prepared transaction {} is open; commit it or roll it back",
    "SELECT spcname FROM pg_tablespace WHERE spcname !~ '^pg_'": "the tablespace {} is not supported; move its tables and drop it",
    "SELECT subname FROM pg_subscription": "the subscription {} would lose its position; drop it, and create it again afterwards",
    "SELECT datname FROM pg_database WHERE NOT datallowconn AND datname <> 'template0'": "the SQL database {} accepts no connections; allow them or drop it",
}
LOADING = {
    "archive_mode": "off",
    "autovacuum": "off",
    "cron.launch_active_jobs": "off",
    "fsync": "off",
    "full_page_writes": "off",
    "huge_pages": "off",
    "max_wal_size": "256MB",
    "shared_buffers": "128MB",
    "ssl": "off",
    "timescaledb.restoring": "on",
    "wal_keep_size": "0",
}
# The files in a data directory that belong to its server. Others, such as certificates, are carried over.
OWN_FILES = r"PG_VERSION|postmaster\..*|postgresql\..*|pg_hba\..*|patroni\..*|hivemind\..*|backup_.*|.*\.signal|current_logfiles|tablespace_map.*"


def main(number: str, kind: str, *command: str) -> None:
    prepare_environment()
    os.umask(0o077)
    os.chdir("/")
    RUN.mkdir(exist_ok=True)
    if os.getuid() == 0:
        # The old image decides who owns the volume.
        owner = DATA.stat()
        os.chown(RUN, owner.st_uid, owner.st_gid)
        os.setgroups([])
        os.setgid(owner.st_gid)
        os.setuid(owner.st_uid)
        prepare_environment()
    os.environ.update(HOME=str(RUN), PGOPTIONS=f"{OPTIONS} -c lock_timeout=0", PGUSER=ROLE)
    os.environ.pop("PGCLIENTENCODING", None)
    work = work_directory(number)
    rebuild = Rebuild(work, command)
    if perform(work, "checking", 300, rebuild.check) and kind == "upgrade":
        perform(work, "copying", 3600, rebuild.copy)
    # The end of the job would fail the upgrade before the replica has reported the result.
    end = now() + 600
    while work.exists() and now() < end:
        time.sleep(0.5)


def perform(work: Path, phase: str, patience: int, step: Callable[[Path], Json]) -> bool:
    end = now() + patience
    while not (work / phase).exists() or not answers(work / phase):
        if now() > end:
            raise SystemExit("error: the primary does not take part in the upgrade")
        time.sleep(0.1)
    lock = os.open(work, os.O_RDONLY)
    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    try:
        result = step(work / phase)
    except (Fault, OSError, psycopg2.Error) as error:
        shutil.rmtree(work / "data", ignore_errors=True)
        result = {"error": " ".join(str(error).split())}
    os.close(lock)
    write_atomically(work / f"{phase}.json", json.dumps(result))
    return "error" not in result


def answers(sockets: Path) -> bool:
    try:
        with session(sockets):
            return True
    except psycopg2.OperationalError:
        return False


def column(cursor: Any, query: str) -> list[Any]:
    cursor.execute(query)
    return [row[0] for row in cursor.fetchall()]


class Rebuild:
    def __init__(self, work: Path, command: Sequence[str]) -> None:
        self.work, self.data, self.command = work, work / "data", command
        self.given: dict[str, str] = {}
        self.notes: list[str] = []

    def check(self, old: Path) -> Json:
        self.given = configuration.Configuration(parameters(self.command), is_synchronous=False).given
        version = int(check(self.given))
        if missing := [name for name in ("pg_dump", "pg_dumpall", "pg_restore") if not shutil.which(name)]:
            raise Fault(f"the image lacks PostgreSQL's programs: {', '.join(missing)}")
        with session(old) as cursor:
            if version < (present := cursor.connection.server_version // 10000):
                raise Fault(
                    f"the image has PostgreSQL {version}, which is older than {present}; "
                    "use --undo, or `database export` and `database import` with a new database"
                )
            query = "SELECT slot_name FROM pg_replication_slots WHERE slot_name !~ '^replica[0-9]+$' AND NOT temporary"
            self.notes = [f"the replication slot {name} is not carried over" for name in column(cursor, query)]
        if version == present:
            entries = collation.used(old)
            if not collation.difference(collation.probe(entries, self.work / "probe"), entries):
                return {"version": version, "needs_copy": False}
        self.load(old, "--schema-only", "--lock-wait-timeout=60s")
        shutil.rmtree(self.data)
        return {"version": version, "notes": self.notes}

    def copy(self, old: Path) -> Json:
        # With another collation, a row may belong to another partition.
        self.load(old, "--load-via-partition-root")
        execute("initdb", "--sync-only", "-D", self.data)
        return {"system_id": system_id(self.data)}

    def load(self, old: Path, *flags: str) -> None:
        shutil.rmtree(self.data, ignore_errors=True)
        with session(old) as cursor:
            for query, text in OBSTACLES.items():
                if found := column(cursor, query):
                    raise Fault(text.format(f"`{found[0]}`"))
            names = databases(cursor)
            (size,) = column(cursor, "SELECT sum(pg_database_size(oid))::bigint FROM pg_database")
            if (free := shutil.disk_usage(VOLUME).free) < (needed := int(size * 1.1) + (400 << 20)):
                raise Fault(f"the primary's disk has {free >> 20} MiB free, but a second copy needs {needed >> 20} MiB")
            owner, quoted = self.initialize(cursor)
        self.carry_settings()
        try:
            with private_server(self.data, self.given | LOADING) as new:
                self.check_extensions(old, new, owner, names)
                roles = subprocess.run(["pg_dumpall", "--globals-only", "-h", old], capture_output=True)
                if roles.returncode:
                    raise Fault(error_in(roles.stderr.decode(errors="replace")))
                (self.work / "roles.sql").write_bytes(roles.stdout.replace(f"\nCREATE ROLE {quoted};".encode(), b"", 1))
                execute(
                    "psql",
                    "-Xq",
                    "-v",
                    "ON_ERROR_STOP=1",
                    "-h",
                    new,
                    "-U",
                    owner,
                    "-d",
                    "postgres",
                    "-f",
                    self.work / "roles.sql",
                )
                for name in names:
                    self.load_database(old, new, owner, name, flags)
                collation.record(collation.used(new), self.data)
        except Fault as fault:
            raise Fault(f"PostgreSQL {major_version()} in the new image fails: {fault}") from fault

    def initialize(self, cursor: Any) -> tuple[str, str]:
        """Runs initdb with the choices that were made for the old data. Returns the name of the first superuser."""
        cursor.execute(
            "SELECT to_jsonb(d), pg_encoding_to_char(encoding), rolname, quote_ident(rolname), current_setting('data_checksums')"
            " FROM pg_database d, pg_authid a WHERE datname = 'template0' AND a.oid = 10"
        )
        row, encoding, owner, quoted, checksums = cursor.fetchone()
        flags = [f"--encoding={encoding}", f"--lc-collate={row['datcollate']}", f"--lc-ctype={row['datctype']}"]
        if provider := {"i": "icu", "b": "builtin"}.get(row.get("datlocprovider")):
            flags += [
                f"--locale-provider={provider}",
                f"--{provider}-locale={row.get('datlocale') or row['daticulocale']}",
            ]
        if checksums == "on":
            flags.append("--data-checksums")
        execute("initdb", "-D", self.data, f"--username={owner}", "--auth=trust", "--no-sync", *flags)
        return owner, quoted

    def carry_settings(self) -> None:
        for path in DATA.iterdir():
            if path.is_file() and not re.fullmatch(OWN_FILES, path.name):
                shutil.copy2(path, self.data)
        for source, target in [
            (configuration.BASE, "postgresql.conf"),
            (configuration.ALTERED, "postgresql.auto.conf"),
        ]:
            lines = []
            for name, value in configuration.read(source).items():
                if name in MANAGED or name == "ident_file":
                    continue
                try:
                    execute("postgres", "-C", "port", "-D", RUN, "--config_file=/dev/null", f"--{name}={value}")
                except Fault as fault:
                    if source == configuration.ALTERED:
                        raise Fault(
                            f"the new image rejects a setting: {fault}; run ALTER SYSTEM RESET {name}"
                        ) from fault
                    self.notes.append(f"{name} in postgresql.conf is not carried over: {fault}")
                    continue
                escaped = value.replace("\\", "\\\\").replace("'", "''")
                lines.append(f"{name} = '{escaped}'\n")
            with (self.data / target).open("a", errors="surrogateescape") as file:
                file.writelines(lines)

    def check_extensions(self, old: Path, new: str, owner: str, names: list[str]) -> None:
        with session(new, user=owner) as cursor:
            cursor.execute("SELECT name, default_version FROM pg_available_extensions")
            available = dict(cursor.fetchall())
        for name in names:
            with session(old, database=name) as cursor:
                cursor.execute("SELECT extname, extversion FROM pg_extension")
                for extension, version in cursor.fetchall():
                    if extension not in available:
                        raise Fault(f"it lacks the extension {extension}, which the SQL database `{name}` uses")
                    # Its dumps contain its catalog, which only the same version can read.
                    if extension == "timescaledb" and version != available[extension]:
                        raise Fault(f"it has timescaledb {available[extension]}; update the extension to that first")

    def load_database(self, old: Path, new: str, owner: str, name: str, flags: Sequence[str]) -> None:
        other = "template1" if name == "postgres" else "postgres"
        if name in ("postgres", "template1"):
            # The dump creates them again, with their own locale, settings and privileges.
            with session(new, database=other) as cursor:
                cursor.execute(f"ALTER DATABASE {quote_ident(name, cursor)} IS_TEMPLATE false")
                cursor.execute(f"DROP DATABASE {quote_ident(name, cursor)} WITH (FORCE)")
        dump = ["pg_dump", "-Fc", "-Z0", "--create", *flags, "-d", make_dsn(host=old, dbname=name)]
        restore = ["pg_restore", "--create", "--exit-on-error", f"--role={owner}", "-h", new, "-d", other]
        with tempfile.TemporaryFile("a+", dir=RUN, errors="replace") as errors:
            with subprocess.Popen(dump, stdout=subprocess.PIPE, stderr=errors) as source:
                code = subprocess.call(restore, stdin=source.stdout, stderr=errors)
            errors.seek(0)
            if code or source.returncode:
                raise Fault(f"cannot copy the SQL database `{name}`: {error_in(errors.read()) or 'it was killed'}")
        with session(new, database=name) as cursor:
            cursor.execute("ANALYZE")
