# SPDX-License-Identifier: Apache-2.0
"""A replica's part in an upgrade. `UpgradePlan.swift` has the phases, and `rebuild.py` is the job with the new image.

The job shares only the primary's volume. The replica offers its server there as a socket, and reads the job's results.
"""

import contextlib
import json
import logging
import os
import shutil
import signal
import socket
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from .link import Json, Link
from .server import QUIET, private_server
from .settings import DATA, RUN, VOLUME, Fault, flush

log = logging.getLogger(__name__)
SOCKET = ".s.PGSQL.5432"


def work_directory(number: int | str) -> Path:
    return VOLUME / f"upgrade-{number}"


def old_data() -> list[int]:
    names = (path.parent.name.rpartition("-")[2] for path in VOLUME.glob("before-upgrade-*/PG_VERSION"))
    return sorted(int(name) for name in names if name.isdigit())


def progress(link: Link) -> Json:
    found: Json = link.state.get("upgrade", {}).get("progress", {})
    return found


def has_turn(link: Link, phase: str) -> bool:
    upgrade = link.state.get("upgrade", {})
    return "job" in upgrade and upgrade["replica"] == link.reply["replica"] and upgrade["progress"]["phase"] == phase


@contextlib.contextmanager
def relay(directory: Path, sockets: Path | str) -> Iterator[None]:
    """Forwards the connections to a socket in `directory` to the server."""

    def pump(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while chunk := source.recv(1 << 18):
                target.sendall(chunk)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def forward(client: socket.socket) -> None:
        with client, socket.socket(socket.AF_UNIX) as server, contextlib.suppress(OSError):
            server.connect(f"{sockets}/{SOCKET}")
            threading.Thread(target=pump, args=[client, server], daemon=True).start()
            pump(server, client)

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=forward, args=[listener.accept()[0]], daemon=True).start()

    directory.mkdir(parents=True, exist_ok=True)
    (directory / SOCKET).unlink(missing_ok=True)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(directory / SOCKET))
        listener.listen()
        threading.Thread(target=accept, daemon=True).start()
        try:
            yield
        finally:
            listener.shutdown(socket.SHUT_RDWR)


def await_result(link: Link, number: int, phase: str, sockets: Path | str) -> Json:
    """Returns the job's result for a phase. The operator ends the phase if the job does not."""
    result = work_directory(number) / f"{phase}.json"
    with relay(work_directory(number) / phase, sockets):
        while not result.exists():
            if not has_turn(link, phase) or progress(link)["id"] != number:
                return {"error": "it was cancelled"}
            time.sleep(0.1)
    return dict(json.loads(result.read_text()))


def attend(link: Link) -> None:
    """One step beside the running server."""
    number = progress(link).get("id", 0)
    if has_turn(link, "checking"):
        try:
            result = await_result(link, number, "checking", RUN)
        except OSError as error:
            result = {"error": str(error)}
        link.insist("checked", job=number, **result)
    if has_turn(link, "copying"):
        log.info("stopping for the upgrade")
        # Patroni shuts the server down, and the supervisor starts the agent again, which then reaches `hold`.
        os.kill(os.getpid(), signal.SIGTERM)
        threading.Event().wait()
    remove_leftovers(link)
    link.report["old_data"] = old_data()


def remove_leftovers(link: Link) -> None:
    # The directories are listed first, so none of them is newer than the state that judges it.
    works = [path for path in VOLUME.glob("upgrade-*") if path.name.removeprefix("upgrade-").isdigit()]
    kept = list(VOLUME.glob("before-upgrade-*"))
    state = link.state
    upgrade = state.get("upgrade", {})
    phase = upgrade.get("progress", {}).get("phase")
    unused = [
        path for path in works if phase not in ("checking", "copying") or path != work_directory(upgrade["epoch"])
    ]
    if phase == "failed" and upgrade["epoch"] != state["epoch"]:
        unused.append(VOLUME / f"restored-{upgrade['epoch']}")
    for path in kept:
        number = path.name.rpartition("-")[2]
        if number.isdigit() and int(number) <= state.get("deleted_old_data", -1):
            unused.append(path)
    for path in unused:
        shutil.rmtree(path, ignore_errors=True)


