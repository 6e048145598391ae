# SPDX-License-Identifier: Apache-2.0
"""Images for `docker load`, assembled from this machine's programs so that no test needs a registry."""

import hashlib
import io
import json
import os
import re
import shutil
import tarfile
from pathlib import Path

from nodes import run

PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
POSTGRES_START = """#!/bin/sh -e
echo "$POSTGRES_PASSWORD" > /tmp/password
initdb --no-sync --auth-host scram-sha-256 -U "$POSTGRES_USER" --pwfile /tmp/password
echo "host all all all scram-sha-256" >> "$PGDATA/pg_hba.conf"
echo "CREATE DATABASE $POSTGRES_DB" | postgres --single postgres
exec postgres -h 0.0.0.0 -k /tmp
"""


def tar(members):
    """Each value is a file's content, None for a directory, or a pair of a link type and its target."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, content in members.items():
            info = tarfile.TarInfo(name)
            info.mode = 0o1777 if name == "tmp" else 0o755
            if isinstance(content, bytes):
                info.size = len(content)
            else:
                info.type, info.linkname = content or (tarfile.DIRTYPE, "")
            archive.addfile(info, io.BytesIO(content) if info.size else None)
    return buffer.getvalue()


def busybox_image(path, *tags, files=None, **config):
    members = dict.fromkeys(["bin", "etc", "tmp", "mnt", "root", "var", "var/opt"])
    members |= {f"bin/{name}": (tarfile.SYMTYPE, "busybox") for name in run("busybox", "--list").stdout.split()}
    members["bin/busybox"] = Path(shutil.which("busybox")).read_bytes()
    members["etc/passwd"] = b"root:x:0:0::/root:/bin/sh\npostgres:x:70:70::/tmp:/bin/sh\n"
    members["etc/group"] = b"root:x:0:\npostgres:x:70:\n"
    layer = tar(members | (files or {}))
    document = {
        "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine],
        "os": "linux",
        "created": "2026-01-01T00:00:00Z",
        "config": {"Env": [f"PATH={PATH}"], "Cmd": ["/bin/sh"], **config},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]},
    }
    manifest = [{"Config": "config.json", "RepoTags": tags, "Layers": ["layer.tar"]}]
    texts = {"config.json": json.dumps(document).encode(), "manifest.json": json.dumps(manifest).encode()}
    path.write_bytes(tar({"layer.tar": layer, **texts}))
    return path


def postgres_image(path, tag):
    """Debian's PostgreSQL, configured by the environment variables of the official image."""
    home = max(Path("/usr/lib/postgresql").glob("*/bin/initdb")).parents[1]
    programs = [
        home / name for name in ("bin/initdb", "bin/postgres", "bin/psql", "lib/plpgsql.so", "lib/dict_snowball.so")
    ]
    libraries = map(Path, re.findall(r"(/\S+) \(0x", run("ldd", *programs).stdout))
    shared = [*Path("/usr/share/postgresql", home.name).rglob("*"), Path("/usr/share/zoneinfo/UTC")]
    files = {str(file)[1:]: file.read_bytes() for file in sorted({*programs, *libraries, *shared}) if file.is_file()}
    return busybox_image(
        path,
        tag,
        files=files | {"start": POSTGRES_START.encode()},
        Env=[f"PATH={home}/bin:{PATH}", "PGDATA=/data/pg"],
        Cmd=["/start"],
        User="postgres",
        Volumes={"/data": {}},
        ExposedPorts={"5432/tcp": {}},
    )
