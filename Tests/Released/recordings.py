# SPDX-License-Identifier: Apache-2.0
"""Opens the archives that `record` has written, for the Python tests."""

import subprocess
from pathlib import Path

RECORDINGS = Path(__file__).resolve().parent


def unpacked(name: str, directory: Path) -> list[Path]:
    """Unpacks NAME.tar.xz of each release that has one. Returns the folders, which are named by version."""
    folders = []
    for archive in sorted(RECORDINGS.glob(f"*/{name}.tar.xz")):
        folders.append(directory / archive.parent.name)
        folders[-1].mkdir()
        subprocess.run(["tar", "-xJf", archive, "-C", folders[-1]], check=True)
    assert folders, f"no release has {name}.tar.xz"
    return folders


def lacking(old: object, new: object, ignored: tuple[str, ...] = (), path: str = "") -> list[str]:
    """The parts of a recorded JSON answer that a new one lacks or has changed. Added fields are no difference."""
    if isinstance(old, dict) and isinstance(new, dict):
        names = [name for name in old if name not in ignored]
        return [line for name in names for line in lacking(old[name], new.get(name), ignored, f"{path}/{name}")]
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        pairs = enumerate(zip(old, new, strict=True))
        return [line for index, pair in pairs for line in lacking(*pair, ignored, f"{path}/{index}")]
    return [] if old == new else [f"{path}: {old!r} is now {new!r}"]
