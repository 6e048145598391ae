# SPDX-License-Identifier: Apache-2.0
"""Backups of real database servers under write load, and faults during the freeze."""

import contextlib
import dataclasses
import glob
import json
import os
import re
import signal
import tarfile
import threading
import time
from pathlib import Path

from assembled_images import PATH, busybox_image
from nodes import Network, NodeTest, eventually, run
from standbys import beats, files, wait_writing

from volumes.test_consistent_backups import scratch, start_cli

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"), "hivemind")
# The name gives no hint of the engine. The servers are mounted from this machine.
IMAGE = "backups.test/renamed:1"
MIB = 1 << 20


@dataclasses.dataclass
class Engine:
    """Shell commands. `write` prints the number of each acknowledged row, and `count` the rows and two checksums."""

    start: str
    setup: str
    write: str
    check: str
    checked: str
    count: str
    home: Path = Path("/usr")


def statements(text):
    """Prints `text` forever, with the row's number for each %d."""
    return f"""awk 'BEGIN {{ for (n = 1; ; n++) printf "{text}\\n"{", n" * text.count("%d")} }}'"""


# Each transaction changes two tables, so a mixture of instants has a wrong sum.
TRANSACTION = (
    "BEGIN; INSERT INTO t VALUES (%d, lpad(concat(%d), 1500, concat(0))); "
    "UPDATE pad SET hits = hits + 1 WHERE id = mod(%d * 37, 4096) + 1; COMMIT; SELECT %d;"
)
TABLES = "CREATE TABLE t (n int PRIMARY KEY, b text); CREATE TABLE pad (id int PRIMARY KEY, hits int, b text);"
COUNT = "SELECT count(*), max(n), (SELECT sum(hits) FROM pad) FROM t"


def innodb(install, server, client, home):
    client += " --no-defaults -S /tmp/socket -u root -NBn"
    grow = "INSERT INTO pad SELECT id + (SELECT max(id) FROM pad), 0, b FROM pad;" * 12
    return Engine(
        start=f"[ -d /data/db ] || {install} --datadir=/data/db; exec {server} --datadir=/data/db --socket=/tmp/socket "
        "--pid-file=/tmp/pid --skip-networking --innodb-buffer-pool-size=8M --performance-schema=OFF",
        setup=f'{client} -e "CREATE DATABASE shop; USE shop; {TABLES} '
        f"INSERT INTO pad VALUES (1, 0, repeat('x', 1500)); {grow}\"",
        write=f"{statements(TRANSACTION)} | {client} shop",
        check=f"{client} shop -e 'CHECK TABLE t, pad EXTENDED'",
        checked=r"\Ashop.t\tcheck\tstatus\tOK\nshop.pad\tcheck\tstatus\tOK\n\Z",
        count=f"{client} shop -e '{COUNT}'",
        home=home,
    )


def mariadb():
    flags = "--no-defaults --user=root --innodb-log-file-size=4M"
    install = f"mariadb-install-db {flags} --force --skip-test-db --auth-root-authentication-method=normal"
    return innodb(install, f"mariadbd {flags}", "mariadb", Path("/usr"))


def sqlite():
    """It writes through a mapping too, and has no server."""
    client = "sqlite3 -cmd '.timeout 9000' /data/db"
    rows = "INSERT INTO pad SELECT value, 0, randomblob(1500) FROM generate_series(1, 4096)"
    transaction = TRANSACTION.replace("lpad(concat(%d), 1500, concat(0))", "randomblob(1500)")
    return Engine(
        start="exec sleep 1000",
        setup=f'{client} "PRAGMA journal_mode = WAL; {TABLES} {rows}"',
        write=f"{statements(transaction)} | {client}",
        check=f"{client} 'PRAGMA integrity_check'",
        checked=r"\Aok\n\Z",
        count=f"{client} '{COUNT}'",
    )


