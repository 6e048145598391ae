# SPDX-License-Identifier: Apache-2.0
"""The commands and checks of databases on a simulated node. slow_database.py runs PostgreSQL."""

import functools
import json
import tempfile
from pathlib import Path

from nodes import CHECKOUT, Cluster, Node, NodeTest, eventually, run

IMAGE = "databases.test/postgres:1"


class Databases(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node())

    def create(self, name, *flags, **options):
        return self.one.cli("database", "create", name, "--image", IMAGE, "--no-wait", *flags, **options)

    def project(self, name, **service):
        service = {
            "image": IMAGE,
            "volumes": ["data:/var/lib/postgresql/data"],
            "x-hivemind": {"database": "postgres"},
        } | service
        (self.one.directory / "compose.yaml").write_text(
            json.dumps({"name": name, "services": {"pg": service}, "volumes": {"data": {}}})
        )

    def test_a_database_that_is_deleted_immediately_loses_its_password(self):
        self.create("brief", "--replicas", "1")
        self.one.cli("database", "delete", "brief", "--volumes", "--yes")
        # Less than the minute for which the operator waits for an unfinished deploy.
        eventually(lambda: self.one.http("GET", "/v1/secrets/brief.password")[0] == 404, "the removal", within=45)

    def test_the_command_that_deletes_kept_data_names_the_namespace(self):
        self.create("kept", "--replicas", "1", "--namespace", "red")
        eventually(lambda: self.one.api("GET", "/v1/volumes/kept-data-1?namespace=red"), "the volume")
        done = self.one.cli("database", "delete", "kept", "--namespace", "red", "--yes")
        self.assertIn("volume rm kept-data-1 --namespace red", done.stderr)

    def test_bad_input_and_dry_runs_create_nothing(self):
        for flags in (
            ["--engine", "oracle"],
            ["--replicas", "0"],
            ["--replicas", "10"],
            ["--set", "fsync"],
            ["--set", "synchronous_commit=off"],
            ["--set", "wal_level=minimal"],
            ["--set", "max_connections=5"],
            ["--user", ""],
        ):
            self.assertIn("hint:", self.create("nothing", *flags, code=2).stderr)
        self.assertIn("would create", self.create("nothing", "--dry-run").stdout)
        self.one.cli("database", "info", "nothing", code=6)
        self.assertNotIn("nothing", self.one.cli("secret", "ls").stdout)

    def test_a_secret_of_the_user_is_not_overwritten(self):
        self.one.cli("secret", "set", "mine.url", stdin="postgresql://example")
        self.assertIn("would overwrite", self.create("mine", code=7).stderr)

    def test_an_operator_cannot_replace_the_tools_of_other_namespaces(self):
        # Only a cluster accepts tokens.
        node = self.enterContext(Cluster(1))[0]
        for flags in ([], ["--without", "secret"]):
            made = node.json("auth", "token", "create", "--role", "operator", *flags)
            login = ["--server", f"https://127.0.0.1:{node.api_port}", "--token", made["token"]]
            login += ["--ca-digest", made["authority_digest"]]
            done = node.cli("image", "tag", IMAGE, "hive.internal/postgres-tools:1", *login, code=5)
            self.assertIn("reserved", done.stderr)

    def test_other_commands_cannot_damage_a_database(self):
        self.create("db")
        self.create("db", code=7)
        eventually(lambda: self.one.api("GET", "/v1/volumes/db-data-2") and self.one.api("GET", "/v1/secrets/db.url"))
        for command in (
            "volume restore db-data-2 --from latest --yes",
            "volume rename db-data-2 other",
            "volume standby db-data-2 --every 1m",
            "secret rm db.password --yes",
            "app rename db other",
            "app scale db 10",
            f"deploy db --image {IMAGE} --yes",
            f"deploy intruder --image {IMAGE} --volume db-data-2:/data --yes",
            "database switchover db",
            "database backup db",
            "database restore db --yes",
        ):
            done = self.one.cli(*command.split(), code=None)
            self.assertIn(done.returncode, (2, 7), command)
            self.assertIn("database", done.stderr, command)
        eventually(lambda: "no primary yet" in self.one.cli("why", "database", "db").stdout)
        self.one.cli("database", "rm", "db", "--volumes", "--yes")
        eventually(lambda: self.one.http("GET", "/v1/secrets/db.password")[0] == 404, "the secrets to be deleted")

    def test_the_resource_and_the_app_follow_each_other(self):
        self.create("first", "--replicas", "1")
        path = "/v1/resources/databases.hivemind.dev"
        eventually(lambda: self.one.api("GET", f"{path}/first"))
        self.one.api("PUT", f"{path}/second", {"spec": {"image": IMAGE, "replicas": 1}})
        eventually(lambda: self.one.api("GET", f"{path}/second/apps")["items"])
        self.one.api("PATCH", f"{path}/second", {"spec": {"replicas": 2}})
        self.one.cli("app", "scale", "first", "3", "--no-wait")
        eventually(lambda: self.one.api("GET", "/v1/databases/second")["replicas"] == 2)
        eventually(lambda: self.one.api("GET", f"{path}/first")["spec"]["replicas"] == 3)
        self.one.api("DELETE", f"{path}/second")
        self.one.api("DELETE", "/v1/apps/first")
        eventually(
            lambda: self.one.http("GET", "/v1/apps/second")[0] == self.one.http("GET", f"{path}/first")[0] == 404
        )

    def test_an_exported_database_deploys_without_changes(self):
        self.project("shop", environment={"POSTGRES_PASSWORD": "x"}, deploy={"replicas": 2})
        self.one.cli("up", "--no-wait")
        self.assertEqual(self.one.json("database", "info", "shop/pg")["host"], "pg.shop.default.hive.internal")
        self.assertIn("database `shop-pg`", " ".join(self.one.cli("why", "shop-pg").stdout.split()))
        eventually(lambda: len(self.one.json("ps", "shop-pg")["items"]) == 2)
        eventually(lambda: self.one.cli("logs", "shop-pg", "shop-pg.2"))
        for verb in ("why", "logs"):
            self.one.cli(verb, "shop-other", code=6)
        self.assertIn("app export", self.one.cli("export", "shop", code=2).stderr)
        export = self.one.cli("app", "export", "shop")
        self.assertNotIn("not exported", export.stderr)
        self.assertNotIn(".hivemind", export.stdout)
        (self.one.directory / "compose.yaml").write_text(export.stdout)
        self.assertEqual(self.one.json("up", "--dry-run")["changes"], [])

    def test_a_service_with_data_does_not_become_an_empty_database(self):
        self.one.cli("volume", "create", "old-data")
        self.project("old")
        self.assertIn("volume clone old-data old-data-1", self.one.cli("up", code=7).stderr)

    def wait_for_volume(self, name):
        eventually(lambda: self.one.api("GET", f"/v1/volumes/{name}").get("node"))

    def wait_until_deleted(self, *paths):
        eventually(lambda: all(self.one.http("GET", f"/v1/{path}")[0] == 404 for path in paths), f"no {paths}")

    def test_the_operator_finishes_an_interrupted_deletion_and_keeps_the_password_of_the_user(self):
        self.one.cli("secret", "set", "gone.password", stdin="mine")
        self.create("gone", "--replicas", "1")
        self.wait_for_volume("gone-data-1")
        eventually(lambda: self.one.api("GET", "/v1/secrets/gone.url"))
        self.assertEqual(self.one.http("DELETE", "/v1/databases/gone/data")[0], 409)
        # The requests of `database rm --volumes` before it starts to wait.
        self.one.api("DELETE", "/v1/apps/gone")
        self.one.api("DELETE", "/v1/databases/gone/data")
        self.wait_until_deleted("volumes/gone-data-1", "secrets/gone.url")
        self.one.api("GET", "/v1/secrets/gone.password")

    def test_kept_data_blocks_a_plain_service_until_it_is_deleted(self):
        self.project("kept", deploy={"replicas": 1})
        self.one.cli("up", "--no-wait")
        self.wait_for_volume("kept-data-1")
        self.one.cli("database", "rm", "kept-pg", "--yes")
        self.assertIn("kept-data-1", self.one.cli("database", "rm", "kept-pg", "--volumes", "--dry-run").stdout)
        self.project("kept", **{"x-hivemind": {}})
        self.assertIn("was a database", self.one.cli("up", code=7).stderr)
        self.one.cli("database", "rm", "kept-pg", "--volumes", "--yes")
        self.assertEqual(self.one.http("GET", "/v1/volumes/kept-data-1")[0], 404)
        self.one.cli("database", "rm", "kept-pg", "--volumes", "--yes", code=6)

    def test_the_safety_rules_of_a_replica(self):
        for module in ("replica_cases", "administration_cases", "postgres.backup_cases"):
            self.run_cases(module, HIVEMIND_DATABASE_VOLUME=str(self.one.directory / "volume"))

    def test_the_catalogs_of_released_backups_are_read(self):
        self.run_cases("released_backup_cases", PGBACKREST_ALLOW_ROOT="y")

    def run_cases(self, module, **env):
        """Runs unit tests with the Python, Patroni and pgBackRest of a replica."""
        root = self.tools()
        start = f"{root}/lib/ld.so --library-path {root}/lib --argv0 {root}/bin/python3 {root}/lib"
        programs = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("python3", "pgbackrest"):
            (programs / name).write_text(f'#!/bin/sh\nexec {start}/{name} "$@"\n')
            (programs / name).chmod(0o755)
        script = f"import sys, unittest; sys.path.append('.'); unittest.main(None, argv=['', '{module}'])"
        run(
            programs / "python3",
            "-Bc",
            script,
            cwd=Path(__file__).parents[1],
            env={"PATH": f"{programs}:/usr/bin:/bin"} | env,
        )

    @classmethod
    @functools.cache
    def tools(cls):
        """The directory `.hivemind` of the tools image."""
        root = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        archive = run(CHECKOUT / "packaging/postgres-tools").stdout.strip()
        run("sh", CHECKOUT / "Sources/Python/replica/assemble.sh", archive, root, "any", "test")
        run("sh", "-c", "tar -xOf image.tar layer.tar | tar -x", cwd=root)
        return root / ".hivemind"

    def test_a_failed_backup_reports_the_cause_from_the_warning(self):
        output = (
            "WARN: unable to check pg1: [VersionNotSupportedError] unexpected control version = 1800\n"
            "ERROR: [056]: unable to find primary cluster - cannot proceed\n"
        )
        script = f"from replica.server import error_in; print(error_in({output!r}))"
        done = run("/usr/bin/python3", "-Bc", script, cwd=CHECKOUT / "Sources/Python")
        self.assertIn("unexpected control version", done.stdout)

    def test_the_tools_run_without_any_other_file(self):
        package = CHECKOUT / "Sources/Python/replica"
        embedded = (CHECKOUT / "Sources/Daemon/Data/Databases/CReplica/replica.c").read_text()
        for source in [*package.glob("*.py"), *package.glob("*.sh")]:
            self.assertIn(f'/Python/replica/{source.name}"', embedded)
        root = self.tools().parent
        loader = ["chroot", root, "/.hivemind/lib/ld.so", "--library-path", "/.hivemind/lib"]
        run(
            *loader,
            "--argv0",
            "/.hivemind/bin/python3",
            "/.hivemind/lib/python3",
            "-c",
            "import replica.agent, replica.supervisor",
        )
        self.assertIn("pgBackRest", run(*loader, "/.hivemind/lib/pgbackrest", "version").stdout)
