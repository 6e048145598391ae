# SPDX-License-Identifier: Apache-2.0
"""Upgrades, dumps, roles, collations and init scripts, with real PostgreSQL 15 and 18."""

import gzip
import json
import shutil
from pathlib import Path

from databases import (
    BIN,
    IMAGE,
    PASSWORD,
    PORT,
    DatabaseCluster,
    Writer,
    bucket_server,
    current_image_archive,
    image_archive,
)
from nodes import NodeTest, eventually

NEW, OTHER_LIBC = "databases.test/postgres:18", "databases.test/postgres:18-libc"
KEYS = "[default]\naws_access_key_id=test\naws_secret_access_key=sesame\n"
LIBC_VERSION = 'const char *gnu_get_libc_version(void) { return "2.17"; }'


def import_new_image(node, tag, files=None, environment=()):
    """PostgreSQL 18 with the locale of the official image. Only its name matters, so the files are those of C.utf8."""
    source = Path("/usr/lib/locale/C.utf8")
    locale = {
        f"usr/lib/locale/en_US.utf8/{file.relative_to(source)}": file.read_bytes()
        for file in source.rglob("*")
        if file.is_file()
    }
    archive = current_image_archive(
        node.directory / "new.tar", tag, locale | (files or {}), ["LANG=en_US.utf8", *environment]
    )
    node.cli("image", "import", archive, timeout=320)


class AdministrationTest(NodeTest):
    count = 1

    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(DatabaseCluster(cls.count))
        import_new_image(cls.nodes[0], NEW)

    def cli(self, *words, **options):
        return self.nodes.witness.cli(*words, timeout=320, **options)

    def failure(self, *words):
        done = self.cli(*words, code=None)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return " ".join(f"{done.stdout} {done.stderr}".split())

    def create(self, name, *flags, image=IMAGE):
        self.addCleanup(self.nodes.witness.discard, "database", "rm", name, "--volumes", "--yes")
        self.cli("secret", "set", f"{name}.password", stdin=PASSWORD)
        self.cli("database", "create", name, "--image", image, *(flags or ("--replicas", "1")))

    def project(self, name, others=None, backups=None, **service):
        """Its other services can use the secrets `url` and `root`."""
        service["x-hivemind"] = {"database": {"engine": "postgres", "replicas": 1}}
        service["x-hivemind"] |= {"backups": backups} if backups else {}
        project = {"name": name, "services": {"pg": service} | (others or {}), "volumes": {"data": {}}}
        project["secrets"] = {"url": {"external": True, "name": f"{name}-pg.app-url"}}
        project["secrets"]["root"] = {"external": True, "name": f"{name}-pg.url"}
        (self.nodes.witness.directory / "compose.yaml").write_text(json.dumps(project))

    def connect(self, secret, text, code=0, project=None):
        """Runs SQL in a container that has only the secret. The database of a project accepts only its own network."""
        script = f'read -r url </run/secrets/{secret}; psql "$url" -Atq -v ON_ERROR_STOP=1 -c "$0"'
        flags = ["--secret", secret, *(["--network", f"{project}_default"] if project else [])]
        done = self.cli("run", "--rm", *flags, IMAGE, "--", "sh", "-c", script, text, code=code)
        return (done.stderr if code else done.stdout).strip()

    def await_rollout(self, app):
        eventually(lambda: self.nodes.witness.api("GET", f"/v1/apps/{app}")["rollout"]["state"] != "running")

    def version(self, name):
        return int(self.nodes.sql("SHOW server_version_num", name=name)) // 10000


