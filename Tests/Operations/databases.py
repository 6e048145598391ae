# SPDX-License-Identifier: Apache-2.0
"""A PostgreSQL image, a cluster whose nodes can fail, a client that writes numbered rows, and an S3 server."""

import contextlib
import fcntl
import glob
import hashlib
import json
import os
import re
import signal
import struct
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

from assembled_images import PATH, busybox_image
from nodes import CHECKOUT, NO_INTERNET, Cluster, eventually, run

sys.path.append("/usr/lib/python3/dist-packages")
import psycopg2  # noqa: E402

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"), "hivemind")
IMAGE, PASSWORD, PORT = "databases.test/postgres:1", "it's 100% s3cret", 15432
BIN = Path(max(glob.glob("/usr/lib/postgresql/*/bin")))
SHUTDOWN, WITHOUT_LOG_FLUSH = 0x8004587D, 2


def image_archive():
    """This machine's PostgreSQL and a shell: no Python, no entrypoint, and not even the user `postgres`."""
    archive = CACHE / f"postgres-{int((BIN / 'postgres').stat().st_mtime)}.tar"
    if archive.exists():
        return archive
    programs = [
        *BIN.iterdir(),
        *(BIN.parent / f"lib/{name}.so" for name in ("plpgsql", "dict_snowball", "libpqwalreceiver")),
    ]
    programs += ["/bin/sh", "/bin/sleep", "/usr/bin/locale"]
    libraries = sorted(set(re.findall(r"(/\S+) \(0x", run("ldd", *programs).stdout)))
    data = [f"/usr/share/postgresql/{BIN.parent.name}", "/usr/share/zoneinfo/UTC"]
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as work:
        run("tar", "-chf", f"{work}/layer.tar", "--exclude=man", *programs, *libraries, *data)
        digest = hashlib.sha256(Path(work, "layer.tar").read_bytes()).hexdigest()
        config = {"architecture": run("dpkg", "--print-architecture").stdout.strip(), "os": "linux"}
        config |= {
            "config": {"Env": [f"PATH={BIN}:/usr/bin:/bin"]},
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]},
        }
        Path(work, "config.json").write_text(json.dumps(config))
        Path(work, "manifest.json").write_text(
            json.dumps([{"Config": "config.json", "RepoTags": [IMAGE], "Layers": ["layer.tar"]}])
        )
        run("tar", "-cf", "image.tar", "layer.tar", "config.json", "manifest.json", cwd=work)
        Path(work, "image.tar").rename(archive)
    return archive


def current_image_archive(path, tag=IMAGE, more_files=None, variables=(), version=18):
    """PostgreSQL from conda-forge on busybox, with the user of postgres:alpine and the data directory of postgres:18."""
    home = Path(os.environ.get("POSTGRES_HOME", CACHE / f"postgres-{version}"))
    assert home.exists(), "run scripts/setup connectors"
    programs = [*home.glob("bin/pg_*"), *(home / "bin" / name for name in ("postgres", "initdb", "psql"))]
    programs += [home / f"lib/{name}.so" for name in ("plpgsql", "dict_snowball", "libpqwalreceiver", "amcheck")]
    libraries = {Path(os.path.normpath(name)) for name in re.findall(r"(/\S+) \(0x", run("ldd", *programs).stdout)}
    shared = [file for file in home.glob("share/**/*") if not re.search("share/(man|doc|terminfo)/", str(file))]
    files = {str(file)[1:]: file.read_bytes() for file in [*programs, *libraries, *shared] if file.is_file()}
    environment = [f"PATH={home}/bin:{PATH}", "PGDATA=/var/lib/postgresql/18/docker", *variables]
    return busybox_image(
        path,
        tag,
        files=files | (more_files or {}),
        Env=environment,
        User="postgres",
        Volumes={"/var/lib/postgresql": {}},
    )


