# SPDX-License-Identifier: Apache-2.0
"""Changing a deployed app in the web UI: the plan, a conflict, and a rollback."""

from nodes import eventually

from page.support import MARKUP, PageTest


class AppSettings(PageTest):
    def spec(self):
        return self.one.api("GET", "/v1/apps/web")["services"][0]["spec"]

    def test_a_change_is_planned_merged_with_another_and_rolled_back(self):
        page, one = self.page, self.one
        one.cli("secret", "set", "key", stdin="sesame")
        one.cli("deploy", "web", "--image", "web:1", "-e", "A=1", "-e", "B=1", "--label", "kept=yes")
        first = self.spec()
        page.go("apps/default/web/settings")
        page.fill("image", "web:2")
        page.press("secrets-add")
        page.fill_in({"secrets.0.name": "key", "secrets.0.variable": "KEY"})
        page.press("mounts-add")
        page.fill_in({"mounts.0.source": "data", "mounts.0.target": "/data"})
        self.assertEqual(
            page.command(), "hivemind app update web --image web:2 --secret key:env:KEY --volume data:/data"
        )
        one.cli("app", "update", "web", "-e", "B=2")
        page.press("review")
        page.press("merge")
        page.lacks("conflict")
        page.shows("image")
        page.press("review")
        page.shows("plan", "web:2", "volume /data")
        self.assertNotIn("env B", page.text("plan"))
        self.assertEqual(self.spec()["image"], "web:1", "a plan changes nothing")
        page.press("apply")
        page.shows("sentence", "1 of 1 replica ready")
        spec = self.spec()
        self.assertEqual((spec["environment"], spec["labels"]), ({"A": "1", "B": "2"}, {"kept": "yes"}))
        self.assertEqual((spec["secrets"][0]["variable"], spec["mounts"][0]["source"]), ("KEY", "data"))

        eventually(lambda: one.api("GET", "/v1/apps/web")["rollout"]["state"] == "succeeded", "the rollout")
        page.press("tab-variables")
        page.shows("variables", "A", "secret key")
        page.set_variable("web/A", MARKUP, "env A", MARKUP)
        eventually(lambda: self.spec()["environment"] == {"A": MARKUP, "B": "2"}, "the new value")
        self.assertNotIn(MARKUP, page.text("variables"))
        page.press("show-values")
        page.shows("variables", MARKUP)

        eventually(lambda: one.api("GET", "/v1/apps/web")["rollout"]["state"] == "succeeded", "the rollout")
        page.press("tab-releases")
        page.press("css [data-test=release-1] [data-test=rollback]")
        page.shows("plan-losses", "no longer mounts volume data", "loses the secret key")
        page.shows("preview", "release 1", "env A", "env B")
        page.press("confirm")
        eventually(lambda: self.spec() == first, "the first release")
