# SPDX-License-Identifier: Apache-2.0
"""Runs the same Compose files under Docker Compose with dockerd and under Hivemind, and compares them from inside."""

import json
import os
import re
import subprocess
import unittest
from pathlib import Path

from assembled_images import PATH, busybox_image
from docker_clients import CACHE, DOCKER
from nodes import CHECKOUT, DEADLINE, Network, NodeTest, eventually, needs, run

from .compose_cases import CASES, DEFAULTS, FOLLOWING, NOT_COMPARED, Case, one

FILES = {"a.env": 'B="x y"\n', "raw.env": 'C="$raw"\n', "folder/f": "bound", "script": "#!/bin/sh\necho runs\n"}


def compose_file(name, case):
    services = {}
    for key, own in case.services.items():
        services[key] = {"image": "probe:1", "pull_policy": "never", **own}
        services[key]["environment"] = {"PROBE": key, **own.get("environment", {})}
        services[key]["volumes"] = [*own.get("volumes", []), "./out:/out"]
    return {"name": name, "services": services, **case.top}


class Effects(NodeTest):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        dockerd = needs(CACHE / "docker-engine/usr/sbin/dockerd", "dockerd")
        needs(DOCKER, "Docker Compose")
        network = cls.enterClassContext(Network())
        # dockerd gets a namespace of its own, in which no daemon of Hivemind runs.
        cls.ours, cls.theirs = network.node("--min-healthy", "200ms").start(), network.node()
        home = cls.theirs.directory
        cls.theirs.env["DOCKER_HOST"] = f"unix://{home}/docker.sock"
        settings = {"data-root": f"{home}/docker", "exec-root": f"{home}/exec", "pidfile": f"{home}/docker.pid"}
        settings |= {"hosts": [cls.theirs.env["DOCKER_HOST"]], "init-path": "/usr/bin/tini-static"}
        (home / "docker.json").write_text(json.dumps(settings | {"exec-opts": ["native.cgroupdriver=cgroupfs"]}))
        with (home / "daemon.log").open("w") as log:
            command = [*cls.theirs.enter, dockerd, f"--config-file={home}/docker.json"]
            path = f"{dockerd.parent}:{os.environ['PATH']}"
            process = subprocess.Popen(command, stdout=log, stderr=log, env={"PATH": path})
        cls.addClassCleanup(process.wait, DEADLINE)
        cls.addClassCleanup(process.terminate)
        eventually(lambda: cls.theirs.run(DOCKER, "info"), "dockerd")

        files = {"probe": Path(__file__).with_name("compose_probe.sh").read_bytes(), "x": None}
        files |= {"x/seed": None, "x/seed/f": b"image", "x/seed2": None, "x/seed2/f": b"image"}
        config = {"Entrypoint": ["/probe"], "Cmd": ["image"], "Env": [f"PATH={PATH}", "FROM_IMAGE=1"]}
        check = {"Test": ["CMD", "touch", "/tmp/checked"], "Interval": 3600 * 10**9}
        for tag, more in [("probe:1", {}), ("checked:1", {"Healthcheck": check})]:
            archive = busybox_image(home / "image.tar", tag, files=files, **config, **more)
            cls.theirs.run(DOCKER, "load", "-i", archive)
            cls.ours.cli("image", "import", archive)
        for node in (cls.ours, cls.theirs):
            (shared := node.directory / "shared").mkdir()
            run("mount", "--make-shared", "-t", "tmpfs", "shared", shared)
            cls.addClassCleanup(run, "umount", "--lazy", shared)
        cls.plain = [cls.observe(node, "plain", one())[0]["a"] for node in (cls.theirs, cls.ours)]

    @classmethod
    def observe(cls, node, name, case):
        """Starts and removes the project. Returns the facts of each service, and what `up` printed."""
        folder = node.directory / name
        for path, text in FILES.items():
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_text(text)
        (folder / "script").chmod(0o555)
        (folder / "out").mkdir()
        outputs = [folder / "out" / key for key, own in case.services.items() if "profiles" not in own]
        for path in outputs:
            path.touch()
            path.chmod(0o666)
        (folder / "compose.yaml").write_text(json.dumps(compose_file(name, case)))
        is_ours = node is cls.ours
        program = [node.programs / "hivemind" if is_ours else DOCKER.with_name("docker-compose")]

        def compose(*words):
            env = node.env | {"SECRET": "secret", "PWD": str(folder)}
            return run(*node.enter, *program, *words, cwd=folder, env=env)

        try:
            started = compose("up", "--timeout", "60s") if is_ours else compose("up", "--detach")
            eventually(lambda: all("ready: yes" in path.read_text() for path in outputs), f"the probes of {name}", 60)
        finally:
            compose("down", "--volumes", *["--yes"] * is_ours)
        facts = {path.name: dict(line.split(": ", 1) for line in path.read_text().splitlines()) for path in outputs}
        cls.name_namespaces(node, facts)
        return facts, started.stdout + started.stderr

    @staticmethod
    def name_namespaces(node, facts):
        """Replaces the numbers of namespaces, and generated host names, by their owners."""
        owners = {os.readlink(path): "node" for path in Path("/proc/self/ns").iterdir()}
        owners[f"net:[{os.stat(f'/run/netns/{node.netns}').st_ino}]"] = "node"
        for service, own in facts.items():
            for key in [key for key in own if key.startswith("namespace ")]:
                own[key] = owners.setdefault(own[key].strip(";"), service)
            if re.fullmatch(rf"([0-9a-f]{{12}}|{service}-\w{{6}});", own["hostname"]):
                own["hostname"] = "generated"

    def test_the_defaults_differ_only_as_the_reference_says(self):
        theirs, ours = self.plain
        different = {key: (theirs.get(key), ours.get(key)) for key in theirs | ours if theirs.get(key) != ours.get(key)}
        self.assertEqual({key: values for key, values in different.items() if key not in DEFAULTS}, {})
        page = (CHECKOUT / "docs/reference/compose-keys.md").read_text()
        for words in [*DEFAULTS.values(), *FOLLOWING.values()]:
            self.assertTrue(words in page, words)

    def compare(self, name, case):
        docker, _ = self.observe(self.theirs, name, case)
        self.assertTrue(
            any(facts != self.plain[0] for facts in docker.values()), "the probe must see the case's effect"
        )
        hivemind, printed = self.observe(self.ours, name, case)
        different = {}
        for service, theirs in docker.items():
            ours = hivemind[service]
            for key in theirs | ours:
                values = (theirs.get(key), ours.get(key))
                is_default = values == (self.plain[0].get(key), self.plain[1].get(key))
                if values[0] != values[1] and not is_default and not key.startswith((*case.warned, *case.follows)):
                    different[f"{service} {key}"] = values
        self.assertEqual(different, {}, "(Docker, Hivemind)")
        for key in case.warned.values():
            self.assertRegex(printed, rf"note: .*{key}")

    def test_what_debians_dockerd_cannot_run(self):
        part = {"type": "volume", "source": "vol", "target": "/x/part", "volume": {"subpath": "inner"}}
        check = "echo text >/x/part/f; cat /x/whole/inner/f /sys/class/net/eth0/address; ls /dev/kmsg"
        keys = {"volumes": ["vol:/x/whole", part], "privileged": True, "mac_address": "02:42:AC:11:00:09"}
        facts = self.observe(self.ours, "newer", one(check, top={"volumes": {"vol": {}}}, **keys))[0]["a"]
        self.assertEqual(facts["check"], "text;02:42:ac:11:00:09;/dev/kmsg;")
        self.assertIn(f"CapEff:\t{facts['CapEff'][:-1]}", Path("/proc/self/status").read_text())

    def test_restarts_end_after_the_maximum(self):
        """As in Docker, `on-failure:2` allows three runs."""
        failing = {"entrypoint": ["sh", "-c", "echo run >>/out/runs; sleep 1; exit 1"], "restart": "on-failure:2"}
        folder = self.ours.directory / "limited"
        (folder / "out").mkdir(parents=True)
        (folder / "compose.yaml").write_text(json.dumps(compose_file("limited", Case({"a": failing}))))
        self.addCleanup(self.ours.discard, "app", "delete", "limited", "--yes")
        self.ours.cli("up", folder, "--timeout", "60s", code=None)

        def tasks():
            return [
                (task["state"], task["restarts"])
                for task in self.ours.api("GET", "/v1/tasks?app=limited&all=true")["items"]
            ]

        eventually(lambda: ("failed", 2) in tasks(), "the last restart", 60)
        self.assertEqual(((folder / "out/runs").read_text().split(), len(tasks())), (["run"] * 3, 1))


