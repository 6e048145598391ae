# SPDX-License-Identifier: Apache-2.0
"""The modules that Package.swift declares."""

import hashlib
import json
import os
import tempfile
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from .tree import cache_directory, output_of


@dataclass(frozen=True)
class Module:
    name: str
    folder: str
    dependencies: list[str] = field(default_factory=list)
    """The project's own modules that this one depends on directly."""
    products: dict[str, str] = field(default_factory=dict)
    """The products of other packages that this module depends on, each with the name of its package."""
    excluded: list[str] = field(default_factory=list)
    sources: list[str] | None = None

    def contains(self, path: str) -> bool:
        def is_in(entries: list[str]) -> bool:
            return f"{path}/".startswith(tuple(os.path.normpath(f"{self.folder}/{entry}") + "/" for entry in entries))

        return path.startswith(f"{self.folder}/") and is_in(self.sources or ["."]) and not is_in(self.excluded)


@dataclass(frozen=True)
class Manifest:
    modules: dict[str, Module]
    programs: dict[str, list[str]]
    """The modules of each product."""

    @staticmethod
    def load(root: Path) -> "Manifest":
        """Evaluates Package.swift, which resolves no dependencies. The result is cached by the file's hash."""
        cached = cache_directory() / f"manifest-{hashlib.sha256((root / 'Package.swift').read_bytes()).hexdigest()}"
        if not cached.exists():
            # HIVEMIND_* variables select variants of the build, and the checks are about the default one.
            env = {name: value for name, value in os.environ.items() if not name.startswith("HIVEMIND_")}
            with tempfile.TemporaryDirectory(dir=cached.parent) as scratch:
                dump = Path(scratch, "dump")
                dump.write_text(output_of(["swift", "package", "--scratch-path", scratch, "dump-package"], root, env))
                dump.replace(cached)
        return Manifest.parse(json.loads(cached.read_text()))

    @staticmethod
    def parse(dump: dict[str, Any]) -> "Manifest":
        names = {target["name"] for target in dump["targets"]}
        modules = {}
        for target in dump["targets"]:
            name = target["name"]
            folder = target.get("path") or f"{'Tests' if target['type'] == 'test' else 'Sources'}/{name}"
            module = Module(name, os.path.normpath(folder), excluded=target["exclude"], sources=target.get("sources"))
            for dependency in target["dependencies"]:
                [(kind, (needed, package, *_))] = dependency.items()
                if kind != "product" and needed in names:
                    module.dependencies.append(needed)
                else:
                    module.products[needed] = package if kind == "product" else needed
            modules[name] = module
        return Manifest(modules, {product["name"]: product["targets"] for product in dump["products"]})

    @property
    def shipped(self) -> list[Module]:
        """The modules below Sources."""
        return [module for module in self.modules.values() if module.folder.startswith("Sources/")]

    def module_of(self, path: str) -> Module | None:
        return next((module for module in self.modules.values() if module.contains(path)), None)

    def chains_from(self, roots: list[str]) -> dict[str, list[str]]:
        """Maps each module that `roots` link to the shortest chain of dependencies that reaches it."""
        chains = {name: [name] for name in roots}
        queue = list(roots)
        for name in queue:
            for dependency in self.modules[name].dependencies:
                if dependency not in chains:
                    chains[dependency] = [*chains[name], dependency]
                    queue.append(dependency)
        return chains
