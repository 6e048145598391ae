# SPDX-License-Identifier: Apache-2.0
"""A template from its source to an exported project. slow_templates.py has the other sources, the guards and containers."""

from app_templates import WIKI, TemplateTest
from nodes import Node


class Templates(TemplateTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node("--min-healthy", "0s"))

    def test_a_template_is_planned_deployed_updated_and_exported(self):
        one, deploy = self.one, ["template", "deploy", "wiki", "--name", "notes"]
        source = self.add("team", self.folder("team", {"wiki.yaml": WIKI, "broken.yaml": "services: ["}))
        self.assertEqual((source["templates"], len(source["skipped"])), (1, 1))
        self.assertIn("Notes for a team.", one.cli("template", "ls", "docs").stdout)

        chosen = ["--domain", "notes.test", "-e", "TITLE=Ours"]
        plan = one.json(*deploy, *chosen, "--dry-run")
        self.assertEqual([service["name"] for service in plan["services"]], ["db", "web"])
        self.assertEqual((one.http("GET", "/v1/apps/notes")[0], self.secrets("notes")), (404, {}))

        one.cli(*deploy, *chosen, "--plan", plan["id"])
        specs, secrets = self.specs("notes"), self.secrets("notes")
        self.assertEqual(sorted(secrets), ["notes_PASSWORD_DB", "notes_USER_DB"])
        self.assertEqual(specs["web"]["environment"]["ORIGIN"], "https://notes.test")
        self.assertEqual(one.api("GET", "/v1/routes/notes.test")["port"], 8080)

        (one.directory / "compose.yaml").write_text(one.cli("app", "export", "notes").stdout)
        one.cli("up")
        self.assertEqual(self.specs("notes"), specs)

        self.folder("team", {"wiki.yaml": WIKI.replace("wiki:1", "wiki:2")})
        one.cli("template", "source", "update", "team")
        one.cli(*deploy)
        web = self.specs("notes")["web"]
        self.assertEqual((web["environment"], self.secrets("notes")), (specs["web"]["environment"], secrets))
        self.assertIn("wiki:2", web["image"])
