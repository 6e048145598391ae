# SPDX-License-Identifier: Apache-2.0
"""Traefik, a registry and buildah with Docker's API. `scripts/setup docker` installs Traefik."""

import http.client
import io
import json
import os
import re
import signal
import subprocess
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor

from assembled_images import busybox_image
from docker_clients import CACHE, Engine, docker, docker_node, filters
from nodes import NodeTest, eventually, image_archive, run

# A node gives Traefik five seconds to drop a replica (see ReleaseTests), and a busy machine may need longer. These
# replicas therefore ignore their stop signal, and the test ends each one as soon as Traefik has dropped it.
SITE = """
name: site
services:
  web:
    image: IMAGE
    deploy: {replicas: 3}
    stop_signal: SIGWINCH
    stop_grace_period: 10m
    labels:
      traefik.enable: "true"
      traefik.http.routers.web.rule: "Host(`site.test`)"
      traefik.http.routers.api.rule: "Host(`api.test`)"
      traefik.http.routers.api.service: "api@internal"
"""


class Traefik(NodeTest):
    def test_no_request_fails_during_a_rolling_update_on_three_nodes(self):
        cluster = self.real_cluster(3, "--min-healthy", "1s")
        first = cluster[0]
        old, new = cluster.import_image(), cluster.import_image(tag="1.1")

        def up(image):
            (first.directory / "compose.yaml").write_text(SITE.replace("IMAGE", image))
            first.cli("up", timeout=300)

        up(old)
        flags = ["--providers.docker.exposedByDefault=false", "--entrypoints.web.address=:8000", "--api=true"]
        loader = re.search(r"/\S*ld-linux\S*", run("ldd", "/bin/sh").stdout)[0]
        files = {"/traefik": str(CACHE / "docker-tools/bin/traefik"), loader: loader}
        proxy = {
            "name": "traefik",
            "networks": ["site_default"],
            "image": old,
            "entrypoint": ["/traefik", "--global.checkNewVersion=false", *flags],
            "ports": [{"host_port": 8000, "container_port": 8000}],
            "mounts": [{"type": "bind", "source": files[path], "target": path, "read_only": True} for path in files],
            "options": {"docker_socket": {"target": "/var/run/docker.sock", "access": "read"}},
        }
        first.api("PUT", "/v1/apps/traefik", {"services": [proxy]})

        def fetch(host="site.test", path="/"):
            connection = http.client.HTTPConnection(first.address, 8000, timeout=30)
            try:
                connection.request("GET", path, headers={"Host": host})
                reply = connection.getresponse()
                return f"{reply.status} {reply.read().decode()}"
            except (OSError, http.client.HTTPException) as error:
                return repr(error)
            finally:
                connection.close()

        def replicas(version):
            return len({text for text in (fetch() for _ in range(9)) if text.startswith(f"200 hello {version}")})

        eventually(lambda: replicas("1.0") == 3, "Traefik to reach all replicas")
        engine = Engine.inside(eventually(lambda: first.api("GET", "/v1/tasks?app=traefik")["items"][0]["pid"]))
        listed = engine.get("/containers/json?" + filters(label=["traefik.enable"]))
        self.assertEqual(len({entry["Labels"]["hivemind.node"] for entry in listed}), 3)
        for entry in listed:
            path = f"/containers/{entry['Id']}"
            self.assertIn(b"listens on 8080", engine.get(f"{path}/logs?stdout=1"))
            self.assertGreater(engine.get(f"{path}/stats?stream=0")["memory_stats"]["usage"], 0)
            self.assertIn("httpd", str(engine.get(f"{path}/top")))

        replies, ended, done = [], set(), threading.Event()

        def tasks():
            return first.api("GET", "/v1/tasks?app=site")["items"]

        def servers():
            # The API shares the entry point of the site, so it shows the configuration that the next request gets.
            text = fetch("api.test", "/api/http/services")
            self.assertTrue(text.startswith("200 "), text)
            return set(re.findall(r"http://([\d.]+):8080", text))

        def end_dropped_replicas():
            for task in tasks():
                if task["state"] == "stopping" and task["id"] not in ended and task["address"] not in servers():
                    os.kill(task["pid"], signal.SIGTERM)
                    ended.add(task["id"])

        def load():
            while not done.wait(0.02):
                replies.append(fetch())
                if len(replies) % 5 == 0:
                    end_dropped_replicas()

        self.assertEqual(servers(), {task["address"] for task in tasks()})
        client = self.enterContext(ThreadPoolExecutor(1)).submit(load)
        try:
            with engine.open("GET", f"{path}/logs?stdout=1&follow=1") as (followed, _):
                up(new)
                self.assertIn(b"listens on 8080", followed.read())
            eventually(lambda: replicas("1.1") == 3 and len(tasks()) == 3, "Traefik to drop the old tasks")
            first.cli("app", "scale", "site", "--replicas", "1")
            eventually(lambda: len(tasks()) == 1, "Traefik to drop two replicas")
        finally:
            done.set()
            client.result()
        self.assertEqual(len(ended), 5)
        self.assertGreater(len(replies), 30)
        self.assertEqual([text for text in replies if not text.startswith("200 hello")], [])


