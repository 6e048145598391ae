# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found,import-untyped"
"""Creates new data, and runs the init scripts as the entrypoint of the official image does."""

import contextlib
import gzip
import json
import lzma
import os
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

from psycopg2.extensions import quote_ident

from . import roles
from .link import Link
from .server import databases, error_in, execute, session
from .settings import DATA, ROLE, RUN, VOLUME, Fault, flush, write_atomically

SCRIPTS = Path("/docker-entrypoint-initdb.d")
DRAFT = VOLUME / "initializing"
# Names the directory with unfinished data, and the entries that it had before.
UNFINISHED = VOLUME / "unfinished"
SOCKETS, SETTINGS, EXPORTS = RUN / "init", RUN / "init.conf", RUN / "init.env"
# In the file, because a script may restart the server with options of its own.
INCLUDE = f"\ninclude_if_exists '{SETTINGS}'\n"
# The entrypoint sources scripts, so they use its functions, and their exports reach the later scripts.
PRELUDE = f"""
docker_process_sql() {{ psql -X -v ON_ERROR_STOP=1 "$@"; }}
docker_temp_server_start() {{ pg_ctl -w start; }}
docker_temp_server_stop() {{ pg_ctl -m fast -w stop; }}
psql=docker_process_sql
. "$0"
cat /proc/self/environ >{EXPORTS} 2>/dev/null || :
"""


def create(link: Link, given: dict[str, str], image_data: Path) -> None:
    """`image_data` is the PGDATA of the image. Scripts name that path, so the data is there while they run."""
    shutil.rmtree(DRAFT, ignore_errors=True)
    home = image_data if can_hold_data(image_data) else DRAFT
    write_atomically(UNFINISHED, json.dumps({"home": str(home), "entries": [] if home == DRAFT else os.listdir(home)}))
    try:
        extra = shlex.split(os.environ.get("POSTGRES_INITDB_ARGS", ""))
        if os.environ.get("POSTGRES_INITDB_WALDIR") or any(word.startswith(("-X", "--wald")) for word in extra):
            raise Fault(
                "POSTGRES_INITDB_WALDIR and --waldir are not supported: each replica keeps its WAL with its data"
            )
        user = os.environ["POSTGRES_USER"]
        execute("initdb", "-D", DRAFT, f"--username={user}", "--encoding=UTF8", "--auth=trust", *extra)
        move(list(DRAFT.iterdir()), home)
        fill(link, given, home)
        move(new_entries(), DATA)
    except BaseException:
        remove_unfinished()
        raise
    finally:
        link.report.pop("notices", None)
    shutil.rmtree(DRAFT, ignore_errors=True)
    UNFINISHED.unlink()
    flush(VOLUME)


def can_hold_data(path: Path) -> bool:
    """PostgreSQL accepts only a directory that its user owns and others cannot read."""
    if not path.is_relative_to(VOLUME):
        return False
    with contextlib.suppress(OSError):
        path.mkdir(parents=True, exist_ok=True)
        path.chmod(0o700)
        return path == VOLUME or not any(path.iterdir())
    return False


def move(entries: list[Path], target: Path) -> None:
    target.mkdir(exist_ok=True)
    for path in entries:
        path.rename(target / path.name)
    flush(target)


def new_entries() -> list[Path]:
    noted = json.loads(UNFINISHED.read_text())
    entries = (path for path in Path(noted["home"]).glob("*") if not path.name.startswith("restored-"))
    return [path for path in entries if path.name not in noted["entries"] and path not in (UNFINISHED, DRAFT, DATA)]


def remove_unfinished() -> None:
    """After an interruption, the files would look like the data of an ordinary service."""
    if not UNFINISHED.exists():
        return
    for path in [*new_entries(), DRAFT, DATA]:
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)
    UNFINISHED.unlink()
    flush(VOLUME)


