#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Measures `import docker` beside rsync over SSH. Start it as `Benchmarks/run move`; GIGABYTES and FILES set its size."""

import importlib
import json
import os
import random
import shutil
import sys
import time
from pathlib import Path

from measuring import BINARIES, begin_table, row

os.environ["HIVEMIND_BUILD_DIR"] = str(BINARIES)
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Tests/Operations"))
nodes = importlib.import_module("nodes")
servers = importlib.import_module("docker.old_server")
FILES: int = int(os.environ.get("FILES", "100000"))
FILE_BYTES: int = int(float(os.environ.get("GIGABYTES", "10")) * 1e9 / FILES)
SITE: dict[str, object] = {"image": "busybox:1", "command": "httpd -f", "stop_signal": "SIGKILL", "restart": "always"}


def write(root: Path, numbers: list[int]) -> None:
    for number in numbers:
        (folder := root / str(number // 100)).mkdir(parents=True, exist_ok=True)
        (folder / str(number)).write_bytes(os.urandom(FILE_BYTES))
    os.sync()


def main() -> None:
    with nodes.Network() as network:
        node = network.node("--min-healthy", "1s").start()
        old = servers.DockerServer(network.node())
        try:
            node.env |= old.env
            old.load_busybox()
            project = {"services": {"web": SITE | {"volumes": ["./uploads:/uploads"]}}}
            uploads = old.create("shop", {"compose.yaml": json.dumps(project)}) / "uploads"
            write(uploads, list(range(FILES)))
            old.compose("docker compose up -d")
            peer = shutil.copy("/usr/bin/rsync", old.directory)
            began = time.monotonic()
            node.run("rsync", "-aHAXS", f"--rsync-path={peer}", f"old-server:{uploads}/", "twin", timeout=3600)
            os.sync()
            theirs = time.monotonic() - began
            shutil.rmtree(node.directory / "twin")
            os.sync()
            began = time.monotonic()
            node.cli("import", "docker", "old-server", timeout=3600)
            ours = time.monotonic() - began
            write(uploads, random.sample(range(FILES), FILES // 100))
            with servers.start_import(node, "old-server", "--switch", "--yes") as client:
                lines = [(line, time.monotonic()) for line in client.stderr]
            if client.returncode:
                raise SystemExit("".join(line for line, _ in lines))
            stop, start = (
                next(at for line, at in lines if step in line) for step in ("stopping the old", "starting app")
            )
            begin_table()
            row(f"first copy of {FILES} files of {FILE_BYTES} bytes", "s", [ours], ("rsync", [theirs]), "1.2 x")
            row("from the stop to the deploy, after 1 % have changed", "s", [start - stop], aim="10")
        finally:
            old.remove()


if __name__ == "__main__":
    main()
