# SPDX-License-Identifier: Apache-2.0
"""A server with sshd and a real dockerd but no rsync, and a project for it."""

import contextlib
import http.client
import os
import re
import shutil
import subprocess
import threading
from pathlib import Path

from assembled_images import busybox_image
from docker_clients import CACHE, DOCKER
from nodes import eventually, needs, run
from ssh_server import Machine

COMPOSE = """services:
  web:
    build: web
    restart: always
    ports: ["80:8080"]
    environment: {GREETING: "${GREETING}"}
    volumes: [./uploads:/uploads, ./conf:/conf:ro]
    depends_on: {db: {condition: service_healthy}, cache: {condition: service_started}}
    init: true
  db:
    image: mariadb:10
    restart: unless-stopped
    volumes: [db:/data]
    healthcheck: {test: [CMD, mariadb, -e, CREATE DATABASE IF NOT EXISTS shop; CREATE TABLE IF NOT EXISTS shop.t (n int)], interval: 1s, start_period: 2m}
  cache:
    image: redis:7
    restart: on-failure:3
volumes:
  db:
"""
DOCKERFILE = """FROM mariadb:10
RUN rm /bin/vi && mkdir -p /www/cgi-bin
COPY app /www/cgi-bin/
ENTRYPOINT ["httpd", "-f", "-p", "8080", "-h", "/www"]
"""
# `?N` writes N to all three stores, and a request without a number lists them.
APP = r"""#!/bin/sh -e
sql() { mariadb -h db -NBe "$1" shop; }
if [ -n "$QUERY_STRING" ]; then
    sql "INSERT INTO t VALUES ($QUERY_STRING)"
    redis-cli -e -h cache rpush t $QUERY_STRING >/dev/null
    echo $QUERY_STRING >/uploads/$QUERY_STRING
    printf '\r\nstored'
else
    printf '\r\n%s\n' "$GREETING $(cat /conf/name) $(ls /bin | grep -cx vi)"
    echo $(sql 'SELECT n FROM t'); echo $(redis-cli -h cache lrange t 0 -1); echo $(cat /uploads/[0-9]*)
fi
"""
MARIADB = "--user=root --datadir=/data --skip-grant-tables --bind-address=0.0.0.0 --skip-name-resolve --innodb-log-file-size=4M"


def server_images(directory):
    """Debian's MariaDB and Redis on BusyBox. Both keep their data in an anonymous volume unless the project names one."""
    programs = {
        f"bin/{name}": shutil.which(name, path="/usr/bin:/usr/sbin") for name in ("mariadbd", "mariadb", "redis-cli")
    }
    programs["bin/redis-server"] = shutil.which("redis-check-rdb")
    assert all(programs.values()), "run scripts/setup test connectors"
    programs |= {path[1:]: path for path in re.findall(r"(/\S+) \(0x", run("ldd", *programs.values()).stdout)}
    files = {name: Path(path).read_bytes() for name, path in programs.items()} | {"run/mysqld": None}
    commands = {
        "mariadb:10": ["mariadbd", *MARIADB.split()],
        "redis:7": ["redis-server", "--dir", "/data", "--protected-mode", "no"],
    }
    for tag, command in commands.items():
        volumes = {"Volumes": {"/data": {}}} if tag == "redis:7" else {}
        yield busybox_image(directory / "image.tar", tag, files=files, Entrypoint=command, Cmd=None, **volumes)


