# SPDX-License-Identifier: Apache-2.0
"""A pgBackRest repository in a bucket."""

import contextlib
import functools
import json
import select
import socket
import socketserver
import ssl
import threading
from pathlib import Path
from typing import Any

from . import wal
from .bucket import Bucket, connect
from .data import execute
from .link import Json
from .settings import DATA, ROLE, RUN, TOOLS, Fault, wal_megabytes_max, write_atomically


class PgBackRest:
    """Writes the configuration `PURPOSE.conf`. Each database has a path in the bucket, and each epoch a stanza there."""

    def __init__(self, purpose: str, bucket: Bucket, stanza: str) -> None:
        self.file, self.bucket, self.stanza = RUN / f"{purpose}.conf", bucket, stanza
        options = {
            "repo1-type": "s3",
            "repo1-path": f"/{bucket.prefix}",
            "repo1-s3-bucket": bucket.name,
            "repo1-s3-endpoint": bucket.endpoint,
            "repo1-s3-region": bucket.region,
            "repo1-s3-uri-style": "host" if bucket.is_virtual else "path",
            "repo1-s3-key": bucket.keys["id"],
            "repo1-s3-key-secret": bucket.keys["key"],
            "repo1-s3-token": bucket.keys.get("token"),
            "repo1-storage-port": bucket.port,
            "repo1-storage-ca-file": bucket.authority and RUN / f"{purpose}.pem",
            "repo1-bundle": "y",
            "archive-push-queue-max": f"{wal_megabytes_max()}MiB",
            "compress-type": "zst",
            "start-fast": "y",
            "io-timeout": 15,
            "lock-path": RUN / f"{purpose}.locks",
            "spool-path": RUN,
            "log-level-file": "off",
            "log-level-console": "off",
            "log-level-stderr": "warn",
        }
        if bucket.authority:
            write_atomically(RUN / f"{purpose}.pem", bucket.authority)
        if bucket.authority is None or ":" in bucket.host or bucket.host.replace(".", "").isdigit():
            port = relay((bucket.host, bucket.port), bucket.authority)
            options |= {"repo1-storage-host": "127.0.0.1", "repo1-storage-port": port, "repo1-storage-verify-tls": "n"}
        lines = ["[global]", *(f"{name}={value}" for name, value in options.items() if value)]
        lines += [f"[{self.stanza}]", f"pg1-path={DATA}", f"pg1-socket-path={RUN}", f"pg1-user={ROLE}", ""]
        write_atomically(self.file, "\n".join(lines))

    def run(self, *words: str, stanza: str | None = None) -> str:
        return execute(TOOLS / "bin/pgbackrest", f"--config={self.file}", f"--stanza={stanza or self.stanza}", *words)

    def create(self) -> None:
        self.run("stanza-create")

    def push(self, file: Path) -> None:
        self.run("archive-push", str(file))

    def back_up(self, kind: str, keep: int) -> None:
        self.run("backup", f"--type={kind}", f"--repo1-retention-full={keep}")

    def delete(self, stanza: str) -> None:
        self.run("stop", stanza=stanza)
        self.run("stanza-delete", "--force", f"--pg1-path={DATA}", stanza=stanza)

    def first_gap(self, backup: Json, segment_bytes: int) -> str | None:
        directory = f"archive/{backup['stanza']}"
        # A segment is stored as NAME-CHECKSUM.zst, and a history file as it is.
        paths = {Path(path).name.partition("-")[0]: path for path in self.bucket.names(directory)}
        return wal.first_gap(
            set(paths),
            lambda name: self.bucket.get(f"{directory}/{paths[name]}"),
            backup["archive"]["start"],
            segment_bytes,
        )

    def unpack(self, backup: Json, target: Path) -> str:
        """Writes the files of a backup, and returns the restore_command for its WAL."""
        stanza = backup["stanza"]
        self.run("restore", f"--pg1-path={target}", f"--set={backup['label']}", "--type=none", stanza=stanza)
        fetch = f"{TOOLS}/bin/pgbackrest --config={self.file} --stanza={stanza} --pg1-path={target} archive-get %f %p"
        # PostgreSQL takes exit codes below 126 for the end of the archive. Only 1 means that.
        return f"{fetch} || exit $(($? == 1 ? 1 : 200))"

    def backups(self) -> list[Json]:
        """The backups of all stanzas, oldest first."""
        stanzas = json.loads(execute(TOOLS / "bin/pgbackrest", f"--config={self.file}", "--output=json", "info"))
        for status in (repository["status"] for stanza in stanzas for repository in stanza["repo"]):
            if status["code"] == 99:
                raise Fault(status["message"].partition("\n")[0])
        found = [backup | {"stanza": stanza["name"]} for stanza in stanzas for backup in stanza["backup"]]
        return sorted(found, key=lambda backup: backup["timestamp"]["stop"])


@functools.cache
def relay(address: tuple[str, int], authority: str | None) -> int:
    """A TLS port on loopback that forwards to a server. pgBackRest lacks plain HTTP and certificates for IP addresses."""
    key = RUN / f"relay-{threading.get_ident()}.pem"
    request = "req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=relay -keyout -"
    key.write_text(execute(TOOLS / "bin/openssl", *request.split()))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(key)
    key.unlink()

    def forward(accepted: socket.socket, *_: Any) -> Any:
        accepted.settimeout(60)
        with (
            contextlib.suppress(OSError),
            context.wrap_socket(accepted, server_side=True) as near,
            connect(address, authority) as far,
        ):
            for end in (near, far):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            # A read takes a whole TLS record, so none is left in a buffer that `select` cannot see.
            while ready := select.select([near, far], [], [], 600)[0]:
                source, target = (far, near) if far in ready else (near, far)
                source.setblocking(False)
                target.settimeout(60)
                with contextlib.suppress(ssl.SSLWantReadError):
                    if not (piece := source.recv(1 << 16)):
                        break
                    target.sendall(piece)
            near.unwrap()

    server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), forward)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, args=[3600], daemon=True).start()
    return server.server_address[1]