class Upgrades(AdministrationTest):
    count = 3

    def phase(self, name="db"):
        return self.nodes.info(name).get("upgrade", {}).get("phase")

    def test_an_upgrade_under_load_outlives_its_leader_and_can_be_undone(self):
        nodes = self.nodes
        self.create("db", "--replicas", "3", "--port", "15432:5432", "--set", "work_mem=9MB")
        old = self.version("db")
        nodes.sql("ALTER SYSTEM SET temp_buffers = '9MB'")
        self.assertIn("can be upgraded", self.cli("database", "upgrade", "db", "--image", NEW, "--dry-run").stdout)
        self.assertEqual((self.version("db"), nodes.info()["image"]), (old, IMAGE))
        # The copy lasts until another node leads.
        pause = "current_setting('server_version_num')::int < 180000 OR pg_sleep(20)::text = ''"
        nodes.sql(f"CREATE TABLE slow (n int CHECK ({pause})); INSERT INTO slow VALUES (1)")
        with bucket_server(nodes.network) as host:
            self.cli("secret", "set", "keys", stdin=KEYS)
            place = ["--to", "s3://backups/x", "--credentials", "keys", "--endpoint", f"http://{host.address}:8333"]
            self.cli("database", "backup", "db", *place)
            with Writer(nodes) as writer:
                self.cli("database", "upgrade", "db", "--image", NEW, "--no-wait")
                eventually(lambda: "upgrading" in [one["state"] for one in nodes.info()["members"]], "the copy")
                leader = nodes.leader()
                leader.kill()
                nodes.leader()
                self.assertEqual(eventually(self.phase), "copying")
                leader.start()
                eventually(lambda: self.phase() == "finished", "the upgrade", within=300)
                nodes.wait()
            self.assertEqual(self.version("db"), 18)
            self.cli("database", "switchover", "db")
            self.assertEqual(nodes.sql("SHOW work_mem; SHOW temp_buffers").split(), ["9MB", "9MB"])
            self.assertNotEqual(self.connect("db.app-url", f"SELECT count(*) FROM {writer.table}"), "0")
            nodes.sql("CREATE TABLE later AS SELECT 1 n")
            self.cli("database", "backup", "db")
            self.cli("database", "restore", "db", "--yes")
            self.assertEqual(nodes.sql("TABLE later"), "1")
            self.cli("database", "backup", "db", "--off")
        self.assertIn("database upgrade", self.cli("app", "update", "db", "--image", IMAGE, code=7).stderr)

        self.assertIn("lose all writes since", self.cli("database", "upgrade", "db", "--undo", code=2).stderr)
        self.cli("database", "upgrade", "db", "--undo", "--yes")
        self.assertEqual((self.version("db"), nodes.sql("SELECT to_regclass('later')")), (old, ""))
        self.assertNotEqual(nodes.sql(f"SELECT count(*) FROM {writer.table}"), "0")
        self.cli("database", "upgrade", "db", "--delete-old", "--yes")
        self.assertFalse(any(member["old_data"] for member in nodes.info()["members"]))
        self.cli("database", "upgrade", "db", "--undo", "--yes", code=7)

    def test_a_failed_check_or_copy_leaves_the_old_version_running(self):
        self.create("bad", "--replicas", "2")
        old = self.version("bad")

        def fails(image, words):
            self.assertIn(words, self.cli("database", "upgrade", "bad", "--image", image, code=1).stderr)
            self.nodes.wait(name="bad")
            self.assertEqual((self.version("bad"), self.nodes.sql("TABLE t", name="bad")), (old, "1"))

        # Only the new version rejects the row, so the trial with the schema succeeds.
        check = "CHECK (current_setting('server_version_num')::int < 180000)"
        self.nodes.sql(f"CREATE TABLE t (n int {check}); INSERT INTO t VALUES (1)", name="bad")
        fails(NEW, "violates check constraint")
        self.nodes.sql("CREATE VIEW v AS SELECT checkpoints_timed FROM pg_stat_bgwriter", name="bad")
        fails(NEW, "checkpoints_timed")
        self.nodes.sql("UPDATE pg_extension SET extname = 'absent'", name="bad")
        fails(NEW, "lacks the extension absent")
        self.assertIn("absent", self.failure("database", "upgrade", "bad", "--image", f"{NEW}-absent"))
        eventually(lambda: not self.nodes.witness.json("job", "ls")["items"], "the removal of the jobs")


