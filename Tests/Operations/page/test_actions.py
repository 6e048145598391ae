# SPDX-License-Identifier: Apache-2.0
"""The actions of the web UI cover the API, have a command, and share one form."""

import functools
import itertools
import json
import re
import shlex
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from nodes import CHECKOUT, PROGRAMS, run

from page.exceptions import DIRECT, UNUSED
from page.support import PageTest, in_row

ASSETS = CHECKOUT / "Sources/Daemon/Server/Page/Assets"
SOURCES = {str(path.relative_to(ASSETS)): path.read_text() for path in ASSETS.rglob("*.js")}
SECRET = "open-sesame"
# The CLI may reject a sample value. It must understand the command, its flags and its number of arguments.
NOT_UNDERSTOOD = re.compile(
    r"unknown option|unexpected argument|missing expected|missing value|is not a command|^OVERVIEW"
)


def cli_calls(command):
    """The arguments of each call of the CLI in a shell command."""
    lexer = shlex.shlex(command.replace("\nhivemind ", " ; hivemind "), posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    for _, group in itertools.groupby(lexer, lambda word: word in (";", "|", "&&", "<", ">", "<<", "<<<")):
        program, *words = group
        if program == "hivemind":
            yield tuple(words)


class Actions(PageTest):
    @classmethod
    @functools.cache
    def actions(cls):
        script = Path(__file__).with_name("samples.js").read_text().split("export default ")[1]
        files = [name for name, text in SOURCES.items() if "action(" in text]
        return cls.page.run(f"({script})({json.dumps(files)}, {json.dumps(SECRET)})")

    def limits(self, namespace):
        return self.one.api("GET", f"/v1/quotas/{namespace}").get("limits")

    def test_every_writing_endpoint_has_an_action_or_a_reason(self):
        paths = self.one.api("GET", "/v1/openapi.json")["paths"]
        known = {f"{method.upper()} {path}" for path, methods in paths.items() for method in methods}
        declared = {endpoint for action in self.actions() for endpoint in action["endpoints"]}
        unused, direct = ({endpoint for group in table.values() for endpoint in group} for table in (UNUSED, DIRECT))
        faults = {
            "without an action": {
                name for name in known - declared - unused - direct if not name.startswith(("GET", "HEAD"))
            },
            "not in the API": (declared | unused | direct) - known,
            "needless exceptions": declared & unused,
            "files that write without an action": set(DIRECT)
            ^ {name for name, text in SOURCES.items() if re.search(r"\b(ask|send)\('(PUT|POST|PATCH|DELETE)", text)},
            "deletions that do not say what happens": {
                action["name"]
                for action in self.actions()
                if action["name"].startswith("DELETE") and not action["warns"]
            },
        }
        self.assertFalse(any(faults.values()), json.dumps(faults, default=sorted, indent=1))

    def test_the_cli_understands_every_equivalent_command(self):
        faults, calls = [], {}
        for action in self.actions():
            commands = [command for command in action.get("commands", []) if command]
            if "error" in action or not (commands or action.get("noCommand")):
                faults.append(f"{action['name']} has no command: {action.get('error', '')}")
            for command in commands:
                if re.search(rf"{SECRET}|undefined|NaN|\[object", command):
                    faults.append(f"{action['name']} shows a secret or a missing value: {command}")
                calls |= dict.fromkeys(cli_calls(command), action["name"])

        def parse(words):
            # Without a daemon and a network, a command ends after it has parsed its arguments.
            folder = self.one.directory
            env = {"HOME": str(folder), "HIVEMIND_SOCKET": str(folder / "none.sock"), "PATH": "/usr/bin:/bin"}
            done = run("unshare", "--net", PROGRAMS / "hivemind", *words, env=env, cwd=folder, code=None)
            return (
                NOT_UNDERSTOOD.search(done.stdout + done.stderr)
                and f"{calls[words]}: {shlex.join(words)}: {done.stderr}"
            )

        with ThreadPoolExecutor(4) as pool:
            faults += filter(None, pool.map(parse, calls))
        self.assertIn(("quota", "delete", "shop"), calls)
        self.assertFalse(bool(faults), "\n".join(faults))

    def test_a_command_is_quoted_for_a_shell_and_hides_secrets(self):
        words = ["plain", "it's $(id) `id`", "two\nlines", "*", f"postgres://a:{SECRET}@db"]
        module = "import(new URL('actions/command.js', document.querySelector('script[src$=\"early.js\"]').src))"
        command = self.page.run(f"{module}.then(m => m.commandText({json.dumps(words)}, [{json.dumps(SECRET)}]))")
        printed = run("sh", "-c", f"hivemind() {{ printf '%s|' \"$@\"; }}; {command}").stdout
        self.assertEqual(printed.split("|")[:-1], [*words[:-1], "postgres://a:<secret>@db"])

    def test_a_form_by_keyboard_keeps_its_input_after_an_error(self):
        page = self.page
        page.keyboard_only = True
        page.go("settings/quotas")
        page.press("new-quota")
        page.fill_in({"namespace": "Not a name", "cpu_millis": "1.5", "memory_bytes": "lots"})
        page.press("confirm")
        page.shows("field-error", "Enter a size")
        self.assertEqual(page.run("document.activeElement.name"), "memory_bytes")
        page.inspect("form-error")
        page.fill("memory_bytes", "2 GiB")
        page.press("confirm")
        page.shows("css [name=name] ~ .error", "Not a name")
        page.fill("namespace", "shop")
        self.assertEqual(page.command(), "hivemind quota set shop --cpus 1.5 --memory 2Gi")
        page.press("confirm")
        page.lacks("quota-form")
        self.assertEqual(self.limits("shop"), {"cpu_millis": 1500, "memory_bytes": 2 << 30})
        page.act(in_row("shop", "edit-quota"), {"cpu_millis": ""})
        self.assertEqual(self.limits("shop"), {"memory_bytes": 2 << 30})
        page.act(in_row("shop", "delete-quota"))
        self.assertIsNone(self.limits("shop"))

    def test_two_editors_get_a_conflict_and_can_merge(self):
        page = self.page
        self.one.api("PUT", "/v1/quotas/team", {"apps": 1, "tasks": 1})
        page.go("settings/quotas")
        page.press("new-quota")
        page.fill_in({"namespace": "team", "apps": "9"})
        page.press("confirm")
        page.shows("field-error", "already in use")
        page.key("Escape")
        page.press(in_row("team", "edit-quota"))
        page.fill_in({"apps": "5", "volumes": "6"})
        theirs = {"apps": 2, "tasks": 3, "routes": 4}
        self.one.api("PUT", "/v1/quotas/team", theirs)
        page.press("confirm")
        page.shows("conflict", "Nothing was saved")
        self.assertEqual(self.limits("team"), theirs)
        page.press("merge")
        page.shows("field-error", "changed this too, to 2")
        page.press("confirm")
        page.lacks("quota-form")
        self.assertEqual(self.limits("team"), theirs | {"apps": 5, "volumes": 6})

    def test_jobs_are_a_list_or_cards_with_progress_rings(self):
        page = self.page
        first, second = (
            self.one.api("POST", "/v1/jobs", {"name": name, "spec": {"service": {"name": name, "image": "web:1"}}})[
                "id"
            ]
            for name in ("first", "second")
        )
        self.one.cli("job", "cancel", first)
        page.go("jobs")
        page.shows("jobs-list", "first", "second")
        page.press("layout-cards")
        page.shows(in_row(f"default/{first}", "ring"), "0 %")
        page.shows(f'css [data-row="default/{second}"]:has([role=progressbar]:not([aria-valuenow]))', "Running")
        page.fill("filter", "sec")
        page.lacks(in_row(f"default/{first}", "ring"))
        page.press("css [data-test=jobs-cards] a")
        page.shows("drawer", "second")
        page.press("close")
        page.log_in(self.one)
        page.go("jobs")
        page.shows("jobs-cards", "first", "second")
        page.press("layout-list")
        page.shows("jobs-list", "first", "second")
