# SPDX-License-Identifier: Apache-2.0
"""The directory outside the checkout in which the package is compiled.

SwiftPM decides what to compile by paths and modification times, so a new checkout would compile everything. All
checkouts of one user therefore copy their sources to one place, and only files with new content get a new time.
"""

import fcntl
import hashlib
import os
import platform
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

FOLDERS = ["Sources", "Tests"]
KEY = "[0-9a-f]{16}"
DIRECTORIES_MAX = 3
# Swift modules import the headers of these libraries, and SwiftPM does not notice when those change.
SYSTEM_LIBRARIES = ["libseccomp", "libnl-route-3.0", "libnftables", "sqlite3", "zlib"]


def cache_root() -> Path:
    if chosen := os.environ.get("HIVEMIND_BUILD_CACHE"):
        return Path(chosen).absolute()
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "hivemind" / "build"


def cache_key(checkout: Path, flags: list[str]) -> str:
    """A digest of everything that changes how the dependencies are compiled."""
    facts = [platform.machine(), *flags]
    for command in (["swiftc", "--version"], ["pkg-config", "--modversion", *SYSTEM_LIBRARIES]):
        facts.append(subprocess.run(command, capture_output=True, text=True, check=False).stdout)
    facts += re.findall(r"\.package\(url:.*\)", (checkout / "Package.swift").read_text())
    return hashlib.sha256("\n".join(facts).encode()).hexdigest()[:16]


class BuildCache:
    """One directory of the cache, locked while a build uses it."""

    def __init__(self, checkout: Path, directory: Path) -> None:
        self.checkout = checkout
        self.directory = directory
        self._records = directory / "records"
        self._records.mkdir(parents=True, exist_ok=True)

    @contextmanager
    def locked(self) -> Iterator[None]:
        with open(self.directory / "lock", "w") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                print(f"build: waiting for another build in {self.directory}", file=sys.stderr, flush=True)
                fcntl.flock(lock, fcntl.LOCK_EX)
            yield

    def mirror(self) -> None:
        """Makes the cache's sources equal to the checkout's. Compares content, never times."""
        wanted, present = _sources(self.checkout), _sources(self.directory)
        changed = {path for path in wanted if path not in present or not self._is_mirrored(path)}
        removed = present - wanted
        if not changed and not removed:
            return
        # First, so that an interrupted copy never looks built.
        for record in self._records.glob("built-*"):
            record.unlink()
        self._touch_importers(changed | removed, present)
        for path in removed:
            (self.directory / path).unlink()
        for folder, _, _ in [entry for top in FOLDERS for entry in os.walk(self.directory / top, topdown=False)]:
            if not os.listdir(folder):
                os.rmdir(folder)
        for path in changed:
            (self.directory / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(self.checkout / path, self.directory / path)

    def _is_mirrored(self, path: Path) -> bool:
        return (self.checkout / path).read_bytes() == (self.directory / path).read_bytes()

    def _touch_importers(self, changed: set[Path], present: set[Path]) -> None:
        """SwiftPM does not compile a Swift module again when only a C header that it imports has changed."""
        headers = [path for path in changed if path.suffix in (".h", ".modulemap")]
        # A C module is named like its folder or like its header: PageFiles is in Sources/Daemon/Server/Page.
        modules = {name for path in headers for name in (*path.parts[1:-1], path.stem)}
        if not modules:
            return
        for path in present:
            if path.suffix == ".swift":
                file = self.directory / path
                if modules.intersection(re.findall(r"\bimport (\w+)", file.read_text(errors="replace"))):
                    file.touch()

    def drop_removed_modules(self, products: Path, modules: set[str]) -> None:
        """Deletes compiled modules that the manifest no longer has: an import of one must fail as in a clean build."""
        name = f"modules-{products.parent.name}-{products.name}"
        for module in self.read(name) - modules:
            (products / "Modules" / f"{module}.swiftmodule").unlink(missing_ok=True)
        self.write(name, modules)

    def read(self, record: str) -> set[str]:
        file = self._records / record
        return set(file.read_text().splitlines()) if file.exists() else set()

    def write(self, record: str, lines: set[str]) -> None:
        draft = self._records / "draft"
        draft.write_text("".join(f"{line}\n" for line in sorted(lines)))
        draft.replace(self._records / record)

    def drop_old_directories(self) -> None:
        """Keeps the most recently used directories of the cache; each takes a few gigabytes."""
        locks = [lock for lock in self.directory.parent.glob("*/lock") if re.fullmatch(KEY, lock.parent.name)]
        for old in sorted(locks, key=lambda lock: lock.stat().st_mtime, reverse=True)[DIRECTORIES_MAX:]:
            with open(old) as lock, suppress(BlockingIOError):
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                shutil.rmtree(old.parent)


def _sources(root: Path) -> set[Path]:
    """The files that the build reads, relative to `root`."""
    files = [root / "Package.swift", *(file for folder in FOLDERS for file in (root / folder).rglob("*"))]
    return {file.relative_to(root) for file in files if file.is_file() and "__pycache__" not in file.parts}