def fill(link: Link, given: dict[str, str], home: Path) -> None:
    user, name = os.environ["POSTGRES_USER"], os.environ["POSTGRES_DB"]
    SOCKETS.mkdir(exist_ok=True)
    (SOCKETS / "hba").write_text("local all all trust\n")
    usual = [path for path in ("/var/run/postgresql", "/tmp") if os.access(path, os.W_OK)]
    private = {"listen_addresses": "", "port": "5432", "unix_socket_directories": ",".join([str(SOCKETS), *usual])}
    private |= {"hba_file": f"{SOCKETS}/hba", "synchronous_standby_names": "", "logging_collector": "off"}
    SETTINGS.write_text("".join(f"{key} = '{value}'\n" for key, value in private.items()))
    with (home / "postgresql.conf").open("a") as file:
        file.write(INCLUDE)
    options = shlex.join(f"--{key}={value}" for key, value in (given | private).items())
    environment = os.environ | {"PGDATA": str(home), "PGHOST": str(SOCKETS), "PGUSER": user, "PGDATABASE": name}

    def stop() -> None:
        subprocess.call(["pg_ctl", "stop", "-s", "-t", "3600", "-D", home], stderr=subprocess.DEVNULL)

    def start() -> None:
        """A script may have stopped the server, or started it with other sockets."""
        if subprocess.call(["pg_isready", "-q", "-h", SOCKETS, "-d", "postgres"]):
            stop()
            run(["pg_ctl", "start", "-s", "-t", "3600", "-D", home, "-o", options], environment, is_shown=False)

    try:
        start()
        with session(SOCKETS, user=user) as cursor:
            roles.set_superuser(cursor, ROLE, link.reply["secrets"]["replication"])
            roles.apply_password(cursor, link)
            roles.create_app_role(cursor)
            if name != "postgres":
                cursor.execute(f"CREATE DATABASE {quote_ident(name, cursor)}")
        variables = dict(environment)
        for script in scripts():
            link.report["notices"] = [{"code": "waiting", "message": f"the init script {script.name} is running"}]
            try:
                run_script(script, variables)
                start()
            except (Fault, OSError, EOFError, lzma.LZMAError) as error:
                raise Fault(f"init script {script.name}: {error}") from error
        with session(SOCKETS) as cursor:
            # A script may be the output of pg_dumpall.
            roles.Roles(link).repair(cursor)
            names = [other for other in databases(cursor) if other == name or other not in ("postgres", "template1")]
        for other in names:
            with session(SOCKETS, database=other) as cursor:
                roles.grant_database(cursor)
    finally:
        stop()
        SETTINGS.unlink()
    for path in (home / "postgresql.conf", home / "postgresql.auto.conf"):
        # The files that scripts have put beside the data move with it.
        text = path.read_bytes().replace(f"'{home}/".encode(), f"'{DATA}/".encode())
        write_atomically(path, text.replace(INCLUDE.encode(), b"\n"))


def shell() -> str:
    return shutil.which("bash") or "sh"


def scripts() -> list[Path]:
    """The image's shell expands the `*`, so the order is that of its locale, and hidden files are left out."""
    listing = subprocess.run([shell(), "-c", 'printf "%s\\0" "$0"/*', SCRIPTS], capture_output=True, check=True).stdout
    return [Path(os.fsdecode(name)) for name in listing.split(b"\0") if name and os.path.lexists(name)]


def run(words: list[str | Path], environment: dict[str, str], is_shown: bool = True) -> None:
    """The output goes to a file. A server that the program leaves running would keep a pipe open."""
    with tempfile.TemporaryFile("a+b", dir=VOLUME) as output:
        code = subprocess.call(words, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        output.seek(max(0, output.seek(0, os.SEEK_END) - (1 << 16)))
        text = output.read().decode(errors="replace")
    if code:
        raise Fault(error_in(text) or f"it exited with code {code}")
    if is_shown:
        print(text, end="")


def run_script(script: Path, environment: dict[str, str]) -> None:
    psql: list[str | Path] = ["psql", "-X", "-q", "-o", "/dev/null", "-v", "ON_ERROR_STOP=1"]
    if script.suffix == ".sh":
        is_program = os.access(script, os.X_OK) and script.read_bytes().startswith(b"#!")
        EXPORTS.write_bytes(b"")
        run([script] if is_program else [shell(), "-ec", PRELUDE, script], environment)
        pairs = (os.fsdecode(entry).partition("=") for entry in EXPORTS.read_bytes().split(b"\0") if entry)
        environment.update({name: value for name, _, value in pairs})
        EXPORTS.unlink()
    elif script.suffix == ".sql":
        run([*psql, "-f", script], environment)
    elif script.name.endswith((".sql.gz", ".sql.xz", ".sql.zst")):
        with tempfile.NamedTemporaryFile(dir=VOLUME) as plain:
            if script.suffix == ".zst":
                execute("zstd", "-dfo", plain.name, script)
            else:
                with gzip.open(script) if script.suffix == ".gz" else lzma.open(script) as packed:
                    shutil.copyfileobj(packed, plain)
                plain.flush()
            run([*psql, "-f", plain.name], environment)
    else:
        print(f"ignoring {script}")
        return
    print(f"ran {script}")
