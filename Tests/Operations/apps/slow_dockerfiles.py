# SPDX-License-Identifier: Apache-2.0
"""Builds that a client starts: Compose's keys, base images, failures and cancellation."""

import subprocess

from assembled_images import tar
from docker_clients import CACHE, Engine, docker
from dockerfiles import DockerfileTest
from git_servers import Repository
from nodes import eventually, free_port, run


def project(name):
    """The image of `web` is built on that of `tools`, which comes later in the file."""
    tools = {"dockerfile_inline": "FROM base:1\nRUN grep -w db /etc/hosts >/note", "extra_hosts": ["db=192.0.2.1"]}
    web = {"dockerfile_inline": "FROM tools\nRUN echo web >>/note", "additional_contexts": {"tools": "service:tools"}}
    return {"compose.yaml": {"name": name, "services": {"web": {"build": web}, "tools": {"build": tools}}}}


class Dockerfiles(DockerfileTest):
    def test_a_service_is_the_context_of_another(self):
        self.one.cli("app", "build", "-f", self.context(project("cli")) / "compose.yaml")
        self.assertEqual(self.read("cli-web", "/note").split(), ["192.0.2.1", "db", "web"])

    def test_docker_compose_builds_through_bake(self):
        file = self.context(project("bake")) / "compose.yaml"
        docker(self.one, "compose", "-f", file, "build", env={"DOCKER_BUILDKIT": "1"})
        self.assertEqual(self.read("bake-web", "/note").split(), ["192.0.2.1", "db", "web"])

    def test_images_without_history_can_be_built_on_again(self):
        for name, base in [("first:1", "base:1"), ("second:1", "first:1")]:
            self.one.cli("build", "-t", name, self.context({"Dockerfile": f"FROM {base}\nRUN echo {name} >>/note"}))
        self.assertEqual(self.read("second:1", "/note"), "first:1\nsecond:1\n")

    def test_a_cache_mount_outlasts_its_build(self):
        for word in ("a", "b"):
            step = f"RUN --mount=type=cache,target=/kept echo {word} >>/kept/all && cp /kept/all /note"
            self.one.cli("build", "-t", "cached:1", self.context({"Dockerfile": f"FROM base:1\n{step}"}))
        self.assertEqual(self.read("cached:1", "/note"), "a\nb\n")

    def test_a_step_gets_the_current_files_of_each_mount(self):
        steps = {
            "stage": "RUN --mount=type=bind,from=build,target=/in cp /in/code /stage",
            "context": 'RUN --mount=target=/in ["cp", "/in/code", "/context"]',
            "named": "RUN --mount=type=tmpfs,target=/t \\\n --mount=from=extra,target=/in <<END\ncp /in/code /named\nEND",
            "image": "RUN --mount=from=code:1,target=/in cp /in/code /image",
            "cache": "RUN --mount=type=cache,from=build,target=/in cp /in/code /cache",
        }
        # Each step has its own stage, because a step that runs again makes all later ones run.
        lines = [
            "FROM base:1 AS build",
            "COPY code /",
            *(f"FROM base:1 AS {name}-step\n{steps[name]}" for name in steps),
        ]
        lines += ["FROM base:1", "RUN --mount=type=cache,target=/c cat /proc/sys/kernel/random/uuid >/id"]
        lines += [*(f"COPY --from={name}-step /{name} /out/" for name in steps), "RUN cat /id /out/* >/result"]
        ids = set()
        for code, build in [("good", self.one.cli), ("bad", self.one.cli), ("good", self.buildx)]:
            context = self.context({"Dockerfile": "\n".join(lines), "code": f"{code}\n"})
            self.one.cli("build", "-t", "code:1", "--target", "build", context)
            build("build", "-t", "mounts:1", "--build-context", f"extra={context}", context)
            first, *codes = self.read("mounts:1", "/result").split()
            self.assertEqual(dict(zip(sorted(steps), codes, strict=True)), dict.fromkeys(steps, code))
            ids.add(first)
        self.assertEqual(len(ids), 1, "the other steps are cached")

    def test_a_repository_is_the_context(self):
        repository = self.keep(Repository(self.net.gateway))
        repository.push({"web/Dockerfile": "FROM base:1\nCOPY note /\n", "web/note": "cloned"})
        self.one.cli("build", "-t", "cloned:1", f"{repository.url}#main:web")
        self.assertEqual(self.read("cloned:1", "/note"), "cloned")

    def test_a_failed_step_shows_its_output(self):
        context = self.context({"Dockerfile": "FROM base:1\nRUN echo $((6 * 7))nd && false"})
        self.assertIn("42nd", self.one.cli("build", "-t", "failed:1", context, code=1).stderr)
        self.assertIn("42nd", self.buildx("build", "-t", "failed:1", context, code=1).stderr)

    def test_a_build_ends_with_its_client(self):
        seconds = free_port()
        context = self.context({"Dockerfile": f"FROM base:1\nRUN sleep {seconds}"})

        def steps():
            return run("pgrep", "-f", f"^sleep {seconds}$", code=None).stdout

        for program in (self.one.programs / "hivemind", CACHE / "docker-buildx"):
            words = [*self.one.enter, program, "build", "-t", "hung:1", context]
            with subprocess.Popen(words, env=self.one.env, stderr=subprocess.DEVNULL) as client:
                try:
                    eventually(steps, "the step")
                finally:
                    client.kill()
            eventually(lambda: not steps(), "the end of the step")

    def test_a_limited_socket_builds_for_its_namespace(self):
        mount = f"{self.one.docker_socket}:/var/run/docker.sock"
        docker(self.one, "run", "-d", "--name", "runner", "-v", mount, "base:1", "sleep", "600")
        self.addCleanup(docker, self.one, "rm", "-f", "runner")
        limited = Engine.inside(int(docker(self.one, "inspect", "-f", "{{.State.Pid}}", "runner").stdout))
        context = tar({"Dockerfile": b"FROM scratch\nCOPY note /", "note": b"text"})
        status, log = limited.http("POST", "/build?t=limited:1", context)
        self.assertEqual(status, 200, log)
        self.assertIn("Successfully tagged limited:1", str(log))
        images = self.one.api("GET", "/v1/images?all=true")["items"]
        self.assertEqual([image.get("namespace") for image in images if "limited:1" in image["name"]], ["default"])

    def test_an_archive_must_describe_a_build_inside_it(self):
        for members in ({"Dockerfile": b"FROM base:1"}, {"hivemind-build.json": b'{"image": "a", "context": "/etc"}'}):
            status, _ = self.one.http("POST", "/v1/images/build", tar(members), {"Content-Type": "application/x-tar"})
            self.assertEqual(status, 400)
