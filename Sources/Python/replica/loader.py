# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found,import-untyped"
"""`database import`. Each SQL database is loaded in one transaction, and all commit only after the end of the dump.

PostgreSQL cannot create a database in a transaction, and other transactions must see its roles. So these are created
immediately, and dropped again after a failure.
"""

import contextlib
import gzip
import io
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import types
import zlib
from collections.abc import Iterator
from typing import IO, Any

import psycopg2
from psycopg2.extensions import parse_dsn, quote_ident

from . import roles
from .script import COPY, Script
from .server import OPTIONS, connect
from .settings import ROLE, Fault, prepare_environment


def pattern(text: str) -> re.Pattern[bytes]:
    identifier = r'((?:"[^"]*")+|[^\s;"]+)'
    return re.compile(text.replace(" ", r"\s+").replace("NAME", identifier).encode(), re.IGNORECASE | re.DOTALL)


ROLE_CHANGE = pattern(r"(CREATE|ALTER|DROP|COMMENT ON) (?:ROLE|USER) (?!MAPPING\b)(?:IF EXISTS )?NAME\s*(\w*)")
NEW_DATABASE = pattern(r"CREATE DATABASE NAME")
# The statements of pg_dumpall --clean that would destroy data outside of the transaction, and those that would end it.
IGNORED = pattern(
    r"DROP DATABASE\b|UPDATE pg_catalog\.pg_database SET datistemplate|(?:BEGIN|START|COMMIT|END|VACUUM)\b"
    r"|\\(?:restrict|unrestrict|echo|timing|set ON_ERROR_STOP)\b"
)
ABORT = pattern(r"(?:ROLLBACK|ABORT)\b(?!.*\bTO\b)|PREPARE TRANSACTION\b")
# They change catalogs that all databases share.
SHARED = pattern(
    r"(?:ALTER|COMMENT ON) DATABASE\b|(?:GRANT|REVOKE) (?:[^\"]*? ON (?:DATABASE|PARAMETER)\b|(?!.*\sON\s))"
)
GRANTOR = pattern(r" GRANTED BY NAME")
NAMES_ROLES = pattern(r"(?:ALTER|GRANT|REVOKE|SET|CREATE (?:POLICY|SCHEMA|USER))\b")
SEQUENCE = pattern(r"SELECT pg_catalog\.setval\('")
CONNECT = pattern(r"\\c(?:onnect)? (?:-reuse-previous=on )?NAME")
ENCODING = pattern(r"\\encoding (\w+)")


def name_of(word: bytes) -> str:
    text = word.decode()
    return text[1:-1].replace('""', '"') if text.startswith('"') else text.lower()


class Frames(io.RawIOBase):
    """The client sends pieces with their lengths, so that a lost connection cannot pass for the end of the dump."""

    def __init__(self, source: IO[bytes]) -> None:
        self.source, self.left, self.has_ended = source, 0, False

    def readable(self) -> bool:
        return True

    def take(self, count: int) -> bytes:
        if len(content := self.source.read(count)) < count:
            raise Fault("the connection to the client was lost")
        return content

    def readinto(self, buffer: Any) -> int:
        # It fills the buffer, so that the first bytes show the format however a pipe has split them.
        filled = 0
        while filled < len(buffer) and not self.has_ended:
            self.left = self.left or int.from_bytes(self.take(4))
            self.has_ended = not self.left
            count = min(self.left, len(buffer) - filled)
            buffer[filled : filled + count] = self.take(count)
            filled, self.left = filled + count, self.left - count
        return filled


def lines_of(stream: io.BufferedReader) -> Iterator[bytes]:
    """The dump as SQL."""
    start = stream.peek(512)
    if start.startswith(b"\x1f\x8b"):
        yield from lines_of(io.BufferedReader(gzip.GzipFile(fileobj=stream), 1 << 18))
    elif start.startswith(b"PGDMP") or start[257:262] == b"ustar":
        yield from unpacked(stream, "-Fc" if start.startswith(b"PGDMP") else "-Ft")
    elif b"\0" in start[:512]:
        raise Fault("the file is no dump: use SQL, or the custom or tar format of pg_dump, with or without gzip")
    else:
        yield from stream