class DatabaseCluster(Cluster):
    """With `disks`, each node has a file system of its own, which can fill up or lose its unsynced writes."""

    def __init__(self, count=3, disks=False, is_current=False, version=18, **options):
        self.disks, self.away = disks, set()
        super().__init__(count, real=True, **options)
        archive = (
            current_image_archive(self[0].directory / "image.tar", version=version) if is_current else image_archive()
        )
        self[0].cli("image", "import", archive)

    def new_node(self, **options):
        node = super().new_node(**options)
        if self.disks:
            node.data.mkdir(mode=0o700)
            run("mkfs.ext4", "-q", "-m0", "-E", "lazy_journal_init=1", node.directory / "disk", "3G")
            self.mount(node)
        return node

    @staticmethod
    def mount(node):
        device = run("losetup", "--find", "--show", node.directory / "disk").stdout.strip()
        try:
            run("mount", "-o", "noinit_itable", device, node.data)
        finally:
            # It is detached when the file system is unmounted.
            run("losetup", "--detach", device)

    @property
    def witness(self):
        return next(node for node in self.running() if node not in self.away)

    def create(self, *flags, name="db", port=PORT):
        self.witness.cli("secret", "set", f"{name}.password", stdin=PASSWORD)
        self.witness.cli(
            "database",
            "create",
            name,
            "--engine",
            "postgres",
            "--image",
            IMAGE,
            "--port",
            f"{port}:5432",
            *flags,
            timeout=320,
        )

    def info(self, name="db"):
        return self.witness.api("GET", f"/v1/databases/{name}")

    def wait(self, status="healthy", name="db", **options):
        def look():
            assert (view := self.info(name))["status"] == status, (view["status"], view["problems"])
            return view

        try:
            return eventually(look, f"a {status} database", **options)
        except AssertionError as error:
            logs = self.witness.cli("logs", name, "--tail", "100", code=None)
            error.add_note(logs.stdout + logs.stderr)
            raise

    def roles(self, name="db"):
        """The nodes of a healthy database, by role."""
        nodes = {node.name: node for node in self.nodes}
        return {member["role"]: nodes[member["node"]] for member in self.wait(name=name)["members"]}

    def sql(self, text, *flags, name="db"):
        return self.witness.cli("database", "shell", name, *flags, "--", "-Atqc", text).stdout.strip()

    def why(self, words, app="db"):
        def look():
            assert words in (text := " ".join(self.witness.cli("why", app).stdout.split())), text
            return True

        eventually(look, f"`why` to report {words!r}")

    def isolate(self, node):
        self.away.add(node)
        run("ip", "link", "set", f"{self.network.name}p{self.nodes.index(node) + 1}", "nomaster")

    def cut_power(self, node):
        self.isolate(node)
        if self.disks:
            disk = os.open(node.data, os.O_RDONLY)
            assert node.data.is_mount() and os.major(os.fstat(disk).st_dev) == 7, "not the node's loop device"
            fcntl.ioctl(disk, SHUTDOWN, struct.pack("I", WITHOUT_LOG_FLUSH))
            os.close(disk)
        node.kill()
        run(
            sys.executable,
            CHECKOUT / "scripts/sweep",
            "--data-dir",
            node.directory,
            "--netns",
            f"/run/netns/{node.netns}",
            "--quiet",
            code=None,
        )
        if self.disks:
            run("umount", "--lazy", node.data, code=None)
            # Another mount namespace may hold the old device, which would write its cached blocks over the new ones.
            run("cp", "--sparse=always", node.directory / "disk", node.directory / "disk.new")
            (node.directory / "disk.new").replace(node.directory / "disk")
            self.mount(node)

    def bring_back(self, *nodes):
        for node in nodes:
            run("ip", "link", "set", f"{self.network.name}p{self.nodes.index(node) + 1}", "master", self.network.name)
            if node not in self.running():
                node.start(wait=False)
        for node in nodes:
            node.wait_ready()
        self.away -= set(nodes)

    def signal(self, node, word, number=signal.SIGKILL, name="db"):
        """Signals the child of a replica's supervisor whose command has this word, or with None the supervisor."""
        task = next(member["task"] for member in self.info(name)["members"] if member["node"] == node.name)
        process = node.api("GET", f"/v1/tasks/{task}")["pid"]
        if word:
            children = run("ps", "-ww", "-o", "pid=,args=", "--ppid", process).stdout.splitlines()
            process = next(int(line.split()[0]) for line in children if word in line)
        os.kill(process, number)


