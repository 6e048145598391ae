# SPDX-License-Identifier: Apache-2.0
"""The life of a builder: what travels to it, when it ends, how it fails, and how other nodes reach it."""

import os
import signal
import subprocess
from pathlib import Path

from assembled_images import busybox_image
from docker_clients import docker_node
from dockerfiles import DockerfileTest, sent_bytes
from nodes import NodeTest, eventually, free_port, run


def builders(node, state="running"):
    return [job for job in node.api("GET", "/v1/jobs")["items"] if job["name"] == "build" and job["state"] == state]


class OneBuilder(DockerfileTest):
    def build(self, context, *flags, **options):
        return self.one.cli("build", "-t", "app:1", *flags, context, **options)

    def test_only_changed_files_travel_and_no_change_gives_the_same_digest(self):
        context = self.context({"Dockerfile": "FROM base:1\nCOPY . /app", "note": "a", ".dockerignore": "ignored"})
        (context / "large").write_bytes(os.urandom(3_000_000))
        (context / "ignored").write_bytes(os.urandom(9_000_000))
        self.assertAlmostEqual(sent_bytes(self.build(context).stderr), 3e6, delta=1e5)
        (context / "note").write_text("b")
        self.assertLess(sent_bytes(self.build(context).stderr), 10_000)
        self.assertEqual(self.read("app:1", "/app/note"), "b")
        digests = {self.one.json("build", "-t", "app:1", context)["items"][0]["digest"] for _ in range(2)}
        self.assertEqual((len(digests), len(builders(self.one))), (1, 1))

    def test_thousands_of_changed_files_arrive(self):
        context = self.context({"Dockerfile": "FROM base:1\nCOPY . /app\nRUN ls /app | wc -l >/note"})
        for _ in range(3):
            for number in range(2400):
                (context / str(number)).write_bytes(os.urandom(25_000))
            self.build(context)
        self.assertEqual(self.read("app:1", "/note").strip(), "2401")

    def test_files_with_equal_names_sizes_and_times_are_not_confused(self):
        first, second = (self.context({"app/Dockerfile": "FROM base:1\nCOPY note /"}) / "app" for _ in range(2))
        for context, text in ((first, "a"), (second, "b"), (second, "c")):
            (context / "note").write_text(text)
            os.utime(context / "note", (1, 1))
            self.build(context)
            self.assertEqual(self.read("app:1", "/note"), text)

    def test_large_user_ids_build_and_warnings_have_no_colour_in_a_pipe(self):
        step = "RUN touch /a && chown 1400000001:4294967294 /a && stat -c %u /a >/note"
        log = self.build(self.context({"Dockerfile": f"FROM base:1 as last\n{step}"})).stderr
        self.assertRegex(log, r"\n 1 warning found")
        self.assertEqual(self.read("app:1", "/note"), "1400000001\n")

    def test_a_containerignore_keeps_files_out(self):
        files = {"Containerfile": "FROM base:1\nCOPY . /app\nRUN ls /app >/note", ".containerignore": "*\n!a", "a": ""}
        self.build(self.context(files | {"password": ""}))
        self.assertEqual(self.read("app:1", "/note"), "a\n")

    def test_a_step_that_fills_the_disk_is_told_so(self):
        self.one.cli("system", "prune", "--yes")
        self.one.cli("image", "import", self.one.directory / "base.tar")
        (caches := self.one.data / "build-cache").mkdir(mode=0o700, exist_ok=True)
        run("mount", "-t", "tmpfs", "-o", "size=40m,mode=700", "tmpfs", caches)
        self.addCleanup(run, "umount", "--lazy", caches)
        self.addCleanup(self.one.cli, "image", "import", self.one.directory / "base.tar")
        self.addCleanup(self.one.cli, "system", "prune", "--yes")
        context = self.context({"Dockerfile": "FROM base:1\nRUN dd if=/dev/zero of=/large bs=1M count=80"})
        error = self.build(context, code=None).stderr
        self.assertRegex(error[error.rindex("error: ") :], r"(?s)nearly full.*system prune")

    def test_errors_name_the_line_or_the_base_image(self):
        cases = {
            "# syntax=docker/dockerfile:1\nFROM base:1\nCOYP a b": "line 3: unknown instruction: COYP",
            "FROM 127.0.0.1:1/missing:1": "cannot reach registry 127.0.0.1:1",
            "FROM base:1\nCOPY missing /": '"/missing": not found',
        }
        for dockerfile, expected in cases.items():
            error = self.build(self.context({"Dockerfile": dockerfile}), code=1).stderr
            self.assertIn(expected, error[error.rindex("error: ") :])

    def test_a_step_reaches_neither_the_builder_nor_its_mirror(self):
        ports = "$(netstat -ltn | sed -n 's/.*127.0.0.1:\\([0-9]*\\).*/\\1/p')"
        step = (
            f"RUN wget -O - http://127.0.0.1:{ports}/v2/library/base/manifests/1?ns=docker.io >/note 2>&1; ls / >>/note"
        )
        self.build(self.context({"Dockerfile": f"FROM base:1\n{step}"}))
        note = self.read("app:1", "/note")
        self.assertIn("403 Forbidden", note)
        self.assertNotIn("cache", note)

    def test_a_killed_builder_gives_an_error_and_the_next_build_works(self):
        seconds = free_port()
        words = [*self.one.enter, self.one.programs / "hivemind", "build", "-t", "hung:1"]
        words.append(self.context({"Dockerfile": f"FROM base:1\nRUN sleep {seconds}"}))
        with subprocess.Popen(words, env=self.one.env, stderr=subprocess.PIPE, text=True) as client:
            try:
                eventually(lambda: run("pgrep", "-f", f"^sleep {seconds}$", code=None).stdout, "the step")
                os.kill(self.dockerd(), signal.SIGKILL)
                error = client.communicate(timeout=60)[1]
            finally:
                client.kill()
        self.assertRegex(error, r"error: the builder in job `build-\d+` stopped")
        context = self.context({"Dockerfile": "FROM base:1\nCOPY note /", "note": "again"})
        self.build(context)
        os.kill(self.dockerd(), signal.SIGKILL)
        self.build(context)
        self.assertEqual(self.read("app:1", "/note"), "again")

    def dockerd(self):
        (task,) = [task for task in self.one.api("GET", "/v1/tasks")["items"] if task["state"] == "running"]
        return int(run("pgrep", "-P", str(task["pid"]), "dockerd").stdout)

    def test_a_restarted_daemon_replaces_the_builder_and_keeps_the_cache(self):
        context = self.context({"Dockerfile": "FROM base:1\nRUN cat /proc/sys/kernel/random/uuid >/id"})
        self.build(context)
        first = self.read("app:1", "/id")
        self.one.restart()
        self.build(context)
        self.assertEqual(self.read("app:1", "/id"), first)
        eventually(lambda: len(builders(self.one)) == 1, "the end of the first builder")

    def test_a_client_without_buildx_uploads_its_context(self):
        context = self.context(
            {"Dockerfile": "FROM base:1\nCOPY . /a\nRUN ls /a >/note", ".dockerignore": "D*", "b": ""}
        )
        hide = f'mount -t tmpfs none {Path.home()}/.cache/hivemind && exec "$@"'
        words = [self.one.programs / "hivemind", "build", "-t", "app:1", context]
        done = self.one.run("unshare", "--mount", "sh", "-c", hide, "sh", *words)
        self.assertIn("the whole build context is uploaded", done.stderr)
        self.assertEqual(self.read("app:1", "/note"), "b\n")


