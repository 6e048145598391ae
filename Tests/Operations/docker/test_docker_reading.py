# SPDX-License-Identifier: Apache-2.0
"""Docker's API for deployed apps, images and volumes, and the limited socket of a Compose service."""

import json
import re
import socket
import time

from docker_clients import Engine, docker, docker_node, filters
from nodes import Network, Node, NodeTest, eventually, image_archive

IMAGE = "hivemind/hello:1.0"
SHOP = f"""
name: shop
x-base: &base {{image: "{IMAGE}", stop_grace_period: 1s}}
services:
  web_site:
    <<: *base
    labels: {{tier: "a=b", traefik.enable: "true", hivemind.visible-env: "REGION, ZONE"}}
    expose: ["3000"]
    ports: ["8080:8080"]
    volumes: [data:/data]
    environment:
      PASSWORD: plain-password
      ACME_EAB_HMAC_KEY: plain-password
      VIRTUAL_HOST: shop.test
      NETWORK_ACCESS: internal
      HTTPS_METHOD: nohttp
      ZONE: north
  viewer:
    <<: *base
    container_name: dashboard
    read_only: true
    environment: {{SERVER_TOKENS: plain-password}}
    entrypoint: [httpd, -f, -p, "8080", -r, plain-password]
    volumes: [/var/run/docker.sock:/var/run/docker.sock]
  writer:
    <<: *base
    volumes: [/var/run/docker.sock:/var/run/docker.sock]
    x-hivemind: {{docker_socket: write}}
volumes: {{data: {{}}}}
"""
WEB = "shop-web_site-1"
OWN = ["dashboard", WEB, "shop-writer-1"]


