# SPDX-License-Identifier: Apache-2.0
"""Turns docs/, and the other files that it links to, into the input of MkDocs."""

import os
import re

from checks.tree import Tree

from . import contents

MERMAID = "assets/mermaid.min.js"
FENCE = re.compile(r"(^```.*?^```)", re.MULTILINE | re.DOTALL)
CODE_OR_LINK = re.compile(r"`[^`]*`|(?<=\]\()(?![a-z]+:)(?P<path>[^)#\s]+)(?=(#[^)\s]*)?\))")


def is_copied(path: str) -> bool:
    return path.startswith("docs/") and "." in os.path.basename(path) or path.endswith((".png", ".svg", ".webp"))


def place_of(path: str) -> str:
    """The path in the site. A source file or a folder gets a page that shows it."""
    place = path.removeprefix("docs/") if path.startswith("docs/") else f"project/{path}"
    return place if path.endswith(".md") or is_copied(path) else f"{place}.md"


def translated(path: str, text: str) -> tuple[str, list[str]]:
    """Returns a page in the Markdown dialect of MkDocs, and the paths that it links to."""
    targets = []

    def relative(place: str) -> str:
        return os.path.relpath(place, os.path.dirname(place_of(path)) or ".")

    def link(match: re.Match[str]) -> str:
        if not match["path"]:
            # Unlike GitHub, MkDocs would show the backslash that protects a bar in a table.
            is_in_table = match.string.startswith("|", match.string.rfind("\n", 0, match.start()) + 1)
            return match[0].replace("\\|", "|") if is_in_table else match[0]
        targets.append(os.path.normpath(os.path.join(os.path.dirname(path), match["path"])))
        return relative(place_of(targets[-1]))

    parts = FENCE.split(text)
    # MkDocs nests lists only with four spaces.
    parts[::2] = [re.sub(r"(?m)^ {2,3}(?=\S)", "    ", CODE_OR_LINK.sub(link, part)) for part in parts[::2]]
    # It does not recognise a code block that has words after its language.
    parts[1::2] = [re.sub(r"\A(```\S*) .*", r"\1", block) for block in parts[1::2]]
    if any(block.startswith("```mermaid") for block in parts[1::2]):
        # The theme loads Mermaid from a CDN unless the page already has it.
        parts.append(f'\n<script src="{relative(MERMAID)}"></script>\n')
    return "".join(parts), targets


def listing(path: str, text: str) -> str:
    fence = "`" * max([3, *(len(run) + 1 for run in re.findall("`+", text))])
    language = os.path.splitext(path)[1][1:] or "text"
    return f"---\nsearch: {{exclude: true}}\n---\n# {path}\n\n{fence}{language}\n{text.rstrip()}\n{fence}\n"


def files(tree: Tree) -> dict[str, bytes]:
    """The contents by their paths in the site. A link to a missing file stays broken, so that MkDocs reports it."""
    found: dict[str, bytes] = {}
    paths = [path for path in tree.paths if path.startswith("docs/")]
    for path in paths:
        if path not in tree.paths:
            if inside := [name for name in tree.paths if name.startswith(f"{path}/")]:
                found[place_of(path)] = listing(path, "\n".join(inside)).encode()
        elif path.endswith(".md"):
            text, targets = translated(path, tree.text(path))
            found[place_of(path)] = text.encode()
            paths += [target for target in dict.fromkeys(targets) if target not in paths]
        elif is_copied(path):
            found[place_of(path)] = (tree.root / path).read_bytes()
        else:
            found[place_of(path)] = listing(path, tree.text(path)).encode()
    return found


def navigation(entries: list[contents.Entry]) -> list[object]:
    return [{title: place_of(to) if isinstance(to, str) else navigation(to)} for title, to in entries]
