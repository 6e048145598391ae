# SPDX-License-Identifier: Apache-2.0
"""Sources of templates, the permissions of a template, and its secrets in real containers."""

import base64
import json

from app_templates import WIKI, TemplateTest
from git_servers import Repository
from nodes import Cluster, Node, eventually

STACK = """\
services:
  web:
    image: web:1
    environment: [ADMIN_PASSWORD, "MODE=${MODE:-dev}"]
    volumes: [./site.conf:/etc/site.conf]
"""


class Sources(TemplateTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node("--min-healthy", "0s", tls=True))

    def names(self, source):
        return [item["name"] for item in self.one.json("template", "ls", "--source", source)["items"]]

    def as_token(self, *flags):
        made = self.one.json("auth", "token", "create", *flags)
        env = {"HIVEMIND_SOCKET": "", "HIVEMIND_SERVER": f"127.0.0.1:{self.one.api_port}"}
        return env | {"HIVEMIND_TOKEN": made["token"], "HIVEMIND_CA_DIGEST": made["authority_digest"]}

    def test_a_repository_is_read_and_updated_with_its_credentials(self):
        repo = self.keep(Repository())
        commit = repo.push({"templates/compose/wiki.yaml": WIKI, "docker-compose.yml": STACK})
        url = repo.serve_http(login="ana:s3cret")
        self.assertIn("credentials", self.one.cli("template", "source", "add", "git", url, code=1).stderr)
        self.one.cli("secret", "set", "login", stdin="ana:s3cret")
        self.assertEqual(self.add("git", url, "--credentials", "login")["commit"], commit)
        repo.push({"templates/compose/blog.yaml": WIKI, "templates/compose/old.yaml": "# ignore: true\n" + WIKI})
        self.assertEqual(self.names("git"), ["wiki"])
        self.one.cli("template", "source", "update", "git")
        self.assertEqual(self.names("git"), ["blog", "wiki"])

        repo.push({f"templates/compose/{name}.yaml": "services: [" for name in ("wiki", "blog", "old")})
        self.assertIn("no templates", self.one.cli("template", "source", "update", "git", code=2).stderr)
        self.assertEqual(self.names("git"), ["blog", "wiki"])
        self.one.cli("template", "source", "rm", "git")
        rows = self.one.json("query", "SELECT name FROM feature_records WHERE kind LIKE 'template%'")["rows"]
        self.assertEqual(rows, [])

    def test_json_catalogues_are_downloaded_and_a_stack_comes_from_its_repository(self):
        repo = self.keep(Repository())
        repo.push({"stacks/site/compose.yml": STACK, "stacks/site/site.conf": "listen $PORT\n"})
        stack = {"type": 3, "title": "My Site", "env": [{"name": "ADMIN_PASSWORD"}]}
        stack["repository"] = {"url": repo.url, "stackfile": "stacks/site/compose.yml"}
        outside = stack | {"title": "outside", "repository": {"url": repo.url, "stackfile": "../../../../etc/passwd"}}
        container = {"type": 1, "title": "Cache", "image": "cache:1", "volumes": [{"container": "/data"}]}
        (repo.directory / "p.json").write_text(json.dumps({"version": "3", "templates": [stack, outside, container]}))
        wiki = {"compose": base64.b64encode(WIKI.encode()).decode(), "port": "8080"}
        (repo.directory / "coolify").write_text(json.dumps({"wiki": wiki}))
        root = repo.serve_http(static=True).removesuffix("shop.git")
        self.assertEqual(self.add("p", f"{root}p.json?token=hidden")["location"], f"{root}p.json")
        self.assertEqual((self.add("c", f"{root}coolify")["kind"], self.names("c")), ("url", ["wiki"]))
        self.assertIn("404", self.one.cli("template", "source", "add", "x", f"{root}none.json", code=1).stderr)

        self.one.cli("template", "deploy", "p/cache", "--name", "cache")
        self.one.cli("template", "deploy", "my-site", "--name", "site", "-e", "MODE=live")
        web = self.specs("site")["web"]
        self.assertEqual((web["environment"], list(self.secrets("site"))), ({"MODE": "live"}, ["site_ADMIN_PASSWORD"]))
        self.assertEqual(self.one.api("GET", f"/v1/configs/{web['configs'][0]['name']}")["data"], "listen $PORT\n")
        refused = self.one.cli("template", "deploy", "outside", "--name", "outside", code=2)
        self.assertIn("outside the repository", refused.stderr)

    def test_a_template_gets_only_the_permissions_of_its_user(self):
        mounts = "[/srv:/host, /var/run/docker.sock:/var/run/docker.sock]"
        host = f"services: {{web: {{image: web, privileged: true, volumes: {mounts}}}}}"
        self.add("team", self.folder("rights", {"host.yaml": host, "wiki.yaml": WIKI}))
        plan = self.one.cli("template", "deploy", "host", "--name", "host", "--dry-run").stdout
        for words in ("host path `/srv`", "privileged container", "Docker socket"):
            self.assertIn(words, plan)

        tenant = self.as_token("--role", "operator", "--namespace", "shop")
        no_secrets = self.as_token("--role", "operator", "--without", "secret")
        viewer = self.as_token("--role", "viewer")
        deploy = ["deploy", "--name", "mine", "--namespace", "shop"]
        cases = [
            (tenant, [*deploy, "host"], "may not mount the host path"),
            (tenant, [*deploy, "host", "--dry-run"], "may not mount the host path"),
            (no_secrets, [*deploy, "wiki"], "lacks the permission `secret`"),
            (viewer, [*deploy, "wiki"], "is a viewer"),
            (tenant, ["source", "add", "team", "rights"], "cluster-wide"),
            (tenant, ["source", "rm", "team"], "cluster-wide"),
            (no_secrets, ["source", "add", "other", "http://127.0.0.1:1/templates.json"], "plain http"),
            (no_secrets, ["source", "add", "other", f"file://{self.one.directory}"], "node's file system"),
        ]
        for env, words, cause in cases:
            with self.subTest(words=words):
                self.assertIn(cause, self.one.cli("template", *words, env=env, code=5).stderr)
        self.assertEqual(self.one.json("template", "source", "ls", env=tenant)["items"][0]["location"], "")
        self.one.cli("template", *deploy, "wiki", env=tenant)

    def test_a_source_keeps_the_limits_of_the_token_that_stored_it(self):
        repo = self.keep(Repository())
        repo.push({"compose.yml": "services: {web: {image: web}}"})
        stack = {"type": 3, "title": "stack", "repository": {"url": repo.url, "stackfile": "compose.yml"}}
        files = {
            "host.yaml": f"services: {{web: {{image: web, volumes: ['{self.one.directory}:/host']}}}}",
            "plain.yaml": "services: {web: {image: web}}",
            "stacks.json": json.dumps({"version": "3", "templates": [stack]}),
        }
        folder = self.folder("limited", files)
        self.addCleanup(self.one.http, "DELETE", "/v1/template-sources/limited")
        no_secrets = self.as_token("--role", "operator", "--without", "secret")
        self.one.cli("template", "source", "add", "limited", folder, env=no_secrets)

        def deploy(name, **options):
            return self.one.cli("template", "deploy", f"limited/{name}", "--name", f"limited-{name}", **options)

        deploy("plain")
        self.one.cli("template", "source", "update", "limited")
        for name, cause in (("host", "host path"), ("stack", "git protocol")):
            denial = deploy(name, code=5).stderr
            self.assertIn("a limited token stored", denial)
            self.assertIn(cause, denial)

        self.one.cli("template", "source", "rm", "limited")
        self.add("limited", folder)
        deploy("host")

    def test_a_new_key_in_the_url_keeps_the_limits_of_a_source(self):
        repo = self.keep(Repository())
        template = {"type": 1, "title": "host", "image": "web:1", "privileged": True}
        (repo.directory / "p.json").write_text(json.dumps({"version": "3", "templates": [template]}))
        url = repo.serve_http(static=True, tls=True).replace("shop.git", "p.json")
        trust = {"SSL_CERT_FILE": str(repo.directory / "ca.pem")}
        self.one = self.enterContext(Node("--min-healthy", "0s", tls=True, env=trust))
        no_secrets = self.as_token("--role", "operator", "--without", "secret")
        self.one.cli("template", "source", "add", "team", f"{url}?token=old", env=no_secrets)
        self.one.cli("template", "source", "add", "team", f"{url}?token=new")
        denial = self.one.cli("template", "deploy", "team/host", "--name", "host", code=5).stderr
        self.assertIn("a limited token stored", denial)

    def test_another_app_is_replaced_only_on_request_and_secrets_outlast_an_app(self):
        self.add("team", self.folder("again", {"wiki.yaml": WIKI}))
        self.add("copy", self.one.directory / "again")
        self.one.cli("deploy", "taken", "--image", "web:1")
        self.assertIn("team/wiki", self.one.cli("template", "deploy", "wiki", "--name", "taken", code=None).stderr)
        deploy = ["template", "deploy", "team/wiki", "--name"]
        self.assertIn("--replace", self.one.cli(*deploy, "taken", code=None).stderr)
        self.one.cli(*deploy, "taken", "--replace")
        secrets = self.secrets("taken")
        self.one.cli("rm", "taken", "--yes")
        self.one.cli(*deploy, "taken")
        self.assertEqual(self.secrets("taken"), secrets)
        self.one.cli("app", "rename", "taken", "moved")
        self.one.cli(*deploy, "moved")
        self.assertEqual((self.secrets("taken"), self.secrets("moved")), (secrets, {}))


