# SPDX-License-Identifier: Apache-2.0
"""The docker CLI, Docker Compose and Testcontainers, unmodified, against real nodes."""

import json
import os
import signal
import time

from assembled_images import busybox_image, postgres_image, tar
from docker_clients import CACHE, DOCKER, Engine, docker, docker_node, filters
from nodes import NodeTest, eventually
from projects import Project

from .containers import SERVER, ContainerTest

PROJECT = """
name: shop
services:
  db:
    image: box
    command: sh -c 'cp /greeting /data/index.html; exec httpd -f -p 80 -h /data'
    configs: [greeting]
    volumes: [db_data:/data]
    networks: [back]
    stop_signal: SIGKILL
    healthcheck: {test: wget -qO- localhost, interval: 300ms, retries: 100}
  migrate:
    image: box
    command: sh -c 'echo $$(wget -qO- db)'
    networks: [back]
    profiles: [tools]
  web:
    image: box
    command: sh -c 'echo $$(wget -qO- db) ${EDITION:-1} > /tmp/index.html; exec httpd -f -p 80 -h /tmp'
    ports: ["8080:80"]
    networks: [default, back]
    restart: unless-stopped
    stop_signal: SIGKILL
    depends_on: {db: {condition: service_healthy}}
configs: {greeting: {content: hello}}
networks: {back: {internal: true}}
volumes: {db_data: {}}
"""
TESTCONTAINERS = """
import subprocess
from testcontainers.postgres import PostgresContainer

with PostgresContainer("postgres:local", driver=None) as postgres:
    subprocess.run(["psql", postgres.get_connection_url(), "-Atc", "SELECT 6 * 7"], check=True)
"""


