# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found,import-untyped"
"""Prepares the data directory before Patroni starts. A directory gets its final name only when it is complete."""

import contextlib
import functools
import gzip
import hmac
import lzma
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import psycopg2
from psycopg2.extensions import encrypt_password, quote_ident

from .link import Link
from .settings import DATA, ROLE, RUN, VOLUME, Fault, flush, write_atomically

REWRITING = VOLUME / "rewriting"
# Marks data from before a restore that also had backups. The next restore deletes only such data.
ARCHIVED = "hivemind.archived"
# Init scripts of images such as PostGIS use these definitions of the official entrypoint.
SHELL_PRELUDE = 'docker_process_sql() { psql -X -v ON_ERROR_STOP=1 "$@"; }; psql=docker_process_sql; . "$0"'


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


@contextlib.contextmanager
def session(host: Path | str = RUN, password: str | None = None, user: str = ROLE) -> Iterator[Any]:
    options = "-c synchronous_commit=local -c log_statement=none -c default_transaction_read_only=off"
    login = {"host": str(host), "user": user, "password": password, "dbname": "postgres"}
    with contextlib.closing(
        psycopg2.connect(**login, options=options, connect_timeout=3, tcp_user_timeout=3000)
    ) as connection:
        connection.autocommit = True
        yield connection.cursor()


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


def set_superuser(cursor: Any, name: str, password: str) -> None:
    cursor.execute("SELECT FROM pg_roles WHERE rolname = %s", [name])
    role = quote_ident(name, cursor)
    if not cursor.rowcount:
        cursor.execute(f"CREATE ROLE {role} LOGIN SUPERUSER REPLICATION")
    method = None if name != ROLE else "scram-sha-256"
    cursor.execute(
        f"ALTER ROLE {role.replace('%', '%%')} PASSWORD %s", [encrypt_password(password, name, cursor, method)]
    )


def apply_password(cursor: Any, link: Link, is_known: bool = False) -> None:
    """Sets the user's password when its declared value has changed, so a password that was set with SQL stays."""
    user, secrets = os.environ["POSTGRES_USER"], link.reply["secrets"]
    password = os.environ.get("POSTGRES_PASSWORD") or secrets.get("password")
    mark = hmac.new(secrets["replication"].encode(), f"{user}\0{password}".encode(), "sha256").hexdigest()
    cursor.execute("SELECT shobj_description(%s::regrole, 'pg_authid')", [ROLE])
    if password and cursor.fetchone()[0] != mark:
        if not is_known:
            set_superuser(cursor, user, password)
        cursor.execute(f"COMMENT ON ROLE {ROLE} IS %s", [mark])


def rewriting(action: Callable[..., Any], success: object) -> Callable[..., Any]:
    """Wraps pg_basebackup or pg_rewind. If one fails or is interrupted, its files may look valid, but they are not."""

    def marked(*arguments: Any) -> Any:
        REWRITING.touch()
        flush(VOLUME)
        result = None
        try:
            return (result := action(*arguments))
        finally:
            if result != success and DATA.exists():
                shutil.rmtree(DATA)
            REWRITING.unlink()
            flush(VOLUME)

    return marked


def prepare(link: Link, given: dict[str, str]) -> None:
    version = check(given)
    if REWRITING.exists():
        if DATA.exists():
            shutil.rmtree(DATA)
        REWRITING.unlink()
        flush(VOLUME)
    adopt_layout()
    enter_epoch(link)
    os.environ["PGDATA"] = str(DATA)
    # The supervisor has killed all earlier processes, whose numbers may be in use again.
    for path in [
        DATA / "postmaster.pid",
        *(Path(place, ".s.PGSQL.5432.lock") for place in (RUN, "/tmp", "/var/run/postgresql")),
    ]:
        with contextlib.suppress(OSError):
            path.unlink()
    exists = (DATA / "global/pg_control").exists() and (DATA / "PG_VERSION").exists()
    if exists and (found := (DATA / "PG_VERSION").read_text().strip()) != version:
        raise Fault(f"the data is for PostgreSQL {found}, but the image has {version}; a major upgrade needs pg_dump")
    while "system_id" not in link.state and link.state["epoch"] == link.report["epoch"]:
        if link.state["last_primary"] != link.reply["replica"]:
            link.report["state"] = "waiting for a primary"
            time.sleep(0.1)
            continue
        link.report["state"] = "initializing"
        (adopt if exists else create)(link, given)
        link.insist("initialize", system_id=system_id(DATA))
    if link.state["epoch"] != link.report["epoch"]:
        raise SystemExit
    if exists and system_id(DATA) != link.state["system_id"]:
        raise Fault("its volume holds the data of another database")
    if not exists and link.reply["replica"] not in (link.state["last_primary"], link.state.get("standby")):
        # The rest of a directory whose removal was interrupted.
        shutil.rmtree(DATA, ignore_errors=True)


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


