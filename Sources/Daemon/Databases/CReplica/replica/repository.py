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
from typing import Any
from urllib.parse import urlsplit

from .data import execute
from .link import Json, Link
from .settings import DATA, ROLE, RUN, TOOLS, Fault, wal_megabytes_max, write_atomically


class Repository:
    """Writes the configuration `PURPOSE.conf`. Each database has a path in the bucket, and each epoch a stanza there."""

    def __init__(self, purpose: str, link: Link, place: Json, database: str) -> None:
        self.file = RUN / f"{purpose}.conf"
        self.stanza = f"{link.state['id']}-{link.report['epoch']}"
        access = place["bucket"]
        keys = next(
            (keys for keys in link.reply["secrets"]["buckets"] if keys["secret"] == access["credentials"]), None
        )
        if not keys:
            raise Fault(f"secret `{access['credentials']}` does not contain bucket access keys")
        bucket, _, prefix = place["url"].removeprefix("s3://").partition("/")
        region = access.get("region", "us-east-1")
        amazon = f"s3.{region}.amazonaws.com" + (".cn" if region.startswith("cn-") else "")
        url = access.get("endpoint") or "https://" + ("" if "." in bucket else "{bucket}.") + amazon
        endpoint, is_virtual = urlsplit(url.replace("{bucket}.", "")), "{bucket}." in url
        host = f"{bucket}.{endpoint.hostname}" if is_virtual else str(endpoint.hostname)
        self.address = (host, endpoint.port or (443 if endpoint.scheme == "https" else 80))
        options = {
            "repo1-type": "s3",
            "repo1-path": "/" + "/".join(filter(None, [prefix, f"{link.reply['namespace']}.{database}"])),
            "repo1-s3-bucket": bucket,
            "repo1-s3-endpoint": endpoint.hostname,
            "repo1-s3-region": region,
            "repo1-s3-uri-style": "host" if is_virtual else "path",
            "repo1-s3-key": keys["id"],
            "repo1-s3-key-secret": keys["key"],
            "repo1-s3-token": keys.get("token"),
            "repo1-storage-port": self.address[1],
            "repo1-storage-ca-file": endpoint.scheme == "https" and RUN / f"{purpose}.pem",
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
        self.authority = None
        if endpoint.scheme == "https":
            self.authority = place.get("authority") or (TOOLS / "ca.pem").read_text()
            write_atomically(RUN / f"{purpose}.pem", self.authority)
        if endpoint.scheme == "http" or ":" in host or host.replace(".", "").isdigit():
            port = relay(self.address, self.authority)
            options |= {"repo1-storage-host": "127.0.0.1", "repo1-storage-port": port, "repo1-storage-verify-tls": "n"}
        lines = ["[global]", *(f"{name}={value}" for name, value in options.items() if value)]
        lines += [f"[{self.stanza}]", f"pg1-path={DATA}", f"pg1-socket-path={RUN}", f"pg1-user={ROLE}", ""]
        write_atomically(self.file, "\n".join(lines))

    def check(self) -> None:
        """pgBackRest retries for a long time, and behind the relay it cannot name the cause."""
        try:
            connect(self.address, self.authority).close()
        except OSError as error:
            raise Fault(f"cannot connect to {self.address[0]}:{self.address[1]}: {error}") from error

    def run(self, *words: str, stanza: str | None = None) -> str:
        try:
            return execute(
                TOOLS / "bin/pgbackrest", f"--config={self.file}", f"--stanza={stanza or self.stanza}", *words
            )
        except Fault as fault:
            if "unexpected control version" not in str(fault):
                raise
            raise Fault("pgBackRest is too old for this PostgreSQL; add the package pgbackrest to the image") from fault

    def backups(self) -> list[Json]:
        """The backups of all stanzas, oldest first."""
        stanzas = json.loads(execute(TOOLS / "bin/pgbackrest", f"--config={self.file}", "--output=json", "info"))
        for status in (repository["status"] for stanza in stanzas for repository in stanza["repo"]):
            if status["code"] == 99:
                raise Fault(status["message"].partition("\n")[0])
        found = [backup | {"stanza": stanza["name"]} for stanza in stanzas for backup in stanza["backup"]]
        return sorted(found, key=lambda backup: backup["timestamp"]["stop"])


def connect(address: tuple[str, int], authority: str | None) -> socket.socket:
    plain = socket.create_connection(address, 15)
    return (
        plain
        if authority is None
        else ssl.create_default_context(cadata=authority).wrap_socket(plain, server_hostname=address[0])
    )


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
