# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found,import-untyped"
"""Checks that an image fits the data. One that sorts text differently would silently corrupt the indexes.

A collation is compared by the version that PostgreSQL stores with it, by the version that its library reports, and by
the order of sample texts, because musl and C.UTF-8 have no version. Data that uses only the C locale fits every image.
"""

import contextlib
import json
import os
import shutil
import time
from pathlib import Path
from typing import Any

import psycopg2

from .link import Json, Link
from .server import QUIET, databases, execute, major_version, private_server, session
from .settings import DATA, ROLE, VOLUME, Fault, now, write_atomically

# In the data directory, so that copies and backups have it: the collations as the last image has computed them.
RECORD = "hivemind.collations"
ACCEPT = "HIVEMIND_ACCEPT_COLLATION"
LETTERS = "aAbBzZ19 -_.,$+~éÉßäåñıİœяЯαあア中한€😀\u0378\U00030000"
SAMPLES = [*LETTERS, *(first + second for first in LETTERS for second in LETTERS), "1-1", "a-b", "a b", "ab-", "ch"]
USED = """
    SELECT to_jsonb(c), pg_collation_actual_version(oid), oid::regcollation::text FROM pg_collation c
    WHERE collprovider IN ('c', 'i') AND oid IN (
        SELECT attcollation FROM pg_attribute UNION SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_collation'::regclass
    )
"""
# Before version 15 a database has no version of its own, but initdb has stored one for each locale of the system.
SAME_LOCALE = """
    SELECT collversion, pg_collation_actual_version(oid) FROM pg_collation
    WHERE collprovider = 'c' AND collencoding = %s AND lower(replace(collcollate, '-', '')) = lower(replace(%s, '-', ''))
"""


def order(cursor: Any, entry: Json, name: str) -> str | None:
    if entry["provider"] != "c" or entry["encoding"] != "UTF8":
        return None
    ordering = f'ORDER BY word COLLATE {name.replace("%", "%%")}, word COLLATE "C"'
    cursor.execute(f"SELECT md5(string_agg(word, '/' {ordering})) FROM unnest(%s) word", [SAMPLES])
    return str(cursor.fetchone()[0])


def of_database(cursor: Any) -> list[Json]:
    cursor.execute(
        "SELECT to_jsonb(d), pg_encoding_to_char(encoding) FROM pg_database d WHERE datname = current_database()"
    )
    row, encoding = cursor.fetchone()
    if "datcollversion" in row:
        cursor.execute("SELECT %s, pg_database_collation_actual_version(%s)", [row["datcollversion"], row["oid"]])
    else:
        cursor.execute(SAME_LOCALE, [row["encoding"], row["datcollate"]])
    locale = row.get("datlocale") or row.get("daticulocale") or row["datcollate"]
    found = [(row.get("datlocprovider", "c"), locale, *(cursor.fetchone() or (None, None)), '"default"')]
    cursor.execute(USED)
    for other, version, name in cursor.fetchall():
        locale = other.get("colllocale") or other.get("colliculocale") or other["collcollate"]
        found.append((other["collprovider"], locale, other["collversion"], version, name))
    entries = []
    for provider, locale, stored, version, name in found:
        if provider == "i" or provider == "c" and locale not in ("C", "POSIX"):
            entry = {"provider": provider, "locale": locale, "encoding": encoding, "stored": stored, "version": version}
            entries.append(entry | {"order": order(cursor, entry, name)})
    return entries


def used(host: Path | str, password: str | None = None, user: str = ROLE) -> list[Json]:
    """The collations in a server's data that depend on a library, as that server computes them."""
    entries: list[Json] = []
    with session(host, password, user) as cursor:
        names = [name for name in databases(cursor) if name != "template1"]
    for name in names:
        with session(host, password, user, name) as cursor:
            entries += [entry for entry in of_database(cursor) if entry not in entries]
    return entries


def probe(entries: list[Json], scratch: Path) -> list[Json]:
    """The same collations as this image computes them, in an empty server."""
    if not entries:
        return []
    shutil.rmtree(scratch, ignore_errors=True)
    try:
        execute(
            "initdb", "-D", scratch, f"--username={ROLE}", "--encoding=UTF8", "--locale=C", "--no-sync", "--auth=trust"
        )
        with private_server(scratch, {"fsync": "off", "shared_buffers": "8MB"}) as sockets, session(sockets) as cursor:
            return [probe_one(cursor, entry, f"public.probe{number}") for number, entry in enumerate(entries)]
    finally:
        shutil.rmtree(scratch, ignore_errors=True)


def probe_one(cursor: Any, entry: Json, name: str) -> Json:
    provider = "icu" if entry["provider"] == "i" else "libc"
    try:
        cursor.execute(f"CREATE COLLATION {name} (provider = {provider}, locale = %s)", [entry["locale"]])
    except psycopg2.Error as error:
        # The locale exists, but only for another encoding than that of the empty server.
        if entry["encoding"] != "UTF8" and "does not match" in str(error):
            return entry
        return entry | {"is_missing": True}
    cursor.execute("SELECT collversion FROM pg_collation WHERE oid = %s::regcollation", [name])
    version = cursor.fetchone()[0]
    return entry | {"version": version, "order": order(cursor, entry, name)}