def hold(link: Link, given: dict[str, str]) -> None:
    """Returns when Patroni may start. Until then no client reaches the data, so the copy misses no commit."""
    while link.state["epoch"] == link.report["epoch"]:
        upgrade = link.state.get("upgrade", {})
        phase = upgrade.get("progress", {}).get("phase")
        if has_turn(link, "copying"):
            link.report["state"] = "upgrading"
            link.insist("copied", job=upgrade["epoch"], **copy(link, given, upgrade["epoch"]))
        elif phase == "switching" or phase == "starting" and link.reply.get("image") != upgrade["target"].get("digest"):
            link.report["state"] = "waiting for its image"
            time.sleep(0.1)
        else:
            link.report["state"] = "starting"
            return
    raise SystemExit


def copy(link: Link, given: dict[str, str], number: int) -> Json:
    restored = VOLUME / f"restored-{number}"
    try:
        if not restored.exists():
            if (DATA / "standby.signal").exists() or not (DATA / "PG_VERSION").exists():
                raise Fault("the primary has changed")
            with private_server(DATA, given | QUIET) as sockets:
                result = await_result(link, number, "copying", sockets)
            if "error" in result:
                return result
            (work_directory(number) / "data").rename(restored)
            flush(VOLUME)
        # This image's pg_controldata may not understand the new files.
        return {"system_id": json.loads((work_directory(number) / "copying.json").read_text())["system_id"]}
    except (Fault, OSError) as error:
        return {"error": str(error)}


def of_epoch(link: Link) -> Json | None:
    """The upgrade or undo that has started this agent's epoch; None after a restore."""
    upgrade: Json = link.state.get("upgrade", {})
    if (old := upgrade.get("undoes")) and old["epoch"] == link.report["epoch"]:
        # An undo replaces the record of its upgrade before it starts an epoch of its own.
        return {"epoch": old["epoch"], "replica": old["replicas"][0]}
    return upgrade if upgrade.get("epoch") == link.report["epoch"] else None


def swap_data(link: Link, upgrade: Json, previous: int) -> None:
    """Puts the data of the epoch `previous` aside, and the result of the upgrade or undo in its place. It can be repeated."""
    kept, result = VOLUME / f"before-upgrade-{upgrade['epoch']}", VOLUME / f"restored-{upgrade['epoch']}"
    if old := upgrade.get("undoes"):
        result = VOLUME / f"before-upgrade-{old['epoch']}"
        shutil.rmtree(VOLUME / f"restored-{old['epoch']}", ignore_errors=True)
        if previous == old["own_epoch"] and not result.exists():
            # This replica never left the old data.
            return
    is_primary = upgrade["replica"] == link.reply["replica"]
    if not kept.exists():
        if is_primary and not result.exists():
            raise Fault(f"its volume lacks the directory {result.name}")
        DATA.mkdir(exist_ok=True)
        DATA.rename(kept)
    if result.exists():
        result.rename(DATA)
    flush(VOLUME)
    # An upgrade that went back never served its data, which would take the space of the next attempt.
    is_unused = bool(old) and "error" in upgrade["progress"]
    if not is_unused and not is_primary and not DATA.exists():
        # Commits wait for this replica's copy, so it must fit. The primary keeps the old data.
        is_unused = shutil.disk_usage(VOLUME).free < 1.2 * sum(path.lstat().st_size for path in kept.rglob("*"))
    # The directory stays, because it shows a repeated call that the swap is done.
    for path in kept.iterdir() if is_unused else []:
        shutil.rmtree(path) if path.is_dir() and not path.is_symlink() else path.unlink()
