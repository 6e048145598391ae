# SPDX-License-Identifier: Apache-2.0
"""`hops init`, `hops update` and the config file."""

import json
import os
import re
import subprocess

from support import HopsTest


class Tool(HopsTest):
    def test_init_asks_before_it_adds_the_permission(self):
        settings = self.directory / ".claude/settings.local.json"
        self.assertEqual(self.json("init")["permissionStatus"], "skipped")
        self.assertFalse(settings.exists())
        settings.write_text('{"model": "x", "permissions": {"allow": ["Read"], "deny": []}}')
        for answer, rules in [(b"n\n", ["Read"]), (b"y\n", ["Read", "Bash(hops *)"])]:
            keyboard, terminal = os.openpty()
            self.addCleanup(os.close, keyboard)
            self.addCleanup(os.close, terminal)
            os.write(keyboard, answer)
            self.assertIn("[y/N]", self.start("init", stdin=terminal).communicate(timeout=60)[1])
            self.assertEqual(
                json.loads(settings.read_text()), {"model": "x", "permissions": {"allow": rules, "deny": []}}
            )
        self.assertEqual(self.json("init", "--yes")["permissionStatus"], "unchanged")

    def test_init_keeps_what_the_user_wrote(self):
        self.assertEqual(self.json("init", "--yes")["permissionStatus"], "added")
        skill = self.write(".claude/skills/hops/SKILL.md", "mine")
        self.assertEqual((self.json("init")["skillStatus"], skill.read_text()), ("kept", "mine"))
        for content in ["{", '{"permissions": []}']:
            settings = self.write(".claude/settings.local.json", content)
            self.assertIn("settings.local.json", self.fails("init", "--yes", "--force", code=2))
            self.assertEqual((settings.read_text(), skill.read_text()), (content, "mine"))
        settings.unlink()
        self.hops("init", "--force")
        self.assertIn("- `hops fg search`: ", skill.read_text())

    def test_the_commands_of_the_skill_run(self):
        self.hops("init")
        self.write("sales.csv", "id,day,amount\n1,2024-01-01,2.5\n2,2024-01-02,3\n")
        script = re.search(
            r"```console\n(.*?)```", (self.directory / ".claude/skills/hops/SKILL.md").read_text(), re.S
        )[1]
        subprocess.run(["sh", "-ec", script], env=self.env, cwd=self.directory, check=True, stdout=subprocess.DEVNULL)
        self.assertTrue((self.directory / "train.parquet").exists())

    def test_update_names_the_version_and_the_command(self):
        update = self.json("update")
        self.assertEqual(self.hops("--version"), f"hops {update['version']}\n")
        self.assertIn(update["command"], self.hops("update"))

    def test_options_override_the_environment_and_that_the_config_file(self):
        (self.directory / ".hops").mkdir()
        self.write(".hops/config", '\ufeff# mine\r\nStore: "~/a #1" # here\r\nproject =\u00a0one\r\n')
        unset = {"HOPS_STORE": ""}
        self.hops("fg", "list", env=unset)
        self.hops("fg", "list", env={"HOPS_PROJECT": "two"})
        self.hops("fg", "list", "--store", "b", "--project", "three", env={"HOPS_PROJECT": "two"})
        found = {str(path.parent.relative_to(self.directory)) for path in self.directory.rglob("catalog.sqlite")}
        self.assertEqual(found, {"a #1/projects/one", "store/projects/two", "b/projects/three"})
        for content in ["\nstore", "store: a\nstore: b", '\nstore: "a']:
            self.write(".hops/config", content)
            self.assertIn("line 2", self.fails("fg", "list", code=2))
        (self.directory / ".hops/config").unlink()
        self.hops("fg", "list", env=unset)
        self.assertTrue((self.directory / ".hops/store/catalog.sqlite").exists())