def difference(actual: list[Json], earlier: list[Json], trusts_record: bool = False) -> str | None:
    """Describes the first collation that has changed.

    `actual` has this image's results and the stored versions, and `earlier` the results of the image that ran the data.
    With `trusts_record`, an outdated stored version is accepted if it was outdated with that image too.
    """
    for entry in actual:
        name = f"{'ICU' if entry['provider'] == 'i' else 'the C library'}'s collation {entry['locale']}"
        same = (one for one in earlier if all(one[key] == entry[key] for key in ("provider", "locale", "encoding")))
        before = next(same, None)
        if entry.get("is_missing"):
            return f"this image lacks {name}"
        # Without a record, a missing stored version means a library that has none.
        versions = [entry["stored"]] if before is None else [before["version"]]
        if before is not None:
            versions = list(filter(None, versions if trusts_record else [*versions, entry["stored"]]))
        for version in versions:
            if version != entry["version"]:
                return f"{name} has version {entry['version'] or 'none'} in this image, but {version or 'none'} in the data"
        if before is not None and before["order"] != entry["order"]:
            return f"{name} sorts differently in this image"
    return None


def recorded(directory: Path) -> list[Json]:
    try:
        return list(json.loads((directory / RECORD).read_text()))
    except (OSError, ValueError):
        return []


def record(entries: list[Json], directory: Path = DATA) -> None:
    if entries != recorded(directory):
        write_atomically(directory / RECORD, json.dumps(entries))


def of_own_server(sockets: str, directory: Path, user: str = ROLE, trusts_record: bool = False) -> str | None:
    try:
        return difference(used(sockets, user=user), recorded(directory), trusts_record)
    except psycopg2.Error as error:
        if not any(word in str(error) for word in ("locale", "ICU")):
            raise
        return f"this image lacks a locale of the data ({' '.join(str(error).rpartition('FATAL:')[2].split())[:120]})"


def reject(cause: str | None, way_out: str) -> None:
    if cause and os.environ.get(ACCEPT) != "true":
        raise Fault(f"{cause}, which would corrupt text indexes; {way_out}; or set {ACCEPT}=true, then REINDEX")


def version_fault(found: str, name: str) -> Fault:
    return Fault(
        f"the data is for PostgreSQL {found}, but the image has {major_version()}; "
        f"keep the previous image, and run `hivemind database upgrade {name} --image IMAGE`"
    )


def check_restored(sockets: str, directory: Path) -> None:
    way_out = "restore into a database with the image that wrote the backup, then use `hivemind database upgrade`"
    reject(of_own_server(sockets, directory, trusts_record=True), way_out)


def check_adopted(sockets: str) -> None:
    way_out = "start it with the image that wrote the data, then use `hivemind database upgrade`"
    reject(of_own_server(sockets, DATA, user=os.environ["POSTGRES_USER"]), way_out)


def check_image(link: Link, given: dict[str, str], has_data: bool) -> None:
    """Checks an image that the primary has not run yet, before Patroni starts a server with it."""
    name, replica = link.reply["name"], link.reply["replica"]
    way_out = f"keep the previous image, and run `hivemind database upgrade {name} --image IMAGE`"
    end = now() + 15
    while link.reply.get("image") != link.state.get("served_image") and "image" in link.reply:
        if link.state["epoch"] != link.report["epoch"]:
            raise SystemExit
        holder = link.state.get("holder")
        if holder != replica and (primary := link.peer(holder)).get("report", {}).get("state") == "primary":
            with contextlib.suppress(psycopg2.Error):
                return reject(from_primary(primary["address"], link), way_out)
        # Without data there is nothing to start, unless this replica must report that or restore a backup.
        is_waiting = now() < end if has_data else "served_image" in link.state and "order" not in link.state
        if not is_waiting or holder in (None, replica):
            return reject(from_data(link, given) if has_data else None, way_out)
        time.sleep(0.5)


def from_primary(address: str, link: Link) -> str | None:
    password = link.reply["secrets"]["replication"]
    with session(address, password) as cursor:
        if (found := str(cursor.connection.server_version // 10000)) != major_version():
            raise version_fault(found, link.reply["name"])
    entries = used(address, password)
    return difference(probe(entries, VOLUME / "probe"), entries)


def from_data(link: Link, given: dict[str, str]) -> str | None:
    is_copy = any((DATA / name).exists() for name in ("standby.signal", "backup_label"))
    if not is_copy and link.state["last_primary"] == link.reply["replica"]:
        try:
            # Recovery replays pages and compares no texts, so it is safe with any collation.
            with private_server(DATA, given | QUIET) as sockets:
                return of_own_server(sockets, DATA)
        except Fault as fault:
            # Patroni reports other causes, and a restore must remain possible.
            if '"lc_' in str(fault) or "locale" in str(fault):
                return f"this image lacks a locale of the data ({fault})"
    entries = recorded(DATA)
    return difference(probe(entries, VOLUME / "probe"), entries)