class OtherNodes(NodeTest):
    def test_a_remote_task_has_its_image_and_is_dead_while_its_node_is_down(self):
        cluster = self.real_cluster(2, "--min-healthy", "0s")
        first, second = docker_node(cluster[0]).restart(), cluster[1]
        cluster.wait_healthy()
        second.cli("image", "import", image_archive())
        second.cli("volume", "create", "data")
        second.cli("deploy", "web", "--image", "hivemind/hello:1.0", "--volume", "data:/data")
        eventually(lambda: "8080/tcp" in docker(first, "ps").stdout)
        self.assertIn("hivemind/hello", docker(first, "images").stdout)
        engine = Engine(first.docker_socket)
        with engine.events(filters(event=["die", "start", "pause"])) as events:
            second.kill()
            eventually(lambda: events and engine.names(filters(status=["dead"])) == ["web-web-1"])
            self.assertEqual(engine.names(), [])
            second.start()
            eventually(lambda: events[-1]["Action"] == "start" and engine.names() == ["web-web-1"])
            eventually(lambda: docker(first, "exec", "web-web-1", "true"))
            docker(first, "pause", "web-web-1")
            eventually(lambda: events[-1]["Action"] == "pause")
            docker(first, "unpause", "web-web-1")
        self.assertEqual([event["Action"] for event in events], ["die", "start", "pause"])
        self.assertEqual(events[0]["Actor"]["Attributes"]["exitCode"], "255")


