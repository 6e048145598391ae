# SPDX-License-Identifier: Apache-2.0
"""Remembers the parts that passed on a commit, so that `make test-all` can resume."""

import dataclasses
import json
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from .results import Result

# A run with other values of these variables tests something else.
SETTINGS = ("HIVEMIND_BUILD_DIR", "HIVEMIND_RELEASED", "HIVEMIND_CHARTS", "SEED", "SEEDS", "FROM", "ROUNDS")


def clean_commit(root: Path) -> str | None:
    """The commit of the checkout, or None if a file differs from it."""

    def git(*arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=False)

    status, head = git("status", "--porcelain"), git("rev-parse", "HEAD")
    return None if status.returncode or status.stdout or head.returncode else head.stdout.strip()


@dataclass(frozen=True)
class Records:
    root: Path
    commit: str

    def path(self, part: str) -> Path:
        return self.root / "out/passed" / self.commit / f"{part.replace('/', '-')}.json"

    @staticmethod
    def settings() -> dict[str, str | None]:
        return {name: os.environ.get(name) for name in SETTINGS}

    def passed(self, part: str) -> Result | None:
        """A record that is missing or damaged only makes the part run again."""
        try:
            record = json.loads(self.path(part).read_text(encoding="utf-8"))
            return Result(**record["result"]) if record["settings"] == self.settings() else None
        except (OSError, ValueError, KeyError, TypeError):
            return None

    def add(self, result: Result) -> None:
        """The Python tests and the documents are read from the checkout, so it must still be unchanged."""
        if not result.failures and clean_commit(self.root) == self.commit:
            path = self.path(result.name)
            path.parent.mkdir(parents=True, exist_ok=True)
            record = {"settings": self.settings(), "result": dataclasses.asdict(result)}
            path.write_text(json.dumps(record), encoding="utf-8")
