# SPDX-License-Identifier: Apache-2.0
"""Reads the manual's table of contents, from which `make site` derives its navigation."""

import os
import re
from collections.abc import Iterator

from checks.tree import Tree, Violation

INDEX = "docs/README.md"
# A title and the path of a page, or a title and the entries of a group.
Entry = tuple[str, "str | list[Entry]"]


def linked_pages(index: str, text: str) -> Iterator[tuple[str, str]]:
    """The titles and paths of the links to whole Markdown files.

    Only the last link to a file counts, because an introduction may mention a page before the list does.
    """
    links = re.findall(r"\[([^]]+)\]\(([^):#\s]+\.md)\)", text)
    for number, (title, target) in enumerate(links, 1):
        if all(later != target for _, later in links[number:]):
            yield (
                " ".join(title.replace("`", "").split()),
                os.path.normpath(os.path.join(os.path.dirname(index), target)),
            )


def groups(tree: Tree) -> list[Entry]:
    """One group for each `##` heading of the index. A page belongs to the first group that links to it.

    A link to the README.md of a folder also adds the pages of that folder that only this README links to.
    """
    _, *parts = re.split(r"^## (.*)", tree.text(INDEX), flags=re.MULTILINE)
    sections = [(name, list(linked_pages(INDEX, text))) for name, text in zip(parts[::2], parts[1::2], strict=True)]
    listed = {path for _, links in sections for _, path in links}
    seen = {INDEX}

    def entries(links: list[tuple[str, str]]) -> list[Entry]:
        found: list[Entry] = []
        for title, path in links:
            if path in seen or path not in tree.paths:
                continue
            seen.add(path)
            folder, name = os.path.split(path)
            pages = linked_pages(path, tree.text(path)) if name == "README.md" and path.startswith("docs/") else []
            inner = entries([link for link in pages if link[1].startswith(f"{folder}/") and link[1] not in listed])
            found.append((title, [(title, path), *inner] if inner else path))
        return found

    filled = [(name, entries(links)) for name, links in sections]
    # A group that has only one folder needs no second level.
    return [
        (name, some[0][1] if len(some) == 1 and isinstance(some[0][1], list) else some) for name, some in filled if some
    ]


def paths_of(entries: list[Entry]) -> Iterator[str]:
    for _, content in entries:
        yield from [content] if isinstance(content, str) else paths_of(content)


def unlisted_pages(tree: Tree) -> Iterator[Violation]:
    listed = {INDEX, *paths_of(groups(tree))}
    for path in tree.paths:
        if path.startswith("docs/") and path.endswith(".md") and path not in listed:
            yield Violation(path, 1, f"add a link to this page to {INDEX}, or to the README.md of its folder")
