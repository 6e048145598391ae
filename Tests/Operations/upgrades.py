# SPDX-License-Identifier: Apache-2.0
"""Packages, load and the direct path for the tests of upgrades."""

import contextlib
import hashlib
import http.client
import json
import os
import platform
import shutil
import subprocess
import threading
import time
import uuid

from nodes import CHECKOUT, DEADLINE, PROGRAMS, NodeTest, eventually, released, run, temporary_directory

VERSION = run(PROGRAMS / "hivemind", "--version").stdout.split()[1]
LATEST_RELEASE = max(
    (steps.parent.name for steps in CHECKOUT.glob("Tests/Released/*/steps.txt")),
    key=lambda version: [int(number) for number in version.split(".")],
)
DEBIAN_NAMES = {"x86_64": "amd64", "aarch64": "arm64"}
MACHINE = platform.machine()
OTHER_MACHINE = next(name for name in DEBIAN_NAMES if name != MACHINE)


def on_trial(name, command):
    """Shell code that runs `command` when the node of that name tries its new daemon."""
    return f'case "$HIVEMIND_UPGRADE_TRIAL $*" in "1 "*"--node-name {name} "*) {command} ;; esac'


def newest_level(node):
    """The feature level that the node's program supports."""
    rows = node.api("GET", "/v1/cluster/upgrade")["nodes"]
    return next(row["report"]["newest_level"] for row in rows if row["name"] == node.name)


def link(source, target):
    try:
        os.link(source, target)
    except OSError:
        shutil.copy2(source, target)


def sha256(path):
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


class Load:
    """Calls each function in a loop. Leaving the `with` block asserts that no call failed."""

    def __init__(self, calls, pause=0.05):
        self.calls, self.pause, self.stopped = calls, pause, threading.Event()
        self.failures, self.counts, self.slowest = [], dict.fromkeys(calls, 0), dict.fromkeys(calls, 0)
        self.threads = [threading.Thread(target=self.repeat, args=[name]) for name in calls]

    def repeat(self, name):
        while not self.stopped.wait(self.pause):
            started = time.monotonic()
            try:
                self.calls[name]()
                self.counts[name] += 1
            except Exception as error:
                self.failures.append(f"{time.strftime('%T')} {name}: {error!r}")
            self.slowest[name] = max(self.slowest[name], round(time.monotonic() - started, 2))

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, error, *_):
        self.stopped.set()
        for thread in self.threads:
            thread.join()
        assert error or (not self.failures and all(self.counts.values())), (self.failures[:10], self.counts)


def api_calls(nodes):
    """A readiness probe, a write and a linearizable read through each node."""

    def use(node):
        value, path = uuid.uuid4().hex, f"/v1/configs/load-{node.name}"
        node.api("GET", "/ready")
        node.api("PUT", path, {"data": value})
        assert node.api("GET", path)["data"] == value

    return {f"API of {node.name}": lambda node=node: use(node) for node in nodes}


def fetch(connection, path, headers):
    connection.request("GET", path, headers=headers)
    reply = connection.getresponse()
    body = reply.read()
    assert reply.status == 200, (reply.status, body)


def web_call(node, port, headers=None):
    def call():
        fetch(connection := http.client.HTTPConnection(node.address, port, timeout=30), "/", headers or {})
        connection.close()

    return call


def tasks(node):
    return {(t["id"], t["state"], t["pid"], t["restarts"]) for t in node.api("GET", "/v1/tasks")["items"]}


def stop_all(nodes):
    """Stops the daemons together, so that no leader has the time to mark one of them as down."""
    for node in nodes:
        node.process.terminate()
    for node in nodes:
        node.process.wait(DEADLINE)


def recover(node, flag):
    """Runs `cluster recover` of the built programs on a stopped node."""
    words = ["cluster", "recover", flag, "--data-dir", node.data, "-o", "json"]
    return json.loads(node.run(PROGRAMS / "hivemind", *words).stdout)


def newest_log(nodes):
    reports = {node: recover(node, "--dry-run") for node in nodes}
    return max(nodes, key=lambda node: (reports[node]["last_term"], reports[node]["last_index"]))


def start_upgraded(nodes):
    for node in nodes:
        node.programs = PROGRAMS
        node.start(wait=False)
    for node in nodes:
        node.wait_ready()


def wait_for_newest_level(node):
    eventually(lambda: node.api("GET", "/v1/cluster")["feature_level"] == newest_level(node), "the newest level")


def upgrade_directly(nodes):
    """Upgrades a cluster that is too old for a rolling upgrade. The recovered node starts last."""
    stop_all(nodes)
    chosen = newest_log(nodes)
    recover(chosen, "--yes")
    start_upgraded(sorted(nodes, key=lambda node: node is chosen))
    for node in nodes:
        wait_for_newest_level(node)