def redis(server, cli, check, home, flags=""):
    # The append-only file is rewritten all the time, which replaces its files.
    limits = "--auto-aof-rewrite-min-size 64kb --auto-aof-rewrite-percentage 10"
    return Engine(
        start=f"ln -sf $(which {check}) /tmp/{server}; "
        f"exec /tmp/{server} --dir /data --appendonly yes --appendfsync always --save '' {limits} {flags}",
        setup=f"seq 4096 | sed 's/.*/SETRANGE pad& 1500 x/' | {cli} | grep -q 1501",
        write=f"{statements('RPUSH t %d')} | {cli}",
        check=f"cd /data/appendonlydir && {check} appendonly.aof.manifest",
        checked="All AOF files and manifest are valid",
        count=f"{cli} llen t; {cli} lindex t -1; {cli} lrange t 0 -1 | sort -u | wc -l",
        home=home,
    )


def postgres(initdb_flags=""):
    home = Path(max(glob.glob("/usr/lib/postgresql/*")))
    user, psql = "/usr/bin/setpriv --reuid 70 --regid 70 --clear-groups", "psql -h /tmp -U postgres -Atq"
    checkpoints = f"while sleep 0.3; do {psql} -c 'SELECT pg_switch_wal()' -c CHECKPOINT >/dev/null; done &"
    return Engine(
        start="mkdir -p /wal; chown postgres /data /wal; rm -f /data/db/postmaster.pid; "
        f"[ -d /data/db ] || {user} {home}/bin/initdb -kN --wal-segsize 1 {initdb_flags} /data/db; "
        f"exec {user} {home}/bin/postgres -D /data/db -k /tmp -c shared_buffers=1MB -c min_wal_size=2MB",
        setup=f'{psql} -c "{TABLES} CREATE EXTENSION amcheck; '
        "INSERT INTO pad SELECT id, 0, repeat('x', 1500) FROM generate_series(1, 4096) id\"",
        write=f"{checkpoints} {statements(TRANSACTION)} | {psql}",
        check="pg_amcheck -h /tmp -U postgres --heapallindexed --parent-check postgres && echo valid",
        checked=r"\Avalid\n\Z",
        count=f"{psql} -c '{COUNT}'",
        home=home,
    )


def mongo():
    def python(text):
        start = "import itertools, pymongo; db = pymongo.MongoClient(journal=True, serverSelectionTimeoutMS=500).shop"
        return f"python3 -u -c '{start}\n{text}'"

    return Engine(
        start="exec mongod --dbpath /data --quiet --syncdelay 1 --wiredTigerCacheSizeGB 0.25",
        setup=python('import os; db.pad.insert_many({"b": os.urandom(1500)} for _ in range(4096))'),
        write=python('for n in itertools.count(1): db.t.insert_one({"_id": n, "b": "x" * 1500}); print(n)'),
        check=python('print(*(db.validate_collection(name, full=True)["valid"] for name in ("t", "pad")))'),
        checked=r"\ATrue True\n\Z",
        count=python('rows = [row["_id"] for row in db.t.find()]; print(len(rows), max(rows), len(set(rows)))'),
        home=CACHE / "mongodb",
    )


def start_node(network):
    node = network.node().start()
    links = {name: (tarfile.SYMTYPE, f"usr/{name}") for name in ("lib", "lib64")}
    archive = busybox_image(node.directory / "image.tar", IMAGE, files=links, Env=[f"PATH=/bin:/opt/bin:{PATH}"])
    node.cli("image", "import", archive)
    return node


class Writer:
    """Runs an engine's `write`, and knows the last acknowledged row."""

    def __init__(self, node, app, engine):
        self.process, self.last = start_cli(node, "exec", app, "--", "sh", "-c", engine.write), 0
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()

    def read(self):
        for line in self.process.stdout:
            self.last = int(line)

    def progress(self, rows):
        goal = self.last + rows
        eventually(lambda: self.last >= goal or self.process.poll() is not None, "acknowledged writes")
        assert self.last >= goal, "the writer has ended"
        return self.last

    def close(self):
        self.process.terminate()
        self.thread.join()
        self.process.communicate()


