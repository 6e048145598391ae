# SPDX-License-Identifier: Apache-2.0
"""Prepares the data directory before Patroni starts. A directory gets its final name only when it is complete."""

import contextlib
import os
import shutil
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from . import collation, initdb, upgrade
from .link import Link
from .roles import apply_password, set_superuser
from .server import check, private_server, session, system_id
from .settings import DATA, ROLE, RUN, VOLUME, Fault, flush, write_atomically

REWRITING = VOLUME / "rewriting"
# Marks data from before a restore that also had backups. The next restore deletes only such data.
ARCHIVED = "hivemind.archived"
# The database's ID, then the system IDs of its data. A restore or an upgrade replaces the one in the state.
SYSTEM_IDS = VOLUME / "system-ids"
# Names the epoch whose data is a copy of a volume, which was recovered in the data directory itself.
RECOVERED = VOLUME / "recovered"


class OtherData(Fault):
    """The volume has files, but not the data of this database."""


def has_other_data(link: Link) -> bool:
    if not ((DATA / "global/pg_control").exists() and (DATA / "PG_VERSION").exists()):
        return False
    with contextlib.suppress(Fault):
        return system_id(DATA) != link.state.get("system_id")
    return True


def own_ids(link: Link) -> list[str]:
    """The system IDs that this replica has seen in its database, with the current one last."""
    words = SYSTEM_IDS.read_text().split() if SYSTEM_IDS.exists() else []
    known = words[1:] if words[:1] == [link.state["id"]] else []
    current = link.state.get("system_id")
    return [one for one in known[-100:] if one != current] + [current] if current else known


def is_own(link: Link, directory: Path) -> bool:
    """The system ID is the first field of pg_control in every version, so this works for any image."""
    with contextlib.suppress(OSError), (directory / "global/pg_control").open("rb") as control:
        return str(int.from_bytes(control.read(8), sys.byteorder)) in own_ids(link)
    return False


def keep_other_data(epoch: int) -> None:
    """Moves the files of the data directory to a name that is never deleted."""
    if not any(DATA.glob("*")):
        return
    kept, count = VOLUME / f"other-data-{epoch}", 1
    while kept.exists():
        count += 1
        kept = VOLUME / f"other-data-{epoch}-{count}"
    DATA.rename(kept)
    flush(VOLUME)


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
    link.report["version"] = int(version)
    initdb.remove_unfinished()
    if REWRITING.exists():
        if DATA.exists():
            shutil.rmtree(DATA)
        REWRITING.unlink()
        flush(VOLUME)
    adopt_layout()
    enter_epoch(link)
    link.report["old_data"] = upgrade.old_data()
    image_data = Path(os.environ.get("PGDATA") or "/var/lib/postgresql/data")
    os.environ["PGDATA"] = str(DATA)
    # The supervisor has killed all earlier processes, whose numbers may be in use again.
    for path in [
        DATA / "postmaster.pid",
        *(Path(place, ".s.PGSQL.5432.lock") for place in (RUN, "/tmp", "/var/run/postgresql")),
    ]:
        with contextlib.suppress(OSError):
            path.unlink()
    upgrade.hold(link, given)
    exists = (DATA / "global/pg_control").exists() and (DATA / "PG_VERSION").exists()
    if exists and (found := (DATA / "PG_VERSION").read_text().strip()) != version:
        raise collation.version_fault(found, link.reply["name"])
    is_new = "system_id" not in link.state
    while "system_id" not in link.state and link.state["epoch"] == link.report["epoch"]:
        if link.state["last_primary"] != link.reply["replica"]:
            link.report["state"] = "waiting for a primary"
            time.sleep(0.1)
            continue
        link.report["state"] = "initializing"
        if exists:
            adopt(link, given)
        else:
            initdb.create(link, given, image_data)
        link.insist("initialize", system_id=system_id(DATA))
    if link.state["epoch"] != link.report["epoch"]:
        raise SystemExit
    if has_other_data(link):
        raise OtherData("its volume holds the data of another database, or a damaged pg_control")
    if not exists and link.reply["replica"] not in (link.state["last_primary"], link.state.get("standby")):
        # A copy of the primary needs an empty directory.
        keep_other_data(link.report["epoch"])
    # A full disk must not prevent the start. Without the record, a restore only keeps more files.
    with contextlib.suppress(OSError):
        write_atomically(SYSTEM_IDS, " ".join([link.state["id"], *own_ids(link)]))
    if not is_new:
        collation.check_image(link, given, exists)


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
    state, epoch = link.state, link.report["epoch"]
    if state["epoch"] != epoch:
        # `restore --empty` also changes the ID, which must not enter the marker with an earlier epoch.
        raise SystemExit
    marker, identity = VOLUME / "epoch", state["id"]
    previous, current = marker.read_text() if marker.exists() else "", f"{identity} {epoch}"
    if previous.startswith(f"{identity} ") and previous != current:
        if int(previous.split()[1]) > epoch:
            raise Fault("its data was restored after the time of the cluster's state")
        if RECOVERED.exists() and RECOVERED.read_text() == current:
            return write_atomically(marker, current)
        kept, restored = VOLUME / f"before-restore-{epoch}", VOLUME / f"restored-{epoch}"
        cause = upgrade.of_epoch(link)
        # The volume may have changed while the replica was stopped. The primary of an upgrade has just run its data.
        if not (cause and cause["replica"] == link.reply["replica"]) and not is_own(link, DATA):
            keep_other_data(epoch)
        if cause:
            upgrade.swap_data(link, cause, int(previous.split()[1]))
            return write_atomically(marker, current)
        if not kept.exists():
            for older in VOLUME.glob(f"before-restore-*/{ARCHIVED}"):
                # An empty directory holds only the mark.
                if is_own(link, older.parent) or list(older.parent.iterdir()) == [older]:
                    shutil.rmtree(older.parent)
            DATA.mkdir(exist_ok=True)
            DATA.rename(kept)
            if state["backups"]:
                (kept / ARCHIVED).touch()
        if restored.exists():
            restored.rename(DATA)
        elif state["last_primary"] != link.reply["replica"]:
            # Commits wait for this replica's copy, so it must fit. The replica that restored keeps the old data.
            if shutil.disk_usage(VOLUME).free < 1.2 * sum(path.lstat().st_size for path in kept.rglob("*")):
                shutil.rmtree(kept)
        flush(VOLUME)
    elif previous != current and epoch > 0 and DATA.exists():
        # After `restore --empty`, the rest of the lost data must neither become the new data nor block a copy of it.
        is_late_standby = bool(previous) and link.reply["replica"] not in (state["last_primary"], state.get("standby"))
        if "system_id" not in state or is_late_standby:
            DATA.rename(VOLUME / f"before-restore-{epoch}")
    if previous != current:
        write_atomically(marker, current)


def adopt(link: Link, given: dict[str, str]) -> None:
    if (DATA / "standby.signal").exists():
        raise Fault("its volume is a copy of a standby, which may lack commits; use the volume of the last primary")
    with private_server(DATA, given) as sockets, session(sockets, user=os.environ["POSTGRES_USER"]) as cursor:
        collation.check_adopted(sockets)
        set_superuser(cursor, ROLE, link.reply["secrets"]["replication"])
        apply_password(cursor, link, is_known="password" not in link.reply["secrets"])