for name, case in CASES.items():
    setattr(Effects, f"test_{name.replace('-', '_')}", lambda self, name=name, case=case: self.compare(name, case))


class Coverage(unittest.TestCase):
    # Where the keys of each block of the loader's schema are in a service, or in a file.
    IN_SERVICE = {
        "healthCheck": "healthcheck",
        "dependency": "depends_on",
        "networkUse": "networks",
        "mount": "volumes",
        "device": "devices",
        "fileUse": "secrets",
        "environmentFile": "env_file",
        "limit": "ulimits",
        "hook": "post_start pre_stop",
        "blockIO": "blkio_config",
        "deploy": "deploy",
        "limits": "deploy",
        "reservations": "deploy",
    }
    IN_FILE = {"volume": "volumes", "secret": "secrets", "config": "configs"}

    def keys(self, value):
        if isinstance(value, dict):
            return set(value) | self.keys(list(value.values()))
        return {key for item in value for key in self.keys(item)} if isinstance(value, list) else set()

    def test_every_attribute_is_compared_or_has_a_reason(self):
        files = [compose_file(name, case) for name, case in CASES.items()]
        services = [service for file in files for service in file["services"].values()]
        used = {"file": {key for file in files for key in file}, "service": {key for own in services for key in own}}
        # `extends` and `credential_spec` declare their keys inside the block of the service.
        used["service"] |= {"service", "file", "config", "registry"}
        for places, owners in [(self.IN_SERVICE, services), (self.IN_FILE, files)]:
            for block, names in places.items():
                used[block] = self.keys([own.get(name) for own in owners for name in names.split()])
        schema = "".join(
            path.read_text() for path in (CHECKOUT / "Sources/Formats/Compose/Schema").glob("*Schema.swift")
        )
        blocks = re.findall(r"static let (\w+) = Keys\((.*?)(?=static let |\n}\n)", schema, re.S)
        self.assertGreater(len(blocks), 20)
        missing = []
        for block, text in blocks:
            excused = " ".join(NOT_COMPARED.get(block, {})).split()
            names = set(re.findall(r'Field\(\s*"(\w+)"', text)) - used.get(block, set()) - set(excused)
            missing += [] if "*" in excused else [f"{block}.{name}" for name in sorted(names)]
        self.assertEqual(missing, [])
