# SPDX-License-Identifier: Apache-2.0
"""Paths, and the settings that the service gives in the way of the official PostgreSQL image."""

import glob
import os
import pwd
import shutil
import time
from collections.abc import Sequence
from pathlib import Path

TOOLS = Path("/.hivemind")
# In memory, so that it stays writable on a full disk and passwords stay off the disk.
RUN = Path("/dev/shm/hivemind")
VOLUME = Path(os.environ.get("HIVEMIND_DATABASE_VOLUME", "/var/lib/postgresql/data"))
DATA = VOLUME / "pgdata"
# The superuser that Patroni and replication use.
ROLE = "hivemind_replication"
# The agent's exit code for a fault that a restart cannot fix.
FATAL = 78
# Seconds. On a node that is short of CPU time, a restart would only repeat a slow start.
START_MAX = 300
MANAGED = {
    "archive_command",
    "archive_library",
    "archive_mode",
    "data_directory",
    "hba_file",
    "synchronous_standby_names",
}


class Fault(Exception):
    """A failure with a message for the user."""


def now() -> float:
    """Seconds on a clock that cannot be set, and that also counts while the machine is suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def flush(path: Path | str) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def write_atomically(path: Path, text: str | bytes) -> None:
    draft = path.with_suffix(".new")
    draft.write_bytes(text.encode() if isinstance(text, str) else text)
    flush(draft)
    draft.rename(path)
    flush(path.parent)


def prepare_environment() -> None:
    """Resolves the `_FILE` variables, and puts PostgreSQL's programs first in the PATH."""
    for name in ("POSTGRES_USER", "POSTGRES_PASSWORD", "POSTGRES_DB", "POSTGRES_INITDB_ARGS"):
        if (path := os.environ.pop(f"{name}_FILE", "")) and not os.environ.get(name):
            os.environ[name] = Path(path).read_text().rstrip("\n")
    os.environ["POSTGRES_USER"] = os.environ.get("POSTGRES_USER") or "postgres"
    os.environ["POSTGRES_DB"] = os.environ.get("POSTGRES_DB") or os.environ["POSTGRES_USER"]
    # Settings for clients, often from a shared env_file, would redirect the replica's own connections.
    for name in ("HOST", "HOSTADDR", "PORT", "USER", "PASSWORD", "DATABASE", "SSLMODE"):
        os.environ.pop(f"PG{name}", None)
    try:
        pwd.getpwuid(os.getuid())
    except KeyError:
        # PostgreSQL's programs require a user with a name. The supervisor can add one only if it starts as root.
        if os.getuid():
            os.environ["LD_PRELOAD"] = f"{os.environ.get('LD_PRELOAD', '')} {TOOLS}/lib/user-name.so".strip()
    places = ["/usr/lib/postgresql/*/bin", "/usr/libexec/postgresql*", "/usr/pgsql-*/bin", "/usr/local/pgsql/bin"]
    found = [path for place in places for path in sorted(glob.glob(f"{place}/postgres"), reverse=True)]
    if server := shutil.which("postgres") or next(iter(found), None):
        os.environ["PATH"] = f"{Path(server).resolve().parent}:{os.environ.get('PATH', os.defpath)}"


def parameters(command: Sequence[str]) -> dict[str, str]:
    """The parameters in a command such as `postgres -c work_mem=8MB --max-connections=200`."""
    words = iter(command[1:] if command and not command[0].startswith("-") else command)
    short = {"-c": "", "--": "", "-N": "max_connections=", "-B": "shared_buffers=", "-p": "port="}
    found = {}
    for word in words:
        name, equals, value = (short.get(word[:2], "") + (word[2:] or next(words, ""))).partition("=")
        name = name.strip().lower().replace("-", "_")
        if word[:2] not in short or not equals or not name.replace(".", "_").isidentifier() or "\n" in value:
            raise Fault(f"unsupported argument `{word}` in the command; use -c NAME=VALUE")
        if name in MANAGED or name == "port" and value != "5432":
            raise Fault(f"the parameter {name} is managed by Hivemind and cannot be set")
        found[name] = value
    return found


def is_disk_full() -> bool:
    """Whether there is too little room for the next two WAL segments."""
    return shutil.disk_usage(VOLUME).free < 32 << 20


def wal_megabytes_max() -> int:
    """The WAL that is kept for an absent replica or an unreachable bucket."""
    return max(64, min(shutil.disk_usage(VOLUME).total // 10 >> 20, 16_384))
