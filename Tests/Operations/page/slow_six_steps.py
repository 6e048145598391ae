# SPDX-License-Identifier: Apache-2.0
"""From an empty cluster to a live site without a terminal: three real nodes, git, ACME, PostgreSQL and S3."""

import contextlib
import time
from unittest import mock

from assembled_images import busybox_image
from databases import IMAGE, DatabaseCluster, bucket_server
from git_servers import Repository
from nodes import eventually

from page.acme import CertificateServer
from page.support import PHONE, PageTest

CLICKS_MAX, WAIT_SECONDS = 10, 120
SERVE = b"""#!/bin/sh
trap exit TERM
echo "$GREETING" >/tmp/index.html
httpd -f -p 8080 -h /tmp & wait
"""
COMPOSE = """services:
  web:
    build: .
    expose: [8080]
    environment: ["GREETING=${GREETING:-hello}", "SESSION_SECRET=${SESSION_SECRET:?}"]
"""
TEMPLATE = """# slogan: Says hello.
# port: 8080
services:
  web:
    image: site:1
    environment: [SERVICE_FQDN_WEB_8080, GREETING=hello, PASSWORD=$SERVICE_PASSWORD_WEB]
"""


def project(name):
    """Its build prints a line and then takes a while, so that the page can show the line before the build ends."""
    return {"compose.yaml": COMPOSE, "Dockerfile": f"FROM site:1\nRUN echo {name} | tr a-z A-Z && sleep 5\n"}


