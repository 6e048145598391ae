# SPDX-License-Identifier: Apache-2.0
"""The client of `archiver.py`. It runs for each WAL file, so it imports little."""

import socket

from .settings import RUN

SOCKET = RUN / "archive.sock"
# Stands for the database's own bucket, or else the cluster's target.
FIRST = "first"


def await_archive(file: str, target: str | None) -> str | None:
    """Waits until one target, or all, have a WAL file. Returns the cause of a failure."""
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(600)
            connection.connect(str(SOCKET))
            connection.sendall(f"{file} {target or ''}\n".encode())
            answer = connection.makefile(encoding="utf-8").read()
    except OSError as error:
        return f"the archiver does not respond: {error}"
    return None if answer == "archived" else answer or "the archiver has stopped"
