# SPDX-License-Identifier: Apache-2.0
"""Selects the tests that a change touches, for `scripts/test --changed`."""

import dataclasses
import subprocess
import sys
from pathlib import Path, PurePosixPath

from . import parts
from .imports import Importers, users
from .parts import Part, PythonPart

# The parts that test a folder or file most directly. The longest matching path counts.
# Nearly every test runs the shared code, such as Sources/Model, so only `make test-all` covers that completely.
TESTED_BY = {
    "Sources/API": "verbs upgrades operations/security",
    "Sources/Base": "verbs nodes/apps",
    "Sources/Base/CUnpack": "runtime operations/apps",
    "Sources/Base/Dockerfiles": "operations/apps",
    "Sources/CLI": "verbs operations/manual",
    "Sources/CLI/Commands/App": "verbs operations/apps",
    "Sources/CLI/Commands/Cluster": "verbs operations/clusters",
    "Sources/CLI/Commands/Helm": "verbs operations/kubernetes",
    "Sources/CLI/Commands/Storage": "verbs operations/volumes operations/postgres",
    "Sources/Daemon/Apps": "nodes/apps operations/apps",
    "Sources/Daemon/Apps/FleetLink": "operations/fleet",
    "Sources/Daemon/Apps/Manifests": "nodes/apps operations/kubernetes",
    "Sources/Daemon/Apps/Resources": "operations/kubernetes",
    "Sources/Daemon/Apps/SecretSources": "operations/security",
    "Sources/Daemon/Cluster": "nodes/membership operations/clusters",
    "Sources/Daemon/Cluster/Access": "nodes/membership operations/security",
    "Sources/Daemon/Cluster/Images": "operations/apps operations/security",
    "Sources/Daemon/Core": "simulate nodes clusters",
    "Sources/Daemon/Data": "nodes/recovery operations/volumes",
    "Sources/Daemon/Data/Databases": "simulate operations/postgres",
    "Sources/Daemon/Data/Models": "operations/models",
    "Sources/Daemon/Monitoring": "operations/monitoring operations/why",
    "Sources/Daemon/Monitoring/Compliance": "operations/security",
    "Sources/Daemon/Node": "nodes operations/clusters",
    "Sources/Daemon/Node/Images": "operations/apps",
    "Sources/Daemon/Node/Web": "nodes/web operations/apps",
    "Sources/Daemon/Server": "verbs operations/security",
    "Sources/Daemon/Server/Docker": "operations/docker",
    "Sources/Daemon/Server/Page": "nodes/sessions operations/page",
    "Sources/Daemon/Wiring": "verbs nodes/apps",
    "Sources/Discovery": "runtime nodes/apps operations/clusters",
    "Sources/Executables": "verbs nodes/maintenance scripts",
    "Sources/Fleet": "fleet operations/fleet",
    "Sources/Formats": "nodes/apps operations/apps operations/docker",
    "Sources/Formats/Kubernetes": "nodes/apps operations/kubernetes",
    "Sources/Hops": "hops",
    "Sources/Model": "verbs upgrades nodes/apps",
    "Sources/Network": "network nodes/web nodes/membership operations/clusters operations/vm",
    "Sources/Python": "hops/client hops/serving hops/views",
    "Sources/Python/hops_spark": "hops/spark hops/spark/spark",
    "Sources/Python/replica": "operations/postgres",
    "Sources/Raft": "simulate clusters",
    "Sources/Runtime": "runtime nodes/apps nodes/sessions operations/docker operations/vm",
    "Sources/State": "simulate upgrades nodes/apps nodes/recovery",
    "Sources/Volumes": "nodes/recovery operations/volumes",
    "Tests/Harness": "fleet operations/page",
    "Tests/Hops/feast_peer.py": "hops/views/feast",
    "Tests/Hops/requirements": "hops hops/spark/spark hops/views/feast",
    "Tests/Integration": "integration clusters",
    "Tests/Integration/Manual": "verbs nodes/maintenance nodes/web nodes/apps",
    "Tests/Integration/Nodes": "nodes",
    "Tests/Integration/Page": "nodes/sessions",
    "Tests/Released": "upgrades",
    "Tests/Simulation": "simulate",
    "Tests/Support": "effects integration clusters",
    "Tests/VM": "operations/vm",
    "Tests/Verbs": "verbs",
    "README.md": "operations/manual",
    "docs/guides": "operations/manual",
    "docs/tutorials": "operations/manual",
    "examples": "operations/apps operations/manual",
    "packaging": "nodes/maintenance operations/clusters",
    "packaging/builder": "operations/apps",
    "packaging/hivemind.service": "nodes/maintenance operations/clusters operations/vm",
    "packaging/hops": "hops/client hops/store",
    "packaging/postgres-tools": "operations/postgres",
    "packaging/restic": "operations/volumes",
    "scripts/build": "scripts/build",
    "scripts/demo": "operations/apps",
    "scripts/lib/build_cache.py": "scripts/build",
    "scripts/lib/compilers": "scripts/build",
    "scripts/lib/manual": "scripts",
    "scripts/site": "scripts",
    "scripts/vm": "operations/vm operations/clusters",
    "scripts/vm-test": "operations/vm",
}


def changed_paths(root: Path, base: str) -> list[str]:
    """The files that differ from the commit where HEAD left `base`. Without `base`, that is the upstream or main."""

    def git(*arguments: str, check: bool = True) -> str:
        return subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=check).stdout

    for name in [base] if base else ["@{upstream}", "main", "origin/main", "HEAD"]:
        if commit := git("merge-base", "HEAD", name, check=False).strip():
            names = git("diff", "-z", "--name-only", "--no-renames", commit, "--")
            names += git("ls-files", "-z", "--others", "--exclude-standard")
            return names.split("\0")[:-1]
    sys.exit(f"error: git finds no common commit of HEAD and '{base or 'main'}'\nhint: name parts before --changed")


def row_of(path: str) -> str | None:
    file = PurePosixPath(path)
    return next((TESTED_BY[str(each)] for each in (file, *file.parents) if str(each) in TESTED_BY), None)


def touched(paths: list[str], known: list[Part], importers: Importers) -> list[Part]:
    """The parts that test these files. A Python part keeps only its touched modules."""
    tests = {part.path(module) for part in known if isinstance(part, PythonPart) for module in part.modules}
    whole: set[Part] = set()
    files: set[str] = set()
    for path in paths:
        file = PurePosixPath(path)
        if using := users(path, importers) & tests:
            files |= using
        elif row := row_of(path):
            whole.update(part for name in row.split() for part in parts.chosen_by(name, known))
        elif path.startswith(tuple(f"{each}/" for each in parts.PYTHON_FOLDERS)) and not parts.is_test(file.name):
            # No test imports it, so it is data or a program for the tests in the nearest folder.
            nearby = ({test for test in tests if test.startswith(f"{folder}/")} for folder in file.parents)
            files |= next(filter(None, nearby), set())
    chosen = []
    for part in known:
        if part in whole:
            chosen.append(part)
        elif isinstance(part, PythonPart) and (modules := [each for each in part.modules if part.path(each) in files]):
            chosen.append(dataclasses.replace(part, modules=tuple(modules)))
    return chosen
