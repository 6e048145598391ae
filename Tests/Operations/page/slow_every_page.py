# SPDX-License-Identifier: Apache-2.0
"""Visits every page of the web UI that a link leads to, on a cluster with one object of each kind.

HIVEMIND_SCREENSHOTS=DIR saves a picture of each page and dialog, in light, in dark and on a phone.
"""

import json
import re

from nodes import Cluster
from projects import RARELY

from page.support import MARKUP, PageTest

# Pages that only buttons lead to.
STARTS = ["", "apps/default/blog", "new", "new/template/team/wiki", "helm", "kinds", "models"]
# They look like other pages. Tests/Operations/models inspects a model of the library.
SKIPPED = re.compile(r"library/|apps/default/orders/|images/(?!web%3A1)|secrets/default/orders|volumes/default/orders")
LINKS = "[...document.querySelectorAll('a[href^=\"#/\"]')].filter(e => e.checkVisibility()).map(e => e.hash.slice(2))"
BUTTONS = "[...document.querySelectorAll('button[data-endpoint]')].filter(e => e.checkVisibility())"
WIDGET = f"""apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {{name: widgets.example.com}}
spec:
  group: example.com
  scope: Namespaced
  names: {{kind: Widget, plural: widgets}}
  versions: [{{name: v1, served: true, storage: true, schema: {{openAPIV3Schema: {{type: object,
    x-kubernetes-preserve-unknown-fields: true}}}}}}]
---
{{apiVersion: example.com/v1, kind: Widget, metadata: {{name: blue}}, spec: {{note: "{MARKUP}"}}}}
"""
TEMPLATE = f"""# documentation: javascript:alert(1)
# slogan: A wiki. {MARKUP}
# tags: wiki,{MARKUP}
# port: 80
services:
  wiki:
    image: wiki:1
    environment: [SERVICE_FQDN_WIKI_80, PASSWORD=$SERVICE_PASSWORD_WIKI, "TITLE=${{TITLE:-{MARKUP}}}"]
"""