class OneNode(AdministrationTest):
    def test_a_project_is_upgraded_by_the_command_and_not_by_its_file(self):
        nodes = self.nodes
        host = self.enterContext(bucket_server(nodes.network))
        self.cli("secret", "set", "keys", stdin=KEYS)
        rule = {"to": "s3://backups/shop", "schedule": "@yearly", "credentials": "keys"}
        rule["endpoint"] = f"http://{host.address}:8333"
        create = 'until psql "$$url" -c "CREATE TABLE IF NOT EXISTS t AS SELECT 1 n"; do sleep 1; done'
        login = 'read -r root </run/secrets/root; until psql "$$root" -c "TABLE pg_authid"; do sleep 1; done'
        script = f"trap exit TERM; {login}; read -r url </run/secrets/url; {create}; sleep 9999 & wait"
        web = {"web": {"image": IMAGE, "secrets": ["url", "root"], "command": ["sh", "-c", script]}}

        def up(image, **options):
            self.project("shop", web, rule, image=image, volumes=["data:/var/lib/postgresql/data"])
            return self.cli("up", **options)

        def full_backups():
            """A restart of the primary may add an incremental backup of the old version."""
            return {backup["name"] for backup in nodes.info("shop-pg")["backups"] if backup["type"] == "full"}

        self.addCleanup(nodes.witness.discard, "database", "rm", "shop-pg", "--volumes", "--yes")
        self.addCleanup(nodes.witness.discard, "app", "rm", "shop", "--yes")
        up(IMAGE)
        eventually(lambda: nodes.sql("TABLE t", name="shop-pg"), "the table of the other service")
        before = eventually(full_backups, "a backup")
        done = up(NEW, code=None)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("hivemind database upgrade shop-pg", " ".join(f"{done.stdout} {done.stderr}".split()))
        self.await_rollout("shop")
        nodes.wait(name="shop-pg")

        self.assertIn(f"set `image: {NEW}`", self.cli("database", "upgrade", "shop/pg", "--image", NEW).stderr)
        self.connect("shop-pg.app-url", "ALTER TABLE t ADD s text; INSERT INTO t VALUES (2)", project="shop")
        eventually(lambda: full_backups() - before, "a backup of the new version")
        self.cli("database", "verify", "shop-pg")
        up(NEW)
        self.assertIn(f"image: {NEW}", up(IMAGE, code=7).stderr)
        self.cli("database", "restore", "shop-pg", "--yes")
        self.assertEqual((self.version("shop-pg"), nodes.sql("SELECT sum(n) FROM t", name="shop-pg")), (18, "3"))

        # A restore after an undo must not choose a backup of the newer version.
        self.cli("database", "upgrade", "shop-pg", "--undo", "--yes")
        self.assertEqual(nodes.sql("TABLE t", name="shop-pg"), "1")
        self.cli("database", "backup", "shop-pg")
        self.cli("database", "restore", "shop-pg", "--yes")
        self.assertEqual(nodes.sql("TABLE t", name="shop-pg"), "1")

    def test_an_image_with_another_collation_needs_an_upgrade(self):
        node = self.nodes[0]
        node.run("cc", "-shared", "-fPIC", "-xc", "-", "-o", "libc-version.so", stdin=LIBC_VERSION)
        files = {"opt/libc-version.so": (node.directory / "libc-version.so").read_bytes()}
        import_new_image(node, OTHER_LIBC, files, ["LD_PRELOAD=/opt/libc-version.so"])
        for name, replicas in [("alone", "1"), ("pair", "2")]:
            self.create(name, "--replicas", replicas, image=NEW)
            self.nodes.sql("CREATE TABLE t (s text PRIMARY KEY); INSERT INTO t VALUES ('a')", name=name)
            query = "SELECT s, datcollversion, pg_relation_filenode('t_pkey') FROM t, pg_database WHERE datname = user"
            before = self.nodes.sql(query, name=name)
            self.assertIn("has version 2.17 in this image", self.failure("app", "update", name, "--image", OTHER_LIBC))
            self.await_rollout(name)
            self.assertEqual(self.nodes.wait(name=name)["image"], NEW)
            self.assertEqual(self.nodes.sql(query, name=name), before)
        self.cli("database", "upgrade", "pair", "--image", OTHER_LIBC)
        self.assertRegex(self.nodes.sql(query, name="pair"), r"^a\|2\.17\|")

    def test_every_format_comes_back_and_a_failed_import_changes_nothing(self):
        directory = self.nodes[0].directory
        self.create("source", "--replicas", "1", "--port", f"{PORT}:5432")
        self.create("target")
        self.nodes.sql(
            "CREATE ROLE shop; CREATE TABLE t (n serial, s text); ALTER TABLE t OWNER TO shop;"
            "INSERT INTO t (s) SELECT md5(n::text) FROM generate_series(1, 50000) n",
            name="source",
        )
        dump = f"{BIN}/pg_dump -U postgres -h {self.nodes[0].address} -p {PORT} -Ft -f a.tar && gzip -k a.tar"
        self.nodes[0].run("sh", "-c", dump, env={"PGPASSWORD": PASSWORD})
        for file in ("a.sql", "a.sql.gz", "a.dump"):
            self.cli("database", "export", "source", file)
        for file in ("a.sql", "a.sql.gz", "a.dump", "a.tar", "a.tar.gz"):
            self.cli("database", "export", "source", file, code=7)
            whole = (directory / file).read_bytes()
            (directory / "part").write_bytes(whole[: len(whole) // 2])
            self.assertIn("nothing was imported", self.cli("database", "import", "target", "part", code=1).stderr)
            self.assertEqual(self.nodes.sql("SELECT to_regclass('t')", name="target"), "")
            self.cli("database", "import", "target", file)
            use = "INSERT INTO t (s) VALUES ('x'); SELECT max(n), count(*) FROM t"
            self.assertEqual(self.connect("target.app-url", use), "50001|50001")
            self.connect("target.app-url", "DROP TABLE t")
        self.assertNotIn(b"hivemind", gzip.decompress((directory / "a.sql.gz").read_bytes()))
        self.cli("database", "import", "target", stdin=self.cli("database", "export", "source").stdout)
        self.cli("database", "import", "target", stdin="", code=1)
        self.cli("database", "export", "source", "b.sql", "--database", "absent", code=1)
        self.assertEqual(list(directory.glob("b.sql*")), [])

    def test_a_dump_of_all_roles_changes_no_managed_password(self):
        self.create("first", "--replicas", "1")
        self.create("second", "--replicas", "2")
        self.cli("secret", "set", "first.password", stdin="other")
        self.nodes.sql("CREATE DATABASE more", name="first")
        eventually(lambda: self.connect("first.url", "SELECT 1"))
        dump = self.cli("exec", "first", "--", "pg_dumpall", "-U", "postgres", "-h", "/dev/shm/hivemind").stdout
        self.cli("database", "import", "second", stdin=f"{dump}SELECT 1/0;", code=1)
        self.assertEqual(self.nodes.sql("SELECT count(*) FROM pg_database", name="second"), "3")
        foreign = (
            "ALTER ROLE postgres WITH SUPERUSER INHERIT CREATEROLE CREATEDB LOGIN REPLICATION BYPASSRLS PASSWORD 'x';"
        )
        for verb, text in [("import", dump), ("shell", dump), ("shell", foreign)]:
            self.cli("database", verb, "second", stdin=text)
            for secret in ("second.url", "second.app-url"):
                eventually(lambda secret=secret: self.connect(secret, "SELECT 1"), secret)
        self.cli("database", "switchover", "second")
        self.nodes.wait(name="second")

    def test_apps_are_no_superusers_and_the_shell_works_when_they_take_every_connection(self):
        self.create("busy", "--replicas", "1", "--set", "max_connections=15")
        eventually(lambda: self.connect("busy.app-url", "CREATE TABLE mine (); SELECT 1"))
        self.assertIn("permission denied", self.connect("busy.app-url", "TABLE pg_authid", code=1))
        client = 'while :; do psql "$url" -c "SELECT pg_sleep(600)"; sleep 1; done'
        script = f"trap exit TERM; read -r url </run/secrets/busy.url; for i in {'x ' * 16}; do ({client}) & done; wait"
        self.addCleanup(self.nodes.witness.discard, "app", "rm", "leak", "--yes")
        self.cli("deploy", "leak", "--image", IMAGE, "--secret", "busy.url", "--", "sh", "-c", script)
        self.nodes.why("15 of 15 connections are in use", "busy")
        self.assertEqual(self.nodes.sql("SELECT count(*) FROM mine", name="busy"), "0")

    def test_init_scripts_run_as_in_the_official_image(self):
        scripts = self.nodes[0].directory / "init"
        scripts.mkdir()
        (scripts / "._1.sql").write_text("not SQL")
        (scripts / "1.sh").write_text(
            "sed -i 's/^#work_mem.*/work_mem = 7MB/' /var/lib/postgresql/data/postgresql.conf\n"
            "pg_ctl -o \"-c listen_addresses=''\" -w restart\nexport SEED=seed\n"
        )
        (scripts / "2.sh").write_text("psql -c \"CREATE TABLE t AS SELECT '$SEED' a, current_setting('work_mem') b\"")
        service = {"image": NEW, "volumes": ["./init:/docker-entrypoint-initdb.d:ro"]}
        self.project("init", **service, environment={"POSTGRES_INITDB_WALDIR": "/wal"})
        self.assertIn("POSTGRES_INITDB_WALDIR", self.cli("up", code=2).stderr)
        self.addCleanup(self.nodes.witness.discard, "database", "rm", "init-pg", "--volumes", "--yes")
        self.project("init", **service, environment={"PGDATA": "/var/lib/postgresql/data"})
        self.cli("up")
        query = "TABLE t; SHOW work_mem"
        eventually(lambda: self.connect("init-pg.app-url", query, project="init").split() == ["seed|7MB", "7MB"])


class NewAuthority(NodeTest):
    def test_a_database_gets_new_passwords_when_the_cluster_key_is_lost(self):
        nodes = self.keep(DatabaseCluster(1))
        node, backup = nodes[0], nodes[0].directory / "cluster.backup"
        nodes.create("--replicas", "2")
        nodes.sql("CREATE TABLE t AS SELECT 42 n")
        node.cli("stop", "db")
        node.cli("admin", "backup", backup)
        nodes.cut_power(node)
        old = node.data.rename(node.directory / "old")
        node.data.mkdir(mode=0o700)
        shutil.move(old / "volumes", node.data)
        node.cli("admin", "restore", backup, "--data-dir", node.data, "--advertise", node.address, "--new-authority")
        nodes.bring_back(node)
        node.cli("image", "import", image_archive())
        node.cli("secret", "set", "db.password", stdin="new")
        node.cli("start", "db", timeout=320)
        # The standby connects with the new password for replication.
        nodes.wait()
        for secret in ("db.url", "db.app-url"):
            script = f'read -r url </run/secrets/{secret}; psql "$url" -Atc "TABLE t"'
            self.assertEqual(
                node.cli("run", "--rm", "--secret", secret, IMAGE, "--", "sh", "-c", script).stdout, "42\n"
            )