class Writer:
    """Inserts numbered rows through the published port of a reachable node, and notes which were acknowledged."""

    def __init__(self, cluster, port=PORT, pause=0.05):
        self.cluster, self.port, self.pause = cluster, port, pause
        self.table, self.acknowledged, self.is_done = f"rows{time.monotonic_ns()}", {}, False
        self.thread = threading.Thread(target=self.write, daemon=True)

    def __enter__(self):
        eventually(lambda: self.query(f"CREATE TABLE IF NOT EXISTS {self.table} (n int); SELECT 1"), "a table")
        self.thread.start()
        self.progress()
        return self

    def __exit__(self, error, *_):
        if not error:
            self.progress()
        self.is_done = True
        if not error:
            self.verify()

    def connect(self):
        timeouts = {"connect_timeout": 2, "keepalives_idle": 1, "keepalives_interval": 1, "tcp_user_timeout": 3000}
        connection = psycopg2.connect(
            host=self.cluster.witness.address, port=self.port, user="postgres", password=PASSWORD, **timeouts
        )
        connection.autocommit = True
        return contextlib.closing(connection)

    def query(self, text):
        try:
            with self.connect() as connection, connection.cursor() as cursor:
                cursor.execute(text)
                return [row[0] for row in cursor]
        except psycopg2.Error as error:
            raise AssertionError(error) from error

    def write(self):
        number = 0
        while not self.is_done:
            with contextlib.suppress(psycopg2.Error, StopIteration), self.connect() as connection:
                while not self.is_done:
                    number += 1
                    connection.cursor().execute(f"INSERT INTO {self.table} VALUES ({number})")
                    self.acknowledged[number] = time.monotonic()
                    time.sleep(self.pause)
            time.sleep(0.05)

    def progress(self):
        count = len(self.acknowledged)
        eventually(lambda: len(self.acknowledged) > count + 3, "acknowledged writes")

    def outrun_slots(self):
        """Uses more WAL files than the primary keeps for an absent replica."""
        for _ in range(40):
            self.query("SELECT txid_current(); SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal()")

    def longest_pause(self, since):
        times = [since, *(at for at in list(self.acknowledged.values()) if at > since)]
        return max(later - earlier for earlier, later in zip(times, times[1:], strict=False))

    def verify(self):
        expected = set(self.acknowledged)
        rows = eventually(lambda: self.query(f"SELECT n FROM {self.table}"), "the rows")
        assert len(rows) == len(set(rows)), "a row is there twice"
        assert expected <= set(rows), f"acknowledged rows are lost: {sorted(expected - set(rows))}"


@contextlib.contextmanager
def bucket_server(network, gigabytes=2, accepts_unsigned_md5=False):
    """A strict S3 server with the bucket `backups` and the keys test and sesame, on port 8333 and with TLS on port 8443."""
    host = network.node()
    keys = [{"accessKey": name, "secretKey": "sesame"} for name in ("test", "spare")]
    (host.directory / "users").write_text(
        json.dumps({"identities": [{"name": "test", "credentials": keys, "actions": ["Admin"]}]})
    )
    names = ["-subj", "/CN=s3", "-addext", f"subjectAltName=IP:{host.address}"]
    host.run(
        "openssl",
        "req",
        "-x509",
        "-nodes",
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:P-256",
        *names,
        "-keyout",
        "key",
        "-out",
        "ca",
    )
    flags = "-dir=. -s3 -s3.config=users -master.volumeSizeLimitMB=64 -master.telemetry=false"
    flags += f" -volume.max={16 * gigabytes}"
    flags += f" -ip={host.address} -s3.port.https=8443 -s3.key.file=key -s3.cert.file=ca"
    # Its parts meet at sockets with fixed names in /tmp, so two servers would mix their data.
    own_tmp = ["unshare", "--mount", "sh", "-c", 'mount --bind . /tmp && cd /tmp && exec "$@"', "sh"]
    strict = [CHECKOUT / "Tests/Harness/strict_s3.py", *["--accept-unsigned-md5"] * accepts_unsigned_md5]
    command = [*host.enter, *strict, *own_tmp, CACHE / "backup-tools/bin/weed", "server", *flags.split()]
    with (host.directory / "daemon.log").open("w") as log:
        host.process = subprocess.Popen(command, cwd=host.directory, env=host.env | NO_INTERNET, stdout=log, stderr=log)
    try:
        sign = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "test:sesame", "--noproxy", "*"]
        sign += ["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]
        put, url = ["curl", "-sf", "-m", "5", "-X", "PUT", *sign], f"http://{host.address}:8333/backups"
        # A request that has timed out may still have created the bucket, which makes the next one fail.
        eventually(lambda: host.run(*put, url, code=None) and host.run(*put, f"{url}/probe"), "the bucket")
        yield host
    finally:
        host.kill()