class Images(NodeTest):
    def setUp(self):
        self.one = docker_node(self.network().node())
        self.engine = Engine(self.one.docker_socket)
        docker(self.one.start(), "load", "-i", image_archive())

    def test_build_uses_a_loaded_base_image(self):
        context = self.one.directory / "context"
        context.mkdir()
        (context / "note").write_text("copied\n")
        steps = "ARG TAG=1.0\nFROM hivemind/hello:${TAG}\nARG WORD\nCOPY note /\nRUN echo $WORD >>/note\n"
        (context / "Dockerfile").write_text(steps)
        built = docker(self.one, "build", "--compress", "-t", "made:1", "--build-arg", "WORD=ran", "-m", "1g", context)
        self.assertIn("ignores the build option `memory`", built.stdout)
        (job,) = self.one.api("GET", "/v1/jobs")["items"]
        self.assertIn(f"the build runs as job {job['id']}", built.stdout)
        self.assertEqual(
            self.one.cli("run", "--rm", "--entrypoint", "cat", "made:1", "--", "/note").stdout, "copied\nran\n"
        )

        (context / "Dockerfile").write_text("FROM scratch\nCOPY note /\n")
        untagged = docker(self.one, "build", "-q", context).stdout.strip()
        self.assertEqual(self.engine.http("POST", "/images/prune")[1]["ImagesDeleted"], [{"Deleted": untagged}])
        (context / "Dockerfile").write_text("FROM scratch\nCOPY absent /\n")
        self.assertIn("absent", docker(self.one, "build", context, code=1).stderr)

        # This base has no history, and its registry does not exist.
        bare = "127.0.0.1:5000/bare:1"
        docker(self.one, "load", "-i", busybox_image(self.one.directory / "bare.tar", bare))
        (context / "Dockerfile").write_text(f"FROM {bare}\nENV A=1\nCOPY Dockerfile /\nUSER 7\n")
        docker(self.one, "build", "-t", "made:2", context)
        self.assertEqual(self.engine.get("/images/made:2/json")["Config"]["User"], "7")

        escaping = io.BytesIO()
        with tarfile.open(fileobj=escaping, mode="w") as tar:
            tar.addfile(tarfile.TarInfo("../../escaped"))
        self.assertEqual(self.engine.http("POST", "/build", escaping.getvalue())[0], 400)

        self.one.run("tar", "-cf", "root.tar", "context")
        docker(self.one, "import", "-c", "USER 7", "root.tar", "flat:1")
        self.assertEqual(self.engine.get("/images/flat:1/json")["Config"]["User"], "7")
        eventually(lambda: not list((self.one.data / "docker-builds").iterdir()), "the build directories to be deleted")

    def test_the_administrator_can_choose_a_builder_of_the_node(self):
        home = self.one.directory
        (home / "buildctl").write_text(f'#!/bin/sh\nfor last; do :; done\ncp {home}/made.tar "${{last##*dest=}}"\n')
        (home / "buildctl").chmod(0o755)
        busybox_image(home / "made.tar", "made:1", User="7")
        self.one.env |= {"HIVEMIND_BUILDER": "buildctl", "PATH": f"{home}:{self.one.env['PATH']}"}
        (home / "context").mkdir()
        (home / "context/Dockerfile").write_text("FROM scratch\n")
        docker(self.one.restart(), "build", "-t", "made:1", home / "context")
        self.assertEqual(self.engine.get("/images/made:1/json")["Config"]["User"], "7")
        self.assertEqual(self.one.api("GET", "/v1/jobs")["items"], [])

    def test_login_push_and_pull(self):
        home, name = self.one.directory, "127.0.0.1:5000/team/app:1"
        hashed = run("perl", "-e", "print crypt('sesame', '$2y$04$' . 'u' x 22)").stdout
        (home / "users").write_text(f"ada:{hashed}\n")
        settings = {"version": "0.1", "storage": {"inmemory": {}}, "http": {"addr": "127.0.0.1:5000"}}
        settings["auth"] = {"htpasswd": {"realm": "test", "path": str(home / "users")}}
        (home / "registry.yml").write_text(json.dumps(settings))
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        server = self.enterContext(
            subprocess.Popen([*self.one.enter, "docker-registry", "serve", home / "registry.yml"], **quiet)
        )
        self.addCleanup(server.kill)
        eventually(lambda: self.one.get("http://127.0.0.1:5000/") == "")

        login = ["login", "-u", "ada", "--password-stdin", "127.0.0.1:5000"]
        docker(self.one, "tag", "hivemind/hello:1.0", name)
        docker(self.one, "push", name, code=1)
        docker(self.one, *login, stdin="wrong", code=1)
        docker(self.one, *login, stdin="sesame")
        self.assertIn("digest: sha256:", docker(self.one, "push", name).stdout)
        docker(self.one, "rmi", name, "hivemind/hello:1.0")
        self.assertIn("Downloaded newer image", docker(self.one, "pull", name).stdout)
        self.assertIn("up to date", docker(self.one, "pull", name).stdout)
        self.assertIn("Error response from daemon", docker(self.one, "pull", f"{name}0", code=1).stderr)
        docker(self.one, "tag", name, repository := name.removesuffix(":1"))
        docker(self.one, "push", repository)
        self.assertIn("not all tags", docker(self.one, "pull", "--all-tags", repository).stdout)
        self.assertNotIn("WARNING", docker(self.one, "pull", repository).stdout)
        docker(self.one, "rmi", repository)
        self.assertEqual(self.one.json("registry", "ls")["items"], [])
        docker(self.one, "rmi", name)
        docker(self.one, "logout", "127.0.0.1:5000")
        docker(self.one, "pull", name, code=1)
