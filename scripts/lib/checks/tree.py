# SPDX-License-Identifier: Apache-2.0
"""The files of a checkout, and the types in which checks report problems."""

import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

SPDX = "SPDX-License-Identifier: Apache-2.0"


class CheckError(Exception):
    """A check could not run. The message says why and what to do."""


@dataclass(frozen=True)
class Violation:
    """One broken rule, at a place that an editor can jump to."""

    path: str
    line: int
    message: str

    def __str__(self) -> str:
        return f"{self.path}:{self.line}: {self.message}"


@dataclass(frozen=True)
class Tree:
    """Files by their paths relative to `root`."""

    root: Path
    paths: list[str]

    @staticmethod
    def of_checkout(root: Path) -> "Tree":
        """Lists tracked and new files, without ignored and deleted ones."""
        listed = output_of(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], root)
        return Tree(root, sorted(path for path in set(listed.split("\0")) if (root / path).is_file()))

    def text(self, path: str) -> str:
        try:
            return (self.root / path).read_text(encoding="utf-8")
        except (OSError, UnicodeDecodeError) as error:
            raise CheckError(f"cannot read {path}: {error}") from error


def is_generated(path: str) -> bool:
    return path.startswith("Sources/Runtime/ContainerdAPI/") or path.endswith(
        ("/hot-functions.xz", "/Server/Page/page.c")
    )


def cache_directory() -> Path:
    """Holds the linters and remembered results. All checkouts share it, and it is safe to delete."""
    directory = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "hivemind/check"
    directory.mkdir(parents=True, exist_ok=True)
    return directory


def run(command: list[str], directory: Path, env: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    try:
        return subprocess.run(
            command, cwd=directory, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
        )
    except FileNotFoundError as error:
        raise CheckError(f"{command[0]} is not installed\nhint: run scripts/setup check") from error


def output_of(command: list[str], directory: Path, env: dict[str, str] | None = None) -> str:
    """Returns the standard output of a command that must succeed."""
    result = run(command, directory, env)
    if result.returncode:
        raise CheckError(f"`{' '.join(command)}` exited with code {result.returncode}:\n{result.stderr.strip()}")
    return result.stdout


def complaints_of(command: list[str], directory: Path, env: dict[str, str] | None = None) -> list[str]:
    """Returns nothing if the command succeeds, and its output if it fails."""
    result = run(command, directory, env)
    if not result.returncode:
        return []
    return [(result.stdout + result.stderr).strip() or f"{command[0]} exited with code {result.returncode}"]
