# SPDX-License-Identifier: Apache-2.0
"""Runs shellcheck, ruff, mypy, eslint and actionlint on every file that is not listed as exempt."""

import os
import re
from pathlib import Path

from . import tools
from .tree import SPDX, Tree, Violation, cache_directory, complaints_of

EXEMPT = "scripts/lint-exempt.txt"
SETTINGS = Path(__file__).resolve().parents[3]
EXTENSIONS = {".sh": "shell", ".bash": "shell", ".py": "python", ".js": "javascript", ".mjs": "javascript"}
INTERPRETERS = {rb"(ba|da)?sh": "shell", rb"python[\d.]*": "python", rb"node": "javascript"}


def language_of(tree: Tree, path: str) -> str | None:
    extension = os.path.splitext(path)[1]
    if path.startswith(".github/workflows/") and extension in (".yml", ".yaml"):
        return "workflow"
    if extension in EXTENSIONS:
        return EXTENSIONS[extension]
    with (tree.root / path).open("rb") as file:
        first = file.readline(200)
    return next((name for pattern, name in INTERPRETERS.items() if re.match(rb"#!.*\b%b\s" % pattern, first)), None)


def shell(root: Path, paths: list[str]) -> list[str]:
    return complaints_of(["shellcheck", "--external-sources", "--source-path=SCRIPTDIR", "--format=gcc", *paths], root)


def python(root: Path, paths: list[str]) -> list[str]:
    ruff, settings = tools.path_of("ruff"), ["--no-cache", "--config", str(SETTINGS / ".ruff.toml")]
    problems = complaints_of([ruff, "check", "--output-format=concise", *settings, *paths], root)
    problems += complaints_of([ruff, "format", "--check", *settings, *paths], root)
    if sources := [path for path in paths if not path.startswith("Tests/")]:
        mypy = [tools.path_of("mypy"), "--strict", "--scripts-are-modules", "--follow-imports=silent"]
        mypy += ["--python-version=3.11", f"--cache-dir={cache_directory() / 'mypy'}"]
        problems += complaints_of([*mypy, *sources], root, {**os.environ, "MYPYPATH": "scripts/lib"})
    return problems


def javascript(root: Path, paths: list[str]) -> list[str]:
    eslint = ["eslint", "--no-eslintrc", "--config", str(SETTINGS / ".eslintrc.json"), "--no-ignore"]
    # Only Debian's own build of Node.js looks for Debian's modules by default.
    env = {**os.environ, "NODE_PATH": "/usr/share/nodejs:/usr/lib/nodejs"}
    return complaints_of([*eslint, "--max-warnings=0", "--format=unix", *paths], root, env)


def workflow(root: Path, paths: list[str]) -> list[str]:
    return complaints_of([tools.path_of("actionlint"), "-oneline", *paths], root)


LINTERS = {"shell": shell, "python": python, "javascript": javascript, "workflow": workflow}


def files_to_lint(tree: Tree) -> dict[str, str]:
    """Maps each file that is not exempt to its language."""
    exempt = set(tree.text(EXEMPT).split("\n"))
    return {path: language for path in tree.paths if path not in exempt and (language := language_of(tree, path))}


def check(tree: Tree) -> list[str]:
    problems = [
        str(Violation(EXEMPT, number, f"{path} is no longer a script of this project; remove or correct the line"))
        for number, path in enumerate(tree.text(EXEMPT).split("\n"), 1)
        if path and not path.startswith("#") and not (path in tree.paths and language_of(tree, path))
    ]
    files = files_to_lint(tree)
    for path in tree.paths:
        needs_licence = path in files or os.path.dirname(path) == "scripts" or path in ("Makefile", ".ci/run")
        if needs_licence and SPDX not in "".join(tree.text(path).split("\n")[:3]):
            problems.append(str(Violation(path, 1, "none of the first three lines is the SPDX line")))
    for language, lint in LINTERS.items():
        if paths := [path for path in files if files[path] == language]:
            problems += lint(tree.root, paths)
    return problems


def format_python(tree: Tree) -> list[str]:
    paths = [path for path, language in files_to_lint(tree).items() if language == "python"]
    return complaints_of([tools.path_of("ruff"), "format", "--no-cache", *paths], tree.root)