class DockerServer(Machine):
    """It has the network of `node`. Its projects are in `home`, which is on the disk."""

    def __init__(self, node, name="old-server"):
        needs(DOCKER, "a current docker CLI")
        super().__init__(name, node)
        self.home = self.directory / "srv"
        self.home.mkdir()
        try:
            self.install()
            self.boot()
        except BaseException:
            self.remove()
            raise

    def install(self):
        """The machine has its own /root, and so cannot see the cache."""
        programs = self.directory / "programs"
        shutil.copytree(CACHE / "docker-engine/usr/sbin", programs)
        for name in ("docker", "docker-compose"):
            shutil.copy(DOCKER.with_name(name), programs)
        self.sh(
            "rm -f /usr/bin/rsync; echo {} >/run/docker.json; mkdir -p /usr/local/lib/docker/cli-plugins\n"
            f"ln -s {programs}/* /usr/local/bin; ln -s {programs}/docker-compose /usr/local/lib/docker/cli-plugins\n"
            "ln -sf $(command -v tini-static) /usr/local/bin/docker-init"
        )

    def boot(self):
        flags = (
            f"--config-file=/run/docker.json --data-root={self.directory}/docker --cgroup-parent=/{self.directory.name}"
        )
        self.sh(f"dockerd {flags} --exec-opt=native.cgroupdriver=cgroupfs >>{self.directory}/docker.log 2>&1 &")
        eventually(lambda: self.sh("docker info"), "dockerd")

    def reboot(self):
        """Kills dockerd with its containers. Only the machine's own processes are visible to the script."""
        self.sh(
            "kill -KILL $(ps -eo pid=,comm= | awk -v own=$$ '$1 != 1 && $1 != own && $2 != \"sshd\" { print $1 }') || true"
        )
        self.sh("rm -f /run/docker.pid /run/docker/containerd/containerd.pid")
        self.boot()

    def compose(self, words, project="shop", **options):
        return self.sh(
            f"cd {self.home}/{project} && export HOME=/root DOCKER_BUILDKIT=0 && {words}", timeout=600, **options
        )

    def create(self, project, files):
        for name, text in files.items():
            (path := self.home / project / name).parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(text.encode())
            path.chmod(0o755 if text.startswith("#!") else 0o644)
        return self.home / project

    def load_busybox(self):
        self.sh(f"docker load -i {busybox_image(self.directory / 'image.tar', 'busybox:1')}")

    def start_shop(self):
        for archive in server_images(self.directory):
            self.sh(f"docker load -i {archive}")
        files = {
            "compose.yaml": COMPOSE,
            ".env": "GREETING=hello",
            "web/Dockerfile": DOCKERFILE,
            "web/app": APP,
            "conf/name": "shop",
        }
        self.create("shop", files)
        self.compose("docker compose up -d --wait")

    def running(self):
        """The names of the Compose containers that run."""
        return sorted(self.sh("docker ps -f label=com.docker.compose.project --format {{.Names}}").split())

    def policies(self):
        return self.sh(
            "docker inspect -f '{{.Name}} {{.HostConfig.RestartPolicy}}' $(docker ps -aqf label=com.docker.compose.project)"
        )

    def remove(self):
        super().remove()
        root = Path("/sys/fs/cgroup")

        def is_gone():
            tops = [*root.glob(self.directory.name), *root.glob(f"*/{self.directory.name}")]
            for folder in [path for top in tops for path, _, _ in os.walk(top, topdown=False)]:
                with contextlib.suppress(OSError):
                    Path(folder).rmdir()
            return not tops

        eventually(is_gone, "the server's cgroups to go")


def visit(address, query="", host="shop.example.com", port=80):
    with contextlib.closing(http.client.HTTPConnection(address, port, timeout=20)) as connection:
        connection.request("GET", f"/cgi-bin/app?{query}", headers={"Host": host})
        reply = connection.getresponse()
        assert reply.status == 200, reply.status
        return reply.read().decode()


class Writer(threading.Thread):
    """Writes numbers to the first address that takes them."""

    def __init__(self, *addresses):
        super().__init__(daemon=True)
        self.addresses, self.stored, self.is_over = addresses, [], threading.Event()

    def __enter__(self):
        self.start()
        return self.wait()

    def __exit__(self, *_):
        self.is_over.set()
        self.join()

    def wait(self):
        count = len(self.stored)
        eventually(lambda: len(self.stored) > count, "the next write")
        return self

    def run(self):
        number = 0
        while not self.is_over.wait(0.2):
            for address in self.addresses:
                number += 1
                with contextlib.suppress(AssertionError, OSError, http.client.HTTPException):
                    if visit(address, number) == "stored":
                        self.stored.append(number)
                        break

    def check(self, address):
        greeting, *stores = eventually(
            lambda: len(lines := visit(address).splitlines()) == 4 and all(lines) and lines, "the site"
        )
        assert greeting == "hello shop 0", greeting
        for store in stores:
            assert not (lost := set(self.stored) - set(map(int, store.split()))), f"lost {lost} of {len(self.stored)}"


def start_import(node, *words, env=None):
    """Starts `import docker`; its standard error is a pipe."""
    command = [*node.enter, node.programs / "hivemind", "import", "docker", *words]
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE}
    return subprocess.Popen(command, env=node.env | (env or {}), cwd=node.directory, text=True, **streams)
