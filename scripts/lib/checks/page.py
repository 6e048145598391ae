# SPDX-License-Identifier: Apache-2.0
"""Checks that the files of the web page agree with the programs."""

import re
from collections.abc import Iterator

from .tree import CheckError, Tree, Violation

FOLDER = "Sources/Daemon/Server/Page"


def unembedded_assets(tree: Tree) -> Iterator[Violation]:
    path, assets = f"{FOLDER}/page.c", f"{FOLDER}/Assets/"
    source = tree.text(path)
    names = [asset.removeprefix(assets) for asset in tree.paths if asset.startswith(assets)]
    embedded = re.findall(r'#embed "Assets/([^"]+)"', source)
    for name in names:
        if embedded.count(name) != 1 or f'FILE_OF("{name}"' not in source:
            yield Violation(path, 1, f"Assets/{name} needs exactly one #embed and a FILE_OF entry")
    for name in sorted(set(embedded) - set(names)):
        yield Violation(path, 1, f"Assets/{name} is embedded but does not exist")


def missing_exposure_warnings(tree: Tree) -> Iterator[Violation]:
    """The page warns of the same exposed programs as `hivemind network exposure`."""
    path = f"{FOLDER}/Assets/exposure.js"
    command = "".join(tree.text(source) for source in tree.paths if source.endswith("/DataServer.swift"))
    known = re.findall(r'(\d+|"[a-z]+"): "([^"]+)"', command)
    if len(known) <= 20:
        raise CheckError(f"cannot find the table of programs in DataServer.swift\nhint: update {__file__}")
    page = tree.text(path)
    for key, program in known:
        entry = key.strip('"') + f": '{program}'"
        if entry not in page:
            yield Violation(path, 1, f"add `{entry}`, which DataServer.swift has")
