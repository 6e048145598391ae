# SPDX-License-Identifier: Apache-2.0
"""`python3 -I assemble.py FILE` writes the tools image, as `docker save` would, from this machine's packages.

The image has its own loader and libraries below /.hivemind, so its programs run in any other image, also with musl.
"""

import hashlib
import importlib.machinery
import importlib.metadata
import importlib.util
import io
import json
import marshal
import platform
import re
import shutil
import subprocess
import sys
import sysconfig
import tarfile
import zipfile
from pathlib import Path

NAME = "hive.internal/postgres-tools:1"
PACKAGES = ("patroni", "dateutil", "psutil", "psycopg2", "six", "urllib3", "yaml")
UNUSED = {
    "asyncio",
    "curses",
    "dist-packages",
    "distutils",
    "ensurepip",
    "idlelib",
    "lib2to3",
    "pydoc_data",
    "site-packages",
}
UNUSED |= {"sitecustomize.py", "test", "tests", "tkinter", "turtledemo", "unittest", "venv", "xml", "xmlrpc"}
EXTENSIONS = (
    "_bz2",
    "_contextvars",
    "_ctypes",
    "_decimal",
    "_hashlib",
    "_json",
    "_lzma",
    "_multiprocessing",
    "_posixshmem",
    "_queue",
    "_ssl",
    "_typing",
    "mmap",
    "resource",
    "termios",
)
START = 'exec /.hivemind/lib/ld.so --library-path /.hivemind/lib --argv0 /.hivemind/bin/{0} /.hivemind/lib/{0} "$@"\n'
ARCHIVE = """run=/dev/shm/hivemind
[ -e $run/stanza ] || exit 0
read -r stanza <$run/stanza
if [ -e $run/archive.json ]; then
    said=$(/.hivemind/bin/python3 -m replica wal push $run/archive.json "$stanza" "$1" 2>&1)
else
    said=$(/.hivemind/bin/pgbackrest --config=$run/archive.conf --stanza="$stanza" archive-push "$1" 2>&1)
fi
code=$?
[ -z "$said" ] || echo "$said" >&2
case $code$said in [!0]* | *"dropped WAL"*) : >$run/archive.failed ;; esac
exit $code
"""


def bytecode(source: Path) -> bytes:
    code = importlib.machinery.SourceFileLoader("module", str(source)).get_code("module")
    return importlib.util.MAGIC_NUMBER + bytes(12) + marshal.dumps(code)


def modules(root: Path, base: Path) -> dict[str, Path]:
    paths = sorted(root.rglob("*")) if root.is_dir() else [root]
    used = [path for path in paths if path.suffix in (".py", ".so") and UNUSED.isdisjoint(path.relative_to(base).parts)]
    return {str(path.relative_to(base)): path for path in used}


def collect() -> dict[str, bytes]:
    if not importlib.util.find_spec("patroni"):
        sys.exit("Patroni is not installed")
    if not (version := importlib.metadata.version("patroni")).startswith("3.0.2") or sys.version_info < (3, 11):
        sys.exit(f"it needs Patroni 3.0.2 with Python 3.11, but this system has Patroni {version}")
    binaries = {"lib/python3": Path(sys.executable)}
    for program in ("pgbackrest", "openssl"):
        binaries[f"lib/{program}"] = Path(shutil.which(program) or sys.exit(f"{program} is not installed"))
    files = {f"bin/{name}": START.format(name) for name in ("python3", "pgbackrest", "openssl")}
    # pgBackRest requires its name in archive_command.
    files["bin/pgbackrest-archive"] = ARCHIVE
    content = {name: f"#!/bin/sh\n{text}".encode() for name, text in files.items()}
    content["bin/python3._pth"] = b"../python.zip\n../python\n"
    authorities = Path("/etc/ssl/certs/ca-certificates.crt")
    content["ca.pem"] = authorities.read_bytes() if authorities.exists() else b""

    standard, own = Path(sysconfig.get_path("stdlib")), Path(__file__).resolve().parent
    packed = {name: path for name, path in modules(standard, standard).items() if path.suffix == ".py"}
    for package in PACKAGES + EXTENSIONS:
        spec = importlib.util.find_spec(package) or sys.exit(f"the Python module {package} is not installed")
        if not spec.has_location:
            continue
        root = Path(str(spec.origin)).parent if spec.submodule_search_locations else Path(str(spec.origin))
        found = modules(root, root.parent)
        # A zip file cannot hold extension modules.
        if all(path.suffix == ".py" for path in found.values()):
            packed |= found
        else:
            binaries |= {f"python/{name}": path for name, path in found.items() if path.suffix == ".so"}
            content |= {f"python/{name}c": bytecode(path) for name, path in found.items() if path.suffix == ".py"}
    content |= {f"python/{name}": path.read_bytes() for name, path in modules(own, own.parent).items()}
    with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
        for name, path in packed.items():
            archive.writestr(zipfile.ZipInfo(f"{name}c"), bytecode(path))
    content["python.zip"] = buffer.getvalue()

    listing = subprocess.run(["ldd", *binaries.values()], check=True, capture_output=True, text=True).stdout
    for name, library in re.findall(r"^\t(?:(\S+) => )?(/\S+)", listing, re.MULTILINE):
        binaries[f"lib/{name or 'ld.so'}"] = Path(library)
    return content | {name: path.read_bytes() for name, path in binaries.items()}


def tar(files: dict[str, bytes]) -> bytes:
    """Without times, so that the same packages give the same digest."""
    directories = {str(parent) for name in files for parent in Path(name).parents[:-1]}
    with tarfile.open(fileobj=(buffer := io.BytesIO()), mode="w") as archive:
        for name in sorted({*directories, *files}):
            member = tarfile.TarInfo(name)
            member.mode, member.size = 0o755, len(files.get(name, b""))
            member.type = tarfile.REGTYPE if name in files else tarfile.DIRTYPE
            archive.addfile(member, io.BytesIO(files.get(name, b"")))
    return buffer.getvalue()


def main(output: str) -> None:
    layer = tar({f".hivemind/{name}": content for name, content in collect().items()})
    config = {
        "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()],
        "os": "linux",
        "config": {},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]},
    }
    manifest = [{"Config": "config.json", "RepoTags": [NAME], "Layers": ["layer.tar"]}]
    documents = {"config.json": json.dumps(config).encode(), "manifest.json": json.dumps(manifest).encode()}
    Path(output).write_bytes(tar(documents | {"layer.tar": layer}))


if __name__ == "__main__":
    main(sys.argv[1])