def unpacked(stream: IO[bytes], form: str) -> Iterator[bytes]:
    failures: list[Exception] = []

    def feed(target: IO[bytes]) -> None:
        try:
            with contextlib.suppress(BrokenPipeError), target:
                shutil.copyfileobj(stream, target)
            while program.wait() == 0 and stream.read(1 << 18):
                continue
        except Exception as error:
            failures.append(error)

    with tempfile.TemporaryFile("w+", dir="/dev/shm", errors="replace") as errors:
        pipes: dict[str, Any] = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": errors}
        program = subprocess.Popen(["pg_restore", form, "-f", "-"], bufsize=1 << 18, **pipes)
        feeder = threading.Thread(target=feed, args=[program.stdin], daemon=True)
        feeder.start()
        yield from program.stdout or []
        if program.wait() and not failures:
            errors.seek(0)
            cause = " ".join(errors.read(500).rpartition("error:")[2].split())
            advice = "; a newer pg_dump wrote it, so dump it as plain SQL" if "unsupported version" in cause else ""
            raise Fault(f"pg_restore cannot read the dump: {cause}{advice}")
    feeder.join()
    if failures:
        raise failures[0]


class Loader:
    def __init__(self, database: str) -> None:
        self.user, self.database = os.environ["POSTGRES_USER"], database
        self.admin = self.open("postgres")
        self.admin.execute("SET lock_timeout = '1min'")
        # By SQL database, each in its transaction.
        self.cursors: dict[str, Any] = {}
        # Whether the dump has roles or several databases.
        self.is_cluster = False
        # Changes of shared catalogs, which would make the transactions wait for each other.
        self.shared: list[bytes] = []
        # A rollback does not undo setval, so these statements run last.
        self.sequences: list[tuple[Any, bytes]] = []
        self.missing_roles: list[str] = []
        self.undo: list[str] = []
        self.is_committing = False

    def open(self, database: str) -> Any:
        return connect(user=self.user, database=database, options=f"{OPTIONS} -c lc_messages=C").cursor()

    @property
    def cursor(self) -> Any:
        if self.database not in self.cursors:
            cursor = self.cursors[self.database] = self.open(self.database)
            cursor.execute("BEGIN")
            if self.database != "template1":
                # The dump's objects then get their privileges when they are created.
                roles.grant_database(cursor, lambda text: self.shared.append(text.encode()))
        return self.cursors[self.database]

    def load(self, script: Script) -> None:
        count = 0
        for _, text, line in script:
            count += bool(text)
            try:
                if text:
                    self.run(text, script)
            except (psycopg2.Error, ValueError) as error:
                details = getattr(error, "diag", None)
                words = [details.message_primary, details.message_detail, details.message_hint] if details else []
                cause = "; ".join(filter(None, words)) or " ".join(str(error).split())
                raise Fault(f"the statement in line {line} failed: {cause[:600]}") from error
        if not count:
            raise Fault("the dump is empty")
        self.commit()

    def run(self, text: bytes, script: Script) -> None:
        if IGNORED.match(text) or text.strip() == b";":
            return
        if ABORT.match(text):
            raise Fault("the dump ends its transaction without a commit")
        if found := CONNECT.match(text):
            name = name_of(found[1]) if found[1].startswith(b'"') else found[1].decode()
            self.database, self.is_cluster = parse_dsn(name)["dbname"] if name.startswith("dbname=") else name, True
        elif found := ENCODING.match(text):
            self.cursor.execute(b"SET client_encoding = " + found[1])
        elif text.startswith(b"\\"):
            raise Fault(f"psql's command {text.split()[0].decode(errors='replace')} needs `hivemind database shell`")
        elif found := ROLE_CHANGE.match(text):
            self.change_role(text, found[1].upper(), name_of(found[2]), found[3].upper())
        elif found := NEW_DATABASE.match(text):
            self.create("DATABASE", name_of(found[1]), text)
        elif self.is_cluster and SHARED.match(text):
            # The grantor needs rights that it had only on the other server.
            self.shared.append(GRANTOR.sub(b"", text))
        elif script.is_dump and SEQUENCE.match(text):
            self.sequences.append((self.cursor, text))
        elif COPY.match(text):
            self.copy(text, script.rows())
        elif NAMES_ROLES.match(text):
            self.run_with_roles(self.cursor, text, script.is_dump)
        else:
            self.cursor.execute(text)

    def copy(self, text: bytes, pieces: Iterator[bytes]) -> None:
        failures: list[Exception] = []

        def read(_: int) -> bytes:
            # psycopg2 would replace the exception.
            try:
                return next(pieces, b"")
            except Exception as error:
                failures.append(error)
                raise

        try:
            self.cursor.copy_expert(text, types.SimpleNamespace(read=read, readline=read))
        except psycopg2.Error as error:
            raise (failures[0] if failures else error) from None

    def change_role(self, text: bytes, verb: bytes, name: str, following: bytes) -> None:
        is_setting = verb == b"ALTER" and following in (b"SET", b"RESET", b"IN")
        if verb == b"DROP" or name == ROLE or name in (self.user, roles.APP) and not is_setting:
            return
        if verb == b"CREATE":
            self.create("ROLE", name, text)
        elif self.is_cluster:
            self.shared.append(text)
        else:
            self.run_with_roles(self.cursor, text)

    def create(self, kind: str, name: str, text: bytes | str) -> None:
        self.is_cluster = True
        catalog = "pg_roles WHERE rolname" if kind == "ROLE" else "pg_database WHERE datname"
        self.admin.execute(f"SELECT FROM {catalog} = %s", [name])
        if not self.admin.rowcount:
            self.admin.execute(text)
            self.undo.append(f"DROP {kind} {quote_ident(name, self.admin)}{' WITH (FORCE)' * (kind == 'DATABASE')}")

    def run_with_roles(self, cursor: Any, text: bytes, is_dump: bool = False) -> None:
        """Creates the roles that the statement names and that do not exist."""
        while True:
            try:
                cursor.execute(b"SAVEPOINT hivemind; " + text + b"\n; RELEASE hivemind")
                return
            except psycopg2.Error as error:
                message = error.diag.message_primary or ""
                found = re.fullmatch(r'role "(.*)" does not exist', message)
                # A dump from a newer version sets parameters that this one does not have.
                is_harmless = is_dump and message.startswith("unrecognized configuration") and text.startswith(b"SET ")
                is_harmless |= message == 'schema "public" already exists'
                if not is_harmless and (not found or found[1] in self.missing_roles):
                    raise
            cursor.execute("ROLLBACK TO hivemind; RELEASE hivemind")
            if not found:
                return
            self.missing_roles.append(found[1])
            creation = f"CREATE ROLE {quote_ident(found[1], cursor)}"
            if self.is_cluster and cursor is not self.admin:
                self.create("ROLE", found[1], creation)
                # Only a new lock makes an open transaction forget that the role was missing.
                cursor.execute(
                    "SAVEPOINT hivemind; SELECT FROM pg_catalog.pg_am; ROLLBACK TO hivemind; RELEASE hivemind"
                )
            else:
                cursor.execute(creation)

    def commit(self) -> None:
        owners: set[str] = set()
        for cursor in self.cursors.values():
            cursor.execute("RESET SESSION AUTHORIZATION; RESET ROLE; SET CONSTRAINTS ALL IMMEDIATE")
            cursor.execute(
                "SELECT rolname FROM pg_catalog.pg_shdepend JOIN pg_catalog.pg_roles ON oid = refobjid"
                " WHERE deptype = 'o' AND rolname = ANY(%s)",
                [self.missing_roles],
            )
            owners |= {name for (name,) in cursor.fetchall()}
        shared = self.admin if self.is_cluster else self.cursor
        if self.is_cluster:
            shared.execute("BEGIN")
        for text in self.shared:
            self.run_with_roles(shared, text)
        for name in owners:
            shared.execute(f"GRANT {quote_ident(name, shared)} TO {roles.APP}")
        for cursor, text in self.sequences:
            cursor.execute(text)
        self.is_committing = True
        for cursor in [*[self.admin] * self.is_cluster, *self.cursors.values()]:
            cursor.execute("COMMIT")
        for name in self.missing_roles:
            rights = f", and {roles.APP} has its rights" if name in owners else ""
            print(f"note: the role {name} was missing; it now exists without a login{rights}", file=sys.stderr)
        names = sorted(set(self.cursors) - {"template1", "postgres", os.environ["POSTGRES_DB"]})
        if self.is_cluster and names:
            print(f"note: the dump has filled the SQL databases {', '.join(names)}", file=sys.stderr)

    def roll_back(self) -> str:
        """Returns what the failure has left behind."""
        if self.is_committing:
            return "it failed during the commit, so check which tables exist"
        for cursor in [self.admin, *self.cursors.values()]:
            with contextlib.suppress(psycopg2.Error):
                cursor.execute("ROLLBACK")
            cursor.connection.close()
        try:
            cursor = self.open("postgres") if self.undo else None
            while cursor and self.undo:
                cursor.execute(self.undo[-1])
                self.undo.pop()
        except psycopg2.Error:
            return f"no data was imported; to remove the rest, run {'; '.join(reversed(self.undo))}"
        return "nothing was imported"


def main(database: str) -> None:
    def interrupt(*_: object) -> None:
        raise Fault("the import was interrupted")

    prepare_environment()
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
        signal.signal(number, interrupt)
    loader = None
    try:
        loader = Loader(database or os.environ["POSTGRES_DB"])
        roles.create_app_role(loader.admin)
        loader.load(Script(lines_of(io.BufferedReader(Frames(sys.stdin.buffer), 1 << 18))))
    except (Fault, OSError, EOFError, zlib.error, psycopg2.Error) as error:
        outcome = loader.roll_back() if loader else "nothing was imported"
        print(f"error: {' '.join(str(error).split())}\nhint: {outcome}", file=sys.stderr, flush=True)
        # A thread may still wait for the client.
        os._exit(1)
