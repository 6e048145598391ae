#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls, disable-error-code="import-not-found"
"""Measures `cluster restore` of ten apps on three nodes. Start it as `Benchmarks/run restore`."""

import math
import os
import pwd
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import measuring
from measuring import BINARIES, DIRECTORY, begin_table, row

os.environ |= {"HIVEMIND_BUILD_DIR": BINARIES, "TMPDIR": DIRECTORY}
sys.path.append(str(Path(__file__).resolve().parents[1] / "Tests/Operations"))
import disasters  # noqa: E402
from databases import BIN, CACHE, PASSWORD, PORT, DatabaseCluster, bucket_server  # noqa: E402
from nodes import eventually, run  # noqa: E402
from projects import RARELY  # noqa: E402

GIGABYTES = float(os.environ.get("GIGABYTES", "5"))
# Nine apps have a volume, and the tenth is a database. Each holds a tenth of the data.
APPS = [f"app{number}" for number in range(9)]
MEGABYTES_EACH = max(1, round(GIGABYTES * 100))
TARGET, LONG = "s3://backups/prod", 3600
AS_POSTGRES = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]


def load_rows(host: str, port: int) -> None:
    """One unit of pgbench's scale takes 16 MB."""
    login = {"PGUSER": "postgres", "PGDATABASE": "postgres", "PGPASSWORD": PASSWORD}
    run(BIN / "pgbench", "-h", host, "-p", port, "-i", "-s", math.ceil(MEGABYTES_EACH / 16), env=login, timeout=LONG)


def fill(cluster: Any) -> list[Path]:
    """Returns the directories of the volumes."""
    disasters.import_files_image(cluster[0])
    cluster.create()
    load_rows(cluster[0].address, PORT)
    for app in APPS:
        cluster[0].cli("deploy", app, "--image", disasters.FILES_IMAGE, "--volume", f"{app}:/data")
    volumes = [disasters.volume_path(cluster.nodes, app) for app in APPS]
    for volume in volumes:
        for number in range(MEGABYTES_EACH):
            (volume / f"file{number}").write_bytes(os.urandom(1_000_000))
    return volumes


class ToolsAlone:
    """The same data in the same bucket, with restic and pgBackRest by hand. It restores one replica and starts no app."""

    def __init__(self, server: Any) -> None:
        self.home = Path(DIRECTORY, "alone")
        self.data, user = self.home / "data", pwd.getpwnam("postgres")
        self.home.mkdir()
        os.chmod(DIRECTORY, 0o711)
        os.chown(self.home, user.pw_uid, user.pw_gid)
        options = {"repo1-type": "s3", "repo1-path": "/alone-rows", "repo1-s3-bucket": "backups"}
        options |= {"repo1-s3-endpoint": server.address, "repo1-storage-port": "8443", "repo1-storage-verify-tls": "n"}
        options |= {"repo1-s3-key": "test", "repo1-s3-key-secret": "sesame", "repo1-s3-region": "us-east-1"}
        options |= {"repo1-s3-uri-style": "path", "repo1-cipher-type": "aes-256-cbc", "repo1-cipher-pass": "alone"}
        options |= {"repo1-bundle": "y", "compress-type": "zst", "process-max": "2", "start-fast": "y"}
        options |= {"stanza": "db", "pg1-path": str(self.data), "pg1-socket-path": str(self.home)}
        options |= {"lock-path": str(self.home), "spool-path": str(self.home), "log-level-file": "off"}
        self.env = {f"PGBACKREST_{name.upper().replace('-', '_')}": value for name, value in options.items()}
        self.env |= {
            "RESTIC_REPOSITORY": f"s3:{disasters.endpoint(server)}/backups/alone-files",
            "RESTIC_PASSWORD": "x",
        }
        self.env |= {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "sesame"}
        self.env["PATH"] = f"{self.shipped_programs()}:{os.environ['PATH']}"

    def shipped_programs(self) -> Path:
        """A directory with the restic and the pgBackRest that Hivemind runs. The system's are years older."""
        run("tar", "-xzf", CACHE / "postgres-tools.tar.gz", "-C", self.home, "./lib", "./bin/pgbackrest")
        programs = self.home / "bin"
        launcher = programs / "pgbackrest"
        launcher.write_text(launcher.read_text().replace("/.hivemind", str(self.home)))
        (programs / "restic").symlink_to(CACHE / "restic")
        return programs

    def run(self, *words: Any) -> str:
        return str(run(*words, env=self.env, cwd=self.home, timeout=LONG).stdout)

    def pg_ctl(self, verb: str) -> None:
        self.run(*AS_POSTGRES, BIN / "pg_ctl", verb, "-D", self.data, "-l", self.home / "log", "-t", LONG)

    def back_up(self, volumes: list[Path]) -> None:
        self.run("restic", "--no-cache", "init")
        self.run("restic", "--no-cache", "backup", *volumes)
        self.run(*AS_POSTGRES, BIN / "initdb", "--no-locale", "-E", "UTF8", "-A", "trust", self.data)
        settings = f"listen_addresses=''\nunix_socket_directories='{self.home}'\narchive_mode=on\n"
        (self.data / "postgresql.conf").write_text(settings + "archive_command='pgbackrest archive-push %p'\n")
        self.pg_ctl("start")
        self.run(*AS_POSTGRES, "pgbackrest", "stanza-create")
        load_rows(str(self.home), 5432)
        self.run(*AS_POSTGRES, "pgbackrest", "backup", "--type=full")
        self.pg_ctl("stop")
        shutil.rmtree(self.data)

    def restore_rows(self) -> None:
        self.run(*AS_POSTGRES, "pgbackrest", "restore")
        self.pg_ctl("start")
        query = [BIN / "psql", "-h", self.home, "-U", "postgres", "-Atc", "SELECT pg_is_in_recovery()"]
        eventually(lambda: self.run(*query).strip() == "f", "the end of the recovery", LONG)

    def restore(self) -> float:
        start = time.monotonic()
        with ThreadPoolExecutor() as pool:
            rows = pool.submit(self.restore_rows)
            self.run("restic", "--no-cache", "restore", "latest", "--target", self.home / "files")
            rows.result()
        os.sync()
        took = time.monotonic() - start
        self.pg_ctl("stop")
        shutil.rmtree(self.home)
        return took