class EveryPage(PageTest):
    @classmethod
    def start(cls):
        # Pages make the node contact a model hub and resolve domains, so it gets a network without a way out.
        one = cls.enterClassContext(Cluster(1, "--min-healthy", "0s", real=True, runtime="simulated"))[0]
        one.api("PUT", "/v1/hub/settings", {"endpoint": "http://127.0.0.1:1", "sync_interval": "off"})
        one.cli("secret", "set", "password", stdin="sesame")
        one.cli("config", "set", "greeting", MARKUP)
        marked = ["--env", f"NOTE={MARKUP}", "--label", f"note={MARKUP}"]
        for tag in (1, 2):
            one.cli(
                "deploy", "blog", "--image", f"web:{tag}", "--volume", "pages:/pages", "--secret", "password", *marked
            )
        one.cli("route", "add", "blog.test", "--app", "blog", "--port", "80", "--https", "off")
        one.cli("cron", "create", "nightly", "--schedule", RARELY, "--image", "web:1", "--", "echo", MARKUP)
        one.cli("job", "run", "errand", "--image", "web:1", "--no-wait", "--", "echo", MARKUP)
        one.cli("database", "create", "orders", "--engine", "postgres", "--replicas", "1", "--no-wait")
        one.cli("network", "policy", "create", "office", "--to", "blog", "--from", "192.0.2.0/24")
        one.cli("resource", "apply", "-f", "-", stdin=WIDGET)
        one.cli("quota", "set", "shop", "--apps", "5")
        one.cli("auth", "token", "create", "--name", MARKUP)
        (one.directory / "templates").mkdir()
        (one.directory / "templates/wiki.yaml").write_text(TEMPLATE)
        one.cli("template", "source", "add", "team", one.directory / "templates")
        cls.paths = one.api("GET", "/v1/openapi.json")["paths"]
        return one

    def loaded(self):
        page = self.page
        page.settle()
        page.lacks("css #main .wait, #side .wait, dialog .wait")
        page.settle()

    def places(self):
        """Shows each page, and yields its address."""
        places = list(STARTS)
        for place in places:
            self.page.go(place)
            self.loaded()
            places += [
                link for link in dict.fromkeys(self.page.run(LINKS)) if link not in places and not SKIPPED.match(link)
            ]
            yield place
        self.assertLessEqual({"apps/default/blog/releases", "databases/default/orders", "templates"}, set(places))

    def inspect(self, name, faults):
        try:
            self.page.inspect(re.sub(r"\W+", "-", name).strip("-") or "overview")
        except AssertionError as error:
            faults.append(str(error))
        if self.page.has("css img[src=x], a[href^='javascript:']"):
            faults.append(f"{name} interprets markup")
        if found := re.search(
            r"undefined|NaN|was not found|\[object \w+]|could not be loaded", self.page.text("css body")
        ):
            faults.append(f"{name} shows `{found[0]}`")

    def test_pages_and_dialogs_are_accessible_fit_a_phone_and_show_markup_as_text(self):
        page, faults, opened, marked = self.page, [], set(), set()
        for place in self.places():
            self.inspect(place, faults)
            if MARKUP in page.text("css body"):
                marked.add(place.split("/")[0])
            name_of = "e => e.dataset.test ?? e.dataset.endpoint"
            for name in page.run(f"{BUTTONS}.filter(e => e.ariaHasPopup).map({name_of})"):
                if (key := f"dialog-{place.split('/')[0]}-{name}") in opened:
                    continue
                opened.add(key)
                page.run(f"{BUTTONS}.find(e => e.ariaHasPopup && ({name_of})(e) === {json.dumps(name)})?.click()")
                self.loaded()
                if page.has("css dialog[open]"):
                    self.inspect(key, faults)
                    page.press("css dialog header button")
        self.assertFalse(bool(faults), "\n".join(faults))
        self.assertLessEqual({"configs", "jobs", "resources", "logs", "security", "templates"}, marked)

    def offered(self):
        """The endpoints of all buttons and forms. No page may send a request that the node forbids."""
        endpoints, forbidden = set(), {}
        refusals = "performance.getEntriesByType('resource').filter(e => e.responseStatus === 403).map(e => e.name)"
        for place in self.places():
            endpoints |= set(
                self.page.run("[...document.querySelectorAll('[data-endpoint]')].map(e => e.dataset.endpoint)")
            )
            forbidden |= dict.fromkeys(self.page.run(refusals), place)
            self.page.run("performance.clearResourceTimings()")
        self.assertFalse(forbidden, json.dumps(forbidden, indent=1))
        return endpoints

    def role_for(self, endpoint):
        method, path = endpoint.split()
        return re.search(r"role (\w+)", self.paths[path][method.lower()]["description"])[1]

    def test_a_viewer_is_offered_no_change(self):
        self.log_in_as("viewer")
        self.assertEqual([endpoint for endpoint in self.offered() if self.role_for(endpoint) != "viewer"], [])
        for place in ("", "apps", "templates"):
            self.page.go(place)
            self.loaded()
            self.assertFalse(self.page.has("css button.primary, a[href^='#/new']"), place)

    def test_a_namespace_token_is_offered_only_its_namespace(self):
        self.log_in_as("operator", "--namespace", "default", "--without", "exec")
        offered = self.offered()
        self.assertIn("POST /v1/apps/{name}/restart", offered)
        self.assertEqual([endpoint for endpoint in offered if self.role_for(endpoint) == "admin"], [])
        self.assertEqual([endpoint for endpoint in offered if re.search("/v1/(nodes|cluster|system)", endpoint)], [])
        self.page.go("apps/default/blog")
        self.page.shows("tab-logs")
        self.assertFalse(self.page.has("tab-shell"))
