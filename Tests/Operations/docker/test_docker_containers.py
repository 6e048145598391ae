# SPDX-License-Identifier: Apache-2.0
"""Containers that are created through the Docker API. slow_docker_containers.py has the longer cases."""

import json
import subprocess
import tarfile

from assembled_images import tar
from docker_clients import Engine, docker
from nodes import eventually

from .containers import SERVER, ContainerTest


class Containers(ContainerTest):
    def test_run_passes_input_output_and_the_exit_code(self):
        done = docker(self.host, "run", "--rm", "-i", "box", "sh", "-c", "cat; echo e >&2; exit 3", stdin="in", code=3)
        self.assertEqual((done.stdout, done.stderr), ("in", "e\n"))
        self.assertIn("executable file not found", self.failure("run", "--rm", "box", "missing", code=127))
        self.assertEqual(self.engine.names("all=1"), [])

    def assert_not_stored(self, text):
        self.host.run("grep", "-rq", text, self.host.data / "logs", code=1)

    def test_the_log_driver_none_shows_output_and_stores_nothing(self):
        words = ["run", "--name", "quiet", "--log-driver", "none", "box", "sh", "-c", "echo pin-$((40 + 2))"]
        self.assertEqual(self.docker(*words), "pin-42")
        self.assertIn("does not support reading", self.failure("logs", "quiet"))
        self.assert_not_stored("pin-42")

    def test_a_service_with_the_log_driver_none_can_be_attached_and_stores_nothing(self):
        loop = "until test -e /end; do echo pin-$$((40 + 3)); sleep 0.1; done; exit 5"
        web = {"image": "box", "pull_policy": "never", "command": ["sh", "-c", loop], "logging": {"driver": "none"}}
        (self.host.directory / "mute.yaml").write_text(json.dumps({"name": "mute", "services": {"web": web}}))
        self.addCleanup(self.host.discard, "app", "delete", "mute", "--yes")
        self.host.cli("up", "-f", "mute.yaml")
        logs = self.host.cli("logs", "mute")
        self.assertEqual(logs.stdout, "")
        self.assertIn("stores no logs", logs.stderr)
        self.assertIn("driver: none", self.host.cli("app", "export", "mute").stdout)

        command = [*self.host.enter, self.host.programs / "hivemind", "attach", "mute", "--socket", self.host.socket]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as attached:
            self.addCleanup(attached.kill)
            self.assertEqual(attached.stdout.readline(), "pin-43\n")
            self.host.cli("exec", "mute", "--", "touch", "/end", code=None)
            attached.communicate(timeout=60)
        self.assertEqual(attached.returncode, 5)
        self.assert_not_stored("pin-43")

    def test_compose_services_share_memory_and_processes(self):
        base = {"image": "box", "pull_policy": "never", "stop_signal": "SIGKILL"}
        first = base | {"command": "sh -c 'echo shared >/dev/shm/f; exec sleep 999'"}
        second = base | {"command": "sleep 888", "ipc": "service:a", "pid": "service:a", "oom_score_adj": 7}
        (self.host.directory / "pair.yaml").write_text(
            json.dumps({"name": "pair", "services": {"a": first, "b": second}})
        )
        self.addCleanup(self.host.discard, "app", "delete", "pair", "--yes")
        self.host.cli("up", "-f", "pair.yaml")
        seen = self.host.cli("exec", "pair/b", "--", "cat", "/dev/shm/f", "/proc/1/cmdline", "/proc/self/oom_score_adj")
        self.assertEqual(seen.stdout, "shared\nsleep\x00999\x007\n")

    def test_files_and_logs_stay_between_runs(self):
        self.docker(
            "create", "--name", "Kept_1", "-v", "/data", "box", "sh", "-c", "echo x >> /n; cat /data/a /n | xargs"
        )
        (self.host.directory / "a").write_text("a\n")
        self.docker("cp", "a", "Kept_1:/data/a")
        self.assertEqual([self.docker("start", "-a", "Kept_1") for _ in range(2)], ["a x", "a x x"])
        self.docker("rename", "Kept_1", "kept")
        self.docker("cp", "kept:/n", "n")
        self.assertEqual((self.host.directory / "n").read_text(), "x\nx\n")
        self.assertEqual(self.docker("logs", "kept"), "a x\na x x")
        self.assertEqual(self.docker("diff", "kept"), "A /n")
        self.assertIn("kept", self.host.cli("ps", "--all").stdout)

    def test_each_network_has_its_own_names(self):
        for name in ("one", "two"):
            self.docker("network", "create", name)
            flags = ["--name", name, "-h", name, "--network", name, "--network-alias", "db", "-p", "80"]
            self.docker("run", "-d", *flags, "box", *SERVER)
        for name in ("one", "two"):
            port = self.inspect(name)["NetworkSettings"]["Ports"]["80/tcp"][0]["HostPort"]
            self.assertEqual(eventually(lambda port=port: self.host.get(f"http://127.0.0.1:{port}")), f"{name}\n")
            self.assertEqual(eventually(lambda name=name: self.docker("exec", name, "wget", "-qO-", "db")), name)
        self.assertIn("active endpoints", self.failure("network", "rm", "one"))

    def test_an_archive_cannot_write_outside_the_container(self):
        self.docker("create", "--name", "target", "box")
        outside, path = self.host.directory, "/containers/target/archive?path=/tmp"
        for members in ({"first": b"x", "../../up": b"x"}, {"hard": (tarfile.LNKTYPE, "../../etc/passwd")}):
            status, body = self.engine.http("PUT", path, tar(members))
            self.assertEqual(status, 400)
            self.assertIn("outside the target directory", body["message"])
        linked = tar({"link": (tarfile.SYMTYPE, str(outside)), "link/escaped": b"x"})
        self.assertEqual(self.engine.http("PUT", path, linked)[0], 400)
        self.assertEqual(self.docker("diff", "target"), "")
        # A link that is already in the container is resolved inside it.
        self.assertEqual(self.engine.http("PUT", path, tar({"link": (tarfile.SYMTYPE, str(outside))}))[0], 200)
        self.assertEqual(self.engine.http("PUT", path, tar({"link/escaped": b"x"}))[0], 400)
        self.assertFalse((outside / "escaped").exists())

    def test_an_option_is_honoured_rejected_or_named_in_a_warning(self):
        for fields, expected in [
            ({"Cmd": 7}, 400),
            ({"HostConfig": {"DeviceRequests": [{"Driver": "amd"}]}}, 400),
            ({"HostConfig": {"Binds": [f"{self.host.docker_socket}:/{name}" for name in "ab"]}}, 400),
            ({"HostConfig": {"Memory": 1, "Binds": ["unused:/v"]}}, 400),
            ({"HostConfig": {"Runtime": "runsc"}}, 400),
            ({"HostConfig": {"CgroupParent": "a"}}, 400),
            ({"HostConfig": {"PortBindings": {"80/tcp": [{"HostPort": "70000"}]}}}, 400),
            ({"HostConfig": {"NetworkMode": "missing"}}, 400),
        ]:
            status, body = self.engine.http("POST", "/containers/create", {"Image": "box", **fields})
            self.assertEqual(status, expected, body)
        self.assertEqual((self.engine.names("all=1"), self.engine.http("GET", "/volumes/unused")[0]), ([], 404))
        host = {"BlkioWeight": 50, "MemorySwappiness": 0, "LogConfig": {"Config": {"max-size": "1"}}}
        host["CgroupParent"] = "/docker/buildx"
        fields = {"Image": "box", "StopTimeout": -1, "HostConfig": host | {"NetworkMode": "none"}}
        fields["Healthcheck"] = {"Test": ["CMD", "true"], "Retries": 5000}
        fields["NetworkingConfig"] = {"EndpointsConfig": {"none": {"Aliases": ["db"]}}}
        _, body = self.engine.http("POST", "/containers/create?name=warned", fields)
        self.assertCountEqual(
            [text.split()[0].split(".")[-1] for text in body["Warnings"]],
            ["BlkioWeight", "MemorySwappiness", "max-size", "StopTimeout", "Retries", "Aliases"],
        )
        _, body = self.engine.http("POST", "/networks/create", {"Name": "six", "EnableIPv4": False})
        self.assertIn("EnableIPv4", body["Warning"])
        for method, path, fields, expected in [
            ("POST", "/containers/warned/start", {"Binds": ["data:/data"]}, 400),
            ("POST", "/containers/warned/start?checkpoint=one", None, 501),
            ("POST", "/build/prune?filters=[", None, 400),
            ("POST", "/build?squash=1", None, 400),
            ("GET", "/images/box/get?platform=linux/s390x", None, 400),
            ("DELETE", '/images/box?platforms={"os":"linux","architecture":"s390x"}', None, 400),
        ]:
            self.assertEqual(self.engine.http(method, path, fields)[0], expected, path)

    def test_the_domain_name_shell_and_console_size_take_effect(self):
        fields = {"Image": "box", "Domainname": "shop.example", "Tty": True, "HostConfig": {"ConsoleSize": [31, 97]}}
        fields["Shell"] = ["env", "WORD=set", "sh", "-c"]
        fields["Healthcheck"] = {"Test": ["CMD-SHELL", "test $WORD = set"], "Interval": 500_000_000}
        self.assertEqual(self.engine.http("POST", "/containers/create?name=set", fields)[1]["Warnings"], [])
        self.docker("start", "set")
        script = "cat /proc/sys/kernel/domainname; stty size < /dev/console"
        eventually(lambda: self.docker("exec", "set", "sh", "-c", script) == "shop.example\n31 97")
        eventually(lambda: self.inspect("set")["State"].get("Health", {}).get("Status") == "healthy")
        _, body = self.engine.http("POST", "/containers/set/exec", {"Cmd": ["true"], "Nice": 5})
        self.assertEqual([text.split()[0] for text in body["Warnings"]], ["Nice"])

    def test_the_own_platform_and_a_long_alias_are_accepted(self):
        body = {"Image": "box", "NetworkingConfig": {"EndpointsConfig": {"bridge": {"Aliases": ["a" * 70]}}}}
        for architecture, status in [(self.engine.get("/version")["Arch"], 201), ("s390x", 400)]:
            self.assertEqual(
                self.engine.http("POST", f"/containers/create?platform=linux/{architecture}", body)[0], status
            )

    def test_a_limited_socket_gives_no_access_to_the_node(self):
        mount = f"{self.host.docker_socket}:/var/run/docker.sock"
        self.docker("run", "-d", "--name", "runner", "-v", mount, "box", "sleep", "600")
        self.docker("create", "--name", "trusted", "--privileged", "box")
        limited, path = Engine.inside(self.inspect("runner")["State"]["Pid"]), self.host.directory / "never"
        for host in ({"Privileged": True}, {"Binds": [f"{path}:/h"]}, {"PidMode": "host"}, {"NetworkMode": "host"}):
            status, body = limited.http("POST", "/containers/create", {"Image": "box", "HostConfig": host})
            self.assertEqual(status, 403, body)
        self.assertEqual(limited.http("PUT", "/containers/trusted/archive?path=/", tar({"a": b"x"}))[0], 403)
        self.assertEqual(limited.http("POST", "/containers/trusted/resize?h=1&w=1")[0], 403)
        self.assertFalse(path.exists())
        self.assertEqual(limited.http("POST", "/containers/create?name=plain", {"Image": "box"})[0], 201)
        self.assertEqual(self.engine.names("all=1"), ["plain", "runner", "trusted"])
