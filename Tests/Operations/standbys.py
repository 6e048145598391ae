# SPDX-License-Identifier: Apache-2.0
"""An app with SQLite and Redis in two volumes, and faults for its nodes."""

import hashlib
import os
import stat
import sys
from pathlib import Path

from nodes import CHECKOUT, eventually, run

# Each number goes to SQLite and then to Redis. A new container writes only after `resume`.
WRITER = """
rm -f /tmp/write
redis-server --dir /data --appendonly yes --appendfsync always --save '' &
until [ -e /tmp/write ]; do sleep 0.2; done
sqlite3 /sql/db 'PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS t (n INTEGER PRIMARY KEY, b BLOB UNIQUE)'
redis-cli set n "$(sqlite3 /sql/db 'SELECT count(*) FROM t')"
while n=$(sqlite3 /sql/db 'INSERT INTO t (b) VALUES (randomblob(9000)) RETURNING n'); do
    redis-cli set n "$n" >/dev/null
    printf . >>/sql/beats
    sleep 0.03
done
"""
FAST_CLOCK = """
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    if (clock == CLOCK_REALTIME) time->tv_sec += 600;
    return result;
}
"""


def deploy(cluster, home):
    image = cluster.import_image("stores")
    for name in ("sql", "redis"):
        home.cli("volume", "create", name)
    mounts = ["--volume", "sql:/sql", "--volume", "redis:/data"]
    home.cli("app", "deploy", "shop", "--image", image, *mounts, "--", "sh", "-c", WRITER)
    resume(home)


def inside(node, *words):
    return eventually(lambda: node.cli("exec", "shop", "--", *words), f"{words} in the app").stdout.strip()


def resume(home):
    eventually(lambda: inside(home, "redis-cli", "ping") == "PONG", "Redis")
    inside(home, "touch", "/tmp/write")
    wait_writing(home)


def files(node, volume="sql"):
    return node.data / "volumes/default" / volume / ("data" if node.runtime == "containerd" else "")


def beats(node, volume="sql"):
    """The number of completed writes."""
    path = files(node, volume) / "beats"
    return path.stat().st_size if path.exists() else 0


def wait_writing(node):
    start = beats(node)
    eventually(lambda: beats(node) > start + 3, f"writes on {node.name}")


def standby(node, volume="sql"):
    return node.api("GET", f"/v1/volumes/{volume}/standby?consistency=local")


def sync(node, volume="sql"):
    return eventually(lambda: node.json("volume", "standby", volume, "--now"), "a copy")


def wait_lost(node, volume="sql"):
    eventually(lambda: node.api("GET", f"/v1/volumes/{volume}").get("lost"), "the loss of the volume")


def check_stores(home, at_least):
    """Both stores pass their own checks, and show the same instant."""
    eventually(lambda: standby(home)["source"] == home.name, f"the failover to {home.name}")
    eventually(lambda: inside(home, "redis-cli", "ping") == "PONG", "Redis")
    assert inside(home, "sqlite3", "/sql/db", "PRAGMA integrity_check") == "ok"
    run("redis-check-aof", files(home, "redis") / "appendonlydir/appendonly.aof.manifest")
    rows, last = map(int, inside(home, "sqlite3", "/sql/db", "SELECT count(*), max(n) FROM t").split("|"))
    cached = int(inside(home, "redis-cli", "get", "n"))
    assert rows == last >= at_least and rows - cached in (0, 1), (rows, last, at_least, cached)


def old_copy(node, volume="sql"):
    """The name of the newest old copy on a node, once its directory exists."""

    def look():
        rows = node.api("GET", "/v1/volumes?consistency=linearizable")["items"]
        names = [row["name"] for row in rows if row.get("old_copy_of") == volume and row["node"] == node.name]
        return names and files(node, max(names)).exists() and max(names)

    return eventually(look, "an old copy")


def cut_power(node):
    node.kill()
    run(sys.executable, CHECKOUT / "scripts/sweep", "--data-dir", node.data, "--netns", f"/run/netns/{node.netns}")


def restart_ten_minutes_ahead(node):
    run("clang", "-shared", "-fPIC", "-xc", "-", "-o", node.directory / "clock.so", stdin=FAST_CLOCK)
    node.env["LD_PRELOAD"] = str(node.directory / "clock.so")
    node.restart()


def connect(cluster, node, is_connected):
    port = f"{cluster.network.name}p{cluster.nodes.index(node) + 1}"
    run("ip", "link", "set", port, *(["master", cluster.network.name] if is_connected else ["nomaster"]))


def describe(root):
    """Everything about a tree that a copy must keep."""
    found = {}
    for path in [root, *Path(root).rglob("*")]:
        status = path.lstat()
        content = os.readlink(path) if path.is_symlink() else None
        if stat.S_ISREG(status.st_mode):
            content = hashlib.sha256(path.read_bytes()).hexdigest(), status.st_nlink
        names = os.listxattr(path, follow_symlinks=False)
        attributes = {name: os.getxattr(path, name, follow_symlinks=False) for name in names}
        numbers = status.st_mode, status.st_uid, status.st_gid, status.st_mtime_ns, status.st_rdev
        found[str(path.relative_to(root))] = numbers, content, attributes
    return found
