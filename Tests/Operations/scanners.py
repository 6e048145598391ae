# SPDX-License-Identifier: Apache-2.0
"""A scanner image with the real Trivy, a small vulnerability database, and images to scan. Nothing is downloaded."""

import datetime
import hashlib
import io
import json
import os
import struct
import tarfile
import urllib.request
from pathlib import Path

from nodes import needs, run

TRIVY = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"), "hivemind/trivy/bin/trivy")
MARKUP = "<img src=x onerror=alert(1)>"
# Identifier: package, severity, fixed version, title.
ADVISORIES = {
    "CVE-2099-0001": ("libfoo", "CRITICAL", "1.1", f"Overflow in {MARKUP}\x1b[2J"),
    "CVE-2099-0002": ("libbar", "HIGH", None, "No fix yet"),
    "CVE-2099-0003": ("libbaz", "LOW", "3.1", "Minor leak"),
}
# A scanner that misbehaves in the way that MODE selects.
BROKEN = """#!/bin/sh
case $MODE in
crash) echo 'panic: out of order' >&2; kill -SEGV $$ ;;
hang) sleep 1000 ;;
garbage) head -c 300 /dev/urandom ;;
empty) echo '{}' ;;
flood) cat /dev/zero ;;
esac
"""


def bolt(buckets):
    """A bbolt file of nested dictionaries with one leaf for each. A string is a value."""
    size, pages = 4096, bytearray()

    def page(number, flags, count, body):
        overflow = (16 + len(body) - 1) // size
        return (struct.pack("<QHHI", number, flags, count, overflow) + body).ljust(size * (overflow + 1), b"\0")

    def leaf(bucket):
        heads, data = b"", b""
        for index, (key, value) in enumerate(sorted(bucket.items())):
            is_bucket = isinstance(value, dict)
            value = struct.pack("<QQ", leaf(value), 0) if is_bucket else value.encode()
            heads += struct.pack("<IIII", is_bucket, 16 * (len(bucket) - index) + len(data), len(key), len(value))
            data += key.encode() + value
        pages.extend(page(number := 3 + len(pages) // size, 2, len(bucket), heads + data))
        return number

    root = leaf(buckets)
    meta, checksum = (
        struct.pack("<IIIIQQQQQ", 0xED0CDAED, 2, size, 0, root, 0, 2, 3 + len(pages) // size, 1),
        0xCBF29CE484222325,
    )
    for byte in meta:
        checksum = (checksum ^ byte) * 0x100000001B3 % 2**64
    meta += struct.pack("<Q", checksum)
    return page(0, 4, 0, meta) + page(1, 4, 0, meta) + page(2, 16, 0, b"") + pages


def database(days_old=0, advisories=ADVISORIES):
    """The files of a Trivy database for Debian 12."""
    buckets = {"debian 12": {}, "vulnerability": {}}
    for name, (package, severity, fixed, title) in advisories.items():
        buckets["debian 12"].setdefault(package, {})[name] = json.dumps({"FixedVersion": fixed} if fixed else {})
        buckets["vulnerability"][name] = json.dumps({"Title": title, "Severity": severity})
    updated = datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=days_old)
    times = {"UpdatedAt": updated, "DownloadedAt": updated, "NextUpdate": updated + datetime.timedelta(days=1)}
    metadata = {"Version": 2} | {key: time.isoformat() for key, time in times.items()}
    return {"trivy.db": bolt(buckets), "metadata.json": json.dumps(metadata)}


def tar(files, mode="w"):
    """A value is the content of an executable file, or `("link", target)`."""
    with tarfile.open(fileobj=(buffer := io.BytesIO()), mode=mode) as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.mode = 0o755
            if isinstance(content, tuple):
                entry.type, entry.linkname, content = tarfile.SYMTYPE, content[1], b""
            content = content.encode() if isinstance(content, str) else bytes(content)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()


def digest(content):
    return "sha256:" + hashlib.sha256(content).hexdigest()


def busybox():
    applets = {f"bin/{name}": ("link", "busybox") for name in run("/bin/busybox", "--list").stdout.split()}
    return applets | {"bin/busybox": Path("/bin/busybox").read_bytes()}


def debian(**packages):
    """The files of an image that sleeps, with these Debian packages in these versions."""
    entry = "Package: {}\nStatus: install ok installed\nArchitecture: all\nVersion: {}\n\n"
    status = "".join(entry.format(*package) for package in packages.items())
    return busybox() | {"etc/debian_version": "12.5\n", "var/lib/dpkg/status": status}


def configuration(layer):
    architecture = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
    config = {"Cmd": ["sleep", "1000"], "Env": ["PATH=/bin"], "StopSignal": "SIGKILL"}
    rootfs = {"type": "layers", "diff_ids": [digest(layer)]}
    return json.dumps({"architecture": architecture, "os": "linux", "config": config, "rootfs": rootfs}).encode()


def import_image(node, name, files, cli=None):
    layer, path = tar(files), node.directory / "image.tar"
    manifest = json.dumps([{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}])
    path.write_bytes(tar({"layer.tar": layer, "config.json": configuration(layer), "manifest.json": manifest}))
    (cli or node.cli)("image", "import", path)
    path.unlink()


def import_scanner(node, name, files=None):
    needs(TRIVY, "Trivy")
    # This build of Trivy needs no library, but it needs the dynamic loader.
    loader = {str(path)[1:]: path.read_bytes() for path in Path("/").glob("lib*/ld-linux*")}
    import_image(node, name, busybox() | loader | {"bin/trivy": TRIVY.read_bytes()} | (files or {}))


def import_database(node, volume, files):
    (path := node.directory / "database.tar").write_bytes(tar(files))
    node.cli("volume", "import", volume, path, "--namespace", "hivemind-scan", "--node", node.name, "--yes")


def push(address, name, tag, layer, layer_type, config, headers=None):
    """Stores an artifact with one layer in a registry that speaks plain HTTP."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def send(method, url, body=b"", kind="application/octet-stream"):
        request = urllib.request.Request(url, body, {"Content-Type": kind, **(headers or {})}, method=method)
        with opener.open(request) as reply:
            return reply.headers

    def blob(content, kind):
        place = send("POST", f"http://{address}/v2/{name}/blobs/uploads/")["Location"]
        send("PUT", f"{place}&digest={digest(content)}", content)
        return {"mediaType": kind, "digest": digest(content), "size": len(content)}

    kind = "application/vnd.oci.image.manifest.v1+json"
    layers = [blob(layer, layer_type) | {"annotations": {"org.opencontainers.image.title": "db.tar.gz"}}]
    config = blob(config, "application/vnd.oci.image.config.v1+json")
    manifest = json.dumps({"schemaVersion": 2, "mediaType": kind, "config": config, "layers": layers})
    send("PUT", f"http://{address}/v2/{name}/manifests/{tag}", manifest.encode(), kind)
