# SPDX-License-Identifier: Apache-2.0
"""Builds Dockerfiles through each front end and with a real Docker, and compares the files and settings of the images."""

import io
import json
import subprocess
import tarfile

from docker_clients import CACHE
from dockerfiles import DockerfileTest
from git_servers import Repository
from nodes import eventually, needs, run

FILES = {
    "a.py": "a",
    "src/b.py": "b",
    "src/deep/c.py": "c",
    "src/notes.md": "notes",
    # Docker's classic client enters an ignored folder only if an exception names it.
    ".dockerignore": "**\n!**/*.py\n!src/deep/*.py\n",
}
DOCKERFILES = {
    "ignored": "FROM base:1\nCOPY . /app\nCOPY .npmrc* /app/",
    "owners": """FROM base:1
RUN mkdir -p /home/app && chown 1000:1000 /home/app && chmod 750 /home/app
RUN --mount=type=cache,target=/home/app/.npm true
COPY --chown=70000:70000 --chmod=u=rwx,go=r a.py /owned
COPY --link src /linked
RUN ln -s /owned /link && ln /owned /hard && chmod 4755 /owned && rm /bin/wget
USER 1000""",
    "arguments": """FROM base:1 AS first
ENV MODE=development
FROM first
ARG MODE
ARG NAME=shop
RUN echo $MODE >/mode
COPY <<END /site.conf
try_files \\$uri '$NAME';
END""",
    "settings": """FROM base:1 AS build
COPY a.py /code
FROM base:1
RUN --mount=from=build,target=/in cp /in/code /code
WORKDIR /srv/app
SHELL ["/bin/sh", "-ec"]
ENV A="b c"
LABEL team=shop
EXPOSE 80 53/udp
HEALTHCHECK --interval=5s CMD true
STOPSIGNAL SIGKILL
ONBUILD RUN true
ENTRYPOINT ["sleep"]""",
}
SERVICE = {"entrypoint": ["sleep"], "command": ["600"], "stop_signal": "SIGKILL", "healthcheck": {"disable": True}}


def contents(archive):
    """The settings of a saved image, and the files of each layer without their times."""
    with tarfile.open(archive) as image:
        (manifest,) = json.load(image.extractfile("manifest.json"))
        settings = json.load(image.extractfile(manifest["Config"]))["config"]
        layers = []
        for name in manifest["Layers"]:
            with tarfile.open(fileobj=io.BytesIO(image.extractfile(name).read())) as layer:
                layers.append({entry.name: described(entry, layer) for entry in layer})
    return {key: value for key, value in settings.items() if value}, layers


def described(entry, layer):
    data = layer.extractfile(entry).read() if entry.isreg() else entry.linkname
    return entry.type, entry.mode, entry.uid, entry.gid, hash(data)


class LikeDocker(DockerfileTest):
    maxDiff = None

    def start_docker(self):
        """A dockerd as root, with the containerd image store, in namespaces of its own."""
        needs(CACHE / "docker-cli", "the docker CLI of Debian 14")
        place = self.context({"daemon.json": {"features": {"containerd-snapshotter": True}}})
        (place / "containerd").symlink_to(CACHE / "builder-containerd")
        flags = f"--config-file {place}/daemon.json --data-root {place}/data -H unix://{place}/s --userland-proxy=false"
        flags += " --iptables=false --ip6tables=false --bridge=none --cgroup-parent=/hmt-like-docker"
        script = f"mount -t tmpfs none /run && PATH={place}:$PATH exec {CACHE}/builder-dockerd {flags}"
        words = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", script]
        self.addCleanup(
            run, "sh", "-c", "find /sys/fs/cgroup/ -depth -type d -path '*/hmt-like-docker*' -delete", code=None
        )
        daemon = self.enterContext(subprocess.Popen(words, stderr=subprocess.DEVNULL))
        self.addCleanup(daemon.kill)

        def docker(*words, **options):
            return self.one.run(
                CACHE / "docker-cli", "-H", f"unix://{place}/s", *words, env={"DOCKER_BUILDKIT": "1"}, **options
            )

        eventually(lambda: docker("version", code=None).returncode == 0, "dockerd")
        docker("load", "-i", self.one.directory / "base.tar")
        return docker

    def saved(self, name):
        self.one.cli("image", "save", name, "-o", archive := self.context({}) / "image.tar")
        return contents(archive)

    def digests(self, app):
        return {
            name: image["digest"]
            for image in self.one.api("GET", "/v1/images")["items"]
            for name in DOCKERFILES
            if image["name"] == f"docker.io/library/{app}-{name}:latest"
        }

    def test_each_front_end_builds_what_docker_builds(self):
        docker = self.start_docker()
        builds = {name: {"dockerfile": f"{name}.Dockerfile", "args": {"MODE": "production"}} for name in DOCKERFILES}
        services = {name: SERVICE | {"build": build} for name, build in builds.items()}
        files = FILES | {f"{name}.Dockerfile": text for name, text in DOCKERFILES.items()}
        files["compose.yaml"] = json.dumps({"name": "shop", "services": services})
        context = self.context(files)
        flags = {name: ["-f", context / f"{name}.Dockerfile", "--build-arg", "MODE=production"] for name in DOCKERFILES}
        expected = {}
        for name in DOCKERFILES:
            docker("build", "--network=host", "--provenance=false", "-t", name, *flags[name], context)
            docker("save", "-o", archive := self.context({}) / "image.tar", name)
            expected[name] = contents(archive)

        repository = self.keep(Repository(self.net.gateway))
        repository.push(files)
        run("tar", "-C", context, "-cf", upload := self.one.directory / "project.tar", ".")
        self.addCleanup(self.one.discard, "app", "rm", "shop", "--yes")

        def each(program, *words, **options):
            return lambda: [program(*words, "-t", f"shop-{name}", *flags[name], context, **options) for name in flags]

        def put():
            path, kind = "/v1/apps/shop/project", {"Content-Type": "application/x-tar"}
            status, body = self.one.http("PUT", path, upload.read_bytes(), kind)
            self.assertLess(status, 300, body)

        front_ends = {
            "build": each(self.one.cli, "build"),
            "buildx": each(self.buildx, "build"),
            "classic": each(self.one.run, CACHE / "docker-cli", "build"),
            "up": lambda: self.one.cli("up", "--build", context),
            "upload": put,
            "git": lambda: self.one.cli("app", "source", "set", "shop", "--git", repository.url, "--every", "1h"),
        }
        for front_end, build in front_ends.items():
            with self.subTest(front_end):
                # Without its cache, the builder cannot reuse the layers of the previous front end.
                self.one.cli("system", "prune", "--yes")
                self.assertEqual(list((self.one.data / "build-cache").glob("*")), [])
                self.one.cli("image", "import", self.one.directory / "base.tar")
                before = self.digests("shop")
                build()
                for name, digest in self.digests("shop").items():
                    self.assertNotEqual(digest, before.get(name), name)
                self.assertEqual({name: self.saved(f"shop-{name}") for name in DOCKERFILES}, expected)
