# SPDX-License-Identifier: Apache-2.0
"""Temporary trees with planted files, for the tests of scripts/check. Importing this makes scripts/lib importable."""

import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts/lib"))

from checks.tree import Tree


def tree_of(test, files):
    root = Path(test.enterContext(tempfile.TemporaryDirectory()))
    for path, text in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(text)
    return Tree(root, sorted(files))
