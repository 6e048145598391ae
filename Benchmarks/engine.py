#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""The same docker CLI against our Docker socket and against dockerd. Run it with `Benchmarks/run docker`."""

import json
import os
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from measuring import DIRECTORY, IMAGE, begin_table, in_turns, row, run, single_node
from peers import Docker, docker

CLIENTS: Path = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "hivemind/docker-clients/bin"
CONTAINERS: int = int(os.environ.get("CONTAINERS", "100"))
ROUNDS: int = int(os.environ.get("ROUNDS", "15"))
PROJECT: str = f"{DIRECTORY}/compose.json"


def milliseconds(engine: Docker, *words: str) -> float:
    began = time.monotonic()
    run(*engine.command(*words))
    return (time.monotonic() - began) * 1000


def require_running(engine: Docker, count: int) -> None:
    if (found := len(run(*engine.command("ps", "-q")).split())) != count:
        raise SystemExit(f"error: {engine.address} runs {found} containers instead of {count}")


def compose_up(engine: Docker) -> float:
    took = milliseconds(engine, "compose", "-f", PROJECT, "up", "-d", "--pull=never")
    require_running(engine, 10)
    run(*engine.command("compose", "-f", PROJECT, "down", "-t", "0"))
    return took


def prepare_clients() -> None:
    if not (CLIENTS / "docker").exists():
        raise SystemExit("error: the docker CLI is missing\nhint: scripts/setup bench")
    plugins = Path(DIRECTORY, "client/cli-plugins")
    plugins.mkdir(parents=True)
    (plugins / "docker-compose").symlink_to(CLIENTS / "docker-compose")
    os.environ.update(PATH=f"{CLIENTS}:{os.environ['PATH']}", DOCKER_CONFIG=str(plugins.parent))
    services = {f"service{number}": {"image": IMAGE} for number in range(10)}
    Path(PROJECT).write_text(json.dumps({"name": "bench", "services": services}))


def main() -> None:
    prepare_clients()
    os.environ["HIVEMIND_DOCKER_SOCKET"] = f"{DIRECTORY}/docker.sock"
    ours = Docker(f"unix://{DIRECTORY}/docker.sock")
    with single_node() as node, docker() as peer:
        node.import_image()
        name = "dockerd " + run(*peer.command("version", "-f", "{{.Server.Version}}")).strip()

        def compare(what: str, measure: Callable[[Docker], float], rounds: int, aim: str) -> None:
            values = in_turns({"ours": partial(measure, ours), "peer": partial(measure, peer)}, rounds)
            row(what, "ms", values["ours"], (name, values["peer"]), aim)

        begin_table()
        once = ["run", "--rm", "--pull=never", IMAGE, "true"]
        compare("`docker run --rm`", lambda engine: milliseconds(engine, *once), ROUNDS, "0.7 x")
        compare("`docker compose up -d`, 10 services", compose_up, max(1, ROUNDS // 3), "0.7 x")
        for engine in ours, peer:
            engine.start(CONTAINERS, f"{PROJECT}:/project:ro", ["sleep", "3600"])
            require_running(engine, CONTAINERS)
        compare(f"`docker ps`, {CONTAINERS} containers", lambda engine: milliseconds(engine, "ps"), 3 * ROUNDS, "1.0 x")
        ours.remove()


if __name__ == "__main__":
    main()