class UpgradeTest(NodeTest):
    @classmethod
    def directory(cls):
        cls.addClassCleanup(shutil.rmtree, path := temporary_directory())
        return path

    @classmethod
    def programs(cls):
        """A directory of programs that an upgrade may replace."""
        directory = cls.directory()
        for name in ("hivemind", "hivemindd", "hivemind-log"):
            link(PROGRAMS / name, directory / name)
        link(PROGRAMS / "hivemindd", directory / "built")
        return directory

    @classmethod
    def installed_release(cls, version=LATEST_RELEASE):
        """A directory with the programs of a release that an upgrade may replace."""
        return shutil.copytree(released(version), cls.directory() / "bin", copy_function=link)

    @classmethod
    def package(cls, code="", deb=False, version=VERSION, machine=MACHINE, files=None):
        """A small package of scripts that run `code` and then the built programs. `files` replaces or omits programs."""
        directory = cls.directory()
        root = directory / f"hivemind-{version}-linux-{machine}"
        programs = root / ("usr/bin" if deb else "bin")
        programs.mkdir(parents=True)
        # Once installed, the daemon must run from its own directory, which the next upgrade writes to.
        daemon = f'[ -x "${{0%/*}}/built" ] && exec "${{0%/*}}/built" "$@"\nexec "{PROGRAMS}/hivemindd" "$@"'
        client = f'[ "$1" = daemon ] && exec "${{0%/*}}/hivemindd" "$@"\nexec "{PROGRAMS}/hivemind" "$@"'
        scripts = {
            "hivemindd": f"# {directory}\n{code}\n{daemon}",
            "hivemind": client,
            "hivemind-log": f'exec "{PROGRAMS}/hivemind-log" "$@"',
        }
        contents = {name: f"#!/bin/sh\n{text}\n".encode() for name, text in scripts.items()} | (files or {})
        for name, content in contents.items():
            if content is not None:
                (programs / name).parent.mkdir(parents=True, exist_ok=True)
                (programs / name).write_bytes(content)
                (programs / name).chmod(0o755)
        if deb:
            path = directory / f"hivemind_{version}_{DEBIAN_NAMES[machine]}.deb"
            (root / "DEBIAN").mkdir()
            (root / "DEBIAN").chmod(0o755)
            control = f"Package: hivemind\nVersion: {version}\nArchitecture: {DEBIAN_NAMES[machine]}\n"
            (root / "DEBIAN/control").write_text(control + "Maintainer: A <a@localhost>\nDescription: Test\n")
            run("dpkg-deb", "--build", root, path)
        else:
            path = directory / f"{root.name}.tar.gz"
            run("tar", "-C", directory, "-czf", path, root.name)
        path.with_name(f"{path.name}.sha256").write_text(f"{sha256(path)}  {path.name}\n")
        return path

    @contextlib.contextmanager
    def paused_upgrade(self, node, at, *flags):
        """Starts an upgrade through `node`, and keeps the new daemon of the node `at` from starting."""
        gate = self.directory() / "gate"
        gate.touch()
        wait = f"while [ -e {gate} ]; do touch {gate}.reached; sleep 0.05; done"
        package = self.package(on_trial(at.name, wait))
        words = [*node.enter, PROGRAMS / "hivemind", "cluster", "upgrade", package, *flags]
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        process = subprocess.Popen(words, env=node.env, text=True, **streams)
        self.addCleanup(lambda: (process.kill(), process.wait(DEADLINE), process.stdout.close()))
        try:
            eventually(lambda: gate.with_suffix(".reached").exists() or process.poll() is not None, "the restart")
            assert process.poll() is None, process.stdout.read()
            yield process, package
        finally:
            gate.unlink()

    def upgrade(self, node, *words, **options):
        """The statuses of the nodes, in the order of the upgrade."""
        result = node.json("cluster", "upgrade", *words, timeout=5 * DEADLINE, **options)
        return {row["name"]: row["status"] for row in result["nodes"]}

    def installed(self, node):
        """The checksum of the package that each node runs."""
        return {row["name"]: row["report"].get("installed") for row in node.api("GET", "/v1/cluster/upgrade")["nodes"]}

    def assert_fails(self, node, words, code, text):
        error = node.cli("cluster", "upgrade", *words, code=code, timeout=5 * DEADLINE).stderr
        self.assertRegex(error, rf"error: .*{text}.*\nhint: ")
        return error

    def assert_clean(self, nodes):
        """The daemons kept their processes, and the upgrade left no files."""
        for node in nodes:
            self.assertIsNone(node.process.poll())
            eventually(lambda n=node: not (n.data / "upgrade/work").exists(), f"the cleanup on {node.name}")
            self.assertEqual(list(node.programs.glob(".*")), [])
