# SPDX-License-Identifier: Apache-2.0
"""New app, and the editor of its Compose file, on a simulated node."""

from page.support import MARKUP, IsolatedPageTest

SHOP = """name: shop
services:
  db:
    image: postgres:17
    environment: ["POSTGRES_PASSWORD=${DB_PASSWORD:?}"]
  web:
    image: web:1
    expose: [3000]
    environment: ["TITLE=${TITLE:-Shop}", "DB_PASSWORD=${DB_PASSWORD}"]
    secrets: [mail]
secrets: {mail: {external: true}}
"""


class Deploy(IsolatedPageTest):
    def environment(self):
        services = self.one.api("GET", "/v1/apps/shop")["services"]
        return next(service["spec"]["environment"] for service in services if service["name"] == "web")

    def test_the_browser_loses_no_request_when_other_tests_add_addresses(self):
        requests = "[...Array(200).keys()].map(n => fetch(`/v1/status?${n}`).then(() => 0, () => 1))"
        self.page.run(f"void (window.lost = Promise.all({requests}))")
        for number in range(1, 11):
            self.one.run("ip", "address", "add", f"192.0.2.{number}/32", "dev", "eth0")
        self.assertEqual(sum(self.page.run("lost")), 0)

    def test_a_compose_file_is_deployed_with_its_inputs_and_edited_after_a_reload(self):
        page, title = self.page, f'it\'s "$HOME" \\n {MARKUP}'
        page.go("new/compose")
        page.fill("compose-text", SHOP.replace("expose", "exposed"))
        page.press("continue")
        page.shows("form-error", "exposed")
        page.fill("compose-text", SHOP)
        page.press("continue")
        password = page.value("variables.DB_PASSWORD")
        self.assertEqual(len(password), 32)
        page.fill_in({"variables.TITLE": title, "secret-mail": "sesame", "domain": "shop.test"})
        page.shows("dns-check", "shop.test")
        self.assertNotIn(password, page.command())
        page.press("review")
        page.shows("plan-sentence", "shop will have 2 services")
        self.assertEqual([self.one.api("GET", f"/v1/{kind}")["items"] for kind in ("apps", "secrets")], [[], []])
        page.press("apply")
        page.shows("rollout-stage-state", "Deployed")
        self.assertEqual(self.environment(), {"TITLE": title, "DB_PASSWORD": password})
        route = self.one.api("GET", "/v1/routes/shop.test")
        self.assertEqual((route["service"], route["port"]), ("web", 3000))
        page.shows("check-certificate", "own CA")

        self.one.cli("app", "scale", "shop", "2", "--service", "web")
        page.log_in(self.one)
        page.go("apps/default/shop/file")
        self.assertEqual(page.value("project-text"), SHOP)
        page.shows("project-drift", "scaled from 1 to 2")
        page.fill("project-text", SHOP.replace("web:1", "web:2"))
        page.press("review")
        page.shows("plan", "web:2")
        page.press("apply")
        page.shows("toast", "Deploying")
        self.assertEqual(self.environment(), {"TITLE": title, "DB_PASSWORD": password})
        self.assertEqual(self.one.api("GET", "/v1/routes/shop.test")["service"], "web")