class SixSteps(PageTest):
    @classmethod
    def start(cls):
        cls.nodes = cls.enterClassContext(DatabaseCluster())
        cls.acme = cls.enterClassContext(CertificateServer(cls.nodes))
        cls.bucket = cls.enterClassContext(bucket_server(cls.nodes.network))
        image = busybox_image(cls.nodes[0].directory / "site.tar", "site:1", files={"serve": SERVE}, Cmd=["/serve"])
        for node in cls.nodes.nodes:
            node.cli("image", "import", image)
        # The leader builds commits, so the page must get their log from another node.
        return cls.nodes.followers()[0]

    @contextlib.contextmanager
    def new_app(self, name):
        """Steps 1 to 4. Each button and each field counts as a click, whichever device operates it."""
        page, began, domain = self.page, time.monotonic(), f"{name}.example.com"
        self.addCleanup(self.one.discard, "app", "delete", name, "--yes")
        self.one.http("DELETE", "/v1/certificate-authority")
        self.acme.add_record(domain, self.nodes[2].address)
        page.shows("first-app")
        with (
            mock.patch.object(page, "press", wraps=page.press) as presses,
            mock.patch.object(page, "fill", wraps=page.fill) as fills,
        ):
            page.press("first-app")
            yield
            page.fill("domain", domain)
            page.shows("dns-check", "a node of this cluster")
            page.press("set-authority")
            # Let's Encrypt needs none of these fields.
            before = fills.call_count
            page.fill_in({"provider": "custom", "directory": self.acme.directory})
            page.fill("authority", self.acme.server_ca.read_text())
            private = fills.call_count - before
            page.press("confirm")
            page.shows("certificate-check", "public CA")
            self.check(f"{name}-settings")
            page.press("review")
            page.shows("plan-sentence", f"{name} will have 1 service")
            self.check(f"{name}-plan")
            self.assertEqual(self.one.http("GET", f"/v1/apps/{name}")[0], 404)
            has_build = "built first" in page.text("plan")
            page.press("apply")
        clicks = presses.call_count + fills.call_count - private
        if has_build:
            page.shows("build-log", name.upper(), within=WAIT_SECONDS)
            self.assertEqual(page.text("build-stage-state"), "Building")
            self.check(f"{name}-build")
        page.shows("rollout-stage-state", "Deployed", within=WAIT_SECONDS)
        page.shows(f"domain-{domain}-state", "Live", within=WAIT_SECONDS)
        page.shows("check-certificate", "public CA")
        seconds = time.monotonic() - began
        print(f"{name}: {clicks} clicks, {seconds:.0f} s")
        self.check(f"{name}-live")
        self.answers(name, "hello")
        self.assertLessEqual(clicks, CLICKS_MAX)

    def check(self, name):
        self.assertEqual(self.page.faults(), [], name)
        self.page.picture(f"steps-{name}")

    def answers(self, name, text):
        fetch = ["curl", "-sSf", "-m", "5", "--cacert", self.acme.root, f"https://{name}.example.com/"]
        eventually(lambda: self.one.run(*fetch).stdout == f"{text}\n", f"the site to say {text}")

    def open(self, view):
        if self.page.has("drawer"):
            self.page.press("close")
        self.page.press(f"css #nav [data-view={view}]")

    def six_steps(self, name, has_database=True):
        page, repo = self.page, self.keep(Repository(self.nodes.network.gateway))
        commit = repo.push(project(name))
        with self.new_app(name):
            self.addCleanup(self.one.http, "DELETE", f"/v1/apps/{name}/source")
            page.fill_in({"git": repo.url, "name": name})
            page.press("continue")
            password = page.value("variables.SESSION_SECRET")
        self.assertEqual(self.one.cli("exec", name, "--", "sh", "-c", "echo $SESSION_SECRET").stdout.strip(), password)
        self.assertEqual(len(password), 32)
        if has_database:
            self.restore_a_database(f"{name}-db")

        self.open("apps")
        page.press(f'css [data-test=apps-list] a[href="#/apps/default/{name}"]')
        page.press("tab-variables")
        page.shows("app-variables", "GREETING")
        self.check(f"{name}-variables")
        page.set_variable("GREETING", "changed", "env GREETING")
        self.answers(name, "changed")
        self.one.cli("rollout", "status", name)
        page.press("tab-releases")
        page.shows("drawer", commit[:7])
        page.press("rollback")
        page.shows("preview", "GREETING")
        self.check(f"{name}-rollback")
        page.press("confirm")
        self.answers(name, "hello")

    def restore_a_database(self, name):
        page = self.page
        self.addCleanup(self.one.discard, "database", "delete", name, "--volumes", "--yes")
        self.open("volumes")
        page.press("tab-to-databases")
        page.act("new-database", {"name": name, "image": IMAGE})
        self.nodes.wait(name=name)
        self.nodes.sql("CREATE TABLE orders AS SELECT 1 AS id", name=name)
        bucket = {"to": f"s3://backups/{name}", "endpoint": f"http://{self.bucket.address}:8333"}
        page.act("backup-settings", bucket | {"access_key": "test", "secret_key": "sesame"})
        page.shows("restore-backup", within=240)
        self.check(f"{name}-backups")
        self.nodes.sql("DELETE FROM orders", name=name)
        page.act("restore-backup", {"type-name": name})
        page.shows("backups", "Restored", within=240)
        eventually(lambda: self.nodes.sql("SELECT count(*) FROM orders", name=name) == "1", "the restored row")

    def test_by_keyboard(self):
        self.page.keyboard_only = True
        self.six_steps("keys")

    def test_on_a_phone(self):
        """slow_databases.py clicks through the pages of a database, and checks that they fit a phone."""
        self.page.look(PHONE)
        self.six_steps("phone", has_database=False)

    def test_a_folder_is_built_and_goes_live(self):
        folder = self.one.directory / "folder"
        folder.mkdir()
        for path, text in project("folder").items():
            (folder / path).write_text(text)
        with self.new_app("folder"):
            self.page.press("tab-compose")
            self.page.fill("compose-folder", folder)

    def test_an_image_goes_live(self):
        image = busybox_image(
            self.one.directory / "image.tar",
            "image:1",
            files={"serve": SERVE.replace(b"$GREETING", b"hello")},
            Cmd=["/serve"],
            ExposedPorts={"8080/tcp": {}},
        )
        self.one.cli("image", "import", image)
        with self.new_app("image"):
            self.page.press("tab-image")
            self.page.fill("image", "image:1")

    def test_a_template_goes_live(self):
        folder = self.one.directory / "templates"
        folder.mkdir()
        (folder / "greeter.yaml").write_text(TEMPLATE)
        self.one.cli("template", "source", "add", "team", folder)
        with self.new_app("greeter"):
            self.page.press("tab-template")
            self.page.press("template-greeter")
