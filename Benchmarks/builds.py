#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""The time from an edit until the new text is served: `up --build` beside `docker build` and `docker run`.

Run it with `Benchmarks/run builds`. Both sides use the same dockerd and buildx. A context has files of 25 kB.
"""

import itertools
import json
import os
import shutil
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from measuring import (
    BINARIES,
    DIRECTORY,
    IMAGE,
    Node,
    begin_table,
    cluster,
    eventually,
    in_turns,
    row,
    run,
    single_node,
)
from peers import IN_NETNS, Docker, docker

CACHE: Path = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "hivemind"
ROUNDS: int = int(os.environ.get("ROUNDS", "7"))
PORT: int = 8080
TEXTS: "itertools.count[int]" = itertools.count(1)


@dataclass(frozen=True)
class Project:
    folder: Path

    @staticmethod
    def create(name: str, megabytes: int, base: str = IMAGE, node: str | None = None) -> "Project":
        folder = Path(DIRECTORY, name)
        (folder / "www").mkdir(parents=True)
        for number in range(megabytes * 40):
            path = folder / f"vendor/{number // 100}/{number}"
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(os.urandom(25_000))
        steps = [f"FROM {base}", f"COPY vendor /{name}", "COPY www /www", "ENTRYPOINT []"]
        (folder / "Dockerfile").write_text("\n".join([*steps, 'CMD ["httpd", "-f", "-p", "80", "-h", "/www"]']))
        service: dict[str, object] = {"build": ".", "ports": [f"{PORT}:80"], "stop_signal": "SIGKILL"}
        if node:
            service["deploy"] = {"placement": {"constraints": [f"node.hostname == {node}"]}}
        (folder / "compose.yaml").write_text(json.dumps({"name": "shop", "services": {"web": service}}))
        project = Project(folder)
        project.edit()
        return project

    def edit(self) -> str:
        text = f"version {next(TEXTS)}"
        (self.folder / "www/index.html").write_text(text)
        return text


def seconds_until_served(project: Project, command: list[str], enter: list[str]) -> float:
    text = project.edit()
    request = [*enter, "curl", "-s", "--max-time", "0.2", f"http://127.0.0.1:{PORT}/"]
    began = time.monotonic()
    with open(f"{DIRECTORY}/edit.log", "w+") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:

        def is_served() -> bool:
            if process.poll():
                raise SystemExit(f"error: {' '.join(command)}: {Path(log.name).read_text()}")
            return subprocess.run(request, capture_output=True, text=True, check=False).stdout == text

        eventually("the new text is served", is_served, seconds=600, pause=0.04)
        return time.monotonic() - began


def up(node: Node, project: Project) -> list[str]:
    return [f"{BINARIES}/hivemind", "up", "--build", "--socket", node.socket, str(project.folder)]


def ours(node: Node, project: Project) -> float:
    return seconds_until_served(project, up(node, project), ["nsenter", f"--net={node.netns}"] if node.netns else [])


def theirs(peer: Docker, project: Project) -> float:
    steps = f'docker build -t shop "$1" && docker rm -f shop && docker run -d --name shop -p {PORT}:80 shop'
    command = ["env", f"DOCKER_HOST={peer.address}", "sh", "-c", steps, "sh", str(project.folder)]
    return seconds_until_served(project, command, IN_NETNS)


def timed(command: list[str]) -> float:
    began = time.monotonic()
    run(*command)
    return time.monotonic() - began


def compare(what: str, own: Callable[[], float], peer: Callable[[], float], aim: str, rounds: int = ROUNDS) -> None:
    values = in_turns({"ours": own, "peer": peer}, rounds)
    row(what, "s", values["ours"], ("docker build and run", values["peer"]), aim)


def use_pinned_docker() -> None:
    programs, plugins = Path(DIRECTORY, "pinned"), Path(DIRECTORY, "pinned-client/cli-plugins")
    links = {programs / "docker": "docker-cli", programs / "dockerd": "builder-dockerd"}
    for link, name in (links | {plugins / "docker-buildx": "docker-buildx"}).items():
        if not (CACHE / name).exists():
            raise SystemExit(f"error: {name} is missing\nhint: scripts/setup bench")
        link.parent.mkdir(parents=True, exist_ok=True)
        link.unlink(missing_ok=True)
        link.symlink_to(CACHE / name)
    os.environ.update(PATH=f"{programs}:{os.environ['PATH']}", DOCKER_CONFIG=str(plugins.parent))


def first_builds(project: Project) -> None:
    def own() -> float:
        with single_node() as node:
            node.import_image()
            return ours(node, project)

    def peer() -> float:
        shutil.rmtree(f"{DIRECTORY}/peer", ignore_errors=True)
        with docker("--userland-proxy=false") as engine:
            return theirs(engine, project)

    compare("the first build on a new node, 60 MB of context", own, peer, "1.5 x", min(ROUNDS, 3))


def main() -> None:
    use_pinned_docker()
    small = Project.create("small", 60)
    begin_table()
    first_builds(small)
    with docker("--userland-proxy=false") as peer:
        with single_node() as node:
            node.import_image()

            def edits(what: str, project: Project) -> None:
                compare(
                    f"one changed line, {what}", lambda: ours(node, project), lambda: theirs(peer, project), "1.0 x"
                )

            edits("60 MB of context", small)
            node.run("up", "--build", str(small.folder))
            row("`up --build` without a change", "s", [timed(up(node, small)) for _ in range(ROUNDS)], aim="1 s")
            edits("600 MB of context", Project.create("large", 600))
            base = Project.create("base", 1000)
            node.run("build", "-t", "base:1", str(base.folder))
            run(*peer.command("build", "-t", "base:1", str(base.folder)))
            edits("a base image of 1 GB", Project.create("based", 60, base="base:1"))
            node.run("app", "rm", "shop", "--yes")
        with cluster(3, 92) as nodes:
            nodes[0].import_image()
            far = Project.create("far", 60, node="node3")
            what = "one changed line, built on one of three nodes and served by another"
            compare(what, lambda: ours(nodes[0], far), lambda: theirs(peer, far), "1.5 x")


if __name__ == "__main__":
    main()