class UnderLoad:
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Network())
        cls.home = start_node(cls.net)

    def inside(self, app, script):
        return self.home.cli("exec", app, "--", "sh", "-c", script).stdout

    def deploy(self, app, engine, volumes):
        assert engine.home.exists(), "run scripts/setup engines"
        mounts = [f"{app}-{name}:/{name}" for name in volumes] + ["/usr:/usr:ro", f"{engine.home}:/opt:ro"]
        flags = [word for mount in mounts for word in ("--volume", mount)]
        self.addCleanup(self.home.discard, "rm", app, "--yes")
        self.home.cli("app", "deploy", app, "--image", IMAGE, *flags, "--", "sh", "-ec", engine.start)

    @contextlib.contextmanager
    def under_load(self, app, engine, volumes=("data",)):
        """The body backs up the volumes of `app`, and restores them to those of `app-copy`."""
        self.deploy(app, engine, volumes)
        eventually(lambda: self.inside(app, engine.setup) is not None, "the server")
        with contextlib.closing(Writer(self.home, app, engine)) as writer:
            acknowledged = writer.progress(300)
            yield writer
            writer.progress(1)
        self.home.cli("rm", app, "--yes")
        self.deploy(f"{app}-copy", engine, volumes)

        def count():
            numbers = re.findall(r"\d+", self.inside(f"{app}-copy", engine.count))
            return len(numbers) == 3 and list(map(int, numbers))

        rows, last, checksum = eventually(count, "the restored server", within=60)
        self.assertRegex(self.inside(f"{app}-copy", engine.check), engine.checked)
        self.assertEqual((rows, checksum), (last, last))
        self.assertGreaterEqual(rows, acknowledged)
        eventually(lambda: not scratch(self.home), "the removal of the snapshot")

    def check_slow_stream(self, app, engine):
        """The server must go on writing while the client takes its time, which tears a plain copy."""
        path = self.home.directory / f"{app}.tar"
        with self.under_load(app, engine) as writer:
            with start_cli(self.home, "volume", "backup", f"{app}-data", "-") as backup, path.open("wb") as file:
                while part := backup.stdout.read(max(2 * MIB, file.tell() // 4)):
                    file.write(part)
                    writer.progress(100)
            self.assertEqual(backup.returncode, 0)
            self.home.cli("volume", "restore", f"{app}-copy-data", path, "--yes")
            path.unlink()


class OnExt4(UnderLoad, NodeTest):
    """The volumes have a disk of their own, with no room for a second copy of an upload."""

    MKFS = "mkfs.ext4"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        disk, volumes = cls.home.directory / "disk", cls.home.data / "volumes"
        run("truncate", "--size", "1G", disk)
        run(cls.MKFS, "-q", disk)
        volumes.mkdir(exist_ok=True)
        run("mount", "-o", "loop", disk, volumes)
        cls.addClassCleanup(run, "umount", "--lazy", volumes, code=None)
        cls.home.cli("secret", "set", "word", stdin="sesame")

    def check_restic(self, app, engine):
        target = ["--credentials", "word"]
        backup = ["volume", "backup", f"{app}-data", "--init", "--to", f"restic:{self.home.directory}/restic", *target]
        with self.under_load(app, engine) as writer:
            run("fallocate", "--length", "500M", upload := files(self.home, f"{app}-data") / "upload")
            self.assertTrue(self.home.json(*backup)["file"]["is_consistent"])
            upload.unlink()
            writer.progress(100)
            path = self.home.json(*backup)["file"]["path"]
            self.home.cli("volume", "restore", f"{app}-copy-data", "--yes", "--from", path, *target)
        self.home.cli("rm", f"{app}-copy", "--yes")
        self.home.cli("volume", "rm", f"{app}-data", f"{app}-copy-data", "--yes")

    def test_sqlite(self):
        self.check_slow_stream("lite", sqlite())

    def test_mariadb(self):
        self.check_restic("maria", mariadb())


class OnXFS(OnExt4):
    MKFS = "mkfs.xfs"


class Engines(UnderLoad, NodeTest):
    def test_mysql(self):
        server = "mysqld --no-defaults --user=root --basedir=/opt --innodb-redo-log-capacity=8M --mysqlx=OFF"
        self.check_slow_stream("my", innodb(f"{server} --initialize-insecure", server, "mysql", CACHE / "mysql"))

    def test_mongodb(self):
        self.check_slow_stream("mongo", mongo())

    def test_postgresql(self):
        self.check_slow_stream("pg", postgres())

    def test_redis(self):
        self.check_slow_stream("redis", redis("redis-server", "redis-cli", "redis-check-aof", Path("/usr")))

    def test_valkey_to_a_restic_repository(self):
        # valkey-check-aof 9.1 does not recognise the header of Valkey's own snapshots.
        programs = ["valkey-server", "valkey-cli", "valkey-check-aof"]
        engine = redis(*programs, CACHE / "connector-tools", "--aof-use-rdb-preamble no")
        target = [f"restic:{self.home.directory}/restic", "--credentials", "word"]
        self.home.cli("secret", "set", "word", stdin="sesame")
        with self.under_load("valkey", engine):
            made = self.home.json("volume", "backup", "valkey-data", "--init", "--to", *target)
            self.home.cli("volume", "restore", "valkey-copy-data", "--yes", "--from", made["file"]["path"], *target[1:])
        self.assertTrue(made["file"]["is_consistent"])

    def test_scheduled_backups_of_data_and_wal_are_from_one_instant(self):
        target, names = self.home.directory / "split", ("data", "wal")
        target.mkdir()

        def newest(name):
            return self.home.api("GET", f"/v1/volumes/split-{name}/backups")["files"][0]

        with self.under_load("split", postgres("--waldir /wal/log"), names):
            schedule = ["--schedule", "@yearly", "--to", target, "--now"]
            self.home.cli("volume", "backup", "split-data", *schedule)
            self.home.cli("volume", "backup", "split-wal", *schedule)
            eventually(lambda: newest("data")["at"] == newest("wal")["at"], "both backups", within=30)
            for name in names:
                self.assertTrue(newest(name)["is_consistent"])
                self.home.cli("volume", "restore", f"split-copy-{name}", newest(name)["path"], "--yes")


class Faults(NodeTest):
    """The app keeps changing a large file that it keeps open, so each freeze takes a while."""

    def start(self, megabytes, disk=None):
        self.home = node = start_node(self.network())
        if disk:
            (node.data / "volumes").mkdir(exist_ok=True)
            run("mount", "-t", "tmpfs", "-o", f"size={disk},mode=700", "tmpfs", node.data / "volumes")
            self.addCleanup(run, "umount", "--lazy", node.data / "volumes", code=None)
        script = f"""head -c {megabytes * MIB} /dev/zero >/data/ibdata1; exec 3>>/data/ibdata1
            while sleep 0.02; do printf . | tee -a /data/ibdata1 >>/data/beats; done"""
        service = {"image": IMAGE, "command": ["sh", "-c", script], "volumes": ["sql:/data"], "stop_signal": "SIGKILL"}
        service["healthcheck"] = {"test": ["CMD", "true"], "interval": "1s", "timeout": "1s", "retries": 1}
        project = {"name": "shop", "services": {"db": service}, "volumes": {"sql": {"name": "sql"}}}
        (node.directory / "compose.yaml").write_text(json.dumps(project))
        node.cli("up")
        wait_writing(node)
        self.target = node.directory / "backups"
        self.target.mkdir()
        return node

    def task(self):
        return self.home.api("GET", "/v1/tasks")["items"][0]

    def signal_during_a_freeze(self, number):
        groups = dict(line.split(":")[1:] for line in Path(f"/proc/{self.task()['pid']}/cgroup").read_text().split())
        state = Path(f"/sys/fs/cgroup{groups.get('')}/cgroup.freeze")
        if "freezer" in groups:
            state = Path(f"/sys/fs/cgroup/freezer{groups['freezer']}/freezer.state")
        backup = self.enterContext(start_cli(self.home, "volume", "backup", "sql", "--to", self.target))
        self.addCleanup(backup.kill)
        while state.read_text().strip() not in ("FROZEN", "1"):
            self.assertIsNone(backup.poll(), "the backup ended without a freeze")
            time.sleep(0.001)
        self.home.process.send_signal(number)
        return backup

    def test_the_app_continues_if_the_daemon_hangs_or_is_killed_during_the_freeze(self):
        node = self.start(200)
        pid = self.task()["pid"]
        backup = self.signal_during_a_freeze(signal.SIGSTOP)
        written = beats(node)
        wait_writing(node)
        node.process.send_signal(signal.SIGCONT)
        self.assertEqual(backup.wait(120), 0)
        with tarfile.open(next(self.target.glob("*.tar"))) as archive:
            sizes = {Path(member.name).name: member.size for member in archive}
        self.assertGreater(sizes["beats"], written, "the interrupted freeze was repeated")
        self.assertIn(sizes["ibdata1"] - 200 * MIB - sizes["beats"], (-1, 0, 1))
        eventually(lambda: self.task()["ready"], "a healthy task")

        self.signal_during_a_freeze(signal.SIGKILL)
        wait_writing(node)
        node.kill()
        node.start()
        eventually(lambda: not scratch(node), "the removal of the snapshot")
        made = node.json("volume", "backup", "sql", "--to", self.target)
        self.assertTrue(made["consistency"]["is_consistent"])
        self.assertEqual(self.task()["pid"], pid)

    def test_a_killed_daemon_leaves_no_partial_backup_and_no_stopped_app(self):
        node = self.start(1)
        for number in range(30):
            (files(node) / f"upload{number}").write_bytes(os.urandom(10 * MIB))
        node.cli("secret", "set", "word", stdin="sesame")
        backup = ["volume", "backup", "sql", "--to", f"restic:{self.target}", "--credentials", "word", "--init"]
        with start_cli(node, *backup, "--stop"):
            eventually(lambda: any(path.is_file() for path in self.target.glob("data/*/*")), "restic's first data")
            node.kill()
        node.start()
        wait_writing(node)
        eventually(lambda: not scratch(node), "the removal of the snapshot")
        path = node.json(*backup)["file"]["path"]
        listed = node.api("GET", "/v1/volumes/sql/backups?look=true")["files"]
        self.assertEqual([file["path"] for file in listed], [path])
        self.assertIn("all contents verified", node.cli("volume", "backup", "sql", "--test").stdout)

    def test_on_a_full_disk_the_backup_fails_and_the_last_good_one_stays(self):
        node = self.start(20, disk="64m")
        schedule = ["volume", "backup", "sql", "--schedule", "@yearly", "--keep", "1", "--to", self.target, "--now"]
        node.cli(*schedule)
        good = list(self.target.iterdir())
        (files(node) / "more").write_bytes(os.urandom(20 * MIB))
        self.assertIn("--no-freeze", node.cli("volume", "backup", "sql", "sql.tar", code=7).stderr)
        self.assertFalse((node.directory / "sql.tar").exists())
        eventually(lambda: "the disk is full" in node.cli("alert", "ls", "-o", "json", code=None).stdout, "the alert")
        self.assertIn("the disk is full", node.cli("volume", "clone", "sql", "copy", code=7).stderr)
        self.assertIn("may be inconsistent", node.cli("volume", "backup", "sql", "sql.tar", "--no-freeze").stderr)
        for _ in range(2):
            self.assertIn("the disk is full", node.cli(*schedule, code=1).stderr)
        self.assertEqual(list(self.target.iterdir()), good)
        self.assertEqual(scratch(node), [])
        wait_writing(node)
