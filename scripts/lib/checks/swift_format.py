# SPDX-License-Identifier: Apache-2.0
"""Runs `swift format lint` on the Swift files whose contents have not passed before."""

import hashlib

from .tree import Tree, cache_directory, complaints_of, is_generated, output_of

# Results are remembered by batch, so one bad file does not discard the work on all others.
BATCH_SIZE = 100


def check(tree: Tree) -> list[str]:
    # The formatter is part of the toolchain, and some toolchains report its own version only as "main".
    settings = output_of(["swift", "--version"], tree.root) + tree.text(".swift-format")
    record = cache_directory() / f"formatted-{hashlib.sha256(settings.encode()).hexdigest()}"
    passed = set(record.read_text().split()) if record.exists() else set()

    def digest(path: str) -> str:
        return hashlib.sha256((tree.root / path).read_bytes()).hexdigest()

    digests = {path: digest(path) for path in tree.paths if path.endswith(".swift") and not is_generated(path)}
    pending = [path for path in digests if digests[path] not in passed]
    problems = []
    for start in range(0, len(pending), BATCH_SIZE):
        batch = pending[start : start + BATCH_SIZE]
        command = ["swift", "format", "lint", "--strict", "--parallel", "--configuration", ".swift-format", *batch]
        if complaints := complaints_of(command, tree.root):
            problems += complaints
        else:
            with record.open("a") as file:
                # A file that was edited during the run may not have been checked in its earlier form.
                file.write("".join(f"{digests[path]}\n" for path in batch if digest(path) == digests[path]))
    return [*problems, "hint: `make fmt` fixes the layout"] if problems else []
