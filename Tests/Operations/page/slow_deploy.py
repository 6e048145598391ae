# SPDX-License-Identifier: Apache-2.0
"""The other ways through "New app", the Source tab, and the rules of the kept Compose file."""

import json

from git_servers import Repository, compose
from nodes import NodeTest, eventually

from page.support import MARKUP, IsolatedPageTest, in_row

TEMPLATE = f"""# slogan: A wiki. {MARKUP}
# port: 80
services:
  wiki:
    image: wiki:1
    environment: [SERVICE_FQDN_WIKI_80, PASSWORD=$SERVICE_PASSWORD_WIKI, "TITLE=${{TITLE:-Wiki}}"]
"""
SITE = """services:
  web:
    image: web:1
    env_file: web.env
    volumes: ["./site:/site:ro", "./app.conf:/app.conf:ro"]
    secrets: [key]
    labels: {tag: "${TAG}"}
secrets: {key: {file: key.txt}}
"""


class Flows(IsolatedPageTest):
    def spec(self, app):
        return self.one.api("GET", f"/v1/apps/{app}")["services"][0]["spec"]

    def folder(self, name):
        folder = self.one.directory / name
        (folder / "site").mkdir(parents=True)
        files = {"compose.yaml": SITE, "web.env": "A=1\n", "site/index.html": "hello", "app.conf": "on"}
        for path, text in (files | {"key.txt": "key-value", ".env": "TAG=one\nOTHER=unused-value\n"}).items():
            (folder / path).write_text(text)
        return folder

    def deploy(self, name):
        self.page.press("review")
        self.page.shows("plan-sentence", name)
        self.page.inspect(f"plan-{name}")
        self.page.press("apply")
        self.page.shows("rollout-stage-state", "Deployed")

    def edit(self, app, values, shown):
        self.page.go(f"apps/default/{app}/file")
        self.page.fill_in(values)
        self.page.press("review")
        self.page.shows("plan", shown)
        self.page.press("apply")
        self.page.lacks("project-form")

    def test_a_project_keeps_its_password_its_volume_and_a_failed_edit(self):
        page = self.page
        text = 'services: {web: {image: "web:1", environment: ["P=${DB_PASSWORD}"], volumes: ["data:/data"]}}\n'
        text += "volumes: {data: {}}\n"
        passwords = []
        for _ in range(2):
            page.go("new/compose")
            page.fill_in({"compose-text": text, "name": "notes"})
            page.press("continue")
            passwords.append(page.value("variables.DB_PASSWORD"))
            page.press("review")
            page.press("apply")
            page.shows("rollout-stage-state")
            self.one.cli("rollout", "status", "notes")
        self.assertEqual(passwords, [self.spec("notes")["environment"]["P"]] * 2)

        self.one.cli("rename", "notes", "diary")
        before = self.spec("diary")["mounts"]
        page.go("apps/default/diary/variables")
        page.set_variable("DB_PASSWORD", "another", "another")
        self.assertEqual(self.spec("diary")["mounts"], before)
        self.one.cli("rollout", "status", "diary")

        broken = text.replace("environment", "command: [missing], environment")
        self.edit("diary", {"project-text": broken}, "missing")
        self.one.cli("rollout", "status", "diary", code=8)
        page.go("apps/default/diary/file")
        page.shows("project-failed")
        self.assertEqual(page.value("project-text"), broken)

    def test_an_image_gets_a_generated_secret_and_a_domain(self):
        page = self.page
        page.go("new/image")
        page.fill_in({"image": "registry.test/team/blog:1", "domain": "https://blog.test"})
        page.press("new_secrets-add")
        page.fill("new_secrets.0.key", "ADMIN_PASSWORD")
        page.press("new_secrets.0-generate")
        page.press("review")
        page.shows("field-error", "without")
        page.fill_in({"domain": "blog.test", "port": "2368"})
        page.inspect("new-image")
        self.assertNotIn(page.value("new_secrets.0"), page.command())
        self.deploy("blog")
        self.assertEqual(self.spec("blog")["secrets"][0]["variable"], "ADMIN_PASSWORD")
        self.assertEqual(self.one.api("GET", "/v1/routes/blog.test")["port"], 2368)
        page.go("new/image")
        page.fill("image", "blog:2")
        page.press("review")
        page.shows("field-error", "exists")
        page.go("apps/default/blog/file")
        page.shows("drawer", "no Compose file")

    def test_a_template_is_deployed_and_its_file_edited(self):
        page, folder = self.page, self.one.directory / "templates"
        folder.mkdir()
        (folder / "wiki.yaml").write_text(TEMPLATE)
        self.one.cli("template", "source", "add", "team", folder)
        page.go("new/template")
        page.press("template-wiki")
        page.shows("chosen", MARKUP)
        page.fill_in({"domain": "wiki.test", "variables.TITLE": "Handbook"})
        page.inspect("new-template")
        self.deploy("wiki")
        before = self.spec("wiki")
        self.assertEqual(before["environment"]["TITLE"], "Handbook")
        page.go("apps/default/wiki/file")
        page.shows("project-origin", "template")
        self.edit("wiki", {"project-text": page.value("project-text").replace("wiki:1", "wiki:2")}, "wiki:2")
        after = self.spec("wiki")
        self.assertEqual([after[key] for key in ("secrets", "environment")], [before["secrets"], before["environment"]])

    def test_a_folder_is_deployed_and_edited_without_its_other_files(self):
        page = self.page
        page.go("new/compose")
        page.shows("compose-text")
        page.inspect("new-compose")
        page.fill("compose-folder", self.folder("site"))
        page.shows("chosen", "site/")
        self.deploy("site")
        before = self.spec("site")
        self.edit("site", {"project-web.env": "A=2\n"}, "env")
        after = self.spec("site")
        self.assertEqual(after, before | {"environment": {"A": "2"}})
        page.go("apps/default/site/file")
        page.fill("project-text", SITE.replace("./app.conf", "./other.conf"))
        page.press("review")
        page.shows("form-error", "other.conf")
        page.inspect("editor")

    def test_the_file_of_up_is_sealed_follows_a_rollback_and_is_not_overwritten(self):
        page, folder, path = self.page, self.folder("local"), "/v1/apps/local/project"
        self.one.cli("up", folder)
        before, kept = self.spec("local"), json.dumps(self.one.api("GET", path))
        self.assertNotIn("-value", kept)
        self.assertNotIn("key.txt", self.one.cli("query", "SELECT value FROM feature_records", code=None).stdout)
        page.go("apps/default/local/variables")
        page.set_variable("TAG", "two", "two")
        # The directory is a path of this node, and must stay mounted.
        self.assertEqual(self.spec("local"), before | {"labels": before["labels"] | {"tag": "two"}})
        self.one.cli("rollout", "status", "local")
        self.one.cli("rollback", "local")
        self.assertEqual(self.one.api("GET", path)["project"], json.loads(kept)["project"])

        page.go("apps/default/local/file")
        page.fill("project-web.env", "A=mine\n")
        (folder / "compose.yaml").write_text(f"# theirs\n{SITE}")
        self.one.cli("up", folder)
        page.press("review")
        page.press("merge")
        page.until(lambda: "# theirs" in page.value("project-text"), "their file")
        self.assertEqual(page.value("project-web.env"), "A=mine\n")

        for flags in (["viewer"], ["operator", "--without", "secret"]):
            self.log_in_as(*flags)
            page.go("apps/default/local/file")
            page.shows("drawer", "can contain passwords")
        self.one.cli("app", "delete", "local", "--yes")
        self.one.cli("deploy", "local", "--image", "web:1")
        self.assertEqual(self.one.http("GET", path)[0], 404)

    def test_a_private_repository_is_planned_deployed_and_managed(self):
        page, repo, path = self.page, self.keep(Repository(self.bridge.gateway)), "/v1/apps/shop/source"
        self.addCleanup(self.one.http, "DELETE", path)
        commit = repo.push(compose(environment=["PASSWORD=${PASSWORD:?}"], expose=["80"]), "-m", MARKUP)
        page.go("new")
        page.fill("git", repo.serve_http(login="ana:sesame"))
        page.press("continue")
        page.shows("field-error")
        page.fill_in({"token": "ana:sesame", "branch": "mian"})
        page.press("continue")
        page.shows("field-error", "mian")
        page.inspect("new-git")
        page.fill("branch", "")
        page.press("continue")
        page.shows("chosen", commit[:8])
        password = page.value("variables.PASSWORD")
        page.fill("domain", "shop.test")
        page.shows("certificate-check", "own CA")
        page.inspect("new-git-settings")
        self.assertEqual(self.one.http("GET", path)[0], 404)
        self.deploy("shop")
        page.inspect("progress")
        self.assertEqual(self.spec("shop")["environment"], {"PASSWORD": password})
        self.assertNotIn(password, json.dumps(self.one.api("GET", "/v1/apps/shop/project")))

        page.go("apps/default/shop/file")
        page.shows("git-notice", "next commit will replace")
        self.edit("shop", {"project-text": page.value("project-text").replace("web:1", "web:9")}, "web:9")
        self.assertEqual(self.spec("shop")["environment"], {"PASSWORD": password})
        page.go("apps/default/shop/source")
        page.shows("drift", "image")
        page.press("tab-variables")
        page.shows("app-variables", "PASSWORD")
        page.press("add-variable")
        page.fill_in({"variables.0.key": "GREETING", "variables.0": "hi"})
        page.press("confirm")
        page.shows("plan", "does not use GREETING")
        page.press("confirm")
        page.lacks("css dialog[open]")
        eventually(lambda: self.spec("shop")["image"] == "web:1", "the deploy with the new variable")
        self.assertEqual(self.spec("shop")["environment"], {"PASSWORD": password})
        page.press(in_row("GREETING", "delete-variable"))
        page.shows("plan")
        page.press("confirm")
        page.lacks("css dialog[open]")
        page.go("apps/default/shop/source")
        page.press("edit-source")
        page.fill_in({"preview_domain": "preview.test", "branch": "main"})
        page.press("confirm")
        page.lacks("css dialog[open]")
        self.assertEqual(self.one.api("GET", "/v1/apps/shop/source")["variables"], ["PASSWORD"])
        repo.push({}, branch="idea")
        second = repo.push(compose("web:2", expose=["80"]))
        page.press("sync")
        page.shows("source", second[:8], "Up to date")
        page.shows("previews", "idea")
        self.assertEqual(self.one.api("GET", "/v1/routes/shop.test")["app"], "shop")
        page.press("webhook")
        page.press("confirm")
        page.shows("webhook-url", "/source/webhook")
        signed = {"X-Gitlab-Token": page.text("webhook-secret")}
        self.assertEqual(self.one.http("POST", f"{path}/webhook", {}, signed)[0], 202)
        page.press("confirm")
        page.inspect("source")
        page.press("disconnect")
        page.shows("loses", "1 preview")
        page.press("confirm")
        eventually(lambda: self.one.http("GET", path)[0] == 404, "the source to be deleted")
        page.press("connect")
        self.assertEqual(page.value("name"), "shop")

    def test_a_repository_needs_neither_a_compose_file_nor_the_files_of_its_secrets(self):
        page, repo = self.page, self.keep(Repository(self.bridge.gateway))
        self.addCleanup(self.one.http, "DELETE", "/v1/apps/keyed/source")
        repo.push({"Dockerfile": "FROM web:1\nEXPOSE 3000\n"})
        page.go("new")
        page.fill_in({"git": repo.serve_http(), "name": "keyed"})
        page.press("continue")
        page.shows("chosen", "services: web")
        page.press("review")
        page.shows("plan", "built first")
        page.shows("plan-findings", "no Compose file")
        given = {"git": repo.url, "variables": [{"name": "LEVEL", "value": "debug"}]}
        self.assertIn("env LEVEL", json.dumps(self.one.api("POST", "/v1/apps/keyed/source/plan", given)["plan"]))

        repo.push(compose(secrets=["key"], top={"secrets": {"key": {"file": "secrets/key.txt"}}}))
        page.press("change-source")
        page.press("continue")
        page.fill("secret-keyed.key", "sesame")
        self.deploy("keyed")
        self.assertEqual([secret["name"] for secret in self.spec("keyed")["secrets"]], ["keyed.key"])

    def test_a_source_whose_first_deploy_has_failed_can_be_found(self):
        repo = self.keep(Repository(self.bridge.gateway))
        repo.push({"compose.yaml": "services: {web: {imag: web}}"})
        self.addCleanup(self.one.http, "DELETE", "/v1/apps/typo/source")
        self.one.api("PUT", "/v1/apps/typo/source", {"git": repo.url})
        self.page.go("new")
        self.page.press("css [data-test=source-without-app] a")
        self.page.shows("css #main", "Failed", "imag")


class WithoutClusterKey(NodeTest):
    def test_a_node_that_is_no_voter_keeps_and_opens_a_file(self):
        nodes, text = self.cluster(2), compose()["compose.yaml"]
        roles = {row["name"]: row["role"] for row in nodes[0].api("GET", "/v1/nodes")["items"]}
        self.assertNotEqual(roles["node2"], "voter")
        nodes[1].api("PUT", "/v1/apps/shop/project", text, {"Content-Type": "application/yaml"})
        self.assertEqual(nodes[1].api("GET", "/v1/apps/shop/project")["project"]["files"][0]["text"], text)
