# SPDX-License-Identifier: Apache-2.0
"""Finds the Python files below Tests that use another one."""

import ast
from pathlib import Path, PurePosixPath

# Tests of all folders add these to their search path.
SHARED_FOLDERS = ("Tests/Harness", "Tests/Released")
# Maps a file to those that import it.
Importers = dict[str, set[str]]


def imported(path: str, text: str) -> set[str]:
    """The paths that the file's imports may refer to. Most of them do not exist."""
    file, found = PurePosixPath(path), set()
    try:
        nodes = list(ast.walk(ast.parse(text)))
    except SyntaxError:
        return set()
    for node in nodes:
        folders = ["/".join(file.parts[:2]), *SHARED_FOLDERS]
        if isinstance(node, ast.Import):
            names = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            names = [node.module or "", *(f"{node.module or ''}.{alias.name}" for alias in node.names)]
            folders = [str(file.parents[node.level - 1])] if node.level else folders
        else:
            continue
        found |= {f"{PurePosixPath(folder, *name.split('.'))}.py" for folder in folders for name in names}
    return found


def importers_in(root: Path) -> Importers:
    importers: Importers = {}
    for file in (root / "Tests").rglob("*.py"):
        path = str(file.relative_to(root))
        for other in imported(path, file.read_text(encoding="utf-8")):
            importers.setdefault(other, set()).add(path)
    return importers


def users(path: str, importers: Importers) -> set[str]:
    """The file itself, and those that import it directly or through others."""
    found = [path]
    for each in found:
        found += importers.get(each, set()).difference(found)
    return set(found)
