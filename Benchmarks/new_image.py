#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""A rolling update of three replicas on three nodes to a new image, beside three concurrent `docker pull`.

Run it with `Benchmarks/run new-image`. Each dockerd shares the network namespace of a node, and starts no container.
"""

import contextlib
import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import layers
from builds import use_pinned_docker
from measuring import DIRECTORY, Node, begin_table, cluster, eventually, program, row, run
from peers import Docker, stop, succeeds

MEGABYTES: int = int(os.environ.get("MEGABYTES", "500"))
ROUNDS: int = int(os.environ.get("ROUNDS", "3"))
NETWORK: int = 93
REGISTRY: str = f"198.18.{NETWORK}.254:5000"
OLD, NEW = f"{REGISTRY}/old:1", f"{REGISTRY}/new:1"


def start_registry(stack: contextlib.ExitStack) -> None:
    settings = Path(DIRECTORY, "new-image-registry.yml")
    storage = f"storage: {{filesystem: {{rootdirectory: {DIRECTORY}/new-image-registry}}}}"
    settings.write_text(f'version: 0.1\nlog: {{level: warn}}\n{storage}\nhttp: {{addr: "{REGISTRY}"}}\n')
    stack.enter_context(program("registry", "docker-registry", "serve", str(settings)))
    eventually("the registry answers", lambda: succeeds(["curl", "-sf", f"http://{REGISTRY}/v2/"]))
    base = layers.demo.base_layer()
    layers.push([base], REGISTRY, "old", "1")
    # The fastest level keeps the preparation short.
    layers.push([base, *layers.make_tars(MEGABYTES / 60, level=1)], REGISTRY, "new", "1", level=1)


def start_docker(stack: contextlib.ExitStack, node: Node) -> Docker:
    place = f"{node.socket}-docker"
    peer = Docker(f"unix://{place}.sock")
    Path(f"{place}.json").write_text("{}")
    flags = [f"--data-root={place}/data", f"--exec-root={place}/exec", f"--pidfile={place}.pid"]
    flags += [f"--config-file={place}.json", f"--host={peer.address}", f"--insecure-registry={REGISTRY}"]
    flags += ["--bridge=none", "--iptables=false", "--ip6tables=false", "--ip-forward=false", "--userland-proxy=false"]
    command = ["nsenter", f"--net={node.netns}", "dockerd", *flags]
    stack.callback(stop, stack.enter_context(program(Path(place).name, *command)))
    eventually("dockerd answers", lambda: succeeds(peer.command("info")), pause=0.2)
    run(*peer.command("pull", OLD))
    return peer


def deploy(node: Node, image: str) -> None:
    """Returns when each of the three nodes runs the image."""
    flags = ["--image", image, "--replicas", "3", "--stop-signal", "SIGKILL", "--no-wait"]
    node.run("app", "deploy", "web", *flags, "--", "sleep", "1d")

    def is_running() -> bool:
        tasks = node.call("GET", "/v1/tasks?app=web")["items"]
        return len({task["node"] for task in tasks if task["state"] == "running" and task["image"] == image}) == 3

    eventually(f"three nodes run {image}", is_running, seconds=600, pause=0.1)


def timed(work: Callable[[], None]) -> float:
    os.sync()
    began = time.monotonic()
    work()
    return time.monotonic() - began


def ours(nodes: list[Node]) -> float:
    deploy(nodes[0], OLD)
    eventually("the release is complete", lambda: nodes[0].call("GET", "/v1/apps/web")["status"] == "running")
    seconds = timed(lambda: deploy(nodes[0], NEW))
    nodes[0].run("app", "rm", "web", "--yes")
    for node in nodes:
        node.run("image", "rm", NEW)
    snapshots = "*/containerd/root/*overlayfs/snapshots/*/fs/layer[0-9]"
    eventually("the layers are deleted", lambda: not any(Path(nodes[0].socket).parent.glob(snapshots)))
    return seconds


def theirs(peers: list[Docker]) -> float:
    def pull() -> None:
        pulls = [subprocess.Popen(peer.command("pull", NEW), stdout=subprocess.DEVNULL) for peer in peers]
        codes = [process.wait() for process in pulls]
        if any(codes):
            raise SystemExit(f"error: `docker pull` exited with {codes}")

    seconds = timed(pull)
    for peer in peers:
        run(*peer.command("rmi", NEW))
    return seconds


def main() -> None:
    use_pinned_docker()
    os.environ["HIVEMIND_INSECURE_REGISTRY"] = REGISTRY
    with contextlib.ExitStack() as stack:
        nodes = stack.enter_context(cluster(3, NETWORK))
        start_registry(stack)
        peers = [start_docker(stack, node) for node in nodes]

        def compare(link: str, rounds: int) -> None:
            pairs = [(ours(nodes), theirs(peers)) for _ in range(rounds)]
            what = f"a new image of {MEGABYTES} MB runs on three nodes, registry {link}"
            row(what, "s", [pair[0] for pair in pairs], ("three docker pull", [pair[1] for pair in pairs]), "0.7 x")

        begin_table()
        compare("without a limit", ROUNDS)
        # This limits only what the registry sends, not the traffic between nodes. The result then varies little.
        limit = ["tbf", "rate", "1gbit", "burst", "1mb", "latency", "50ms"]
        run("tc", "qdisc", "add", "dev", f"bench{NETWORK}", "root", *limit)
        compare("at 1 Gbit/s", 1)


if __name__ == "__main__":
    main()
