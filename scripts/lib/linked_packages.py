# SPDX-License-Identifier: Apache-2.0
"""Reads from a build which Swift packages each program contains, with their versions and licence notices."""

import json
import re
from dataclasses import asdict, dataclass, field
from pathlib import Path

RECORD = "dependencies.json"
NOTICE_NAME = re.compile(r"(?i)(licen[cs]e|notices?|copying)(\.(txt|md))?")
COMMENT = re.compile(r"/\*.*?\*/|(?:^[ \t]*//[^\n]*\n)+", re.S | re.M)
LICENCE_WORDS = re.compile(r"(?i)licen[cs]e|permission (is|to)|redistribution|public domain")
COPYRIGHT_LINE = re.compile(r"(?i)^copyright\b.*\d{4}.*$", re.M)


@dataclass
class Component:
    name: str
    version: str
    purl: str = ""
    notices: list[str] = field(default_factory=list)
    without_notice: list[str] = field(default_factory=list)
    """The C modules whose sources state no licence. They may be another project's code."""


def text_of(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace")


def notice_files(folder: Path) -> list[str]:
    return [text_of(path) for path in sorted(folder.iterdir()) if NOTICE_NAME.fullmatch(path.name) and path.is_file()]


def notices_in_sources(folder: Path) -> list[str]:
    """Each licence that a comment of the C sources states, below the copyright lines of all files that have it."""
    holders: dict[str, set[str]] = {}
    for path in sorted(folder.rglob("*")):
        if path.suffix not in (".c", ".cc", ".h", ".inc"):
            continue
        for comment in COMMENT.findall(text_of(path)[:8192]):
            if LICENCE_WORDS.search(comment) and re.search("(?i)copyright", comment):
                text = "\n".join(line.strip(" \t/*=-") for line in comment.splitlines())
                holders.setdefault(COPYRIGHT_LINE.sub("", text).strip(), set()).update(COPYRIGHT_LINE.findall(text))
    return ["\n".join([*sorted(lines), "", text]).strip() for text, lines in holders.items()]


def linked_by(program: str, products: Path, scanned: dict[Path, list[str]]) -> list[Component]:
    scratch = products.resolve().parent.parent
    objects = text_of(products / f"{program}.product/Objects.LinkFileList")
    found: dict[str, Component] = {}
    for module in sorted(set(re.findall(r"/([^/\n]+)\.build/", objects))):
        folder = products / f"{module}.build"
        is_swift = (folder / "sources").exists()
        inputs = text_of(folder / "sources" if is_swift else min(folder.rglob("*.d")))
        if not (match := re.search(r"/checkouts/([^/]+)/(Sources/[^/]+)?", inputs)):
            continue
        name, checkout = match[1], scratch / "checkouts" / match[1]
        if name not in found:
            resolved = json.loads(text_of(scratch / "workspace-state.json"))["object"]["dependencies"]
            dependency = next(each for each in resolved if each["subpath"] == name)
            state = dependency["state"]["checkoutState"]
            version = state.get("version") or state["revision"]
            address = dependency["packageRef"]["location"].partition("://")[2].removesuffix(".git")
            found[name] = Component(name, version, f"pkg:swift/{address}@{version}", notice_files(checkout))
        if not is_swift and found[name].notices:
            sources = checkout / (match[2] or "")
            if sources not in scanned:
                scanned[sources] = notice_files(sources) + notices_in_sources(sources)
            found[name].notices += scanned[sources]
            found[name].without_notice += [module] * (not scanned[sources])
    return list(found.values())


def record(products: Path, programs: list[str], toolchain: Path, compiler_version: str) -> str:
    """JSON with the components of each program."""
    version = re.search(r"\d+(\.\d+)+", compiler_version)
    runtime = Component("swift", version[0] if version else "", notices=notice_files(toolchain / "share/swift"))
    scanned: dict[Path, list[str]] = {}
    linked = {program: [runtime, *linked_by(program, products, scanned)] for program in programs}
    return json.dumps({program: [asdict(each) for each in components] for program, components in linked.items()})