class Clients(ContainerTest):
    def test_compose_up_changes_only_what_differs(self):
        def started():
            return {name: self.inspect(name)["State"]["StartedAt"] for name in self.engine.names("all=1")}

        (self.host.directory / "compose.yaml").write_text(PROJECT)
        self.assertNotIn("not supported", docker(self.host, "compose", "up", "-d", "--wait").stderr)
        self.assertEqual(eventually(lambda: self.host.get("http://127.0.0.1:8080")), "hello 1\n")
        before = started()
        self.docker("compose", "up", "-d")
        self.assertEqual(started(), before)
        self.docker("compose", "up", "-d", env={"EDITION": "2"})
        self.assertEqual(eventually(lambda: self.host.get("http://127.0.0.1:8080")), "hello 2\n")
        self.assertEqual([name for name, at in started().items() if at != before[name]], ["shop-web-1"])
        self.assertEqual(self.docker("compose", "run", "--rm", "migrate"), "hello")
        self.assertIn("hello", self.docker("compose", "up", "--exit-code-from", "migrate", "migrate"))
        self.docker("compose", "--profile", "tools", "down", "-v")
        self.assertNotIn("shop", self.docker("ps", "-a") + self.docker("network", "ls") + self.docker("volume", "ls"))

    def test_a_compose_service_must_ask_for_a_writable_socket(self):
        mount, asks = f"{self.host.docker_socket}:/var/run/docker.sock", {"hivemind.docker-socket": "write"}
        plain = {"image": "box", "command": "sleep 600", "network_mode": "none", "volumes": [mount]}
        services = {"plain": plain, "asks": plain | {"labels": asks}}
        services["ro"] = services["asks"] | {"volumes": [f"{mount}:ro"]}
        (self.host.directory / "tools.yaml").write_text(json.dumps({"name": "tools", "services": services}))
        self.docker("compose", "-f", "tools.yaml", "up", "-d")
        for name, expected in [("plain", 403), ("asks", 201), ("ro", 403)]:
            limited = Engine.inside(self.inspect(f"tools-{name}-1")["State"]["Pid"])
            self.assertEqual(limited.http("POST", "/containers/create", {"Image": "box"})[0], expected, name)
        self.assertIn("read or write", self.failure("create", "-v", mount, "-l", "hivemind.docker-socket=yes", "box"))

    def test_inspect_can_be_sent_back_to_create(self):
        flags = f"""-v kept:/a/ -v {self.host.directory}:/b:ro,z --mount src=kept,dst=/c,ro -v /d --tmpfs /e:size=1m
            --mount type=tmpfs,dst=/f,tmpfs-mode=700 --cap-add NET_ADMIN --device /dev/zero:/dev/z --group-add 5 --init
            --security-opt seccomp=unconfined --ulimit nofile=99 --sysctl net.core.somaxconn=99 --rm"""
        self.addCleanup(self.docker, "volume", "rm", "kept")
        first = self.inspect(self.docker("create", *flags.split(), "box"))
        host = first["HostConfig"]
        self.assertCountEqual(host["Binds"], ["kept:/a/", f"{self.host.directory}:/b:ro,z"])
        self.assertEqual([mount["Target"] for mount in host["Mounts"]], ["/c", "/f"])
        self.assertEqual((first["Config"]["Image"], host["SecurityOpt"]), ("box", ["seccomp=unconfined"]))
        status, reply = self.engine.http("POST", "/containers/create", first["Config"] | {"HostConfig": host})
        self.assertEqual((status, reply.get("Warnings")), (201, []), reply)
        self.assertEqual(self.inspect(reply["Id"])["HostConfig"], host)

    def test_an_annotation_neither_adds_nor_hides_privileges(self):
        def shown(name, annotation, **fields):
            own = {"task": name[-1] * 12, "node": self.engine.get("/info")["ID"], "name": name, "endpoints": []}
            own["annotation"] = json.dumps(annotation)
            service = {"name": name, "image": "box", "hostname": "h", "endpoint_mode": "dnsrr", "standalone": own}
            self.host.api("PUT", f"/v1/apps/{name}", {"services": [service | fields], "pull": {name: "never"}})
            return {key: self.inspect(name)[key] for key in ("Config", "HostConfig", "Mounts")}

        path = str(self.host.directory)
        self.docker("create", "--name", "trusted", "-v", f"{path}:/h", "box")
        host = {"Privileged": True, "privileged": True, "PidMode": "host", "NetworkMode": "host", "CapAdd": ["ALL"]}
        host |= {"Binds": [f"{path}:/h"], "Mounts": [{"Type": "bind", "Source": path, "Target": "/m"}]}
        host |= {"VolumesFrom": ["trusted"], "Devices": [{"PathOnHost": "/dev/zero"}], "SecurityOpt": ["seccomp=x"]}
        forged = {"HostConfig": host, "Config": {"Image": "other", "User": "7", "Cmd": ["x"]}, "Unset": ["A=b"]}
        self.assertEqual(shown("forged", forged), shown("honest", {}))
        real = {"options": {"privileged": True}, "mounts": [{"type": "bind", "source": path, "target": "/h"}]}
        host = shown("hidden", {"HostConfig": {"Privileged": False, "Binds": ["data:/h:ro"]}}, **real)["HostConfig"]
        self.assertEqual((host["Privileged"], host["Binds"]), (True, [f"{path}:/h:rw"]))

    def test_a_deployed_app_can_be_restarted_but_not_replaced(self):
        service = {"image": "box", "pull_policy": "never", "command": SERVER, "container_name": "portal"}
        (self.host.directory / "site.yaml").write_text(json.dumps({"name": "site", "services": {"web": service}}))
        self.host.cli("up", "-f", "site.yaml")
        self.addCleanup(self.host.discard, "app", "delete", "site", "--yes")
        self.assertIn("hivemind up", self.failure("compose", "-f", "site.yaml", "up", "-d"))
        # Without a health check, `up` may return before the server listens.
        first = eventually(
            lambda: self.docker("run", "--rm", "--network", "site_default", "box", "wget", "-qO-", "web")
        )
        self.docker("restart", "-t", "0", "portal")
        self.assertEqual(self.docker("exec", "portal", "hostname"), first)
        self.docker("stop", "-t", "0", "portal")
        self.docker("start", "portal")
        self.assertIn("hivemind app rm", self.failure("rm", "-f", "portal"))
        self.docker("stop", "-s", "KILL", "portal")

    def test_testcontainers_starts_postgres(self):
        self.docker("load", "-i", postgres_image(self.host.directory / "postgres.tar", "postgres:local"))
        # The image of the reaper exists only in a registry.
        env = {"TESTCONTAINERS_RYUK_DISABLED": "true", "TESTCONTAINERS_HOST_OVERRIDE": "127.0.0.1"}
        env["TESTCONTAINERS_CONNECTION_MODE"] = "docker_host"
        done = self.host.run(CACHE / "docker-python-tools/bin/python", "-c", TESTCONTAINERS, env=env)
        self.assertEqual(done.stdout, "42\n")
        self.assertEqual((self.engine.names("all=1"), self.docker("volume", "ls", "-q")), ([], ""))

    def test_a_short_run_has_all_its_events_and_leaves_nothing(self):
        with self.engine.events(filters(container=["short"])) as seen:
            self.assertEqual(
                self.docker("run", "--rm", "-t", "--name", "short", "-v", "/v", "box", "tty"), "/dev/pts/0"
            )
            eventually(lambda: seen and seen[-1]["Action"] == "destroy")
        self.assertEqual([event["Action"] for event in seen], ["create", "attach", "start", "die", "destroy"])
        self.assertEqual(self.docker("volume", "ls", "-q"), "")
        eventually(
            lambda: not [path for name in ("tasks", "logs", "attached") for path in self.host.data.glob(f"{name}/*")]
        )

    def test_a_container_keeps_its_image_when_the_tag_moves(self):
        for edition in ("old", "new"):
            self.docker(
                "load", "-i", busybox_image(self.host.directory / "i.tar", "moving:1", files={"v": edition.encode()})
            )
            self.docker("create", "--name", edition, "moving:1", "cat", "/v")
        self.assertEqual([self.docker("start", "-a", name) for name in ("new", "old")], ["new", "old"])
        self.assertEqual(self.docker("run", "--rm", "moving:1", "cat", "/v"), "new")

    def test_a_start_waits_until_a_copy_ends_or_its_client_disconnects(self):
        archive = tar({"note": b"copied"})
        for name, code in [("whole", "0"), ("broken", "1")]:
            self.docker("create", "--name", name, "box", "cat", "/note")
            with self.engine.connect() as client:
                head = f"PUT /containers/{name}/archive?path=/ HTTP/1.1\r\nContent-Length: {len(archive)}\r\n"
                client.sendall(f"{head}Expect: 100-continue\r\n\r\n".encode())
                self.assertIn(b" 100 ", client.recv(4096))
                self.host.cli("start", name, "--no-wait")
                time.sleep(2)
                self.assertEqual(self.inspect(name)["State"]["Status"], "created")
                if name == "whole":
                    client.sendall(archive)
                    self.assertIn(b" 200 ", client.recv(4096))
            self.assertEqual(self.docker("wait", name), code)

    def test_older_clients_find_their_fields(self):
        self.docker("load", "-i", busybox_image(self.host.directory / "old.tar", "old:1", Volumes={"/data": {}}))
        self.assertEqual(self.engine.get("/v1.25/images/old:1/json")["ContainerConfig"]["Volumes"], {"/data": {}})
        self.docker("run", "-d", "--name", "old", "box", "sleep", "600")
        memory = self.engine.get("/v1.25/containers/old/stats?stream=0")["memory_stats"]
        self.assertGreater(memory["usage"] - memory["stats"]["cache"], 0)

    def test_logs_have_exactly_the_bytes_of_the_output(self):
        script = r"printf 'a\377\r\n'; head -c 1100000 /dev/zero; printf '\nabc'"
        output = b"a\xff\r\n" + bytes(1100000) + b"\nabc"
        for flags, expected in [([], output), (["-t"], output.replace(b"\n", b"\r\n"))]:
            name = self.docker("run", "-d", *flags, "box", "sh", "-c", script)
            self.docker("wait", name)
            self.host.run("sh", "-c", f"{DOCKER} logs {name} > log")
            log = (self.host.directory / "log").read_bytes()
            self.assertEqual((len(log), log.replace(b"\0", b"")), (len(expected), expected.replace(b"\0", b"")))
            self.assertEqual(docker(self.host, "logs", "--tail", "1", name).stdout, "abc")

    def test_large_streams_arrive_whole(self):
        text = "0123456789abcde\n" * 200_000
        self.assertTrue(docker(self.host, "run", "--rm", "-i", "box", "cat", stdin=text).stdout == text)
        self.docker("run", "-d", "--name", "idle", "box", "sleep", "600")
        self.assertTrue(docker(self.host, "exec", "-i", "idle", "cat", stdin=text).stdout == text)

    def test_a_stalled_or_lost_client_does_not_block_the_container(self):
        self.docker("create", "--name", "loud", "box", "head", "-c", "6000000", "/dev/zero")
        with self.engine.connect() as stalled:
            with self.engine.connect() as lost:
                for client in (stalled, lost):
                    client.sendall(b"POST /containers/loud/attach?stream=1&stdout=1 HTTP/1.1\r\nUpgrade: tcp\r\n\r\n")
                    self.assertIn(b" 101 ", client.recv(4096))
            eventually(lambda: len(list(self.host.data.glob("attached/*/*.0"))) == 1, "the lost client's removal", 20)
            self.assertEqual(len(self.docker("start", "-a", "loud", timeout=60)), 6_000_000)
            self.assertIn(b"stopped reading", b"".join(iter(lambda: stalled.recv(1 << 20), b""))[-100:])

    def test_only_members_of_a_network_reach_each_other(self):
        self.docker("network", "create", "inner")
        self.docker("run", "-d", "--name", "server", "-h", "inside", "--network", "inner", "box", *SERVER)
        self.docker("run", "-d", "--name", "client", "box", "sleep", "600")
        address = self.inspect("server")["NetworkSettings"]["Networks"]["inner"]["IPAddress"]
        self.docker("network", "connect", "inner", "client")
        self.assertEqual(eventually(lambda: self.docker("exec", "client", "wget", "-qO-", "server")), "inside")
        self.docker("network", "disconnect", "inner", "client")
        eventually(lambda: docker(self.host, "exec", "client", "nc", "-w", "1", address, "80", code=1), within=20)
        shared = self.docker("run", "--rm", "--network", "container:server", "box", "wget", "-qO-", "localhost")
        self.assertEqual(shared, "inside")

    def test_a_container_joins_a_project_without_opening_itself(self):
        Project(self.host, "shop", "box", command=SERVER, hostname="shop", stop_signal="SIGKILL").up()
        self.addCleanup(self.host.discard, "app", "rm", "shop", "--yes")
        self.docker("run", "-d", "--name", "guest", "--network", "shop_default", "box", *SERVER)
        self.docker("run", "-d", "--name", "stranger", "box", "sleep", "600")
        self.assertEqual(eventually(lambda: self.docker("exec", "guest", "wget", "-qO-", "web")), "shop")
        for host in ("web.shop", self.inspect("guest")["NetworkSettings"]["Networks"]["shop_default"]["IPAddress"]):
            self.assertIn("refused", self.failure("exec", "stranger", "wget", "-qO-", host))

    def test_a_port_is_taken_only_while_its_container_runs(self):
        for name in ("first", "second"):
            self.docker("create", "--name", name, "-h", name, "-p", "8081:80", "box", *SERVER)
        self.docker("start", "first")
        self.assertIn("port is already allocated", self.failure("start", "second"))
        self.docker("stop", "-t", "0", "first")
        self.docker("start", "second")
        self.assertEqual(eventually(lambda: self.host.get("http://127.0.0.1:8081")), "second\n")

    def test_restart_policies_health_and_limits(self):
        self.docker("run", "-d", "--name", "failing", "--restart", "on-failure:2", "box", "sh", "-c", "echo x; exit 4")
        check = ["--health-cmd", "test -e /ok", "--health-interval", "300ms", "--health-retries", "1"]
        self.docker("run", "-d", "--name", "sick", "--restart", "always", *check, "box", "sleep", "600")
        for command, status in [("touch", "healthy"), ("rm", "unhealthy")]:
            self.docker("exec", "sick", command, "/ok")
            eventually(lambda status=status: self.inspect("sick")["State"]["Health"]["Status"] == status)
        self.assertEqual(self.inspect("sick")["RestartCount"], 0)
        self.docker("update", "--memory", "64m", "sick")
        self.assertEqual(self.engine.get("/containers/sick/stats?stream=0")["memory_stats"]["limit"], 64 << 20)
        self.docker("pause", "sick")
        self.docker("kill", "sick")
        self.assertEqual(self.docker("wait", "sick"), "137")
        eventually(lambda: self.inspect("failing")["State"]["Status"] == "exited")
        self.assertEqual((self.docker("wait", "failing"), self.docker("logs", "failing")), ("4", "x\nx\nx"))

    def test_containers_outlive_the_daemon(self):
        self.docker("run", "-di", "--name", "reader", "box", "head", "-n", "1")
        self.docker("run", "--name", "counter", "box", "sh", "-c", "echo x >> /n; wc -l < /n")
        pid = self.inspect("reader")["State"]["Pid"]
        self.host.kill()
        self.host.start()
        self.assertEqual(eventually(lambda: self.inspect("reader"))["State"]["Pid"], pid)
        self.assertEqual(self.docker("start", "-a", "counter"), "2")
        self.docker("attach", "reader", stdin="late\n")
        self.assertEqual((self.docker("wait", "reader"), self.docker("logs", "reader")), ("0", "late"))


