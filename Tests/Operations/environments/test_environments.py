# SPDX-License-Identifier: Apache-2.0
"""`--environment`, `--images-from` and `up --archive` on a simulated node."""

import re
import tarfile

from git_servers import Repository
from nodes import Node, NodeTest, eventually

COMPOSE = """services:
  web:
    image: web:${TAG:-1}
    restart: always
    environment: {WORD: "${WORD:-plain}"}
    x-hivemind: {routes: [{domain: %s, port: 80}]}
"""


class Environments(NodeTest):
    count = 0

    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node("--min-healthy", "0s"))
        cls.one.cli("cluster", "set", "--domain", "apps.test")

    def setUp(self):
        Environments.count += 1
        self.app = f"shop{Environments.count}"
        (folder := self.one.directory / self.app).mkdir()
        self.folder = folder
        self.write("compose.yaml", COMPOSE % self.app)

    def write(self, name, text):
        (self.folder / name).write_bytes(text.encode())

    def up(self, environment, *flags, **options):
        return self.one.cli("up", "-f", self.folder / "compose.yaml", "--environment", environment, *flags, **options)

    def service(self, namespace):
        return self.one.api("GET", f"/v1/apps/{self.app}?namespace={namespace}")["services"][0]

    def domains(self):
        routes = self.one.api("GET", "/v1/routes")["items"]
        return {route["namespace"]: route["domain"] for route in routes if route["app"] == self.app}

    def test_each_environment_has_its_files_and_its_host(self):
        self.write(".env", "WORD=shared\nTAG=2\n")
        self.write(".env.staging", "\ufeffWORD=trial\r\n")
        self.write("compose.production.yaml", "services:\r\n  web:\r\n    deploy: {replicas: 2}\r\n")
        self.up("staging")
        self.up("production")
        specs = [self.service(name)["spec"] for name in ("staging", "production")]
        self.assertEqual(
            [(spec["image"], spec["environment"]["WORD"], spec["replicas"]) for spec in specs],
            [("web:2", "trial", 1), ("web:2", "shared", 2)],
        )
        hosts = {"staging": f"{self.app}-staging.apps.test", "production": f"{self.app}.apps.test"}
        self.assertEqual(self.domains(), hosts)
        plain = ["up", "-f", self.folder / "compose.yaml", "--namespace", "staging"]
        self.assertIn("--environment staging", self.one.cli(*plain, code=7).stderr)
        self.up("staging", "--namespace", "other", code=2)
        self.assertIn("production and staging", self.one.cli("logs", self.app).stderr)
        self.assertIn("--namespace", self.one.cli("rollback", self.app, code=6).stderr)
        done = self.one.cli("down", "-f", self.folder / "compose.yaml", "--environment", "staging", "--yes")
        self.assertIn("next: hivemind up --environment staging", done.stderr)
        self.assertEqual(list(self.domains()), ["production"])

    def test_a_domain_of_another_environment_names_the_file_to_change(self):
        self.write("compose.yaml", COMPOSE % f"{self.app}.example.com")
        self.up("production")
        self.assertIn("compose.staging.yaml", self.up("staging", code=7).stderr)
        self.write("compose.staging.yaml", "services: {web: {x-hivemind: {routes: [{domain: trial.test, port: 80}]}}}")
        self.up("staging")
        self.assertEqual(self.domains()["staging"], "trial.test")

    def test_production_gets_the_digest_of_staging_and_keeps_its_settings(self):
        self.write(".env.production", "WORD=live\n")
        self.assertIn("has no app", self.up("production", "--images-from", "staging", code=6).stderr)
        self.up("staging", env={"TAG": "7", "GITHUB_SHA": "c0ffee" * 6 + "c0ff"})
        self.up("production", "--images-from", "staging")
        staging, production = self.service("staging"), self.service("production")
        self.assertEqual(production["image_digest"], staging["image_digest"])
        self.assertEqual(production["spec"]["environment"], {"WORD": "live"})
        history = self.one.cli("app", "history", self.app, "--namespace", "production").stdout
        self.assertRegex(history, r"c0ffeec0ffee.*images from staging \(release 1\)")
        self.up("production", "--images-from", "staging")
        releases = self.one.api("GET", f"/v1/apps/{self.app}/releases?namespace=production")["items"]
        self.assertEqual(len(releases), 1)

    def test_a_rollback_keeps_the_login_of_a_path(self):
        self.up("staging")
        admin = f"{self.app}/admin, forward_auth: 'http://web/', port: 80}}, {{domain: {self.app}"
        self.write("compose.yaml", COMPOSE % admin)
        self.up("staging")
        self.assertEqual(self.roll_back(), {"/admin": "http://web/", "": None})

    def test_a_rollback_keeps_the_login_of_a_path_below_a_manual_route(self):
        for manual in (f"{self.app}.example.com", f"*.{self.app}.test"):
            with self.subTest(manual):
                self.write("compose.yaml", COMPOSE.replace("[{domain: %s, port: 80}]", "[]"))
                self.up("staging")
                self.one.cli("route", "create", manual, "--app", self.app, "--port", "80", "--namespace", "staging")
                self.write("compose.yaml", COMPOSE % f"{manual.replace('*', 'a')}/admin, forward_auth: 'http://web/'")
                self.up("staging")
                self.assertEqual(self.roll_back(), {"/admin": "http://web/", "": None})

    def test_a_rollback_keeps_an_address_list_until_the_route_is_reset(self):
        self.up("staging")
        self.write("compose.yaml", COMPOSE % f"{self.app}, allow: [192.0.2.0/24]")
        self.up("staging")
        said = self.one.cli("rollback", self.app, "--namespace", "staging").stderr

        def lists():
            routes = self.one.api("GET", "/v1/routes?consistency=linearizable")["items"]
            return [route.get("allow") for route in routes if route["app"] == self.app]

        self.assertEqual(lists(), [["192.0.2.0/24"]])
        self.one.cli(*re.search("to remove it: hivemind (.*)", said)[1].split(), "--port", "80")
        self.assertEqual(lists(), [None])

    def test_a_rollback_keeps_the_login_of_a_domain_until_it_is_removed(self):
        self.up("staging")
        self.write("compose.yaml", COMPOSE % f"{self.app}, forward_auth: 'http://web/'")
        self.write(".env", "TAG=2\n")
        self.up("staging")
        self.assertEqual(self.roll_back(), {"": "http://web/"})
        self.assertEqual(self.service("staging")["spec"]["image"], "web:1")
        self.write("compose.yaml", COMPOSE % self.app)
        self.up("staging")
        self.assertEqual(self.logins(), {"": None})

    def add_login_service(self, others=""):
        login = "  login: {image: 'login:1', restart: always}\n" + others
        self.write("compose.yaml", COMPOSE % f"{self.app}, forward_auth: 'http://login/'" + login)

    def test_a_failed_deploy_takes_its_login_service_and_the_login_back(self):
        self.up("staging")
        self.add_login_service("  late: {image: 'web:1', restart: always, command: [crash], depends_on: [web, login]}")
        self.up("staging", code=8)
        self.assertEqual(self.logins(), {"": None})

    def test_a_rollback_that_would_remove_the_login_service_is_refused(self):
        self.up("staging")
        self.add_login_service()
        self.up("staging")
        refusal = self.one.cli("rollback", self.app, "--namespace", "staging", code=7).stderr
        self.assertIn("lacks service `login`", refusal)
        self.assertEqual(self.logins(), {"": "http://login/"})

    def test_an_app_in_the_default_namespace_takes_the_images_of_staging(self):
        self.one.cli("up", "-f", self.folder / "compose.yaml")
        self.up("staging", env={"TAG": "7"})
        self.assertIn("leave out --environment", self.up("production", "--images-from", "staging", code=7).stderr)
        self.one.cli("up", "-f", self.folder / "compose.yaml", "--images-from", "staging")
        self.assertEqual(
            self.service("default")["spec"]["image_digest"], self.service("staging")["spec"]["image_digest"]
        )

    def roll_back(self):
        said = self.one.cli("rollback", self.app, "--namespace", "staging").stderr
        self.assertRegex(said, r"keeps its login or address list; .* --reset")
        self.assertNotIn("loses the login", said)
        return self.logins()

    def logins(self):
        routes = self.one.api("GET", "/v1/routes?consistency=linearizable")["items"]
        return {(r.get("path") or "").rstrip("/"): r.get("forward_auth") for r in routes if r["app"] == self.app}

    def test_a_git_source_deploys_an_environment_and_names_what_previews_lack(self):
        repository = self.keep(Repository())
        files = {"compose.yaml": (COMPOSE % self.app).replace("${WORD:-plain}", "${WORD}-${KEY}")}
        repository.push(files | {".env.staging": "WORD=trial\n"})
        words = ["app", "source", "set", self.app, "--git", repository.url, "--environment", "staging"]
        self.addCleanup(self.one.http, "DELETE", f"/v1/apps/{self.app}/source?namespace=staging")
        done = self.one.cli(*words, "--env", "KEY=k", "--previews")
        self.assertIn("previews lack KEY", done.stderr)
        eventually(lambda: self.service("staging")["spec"]["environment"] == {"WORD": "trial-k"}, "the deploy")
        self.assertEqual(self.domains(), {"staging": f"{self.app}-staging.apps.test"})

    def test_an_archive_deploys_like_its_folder(self):
        self.write("compose.yaml", COMPOSE % self.app + "    env_file: [my settings/ä.env]\n")
        (self.folder / "my settings").mkdir()
        self.write("my settings/ä.env", "SIZE=3\r\n")
        with tarfile.open(path := self.one.directory / f"{self.app}.tar", "w") as archive:
            archive.add(self.folder, ".")
        command = f'"$0" up --archive - -p {self.app} --environment staging <{path}'
        done = self.one.run("sh", "-c", command, self.one.programs / "hivemind", env={"WORD": "typed"})
        self.assertRegex(done.stdout, r"replicas: +1 of 1 ready")
        self.assertEqual(self.service("staging")["spec"]["environment"], {"WORD": "typed", "SIZE": "3"})
        path.write_bytes(path.read_bytes()[:1500])
        self.one.cli("up", "--archive", path, "-p", self.app, "--environment", "staging", code=2)