def peaks(cluster: Any) -> list[float]:
    return [measuring.Node(node.socket, process=node.process).peak() for node in cluster]


def restore(node: Any, command: list[str]) -> dict[str, float]:
    """Returns the seconds from the command until each phase ended. The phases overlap.

    The last one includes both standbys of the database.
    """
    start = time.monotonic()
    node.cli(*command, "--no-wait", timeout=LONG)
    ends = {"the state is imported": time.monotonic() - start}
    while time.monotonic() - start < LONG:
        view, now = node.api("GET", "/v1/cluster/restores/cluster"), time.monotonic() - start
        assert view["state"] != "failed", view
        for kind in ("image", "volume", "database", "app"):
            if all(item["state"] == "done" for item in view["items"] if item["kind"] == kind):
                ends.setdefault(f"every {kind} is back", now)
        if view["state"] == "done":
            # After 30 seconds, a restore stops waiting for the last replica of an app.
            eventually(lambda: node.api("GET", "/v1/databases/db")["status"] == "healthy", "all standbys", LONG)
            now = time.monotonic() - start
            return ends | {"the database is healthy and the cluster owns the target": now}
        time.sleep(0.25)
    raise TimeoutError(view)


def measure(old: Any, server: Any) -> None:
    alone = ToolsAlone(server)
    alone.back_up(fill(old))
    old.wait()
    old[0].cli("secret", "set", "keys", stdin=disasters.KEYS)
    flags = ["--credentials", "keys", "--endpoint", disasters.endpoint(server), "--schedule", RARELY, "--now"]
    old[0].cli("cluster", "backup", "--to", TARGET, *flags, timeout=LONG)
    backup_peaks = peaks(old)
    disasters.stop_machines(old.nodes)
    lost_at = time.monotonic()
    disasters.delete_data(old.nodes)
    os.sync()
    by_hand = alone.restore()

    new = disasters.successor(old, "new1", "new2", "new3")
    # Nobody sets up three machines faster. The restore would otherwise wait for the old cluster's next sign of life.
    time.sleep(max(0, lost_at + 30 - time.monotonic()))
    idle_peaks = peaks(new)
    ends = restore(new[0], disasters.restore_command(new[0], TARGET, disasters.recovery_code(old), server))
    for app in APPS:
        assert len(list(disasters.volume_path(new.nodes, app).glob("file[0-9]*"))) == MEGABYTES_EACH
    assert int(new.sql("SELECT count(*) FROM pgbench_accounts")) == math.ceil(MEGABYTES_EACH / 16) * 100_000
    title = f"restore of ten apps with {GIGABYTES:g} GB on three nodes"
    row(title, "s", [max(ends.values())], ("restic and pgBackRest alone", [by_hand]), "300 s, 1.5 x")
    for phase, end in ends.items():
        row(f"until {phase}", "s", [end])
    row("peak memory of a daemon, with the backup", "MiB", backup_peaks)
    row("peak memory of a daemon, with the restore", "MiB", peaks(new), ("before the restore", idle_peaks))


if __name__ == "__main__":
    begin_table()
    with DatabaseCluster() as three, bucket_server(three.network, gigabytes=2 + math.ceil(3 * GIGABYTES)) as s3:
        measure(three, s3)