class TwoNodes(NodeTest):
    def test_a_container_runs_on_the_node_that_was_asked(self):
        cluster = self.real_cluster(2)
        for node in cluster.nodes:
            docker_node(node).restart()
            docker(node, "load", "-i", busybox_image(node.directory / "box.tar", "box:latest"))
        cluster.wait_healthy()
        first, second = cluster.nodes
        docker(second, "network", "create", "wide")
        docker(second, "run", "-d", "--name", "far", "-h", "far", "-v", "data:/d", "--network", "wide", "box", *SERVER)
        self.assertEqual([(task["app"], task["node"]) for task in first.json("ps")["items"]], [("far", "node2")])
        fetch = ["run", "--rm", "--network", "wide", "box", "wget", "-qO-", "far"]
        self.assertEqual(eventually(lambda: docker(first, *fetch)).stdout, "far\n")
        docker(first, "cp", "daemon.yaml", "far:/tmp")
        docker(first, "restart", "-t", "0", "far")
        self.assertEqual(json.loads(docker(first, "exec", "far", "cat", "/tmp/daemon.yaml").stdout), {})
        self.assertIn("cannot leave", first.cli("volume", "move", "data", "--to", "node1", code=7).stderr)
        first.cli("node", "cordon", "node2")
        self.assertIn("cordoned", docker(first, "restart", "-t", "0", "far", code=1).stderr)
        first.cli("node", "uncordon", "node2")
        docker(first, "kill", "far")
        first.cli("app", "start", "far")
        eventually(lambda: docker(first, "exec", "far", "true"))
        second.kill()
        self.assertIn("is down", docker(first, "stop", "-t", "0", "far", code=1).stderr)
        second.start()
        eventually(lambda: "Exited (137)" in docker(first, "ps", "-a").stdout)
        docker(first, "rm", "-f", "far")
        self.assertEqual(first.json("app", "ls")["items"], [])

    def test_a_process_that_ended_while_its_node_was_down_has_one_die_and_no_start(self):
        cluster = self.real_cluster(2, "--min-healthy", "0s")
        first, second = (docker_node(node).restart() for node in cluster.nodes)
        cluster.wait_healthy()
        docker(second, "load", "-i", busybox_image(second.directory / "box.tar", "box:latest"))
        for name, policy in {"once": "no", "always": "always", "alive": "no"}.items():
            docker(second, "run", "-d", "--name", name, "--restart", policy, "box", "sleep", "600")
        second.cli("volume", "create", "data")
        second.cli("deploy", "web", "--image", "box", "--volume", "data:/data", "--", "sleep", "600")
        engine = Engine(first.docker_socket)

        def pid(name):
            return engine.get(f"/containers/{name}/json")["State"]["Pid"]

        old = [eventually(lambda name=name: pid(name)) for name in ("once", "always", "web-web-1")]
        with engine.events(filters(event=["die", "start", "pause"])) as events:
            second.kill()
            for number in old:
                os.kill(number, signal.SIGKILL)
            eventually(lambda: "is down" in docker(first, "exec", "once", "true", code=1).stderr)
            second.start()
            eventually(lambda: all(pid(name) not in [0, *old] for name in ("always", "alive", "web-web-1")))
            docker(first, "wait", "once")
            docker(first, "pause", "alive")
            eventually(lambda: events[-1]["Action"] == "pause")
            docker(first, "unpause", "alive")
        actions = {}
        for event in events[:-1]:
            actions.setdefault(event["Actor"]["Attributes"]["name"], []).append(event["Action"])
        again = ["die", "start"]
        self.assertEqual(actions, {"once": ["die"], "always": again, "alive": again, "web-web-1": again})
