# SPDX-License-Identifier: Apache-2.0
"""A mirror that has an image for every name, so that pages can use ordinary names. The programs are Debian's."""

import functools
import gzip
import json
import re
import sys
import tarfile
import tempfile
import threading
from pathlib import Path

from apps.registries import OCI, Handler, Registry
from assembled_images import PATH, busybox_image
from databases import image_archive as postgres_archive
from nodes import CHECKOUT, run

HOSTS = ("docker.io", "ghcr.io", "registry.example.com")
KINDS = {"busybox": "shell", "alpine": "shell", "redis": "redis", "postgres": "postgres", "python": "python"}


def python_image(path):
    """Debian's Python with psycopg2, which the tutorials' app would otherwise download."""
    program = Path("/usr/bin/python3").resolve()
    folders = [Path("/usr/lib", program.name), Path("/usr/lib/python3/dist-packages/psycopg2")]
    unused = re.compile(r"/(test|config-[^/]*|lib2to3|idlelib|tkinter|ensurepip|pydoc_data|distutils)/")
    modules = [file for folder in folders for file in folder.rglob("*") if not unused.search(str(file))]
    compiled = [file for file in modules if file.suffix == ".so"]
    libraries = map(Path, re.findall(r"(/\S+) \(0x", run("ldd", program, *compiled).stdout))
    files = {str(file)[1:]: file.read_bytes() for file in sorted({*modules, *libraries}) if file.is_file()}
    files |= {"usr/bin/python3": program.read_bytes(), "usr/bin/python": (tarfile.SYMTYPE, "python3")}
    files["usr/bin/pip"] = b"#!/bin/sh\nexec python -c 'import psycopg2'\n"
    return busybox_image(path, "python", files=files, Env=[f"PATH={PATH}", "PYTHONDONTWRITEBYTECODE=1"])


@functools.cache
def contents(kind, tag):
    """The config and the uncompressed layers. Other kinds than these three are those of scripts/demo-image."""
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "image.tar")
        if kind == "postgres":
            path = postgres_archive()
        elif kind == "python":
            python_image(path)
        elif kind == "shell":
            busybox_image(path, "shell")
        else:
            flags = ["--kind", kind, "--tag", tag, "--format", "docker", "--output", path]
            run(sys.executable, CHECKOUT / "scripts/demo-image", *flags)
        with tarfile.open(path) as archive:
            entry = json.load(archive.extractfile("manifest.json"))[0]
            return [archive.extractfile(name).read() for name in [entry["Config"], *entry["Layers"]]]


class Mirror(Registry):
    """`kinds` maps the end of a name, such as `web` or `web:2.0`, to a kind, or to None for an image that is missing."""

    def __init__(self, address, kinds=None):
        # These take seconds to build. On a busy machine, a node would give up its request meanwhile.
        contents("redis", "7")
        contents("python", "3.13-slim")
        super().__init__(address)
        self.RequestHandlerClass = MirrorHandler
        self.kinds, self.digests, self.lock = KINDS | (kinds or {}), {}, threading.Lock()
        self.flags = [word for host in HOSTS for word in ("--registry-mirror", f"{host}=http://{self.host}")]

    def digest(self, name, tag):
        kind = self.kinds.get(f"{name}:{tag}", self.kinds.get(name, "hello"))
        with self.lock:
            if kind and (name, tag, kind) not in self.digests:
                self.digests[name, tag, kind] = self.add_image(name, *contents(kind, tag))
        return self.digests.get((name, tag, kind))

    def add_image(self, name, config, *layers):
        config = json.loads(config)
        if name == "nginx":
            config["config"] |= {"Env": [f"PATH={PATH}", "PORT=80"], "ExposedPorts": {"80/tcp": {}}}
        listed = [self.add(f"{OCI}.layer.v1.tar+gzip", gzip.compress(layer, 0, mtime=0)) for layer in layers]
        parts = {"config": self.add(f"{OCI}.config.v1+json", json.dumps(config).encode()), "layers": listed}
        return self.add(f"{OCI}.manifest.v1+json", {"schemaVersion": 2} | parts)["digest"]


class MirrorHandler(Handler):
    def do_GET(self):
        if found := re.match(r"/v2/(.+)/(manifests|blobs)/([^?]+)", self.path):
            repository, part, reference = found.groups()
            digest = reference if ":" in reference else self.server.digest(repository.split("/")[-1], reference)
            if digest not in self.server.content:
                return self.reply(404)
            self.server.tags[repository] = digest
            self.path = f"/v2/{repository}/{part}/{digest}"
        return super().do_GET()

    do_HEAD = do_GET
