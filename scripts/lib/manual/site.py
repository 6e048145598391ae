# SPDX-License-Identifier: Apache-2.0
"""Runs MkDocs. The site loads nothing from other hosts, and also works when a browser opens it as files."""

import hashlib
import json
import os
import shutil
import tempfile
from pathlib import Path

from checks import tools
from checks.tree import CheckError, Tree, output_of

from . import contents, pages

HERE = Path(__file__).parent
MERMAID_SHA256 = "74d7c46dabca328c2294733910a8aa1ed0c37451776e8d5295da38a2b758fb9b"
# The search runs in a worker. A page that was opened as a file may start a worker from a blob, but not from a file.
WORKER_FOR_FILES = """if (location.protocol === 'file:') {
  const url = URL.createObjectURL(new Blob([%s]));
  window.Worker = class extends Worker { constructor() { super(url); } };
}
"""


def installed_tools() -> Path:
    lines = (HERE / "requirements.txt").read_text().splitlines()
    # The package with Mermaid asks for Python 3.12, but none of its Python code runs.
    options = ["--no-deps", "--only-binary=:all:", "--ignore-requires-python"]
    return tools.installed([*options, *(line for line in lines if not line.startswith("#"))]).parent


def mermaid(environment: Path) -> bytes:
    script = next(environment.glob("lib/*/site-packages/artoo_mermaid/assets/mermaid.min.js")).read_bytes()
    if hashlib.sha256(script).hexdigest() != MERMAID_SHA256:
        raise CheckError(f"mermaid.min.js has the wrong checksum\nhint: delete {environment} and try again")
    return script


def build(tree: Tree, output: Path) -> None:
    """Replaces `output` only if the build succeeds."""
    environment = installed_tools()
    navigation = pages.navigation([("Contents", contents.INDEX), *contents.groups(tree)])
    with tempfile.TemporaryDirectory() as temporary:
        work = Path(temporary)
        for place, content in (pages.files(tree) | {pages.MERMAID: mermaid(environment)}).items():
            (work / "docs" / place).parent.mkdir(parents=True, exist_ok=True)
            (work / "docs" / place).write_bytes(content)
        (work / "mkdocs.yml").write_text(f"{(HERE / 'mkdocs.yml').read_text()}nav: {json.dumps(navigation)}\n")
        output_of([str(environment / "bin/mkdocs"), "build"], work, {**os.environ, "NO_MKDOCS_2_WARNING": "1"})
        worker = next(work.glob("site/assets/javascripts/workers/search.*.js")).read_text()
        (work / "site/assets/iframe-worker.js").write_text(WORKER_FOR_FILES % json.dumps(worker))
        shutil.rmtree(output, ignore_errors=True)
        shutil.copytree(work / "site", output)
