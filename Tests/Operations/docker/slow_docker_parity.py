# SPDX-License-Identifier: Apache-2.0
"""Details of dockerd's behaviour that scripts and clients rely on."""

import hashlib
import json
import os

from assembled_images import busybox_image
from docker_clients import Engine, docker, filters
from nodes import eventually

from .containers import ContainerTest


class Parity(ContainerTest):
    def start(self, name, *flags, image="box", script="echo line; exec sleep 999"):
        return docker(self.host, "run", "-d", "--pull=never", "--name", name, *flags, image, "sh", "-c", script)

    def load(self, name, **config):
        self.docker("load", "-i", busybox_image(self.host.directory / "image.tar", name, **config))

    def test_cp_a_gives_files_to_the_user_of_the_container(self):
        (file := self.host.directory / "f").write_text("x")
        os.chown(file, 12, 13)
        self.load("owned:1", User="postgres")
        cases = {"box": "12:13", "owned:1": "70:70", "-u 5:postgres box": "5:70", "-u 3000000 box": "3000000:0"}
        for words, owner in cases.items():
            name = self.docker("create", "--pull=never", *words.split(), "stat", "-c", "%u:%g", "/tmp/f", "/mnt/f")
            self.docker("cp", "f", f"{name}:/tmp")
            self.docker("cp", "-a", "f", f"{name}:/mnt")
            self.assertEqual(self.docker("start", "-a", name).split(), ["12:13", owner])
        name = self.docker("create", "--pull=never", "-u", "absent", "box")
        self.assertIn("absent", self.failure("cp", "-a", "f", f"{name}:/mnt"))

    def test_cp_a_keeps_the_content_of_compressed_and_sparse_archives(self):
        (tree := self.host.directory / "tree").mkdir()
        with (file := tree / ("n" * 150)).open("wb") as output:
            for index in range(40):
                output.seek(index << 16)
                output.write(os.urandom(20_001))
        (tree / "z").symlink_to(file.name)
        digest = hashlib.sha256(file.read_bytes()).hexdigest()
        self.start("up", "-u", "70")
        for kind, path in [("gnu", "/tmp"), ("pax", "/mnt")]:
            self.host.run("tar", "-cSzf", "t.tgz", "--sort=name", "--owner=x:3000000", f"--format={kind}", "tree")
            body = (self.host.directory / "t.tgz").read_bytes()
            reply = self.engine.http("PUT", f"/containers/up/archive?path={path}&copyUIDGID=1", body)
            self.assertEqual(reply, (200, b""))
            found = self.docker("exec", "-w", f"{path}/tree", "up", "sh", "-c", "stat -c %u:%g . *; sha256sum z")
            self.assertEqual(found.split(), ["70:70"] * 3 + [digest, "z"])

    def test_log_details_hide_the_environment_from_a_viewer(self):
        flags = ["-l", "a=b c", "-e", "Z=secret", "--log-opt", "labels=a,absent", "--log-opt", "env=Z"]
        self.assertEqual(self.start("up", *flags).stderr, "")
        self.assertEqual(eventually(lambda: self.docker("logs", "up")), "line")
        self.assertEqual(self.docker("logs", "--details", "up"), "Z=secret,a=b+c line")
        self.start("viewer", "-v", f"{self.host.docker_socket}:/var/run/docker.sock:ro")
        viewer = Engine.inside(self.inspect("viewer")["State"]["Pid"])
        self.assertEqual(viewer.get("/containers/up/logs?stdout=1&details=1")[8:], b"Z=%3Credacted%3E,a=b+c line\n")

    def test_a_deployed_task_has_the_labels_of_its_image(self):
        self.load("labelled:1", Labels={"a": "image", "b": "image", "hivemind.x": "1"})
        service = {"image": "labelled:1", "pull_policy": "never", "command": "sleep 999", "labels": {"b": "own"}}
        project = {"name": "site", "services": {"web": service | {"stop_signal": "SIGKILL"}}}
        (self.host.directory / "site.yaml").write_text(json.dumps(project))
        self.host.cli("up", "-f", "site.yaml")
        self.addCleanup(self.host.discard, "app", "delete", "site", "--yes")
        self.assertEqual(self.engine.names(filters(label=["a=image", "b=own"])), ["site-web-1"])
        self.assertEqual(self.engine.names(filters(label=["hivemind.x"])), [])
        self.assertEqual(self.inspect("site-web-1")["Config"]["Labels"]["a"], "image")

    def test_errors(self):
        self.start("up")
        for name in ["absent", "Absent", "a" * 64]:
            self.assertIn("no such object", self.failure("inspect", name).lower())
        self.assertIn("absent", self.docker("exec", "-u", "absent", "up", "id", code=126))
        self.assertEqual(self.engine.http("POST", "/containers/up/rename?name=up")[0], 400)
        self.assertEqual(self.engine.http("GET", f"/images/{'a' * 64}/json")[0], 404)
        hosts = [{"VolumesFrom": ["absent"]}, {"Links": ["absent:a"]}, {"NetworkMode": "container:absent"}]
        hosts.append({"Sysctls": {"kernel.domainname": "given"}})
        for fields in [{"Image": "BAD"}, {"Env": [""]}, *({"HostConfig": host} for host in hosts)]:
            self.assertEqual(self.engine.http("POST", "/containers/create", {"Image": "box"} | fields)[0], 400, fields)

    def test_fields_and_filters(self):
        flags = "-v kept:/v -h a_b --log-opt max-size=1.5m --health-cmd false --health-interval 1s --health-retries 2"
        self.assertIn("`a-b`", self.start("up", *flags.split()).stderr)
        eventually(lambda: self.inspect("up")["State"]["Health"]["FailingStreak"] == 2)
        found = self.engine.get("/containers/up/json?size=1")
        self.assertEqual(found["Mounts"][0]["Source"], self.engine.get("/volumes/kept")["Mountpoint"])
        self.assertGreater(found["SizeRootFs"], found["SizeRw"])
        self.assertEqual((found["HostConfig"]["CpuShares"], found["NetworkSettings"]["HairpinMode"]), (0, False))
        self.assertEqual(self.engine.get("/info")["RegistryConfig"]["Mirrors"], [])
        self.assertIs(self.engine.get("/images/box/json")["Config"]["Tty"], False)
        self.assertIn("throttling_data", self.engine.get("/containers/up/stats?stream=0")["cpu_stats"])
        self.assertRegex(self.docker("top", "up", "-o", "pid,comm"), r"(?ms)PID +COMMAND$.*\d +sleep$")
        self.assertEqual(self.engine.names(filters(label=None, isolation=["default"])), ["up"])
        self.assertEqual(self.engine.names(filters(isolation=["hyperv"])), [])

    def test_events_of_a_run(self):
        self.docker("volume", "create", "seen")
        with self.engine.events() as seen, self.engine.events(filters(container=["wat"])) as own:
            self.start("watched", "-v", "seen:/v")
            self.docker("cp", "daemon.yaml", "watched:/tmp")
            self.engine.get("/containers/watched/archive?path=/etc/passwd")
            self.docker("kill", "watched")
            self.docker("rm", "watched")
            eventually(lambda: all(events and events[-1]["Action"] == "destroy" for events in (seen, own)))
        expected = "create connect mount start extract-to-dir archive-path kill die disconnect unmount destroy"
        self.assertEqual([event["Action"] for event in seen], expected.split())