def adopt_layout() -> None:
    """Moves the files of an ordinary PostgreSQL volume into the data directory."""
    places = [VOLUME, Path(os.environ.get("PGDATA", VOLUME)), VOLUME / "data"]
    for source in places:
        if source.is_relative_to(VOLUME) and (source / "PG_VERSION").exists() and not (DATA / "PG_VERSION").exists():
            DATA.mkdir(exist_ok=True)
            # PG_VERSION goes last, so that an interrupted move continues.
            for path in sorted(source.iterdir(), key=lambda path: path.name == "PG_VERSION"):
                if path != DATA and path.name != "lost+found":
                    path.rename(DATA / path.name)
            flush(DATA)


def enter_epoch(link: Link) -> None:
    """After a restore, puts the old data aside. Only the replica that restored has new data; the others copy it."""
    marker, identity, epoch = VOLUME / "epoch", link.state["id"], link.report["epoch"]
    previous, current = marker.read_text() if marker.exists() else "", f"{identity} {epoch}"
    if previous.startswith(f"{identity} ") and previous != current:
        if int(previous.split()[1]) > epoch:
            raise Fault("its data was restored after the time of the cluster's state")
        kept, restored = VOLUME / f"before-restore-{epoch}", VOLUME / f"restored-{epoch}"
        if not kept.exists():
            for older in VOLUME.glob(f"before-restore-*/{ARCHIVED}"):
                shutil.rmtree(older.parent)
            DATA.mkdir(exist_ok=True)
            DATA.rename(kept)
            if link.state["backups"]:
                (kept / ARCHIVED).touch()
        if restored.exists():
            restored.rename(DATA)
        elif link.state["last_primary"] != link.reply["replica"]:
            # Commits wait for this replica's copy, so it must fit. The replica that restored keeps the old data.
            if shutil.disk_usage(VOLUME).free < 1.2 * sum(path.lstat().st_size for path in kept.rglob("*")):
                shutil.rmtree(kept)
        flush(VOLUME)
    if previous != current:
        write_atomically(marker, current)


def adopt(link: Link, given: dict[str, str]) -> None:
    if (DATA / "standby.signal").exists():
        raise Fault("its volume is a copy of a standby, which may lack commits; use the volume of the last primary")
    with private_server(DATA, given) as sockets, session(sockets, user=os.environ["POSTGRES_USER"]) as cursor:
        set_superuser(cursor, ROLE, link.reply["secrets"]["replication"])
        apply_password(cursor, link, is_known="password" not in link.reply["secrets"])


def create(link: Link, given: dict[str, str]) -> None:
    draft, user, name = VOLUME / "initializing", os.environ["POSTGRES_USER"], os.environ["POSTGRES_DB"]
    shutil.rmtree(draft, ignore_errors=True)
    extra = shlex.split(os.environ.get("POSTGRES_INITDB_ARGS", ""))
    execute("initdb", "-D", draft, f"--username={user}", "--encoding=UTF8", "--auth=trust", *extra)
    with private_server(draft, given) as sockets:
        with session(sockets, user=user) as cursor:
            set_superuser(cursor, ROLE, link.reply["secrets"]["replication"])
            apply_password(cursor, link)
            if name != "postgres":
                cursor.execute(f"CREATE DATABASE {quote_ident(name, cursor)}")
        environment = os.environ | {"PGDATA": str(draft), "PGHOST": sockets, "PGUSER": user, "PGDATABASE": name}
        for script in sorted(Path("/docker-entrypoint-initdb.d").glob("*")):
            try:
                run_script(script, environment)
            except (Fault, OSError) as error:
                raise Fault(f"init script {script.name}: {error}") from error
    draft.rename(DATA)
    flush(VOLUME)


def run_script(script: Path, environment: dict[str, str]) -> None:
    psql = ["psql", "-X", "-q", "-o", "/dev/null", "-v", "ON_ERROR_STOP=1"]
    if script.suffix == ".sh":
        is_program = os.access(script, os.X_OK) and script.read_bytes().startswith(b"#!")
        shell = [] if is_program else [shutil.which("bash") or "sh", "-ec", SHELL_PRELUDE]
        print(execute(*shell, script, env=environment), end="")
    elif script.suffix == ".sql":
        execute(*psql, "-f", script, env=environment)
    elif script.name.endswith((".sql.gz", ".sql.xz", ".sql.zst")):
        with tempfile.NamedTemporaryFile(dir=VOLUME) as plain:
            if script.suffix == ".zst":
                execute("zstd", "-dfo", plain.name, script)
            else:
                with gzip.open(script) if script.suffix == ".gz" else lzma.open(script) as packed:
                    shutil.copyfileobj(packed, plain)
                plain.flush()
            execute(*psql, "-f", plain.name, env=environment)
    else:
        print(f"ignoring {script}")
        return
    print(f"ran {script}")
