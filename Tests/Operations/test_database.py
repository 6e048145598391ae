# SPDX-License-Identifier: Apache-2.0
"""The commands and checks of databases on a simulated node. slow_database.py runs PostgreSQL."""

import json
import tempfile
from pathlib import Path

from nodes import CHECKOUT, Node, NodeTest, eventually, run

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

    def test_bad_input_and_dry_runs_create_nothing(self):
        for flags in (
            ["--engine", "oracle"],
            ["--replicas", "0"],
            ["--replicas", "10"],
            ["--set", "fsync"],
            ["--set", "synchronous_commit=off"],
            ["--user", ""],
        ):
            self.assertIn("hint:", self.create("nothing", *flags, code=2).stderr)
        self.assertIn("would create", self.create("nothing", "--dry-run").stdout)
        self.one.cli("database", "info", "nothing", code=6)
        self.assertNotIn("nothing", self.one.cli("secret", "ls").stdout)

    def test_a_secret_of_the_user_is_not_overwritten(self):
        self.one.cli("secret", "set", "mine.url", stdin="postgresql://example")
        self.assertIn("would overwrite", self.create("mine", code=7).stderr)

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
        self.one.cli("why", "shop-other", code=6)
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

    def test_a_failed_backup_reports_the_cause_from_the_warning(self):
        output = (
            "WARN: unable to check pg1: [VersionNotSupportedError] unexpected control version = 1800\n"
            "ERROR: [056]: unable to find primary cluster - cannot proceed\n"
        )
        script = f"from replica.data import error_in; print(error_in({output!r}))"
        done = run("/usr/bin/python3", "-Bc", script, cwd=CHECKOUT / "Sources/Daemon/Databases/CReplica")
        self.assertIn("unexpected control version", done.stdout)

    def test_the_tools_run_without_any_other_file(self):
        package = CHECKOUT / "Sources/Daemon/Databases/CReplica/replica"
        for source in package.glob("*.py"):
            self.assertIn(f'#embed "replica/{source.name}"', package.with_suffix(".c").read_text())
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        run("/usr/bin/python3", "-IB", package / "assemble.py", root / "image.tar")
        run("sh", "-c", "tar -xOf image.tar layer.tar | tar -x", cwd=root)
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
