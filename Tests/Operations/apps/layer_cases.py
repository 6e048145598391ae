# SPDX-License-Identifier: Apache-2.0
"""Layers that are large enough for the daemon to extract them itself, and a comparison with containerd's result."""

import io
import os
import re
import stat
import struct
import tarfile
from pathlib import Path

from apps.registries import MIB, RegistryTest

CAPABILITY = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0).decode("ascii")


def member(name, kind=tarfile.REGTYPE, content=b"", **fields):
    header = tarfile.TarInfo(name)
    header.type, header.size, header.mode, header.mtime = kind, len(content), 0o755, 1_700_000_000
    for field, value in fields.items():
        setattr(header, field, value)
    return header, content


def directory(name, **fields):
    return member(name, tarfile.DIRTYPE, **fields)


def large_layer(name, *members, tar_format=tarfile.PAX_FORMAT):
    """It also has the file `NAME.zeros`, which only the daemon writes as a hole."""
    padding = [member(f"{name}.zeros", content=bytes(MIB)), member(f"{name}.random", content=os.urandom(2 * MIB))]
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tar_format) as layer:
        for header, content in [*padding, *members]:
            layer.addfile(header, io.BytesIO(content))
    return buffer.getvalue()


def containerd(node, *words, namespace="hivemind"):
    address = node.api("GET", "/v1/status")["runtime"]["address"].removeprefix("unix://")
    return node.run("ctr", "--address", address, "--namespace", namespace, *words).stdout


def describe(root):
    """All that a container can see of a layer's files. Only times from the layer count."""
    found = {".": root.stat().st_mode}
    for path in root.rglob("*"):
        info = path.lstat()
        content = path.read_bytes() if stat.S_ISREG(info.st_mode) else path.is_symlink() and os.readlink(path)
        names = os.listxattr(path, follow_symlinks=False)
        attributes = {name: os.getxattr(path, name, follow_symlinks=False) for name in names}
        modified = info.st_mtime_ns if info.st_mtime < 1_750_000_000 else None
        owner = info.st_uid, info.st_gid
        facts = oct(info.st_mode), owner, info.st_nlink, info.st_rdev, modified, attributes, hash(content)
        found[str(path.relative_to(root))] = facts
    return found


class LayerTest(RegistryTest):
    def snapshots(self, image, namespace):
        """The directories of the image's layers, lowest first."""
        containerd(self.one, "containers", "create", image, "look", "true", namespace=namespace)
        mounts = containerd(self.one, "snapshots", "mounts", "/unused", "look", namespace=namespace)
        containerd(self.one, "containers", "delete", "look", namespace=namespace)
        return [Path(path) for path in reversed(re.search(r"lowerdir=([^,\s]+)", mounts)[1].split(":"))]

    def pull_like_containerd(self, image):
        """Checks that the layers equal those of `ctr`. Returns the names of those that the daemon has extracted."""
        self.one.cli("image", "pull", image)
        containerd(self.one, "images", "pull", "--plain-http", image, namespace="peer")
        ours, theirs = self.snapshots(image, "hivemind"), self.snapshots(image, "peer")
        self.maxDiff = None
        self.assertEqual([describe(path) for path in ours], [describe(path) for path in theirs])
        return [path.stem for layer in ours for path in layer.glob("*.zeros") if path.stat().st_blocks == 0]
