# SPDX-License-Identifier: Apache-2.0
"""Generates the C file that embeds the assets of the web UI.

The file is committed, because a bare `swift build` runs no generator. `scripts/build` and `make docs` refresh it.
"""

import re
from pathlib import Path

ASSETS = "Sources/Daemon/Server/Page/Assets/"
SOURCE = "Sources/Daemon/Server/Page/page.c"
TEMPLATE = """\
// SPDX-License-Identifier: Apache-2.0
// DO NOT EDIT. scripts/lib/page_files.py generates this file from the folder Assets.
#pragma clang diagnostic ignored "-Wc23-extensions"
#include "PageFiles.h"

%s
#define FILE_OF(name, bytes) {name, bytes, sizeof(bytes)}
static const struct page_file files[] = {
%s};

const struct page_file *page_file_at(size_t number) {
    return number < sizeof(files) / sizeof(files[0]) ? &files[number] : NULL;
}
"""
# Hidden files, and the backups of editors.
SKIPPED = re.compile(r"(^|/)[.#]|~$")


def source(checkout: Path) -> str:
    folder = checkout / ASSETS
    names = sorted(str(file.relative_to(folder)) for file in folder.rglob("*") if file.is_file())
    arrays = {name: "file_" + re.sub(r"\W", "_", name) for name in names if not SKIPPED.search(name)}
    contents = [f'static const unsigned char {arrays[name]}[] = {{\n#embed "Assets/{name}"\n}};\n' for name in arrays]
    rows = [f'    FILE_OF("{name}", {arrays[name]}),\n' for name in arrays]
    return TEMPLATE % ("".join(contents), "".join(rows))


def refresh(checkout: Path) -> None:
    """Writes only an outdated file, so that a read-only checkout still builds."""
    file, text = checkout / SOURCE, source(checkout)
    if file.exists() and file.read_text() != text:
        file.write_text(text)
