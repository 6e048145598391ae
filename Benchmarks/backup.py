#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls, disable-error-code="import-not-found"
"""Measures a later backup of a large volume beside restic alone. Start it as `Benchmarks/run backup`."""

import os
import sys
import tarfile
import time
from pathlib import Path
from typing import Any

from measuring import BINARIES, DIRECTORY, begin_table, row

os.environ |= {"HIVEMIND_BUILD_DIR": BINARIES, "TMPDIR": DIRECTORY}
sys.path.append(str(Path(__file__).resolve().parents[1] / "Tests/Operations"))
from assembled_images import PATH, busybox_image  # noqa: E402
from databases import CACHE  # noqa: E402
from nodes import Network, run  # noqa: E402
from standbys import files, wait_writing  # noqa: E402

GIGABYTES, FILES = float(os.environ.get("GIGABYTES", "10")), int(os.environ.get("FILES", "100000"))
ROUNDS = int(os.environ.get("ROUNDS", "3"))
IMAGE, LONG = "bench.test/sqlite:1", 3600
FILL = """PRAGMA journal_mode = WAL; CREATE TABLE t (id INTEGER PRIMARY KEY, b BLOB);
    INSERT INTO t SELECT value, randomblob(1000) FROM generate_series(1, 200000)"""
# Once the file `go` exists, one connection changes 50 random rows every 10 ms.
WRITER = """until [ -e /data/go ]; do sleep 0.2; done
while sleep 0.01; do printf . >>/data/beats
    echo 'UPDATE t SET b = randomblob(1000) WHERE id IN (SELECT abs(random()) % 200000 FROM generate_series(1, 50));'
done | sqlite3 /data/db"""


def start_app(node: Any) -> Path:
    """Returns the directory of the volume. SQLite is mounted from this machine."""
    links = {name: (tarfile.SYMTYPE, f"usr/{name}") for name in ("lib", "lib64")}
    archive = busybox_image(node.directory / "image.tar", IMAGE, files=links, Env=[f"PATH=/bin:{PATH}"])
    node.cli("image", "import", archive)
    mounts = ["--volume", "sql:/data", "--volume", "/usr:/usr:ro"]
    node.cli("deploy", "notes", "--image", IMAGE, *mounts, "--", "sh", "-c", WRITER)
    return Path(files(node))


def fill(root: Path) -> None:
    """Every file differs, but compresses well, so that the first backups are quick."""
    size = int(GIGABYTES * 1e9 / FILES)
    for number in range(FILES):
        if number % 1000 == 0:
            (folder := root / f"uploads/{number // 1000}").mkdir(parents=True)
            filler = os.urandom(64) * (size // 64)
        (folder / str(number)).write_bytes(os.urandom(16) + filler)
    os.sync()


def measure(node: Any) -> None:
    root = start_app(node)
    fill(root)
    node.cli("secret", "set", "word", stdin="sesame")
    target = ["--to", f"restic:{node.directory}/ours", "--credentials", "word"]
    restic = ["env", "RESTIC_PASSWORD=sesame", CACHE / "restic", "--no-cache", "-r", node.directory / "alone"]
    run(*restic, "init")

    def ours(*flags: str) -> Any:
        return node.json("volume", "backup", "sql", *target, *flags, timeout=LONG)

    def alone() -> Any:
        return run(*restic, "backup", "--quiet", root, timeout=LONG)

    def after_a_change(back_up: Any) -> float:
        (root / "uploads/0/0").write_bytes(os.urandom(100_000))
        start = time.monotonic()
        back_up()
        return time.monotonic() - start

    ours("--init")
    alone()
    turns = [(after_a_change(ours), after_a_change(alone)) for _ in range(ROUNDS)]
    title = f"backup of {GIGABYTES:g} GB in {FILES:,} files, after one has changed"
    row(title, "s", [turn[0] for turn in turns], ("restic alone", [turn[1] for turn in turns]), "1.5 x")

    run("sqlite3", root / "db", FILL, timeout=LONG)
    (root / "go").touch()
    wait_writing(node)
    pauses = [ours()["consistency"]["frozen_milliseconds"] / 1000 for _ in range(ROUNDS)]
    row("pause of the app in that backup, while it writes to 200 MB of SQLite", "s", pauses, aim="1 s")


if __name__ == "__main__":
    begin_table()
    with Network() as network:
        measure(network.node().start())
