# SPDX-License-Identifier: Apache-2.0
"""Checks that the files of the web page agree with the programs, and that their imports form no cycle."""

import posixpath
import re
from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter

import page_files
from page_files import ASSETS

from .tree import CheckError, Tree, Violation

IMPORT = re.compile(r"""\b(?:from |import |import\()['"](\.[^'"]+)['"]""")
ON_DEMAND = re.compile(r"""\b(?:onDemand|withPanel)\(['"]([^'"]+)['"]""")


def unembedded_assets(tree: Tree) -> Iterator[Violation]:
    if tree.text(page_files.SOURCE) != page_files.source(tree.root):
        yield Violation(page_files.SOURCE, 1, "does not embed exactly the files of Assets; run `make docs`")


def imports_of(module: str, text: str) -> list[str]:
    """The modules that a module imports, statically or on demand. All paths are below Assets."""
    folder = posixpath.dirname(module)
    return [posixpath.normpath(posixpath.join(folder, path)) for path in IMPORT.findall(text)] + ON_DEMAND.findall(text)


def bad_imports(tree: Tree) -> Iterator[Violation]:
    modules = [path.removeprefix(ASSETS) for path in tree.paths if path.startswith(ASSETS) and path.endswith(".js")]
    imports = {module: imports_of(module, tree.text(ASSETS + module)) for module in modules}
    for module in modules:
        for missing in sorted(set(imports[module]) - set(modules)):
            yield Violation(ASSETS + module, 1, f"imports {missing}, which does not exist")
    try:
        TopologicalSorter(imports).prepare()
    except CycleError as error:
        cycle = error.args[1][::-1]
        advice = "move the shared code into a file of its own"
        yield Violation(ASSETS + cycle[0], 1, f"import cycle {' -> '.join(cycle)}; {advice}")


def missing_exposure_warnings(tree: Tree) -> Iterator[Violation]:
    """The page warns of the same exposed programs as `hivemind network exposure`."""
    path = f"{ASSETS}network/exposure.js"
    command = "".join(tree.text(source) for source in tree.paths if source.endswith("/DataServer.swift"))
    known = re.findall(r'(\d+|"[a-z]+"): "([^"]+)"', command)
    if len(known) <= 20:
        raise CheckError(f"cannot find the table of programs in DataServer.swift\nhint: update {__file__}")
    page = tree.text(path)
    for key, program in known:
        entry = key.strip('"') + f": '{program}'"
        if entry not in page:
            yield Violation(path, 1, f"add `{entry}`, which DataServer.swift has")