class Ending(NodeTest):
    def test_an_idle_builder_ends_and_leaves_no_process(self):
        nodes = self.real_cluster(1)
        node = nodes[0]
        node.env["HIVEMIND_TEST_SPEEDUP"] = "100"
        node.restart()
        (node.directory / "app").mkdir()
        (node.directory / "app/Dockerfile").write_text("FROM scratch\nCOPY Dockerfile /")
        node.cli("build", "-t", "app:1", node.directory / "app")
        (task,) = node.api("GET", "/v1/tasks")["items"]
        eventually(lambda: builders(node, "completed"), "the end of the builder")
        self.assertFalse(Path(f"/proc/{task['pid']}").exists())


class ThreeNodes(NodeTest):
    def test_every_node_uses_the_builder_that_has_the_cache(self):
        nodes = self.real_cluster(3)
        first, second, third = nodes.nodes
        docker_node(third).restart()
        first.cli("image", "import", busybox_image(first.directory / "base.tar", "base:1"))
        (context := first.directory / "app").mkdir()
        (context / "Dockerfile").write_text("FROM base:1\nRUN cat /proc/sys/kernel/random/uuid >/id\nCOPY note /")
        (context / "large").write_bytes(os.urandom(3_000_000))

        def build(node, text):
            (context / "note").write_text(text)
            (image,) = node.json("build", "-t", "app:1", context)["items"]
            self.assertEqual(image["node"], node.name)
            self.assertIn(image["digest"], node.cli("image", "ls", "-o", "json").stdout)
            self.assertEqual(node.cli("run", "--rm", "app:1", "--", "cat", "/note").stdout, text)
            return image["digest"]

        digests = [build(first, "a"), build(second, "b"), build(second, "a")]
        self.assertEqual(digests[0], digests[2])
        third.run(third.directory / ".docker/cli-plugins/docker-buildx", "build", "-t", "docker:1", context)
        listed = {image["name"]: image["digest"] for image in third.api("GET", "/v1/images")["items"]}
        self.assertEqual(listed["docker.io/library/docker:1"], digests[0])
        # Here the node itself is the client of the other node's builder.
        # A drain would wait for a service that runs once.
        service = "{build: ., command: sleep 600, stop_signal: SIGKILL, restart: always}"
        (context / "compose.yaml").write_text(f"services: {{web: {service}}}")
        run("tar", "-C", context, "-cf", upload := first.directory / "project.tar", ".")
        for _ in range(3):
            kind = {"Content-Type": "application/x-tar"}
            status, body = second.http("PUT", "/v1/apps/shop/project", upload.read_bytes(), kind)
            self.assertLess(status, 300, body)
        build(first, "a")
        self.assertEqual(len(builders(first)), 1)

        first.cli("node", "drain", first.name)
        eventually(lambda: not builders(second), "the end of the drained node's builder")
        build(second, "c")
