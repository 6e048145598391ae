# SPDX-License-Identifier: Apache-2.0
"""The catalogue of templates and its sources in the web UI."""

from app_templates import WIKI
from git_servers import Repository

from page.support import MARKUP, PageTest, in_row


class Templates(PageTest):
    def counts(self):
        return {item["name"]: item["templates"] for item in self.one.api("GET", "/v1/template-sources")["items"]}

    def test_sources_are_added_updated_edited_and_deleted(self):
        page, repo = self.page, self.keep(Repository())
        repo.push({"wiki.yaml": WIKI, "broken.yaml": "services: [", "other/blog.yaml": WIKI})
        page.go("template-sources")
        page.press("add-source")
        page.fill_in({"name": "git", "location": repo.url + "x"})
        page.press("confirm")
        page.shows("css dialog [aria-invalid=true][data-test=location]")
        page.fill("location", repo.url)
        self.assertIn(f"template source create git {repo.url}", page.command())
        page.inspect("template-source-form")
        page.press("confirm")
        page.shows("sources", "1 skipped")
        page.act("add-source", {"name": "local", "from": "folder", "folder": repo.work})
        self.assertEqual(self.counts(), {"git": 1, "local": 1})
        page.inspect("template-sources")

        repo.push({"shop.yaml": WIKI})
        page.press(in_row("git", "update-source"))
        page.until(lambda: self.counts()["git"] == 2, "the new template")
        page.press(in_row("git", "edit-source"))
        page.press("advanced")
        page.act("path", {"path": "other"})
        self.assertEqual(self.counts()["git"], 1)
        for name in ("git", "local"):
            page.act(in_row(name, "delete-source"))
        self.assertEqual(self.counts(), {})

    def test_the_empty_page_offers_a_catalogue(self):
        self.page.go("templates")
        # A click would download it, so this only reads the command.
        self.page.on("add-coolify", "e.dispatchEvent(new Event('contextmenu'))")
        self.page.shows("command", "template source create coolify https://github.com/coollabsio/coolify.git")
        self.assertEqual(self.counts(), {})

    def test_a_template_is_found_read_and_deployed(self):
        page = self.page
        files = {"wiki.yaml": WIKI, "wiki-lite.yaml": WIKI.replace("Notes for a team.", MARKUP)}
        self.one.api("PUT", "/v1/template-sources/team", {"location": "team", "files": files})
        self.addCleanup(self.one.http, "DELETE", "/v1/template-sources/team")
        page.go("templates")
        page.shows("templates-list", MARKUP, "Notes for a team.")
        page.inspect("templates")
        page.go("templates/team/wiki")
        page.shows("css aside", "SERVICE_PASSWORD_DB", "generated", "wiki.example.com")
        page.inspect("template")
        page.press("deploy-template")
        page.shows("chosen", "Notes for a team.")

        page.go("new/template")
        page.fill("template-search", "wiki")
        page.shows("template-wiki-lite", MARKUP)
        page.inspect("template-picker")
        page.key("Enter")
        page.shows("chosen", "Notes for a team.")
        page.press("review")
        page.press("apply")
        page.until(lambda: self.one.http("GET", "/v1/apps/wiki")[0] == 200, "the app")