class Containers(TemplateTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "0s", real=True))
        cls.one = cls.nodes[0]

    def test_containers_get_the_generated_values_that_no_reply_shows(self):
        image = self.nodes.import_image()
        check = '    healthcheck: {test: [CMD-SHELL, "test $SERVICE_PASSWORD_DB = $$PASSWORD"], interval: 1s}\n'
        self.add("team", self.folder("team", {"wiki.yaml": WIKI + check}))
        deploy = ["template", "deploy", "wiki", "--name", "notes", "-e", f"IMAGE={image}"]

        def shell(service, script):
            return self.one.cli("exec", f"notes/{service}", "--", "sh", "-c", script).stdout.strip()

        self.one.cli(*deploy)
        password = shell("db", "echo $PASSWORD")
        self.assertRegex(password, r"^\w{32}$")
        self.assertRegex(shell("web", "echo $DATABASE_URL"), rf"^postgres://\w{{16}}:{password}@db/wiki$")
        self.assertEqual(shell("web", "cat /etc/wiki.conf"), "home $HOME")
        shown = [self.one.cli(*deploy, "--dry-run", "-o", "json").stdout, self.one.cli("app", "export", "notes").stdout]
        shown += [str(self.one.api("GET", f"/v1/apps/notes{part}")) for part in ("", "/releases", "/project")]
        self.assertNotIn(password, "".join(shown) + self.one.log)

        self.one.cli(*deploy, "-e", "TITLE=New")
        eventually(lambda: shell("web", "echo $TITLE") == "New", "the new release")
        self.assertIn(password, shell("web", "echo $DATABASE_URL"))

    def test_a_file_follows_the_template_until_the_app_changes_it(self):
        image = self.nodes.import_image("sleeper")

        def deploy(content):
            files = [
                {"type": "bind", "source": f"./{name}", "target": f"/{name}", "content": text}
                for name, text in {"rows": "", "settings": content, "theme": content}.items()
            ]
            web = {"image": image, "user": "1000", "stop_grace_period": "1s", "volumes": files}
            self.add("own", self.folder("own", {"files.yaml": json.dumps({"services": {"web": web}})}))
            return self.one.cli("template", "deploy", "files", "--name", "files")

        def shell(script):
            return self.one.cli("exec", "files/web", "--", "sh", "-c", script).stdout

        deploy("first ")
        shell("printf 'row ' >>/rows; printf 'mine ' >/settings")
        self.assertIn("/settings", deploy("second ").stderr)
        self.assertEqual(shell("cat /rows /settings /theme"), "row mine second ")
        shell("printf again >>/theme")
        self.one.cli("restart", "files")
        self.assertEqual(shell("cat /rows /theme"), "row second again")

        specs = self.specs("files")
        (self.one.directory / "compose.yaml").write_text(self.one.cli("app", "export", "files").stdout)
        self.one.cli("up")
        self.assertEqual(self.specs("files"), specs)