class Protocol(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(docker_node(Node("--min-healthy", "0s", tls=True)))
        cls.engine = Engine(cls.one.docker_socket)

    def test_versions_from_1_24_are_served(self):
        for prefix in ["", "/v1.24", "/v1.44", "/v1.52"]:
            self.assertEqual(self.engine.get(f"{prefix}/version")["ApiVersion"], "1.44")
        self.assertIn("Hivemind", docker(self.one, "version").stdout)
        self.assertIn("Swarm: inactive", docker(self.one, "info").stdout)

    def test_bad_requests_get_a_status_and_a_message(self):
        cases = [
            ("GET", "/v1.23/info", None, 400, "too old"),
            ("GET", "/services", None, 501, "hivemind app"),
            ("GET", "/plugins", None, 501, "plugins"),
            ("GET", "/nothing", None, 404, "not found"),
            ("GET", "/containers/absent/json", None, 404, "No such container"),
            ("GET", "/images/a%2Fb/json", None, 404, "No such image"),
            ("GET", "/events?since=soon", None, 400, "invalid time"),
            ("GET", "/containers/json?" + filters(status=["sleepy"]), None, 400, "invalid filter"),
            ("GET", "/containers/json?" + filters(name=["("]), None, 400, "invalid filter"),
            ("POST", "/volumes/create", b"{", 400, "invalid JSON"),
            ("POST", "/volumes/create", b"[" * 100_000, 400, "invalid JSON"),
            ("POST", "/volumes/create", b" " * 1_100_000, 413, "larger"),
            ("POST", "/volumes/create", {"Name": "../x"}, 400, "invalid volume name"),
            ("POST", "/volumes/create", {"DriverOpts": {"o": "bind"}}, 400, "driver options"),
        ]
        for path in ["/containers/json", "/images/json", "/volumes", "/events"]:
            for query in ["filters=%7B", filters(colour=["red"]), filters(label="a")]:
                cases.append(("GET", f"{path}?{query}", None, 400, "invalid filter"))
        for method, path, body, status, text in cases:
            with self.subTest(path=path, text=text):
                found, reply = self.engine.http(method, path, body)
                self.assertEqual(found, status, reply)
                self.assertIn(text, reply["message"])

    def test_malformed_http_is_rejected_while_another_client_stalls(self):
        post = b"POST /volumes/create HTTP/1.1\r\n"
        with self.engine.connect() as stalled:
            stalled.sendall(post + b"Content-Length: 9\r\n\r\n{")
            for request, status in [
                (b"\x00\xff\r\n\r\n", b"400"),
                (post + b"Content-Length: -1\r\n\r\n", b"400"),
                (post + b"Content-Length: 9\r\n\r\n{}", b"400"),
                (post + b"Transfer-Encoding: chunked\r\n\r\nzz\r\n", b"400"),
                (post + b"A: " + b"a" * 70_000, b"431"),
                (b"GET /_ping HTTP/1.0\r\n\r\n", b"200"),
            ]:
                with self.engine.connect() as client, client.makefile("rb") as reply:
                    client.sendall(request)
                    client.shutdown(socket.SHUT_WR)
                    self.assertEqual(reply.read().split()[1], status, request[:80])

    def test_a_path_in_use_is_never_taken(self):
        file = self.one.directory / "notes"
        file.write_text("kept")
        for path, text in [(self.one.docker_socket, "already in use"), (file, "not a socket")]:
            second = self.keep(Node("--docker-socket", path)).start(wait=False)
            self.assertNotEqual(second.process.wait(120), 0)
            self.assertIn(text, second.log)
        self.assertEqual((self.engine.get("/_ping"), file.read_text()), (b"OK", "kept"))

    def test_events_follow_an_app_and_can_be_replayed(self):
        query = filters(label={"hivemind.app=brief": True}, event=["create", "start", "die", "destroy"])
        with self.engine.events(query) as events:
            self.one.cli("deploy", "brief", "--image", "web:1")
            self.assertIn("brief-brief-1", self.engine.names())
            self.one.cli("stop", "brief")
            eventually(lambda: "brief-brief-1" in self.engine.names(filters(status=["exited"])))
            self.one.cli("rm", "brief", "--yes")
            eventually(lambda: events and events[-1]["Action"] == "destroy")
        self.assertEqual([event["status"] for event in events], ["create", "start", "die", "destroy"])
        replay = self.engine.get(f"/events?{query}&since=1&until={time.time()}")
        self.assertEqual([json.loads(line) for line in replay.splitlines()], events)

    def test_a_task_with_traefik_labels_is_unlisted_seconds_before_it_stops(self):
        self.one.cli("deploy", "routed", "--image", "web:1", "--label", "traefik.enable=true")
        old = self.engine.get("/containers/routed-routed-1/json")["Id"]
        began = time.time()
        with self.engine.events(filters(container=[old], event=["die", "health_status"])) as events:
            self.one.cli("app", "update", "routed", "--image", "web:2", "--no-wait")
            eventually(lambda: events)
            self.assertEqual(self.engine.names("all=1&" + filters(id=[old])), [])
            eventually(lambda: events[-1]["Action"] == "die")
        self.assertGreater(events[-1]["timeNano"] / 1e9 - began, 4.9)

    def test_only_an_operator_with_all_permissions_grants_write_access(self):
        for without, access, is_allowed in [(["exec"], "read", True), (["exec"], "write", False), ([], "write", True)]:
            token = self.one.api("POST", "/v1/tokens", {"role": "operator", "without": without})["token"]
            options = {"docker_socket": {"target": "/docker.sock", "access": access}}
            body = json.dumps({"services": [{"name": "tool", "image": "web:1", "options": options}]})
            url = f"https://127.0.0.1:{self.one.api_port}/v1/apps/tool"
            reply = self.one.run(
                "curl",
                "-sk",
                "--fail-with-body",
                "-XPUT",
                "--oauth2-bearer",
                token,
                "-d",
                body,
                url,
                code=0 if is_allowed else 22,
            )
            self.assertEqual("write access" in reply.stdout, not is_allowed)

    def test_volumes_keep_their_names_and_labels(self):
        self.one.cli("volume", "create", "native")
        docker(self.one, "volume", "create", "--label", "a=b", "My_data")
        anonymous = docker(self.one, "volume", "create").stdout.strip()
        self.assertEqual(docker(self.one, "volume", "ls", "-qf", "label=a=b").stdout, "My_data\n")
        self.assertEqual(self.engine.http("POST", "/volumes/prune")[1]["VolumesDeleted"], [anonymous])
        docker(self.one, "volume", "prune", "-af")
        self.assertEqual(docker(self.one, "volume", "ls", "-q").stdout, "native\n")

        docker(self.one, "volume", "create", "--label", "a=b", "again")
        self.one.cli("volume", "rm", "again", "--yes")
        self.one.cli("volume", "create", "again")
        self.assertEqual(self.engine.get("/volumes/again")["Labels"], {})


class Containers(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Network())
        cls.one = docker_node(cls.net.node("--min-healthy", "0s")).start()
        cls.engine = Engine(cls.one.docker_socket)
        docker(cls.one, "load", "-i", image_archive())
        (cls.one.directory / "compose.yaml").write_text(SHOP)
        cls.one.cli("image", "import", image_archive(), "--namespace", "other")
        cls.one.cli("deploy", "foreign", "--image", IMAGE, "--namespace", "other", "--volume", "theirs:/data")
        cls.one.cli("up")

    def socket_of(self, name):
        return Engine.inside(self.engine.get(f"/containers/{name}/json")["State"]["Pid"])

    def test_tasks_are_containers_with_compose_labels(self):
        names = docker(self.one, "ps", "--format", "{{.Names}}").stdout.split()
        self.assertCountEqual(names, [*OWN, "foreign-foreign-1.other"])
        (web,) = json.loads(docker(self.one, "inspect", WEB).stdout)
        self.assertEqual(web["Config"]["Labels"]["com.docker.compose.service"], "web_site")
        self.assertIn("PASSWORD=plain-password", web["Config"]["Env"])
        self.assertEqual(list(web["NetworkSettings"]["Ports"]), ["3000/tcp", "8080/tcp"])
        gateway = web["NetworkSettings"]["Gateway"]
        eventually(lambda: self.one.cli("exec", "shop/writer", "--", "wget", "-qO-", f"http://{gateway}:8080").stdout)
        address = web["NetworkSettings"]["Networks"]["shop_default"]["IPAddress"]
        self.assertIn(web["Config"]["Hostname"], eventually(lambda: self.one.get(f"http://{address}:8080")))
        self.assertEqual(docker(self.one, "port", web["Id"][:12], "8080").stdout, "0.0.0.0:8080\n")
        for key, value in {"label": "tier=a=b", "name": "^/shop-we", "volume": "/data", "publish": "8000-9000"}.items():
            self.assertEqual(self.engine.names(filters(network=["shop_default"], **{key: [value]})), [WEB], key)
        self.assertEqual(self.engine.names(filters(ancestor=["other"])), [])

    def test_logs_stats_top_and_disk_usage(self):
        eventually(lambda: docker(self.one, "logs", WEB).stdout == "hello 1.0 listens on 8080\n")
        self.assertRegex(docker(self.one, "logs", "-t", WEB).stdout, r"^\S+\.\d{9}Z hello")
        self.assertEqual(docker(self.one, "logs", "--tail", "0", WEB).stdout, "")
        self.assertIn("httpd -f", docker(self.one, "top", WEB).stdout)
        stats = self.engine.get(f"/containers/{WEB}/stats?stream=0")
        self.assertGreater(stats["memory_stats"]["usage"], 0)
        self.assertGreater(stats["cpu_stats"]["cpu_usage"]["total_usage"], 0)
        self.assertRegex(docker(self.one, "system", "df").stdout, r"Containers +4 +4")

    def test_a_created_container_gets_a_limited_socket_and_one_die_for_each_run(self):
        mount = f"{self.one.docker_socket}:/var/run/docker.sock"
        with self.engine.events(filters(container=["reaper"], event=["start", "die", "destroy"])) as events:
            docker(self.one, "run", "-d", "--name", "reaper", "-v", mount, IMAGE)
            try:
                docker(self.one, "restart", "-t", "1", "reaper")
                self.assertEqual(self.socket_of("reaper").names(), sorted([*OWN, "reaper"]))
            finally:
                docker(self.one, "rm", "-f", "reaper")
            eventually(lambda: events and events[-1]["Action"] == "destroy")
        self.assertEqual([event["Action"] for event in events], ["start", "die", "start", "die", "destroy"])

    def test_a_volume_with_bind_options_mounts_its_directory_and_ignored_extensions_are_named(self):
        (self.one.directory / "shared").mkdir()
        (self.one.directory / "shared/note").write_text("from the node")
        options = {"type": "none", "o": "bind", "device": str(self.one.directory / "shared")}
        self.assertEqual(self.engine.http("POST", "/volumes/create", {"Name": "bound", "DriverOpts": options})[0], 201)
        self.addCleanup(docker, self.one, "volume", "rm", "bound")
        self.assertEqual(self.engine.get("/volumes/bound")["Options"], options)
        label = f"com.docker.compose.project.config_files={self.one.directory}/compose.yaml"
        flags = ["--name", "reader", "--label", label, "-v", "bound:/in", "--entrypoint", "cat"]
        self.addCleanup(docker, self.one, "rm", "-f", "reader")
        done = docker(self.one, "run", *flags, IMAGE, "/in/note")
        self.assertEqual(done.stdout, "from the node")
        self.assertIn("`x-hivemind`", done.stderr)
        (mount,) = self.engine.get("/containers/reader/json")["Mounts"]
        self.assertEqual((mount["Type"], mount["Name"]), ("volume", "bound"))
        refused = self.socket_of("shop-writer-1").http("POST", "/volumes/create", {"DriverOpts": options})
        self.assertEqual(refused[0], 403, refused)

    def test_followed_logs_end_with_the_container_and_lose_no_line(self):
        self.addCleanup(docker, self.one, "rm", "-f", "counter")
        docker(self.one, "run", "-d", "--name", "counter", IMAGE, "sh", "-c", "seq 500; sleep 1; seq 501 5000")
        self.assertEqual(docker(self.one, "logs", "-f", "counter").stdout.split(), [str(n) for n in range(1, 5001)])

    def test_images_are_tagged_saved_removed_and_loaded(self):
        docker(self.one, "tag", IMAGE, "copy:2")
        docker(self.one, "save", "-o", "copy.tar", "copy:2")
        self.assertEqual(docker(self.one, "rmi", "copy:2").stdout, "Untagged: copy:2\n")
        self.assertIn("conflict", docker(self.one, "rmi", IMAGE, code=1).stderr)
        self.assertEqual(docker(self.one, "load", "-i", "copy.tar").stdout, "Loaded image: copy:2\n")
        self.assertEqual(docker(self.one, "images", "cop*", "--format", "{{.Tag}}").stdout, "2\n")
        image = self.engine.get("/images/copy:2/json")
        self.assertEqual(self.engine.get(f"/images/{image['Id'][7:19]}/history")[0]["Id"], image["Id"])
        self.assertEqual(self.engine.http("POST", "/images/load", b"not a tar file" * 100)[0], 400)
        self.assertEqual(list((self.one.data / "spool").iterdir()), [])

    def test_app_check_reports_the_access(self):
        findings = self.one.json("app", "check")["findings"]
        said = {item["service"]: item["message"] for item in findings if "docker.sock" in item["key"]}
        self.assertIn("read-only", said["viewer"])
        self.assertIn("write access", said["writer"])
        (self.one.directory / "bad.yaml").write_text(SHOP.replace("socket: write", "socket: root"))
        self.assertIn("use read or write", self.one.cli("app", "check", "-f", "bad.yaml", code=None).stdout)

    def test_a_mounted_socket_is_read_only_and_limited_to_its_namespace(self):
        viewer = self.socket_of("dashboard")
        self.assertEqual(viewer.names("all=1"), OWN)
        foreign = self.engine.get("/containers/foreign-foreign-1.other/json")["Id"]
        for end in ["json", "logs?stdout=1", "top", "stats"]:
            self.assertEqual(viewer.http("GET", f"/containers/{foreign}/{end}")[0], 404)
        for path in ["/containers/json", "/containers/dashboard/json", "/containers/dashboard/top"]:
            self.assertIn("plain-password", str(self.engine.get(path)))
            self.assertNotIn("plain-password", str(viewer.get(path)))
        for path in [f"/containers/{WEB}/json", "/system/df", "/volumes", f"/events?since=1&until={time.time()}"]:
            self.assertNotRegex(str(viewer.get(path)), "plain-password|foreign|theirs")
        for method, path in [("POST", "/volumes/create"), ("GET", f"/images/{IMAGE}/get"), ("POST", "/build")]:
            status, reply = viewer.http(method, path)
            self.assertEqual(status, 403)
            self.assertIn("docker_socket: write", reply["message"])
        eventually(lambda: "shop/viewer" in self.one.cli("audit", "export").stdout)

    def test_a_proxy_sees_the_settings_of_a_host_and_finds_its_own_container(self):
        viewer = self.socket_of("dashboard")
        shown = {"VIRTUAL_HOST=shop.test", "NETWORK_ACCESS=internal", "HTTPS_METHOD=nohttp", "ZONE=north"}
        self.assertLessEqual(shown, set(viewer.get(f"/containers/{WEB}/json")["Config"]["Env"]))
        mounts = self.one.cli("exec", "shop/viewer", "--", "cat", "/.dockerenv", "/proc/self/mountinfo").stdout
        (own,) = set(re.findall(r"containers/([0-9a-f]{64})/hostname /etc/hostname ", mounts))
        self.assertEqual(viewer.get(f"/containers/{own}/json")["Name"], "/dashboard")

    def test_a_socket_with_write_access_changes_only_its_namespace(self):
        writer = self.socket_of("shop-writer-1")
        self.assertEqual(writer.http("POST", "/volumes/create", {"Name": "scratch"})[0], 201)
        self.assertEqual(writer.http("DELETE", "/volumes/scratch")[0], 204)
        self.assertEqual(writer.http("DELETE", "/volumes/theirs.other")[0], 404)
        for path in ["/images/create?fromSrc=-", "/grpc"]:
            self.assertEqual(writer.http("POST", path, b"files")[0], 403)
        eventually(lambda: "shop/writer" in self.one.cli("audit", "export").stdout)

    def test_the_mounted_socket_survives_restarts_of_the_daemon(self):
        viewer = self.socket_of("dashboard")
        for end in [self.one.kill, self.one.stop]:
            end()
            self.one.start()
            eventually(lambda: viewer.names() == OWN, "the same container to reach its socket")
