# SPDX-License-Identifier: Apache-2.0
import unittest

import planted

# isort: split
import page_files
from checks import cli_reference, links, page

ROOT_HELP = """OVERVIEW: Run containers.

USAGE: hivemind <subcommand>

APPS SUBCOMMANDS:
  ls, list                List apps.
  node                    Manage nodes.

  See 'hivemind help <subcommand>' for detailed help.
"""
LONG_EXAMPLE = "  hivemind ls " + "x" * 80
LIST_HELP = f"""OVERVIEW: List apps.

Examples:
{LONG_EXAMPLE}
--all-of-them

USAGE: hivemind ls [<options>]

OPTIONS:
  --reserve-memory <size> Memory to
                          reserve.
  --constraint <node.labels == eu|us>
                          Where to run.
  --socket <path>         Path of the socket.
  --dry-run               Change nothing.
  -h, --help              Show help information.
"""
GROUP_HELP = """OVERVIEW: Manage nodes.

USAGE: hivemind node <subcommand>

SUBCOMMANDS:
  ls                      List nodes.
  drain                   Drain a node.
"""
DRAIN_HELP = (
    "OVERVIEW: Drain a node.\n\nUSAGE: drain\n\nOPTIONS:\n  --dry-run               List the tasks that would move.\n"
)
HELP = {
    f"{cli_reference.GOLDEN}/hivemind.txt": ROOT_HELP,
    f"{cli_reference.GOLDEN}/hivemind-ls.txt": LIST_HELP,
    f"{cli_reference.GOLDEN}/hivemind-hidden.txt": LIST_HELP,
    f"{cli_reference.GOLDEN}/hivemind-node.txt": GROUP_HELP,
    f"{cli_reference.GOLDEN}/hivemind-node-ls.txt": LIST_HELP,
    f"{cli_reference.GOLDEN}/hivemind-node-drain.txt": DRAIN_HELP,
}
LIST_PAGE = f"""{cli_reference.NOTE}

# hivemind ls

See also the [global options](../cli.md#global-options).

List apps.

Examples:

```text
{LONG_EXAMPLE.strip()} --all-of-them
```

| argument | meaning |
|---|---|
| `--reserve-memory <size>` | Memory to reserve. |
| `--constraint <node.labels == eu\\|us>` | Where to run. |

Also takes `--dry-run`.
"""


class DocumentTests(unittest.TestCase):
    def test_a_link_to_a_missing_file_or_heading_is_found(self):
        text = "[a](b.md#a-title)\n[a](c.md)\n[a](b.md#other)\n[a](#none)\n`[a](c.md)` [a](https://example.org)"
        tree = planted.tree_of(self, {"docs/a.md": text, "docs/b.md": "## A `title`\n"})
        self.assertEqual([violation.line for violation in links.check(tree)], [2, 3, 4])

    def test_each_visible_command_has_a_page_that_only_names_the_global_options(self):
        pages = cli_reference.pages(planted.tree_of(self, HELP))
        pages = {path.removeprefix(cli_reference.FOLDER): text for path, text in pages.items()}
        self.assertEqual(sorted(pages), ["README.md", "ls.md", "node.md"])
        self.assertEqual(pages["ls.md"], LIST_PAGE)
        self.assertIn("## Apps\n\n| command | description |\n|---|---|\n| [`ls`](ls.md) |", pages["README.md"])
        self.assertIn("## hivemind node drain\n", pages["node.md"])
        self.assertIn("| `--dry-run` | List the tasks that would move. |", pages["node.md"])

    def test_a_changed_missing_or_leftover_page_of_the_reference_is_found(self):
        pages = cli_reference.pages(planted.tree_of(self, HELP))
        changed, missing, leftover = (f"{cli_reference.FOLDER}{name}.md" for name in ("ls", "node", "old"))
        del pages[missing]
        tree = planted.tree_of(self, HELP | pages | {changed: "stale", leftover: "stale"})
        self.assertEqual([violation.path for violation in cli_reference.check(tree)], [changed, missing, leftover])


class PageTests(unittest.TestCase):
    def import_faults(self, modules):
        tree = planted.tree_of(self, {page_files.ASSETS + name: text for name, text in modules.items()})
        return [violation.message for violation in page.bad_imports(tree)]

    def test_an_added_or_removed_asset_outdates_the_generated_file(self):
        tree = planted.tree_of(self, {page_files.ASSETS + "a.js": "", page_files.SOURCE: ""})
        added = tree.root / page_files.ASSETS / "apps/b.js"
        added.parent.mkdir()
        for change, is_embedded in [(added.touch, True), (added.unlink, False)]:
            change()
            self.assertEqual(len(list(page.unembedded_assets(tree))), 1)
            page_files.refresh(tree.root)
            self.assertEqual(list(page.unembedded_assets(tree)), [])
            self.assertEqual('#embed "Assets/apps/b.js"' in tree.text(page_files.SOURCE), is_embedded)

    def test_a_cycle_is_found_through_each_kind_of_import(self):
        modules = {"main.js": "import { a } from './apps/a.js';", "apps/a.js": "import { b } from './b.js';"}
        self.assertEqual(self.import_faults(modules | {"apps/b.js": ""}), [])
        for back in [
            "import { main } from '../main.js';",
            "import '../main.js';",
            "export { main } from '../main.js';",
            "const open = () => import('../main.js');",
            "const view = onDemand('main.js', 'view');",
        ]:
            with self.subTest(back):
                [fault] = self.import_faults(modules | {"apps/b.js": back})
                self.assertIn("apps/a.js -> apps/b.js -> main.js -> apps/a.js", fault)

    def test_an_import_of_a_missing_file_is_found(self):
        [fault] = self.import_faults({"apps/a.js": "import { h } from './dom.js';", "base/dom.js": ""})
        self.assertIn("apps/dom.js", fault)

    def test_a_warning_that_the_page_lacks_is_found(self):
        files = {
            "Sources/CLI/DataServer.swift": "".join(f'{n}: "P{n}", ' for n in range(21)) + '"redis": "Redis"',
            page_files.ASSETS + "network/exposure.js": "".join(f"{n}: 'P{n}', " for n in range(21)),
        }
        [found] = page.missing_exposure_warnings(planted.tree_of(self, files))
        self.assertIn("redis: 'Redis'", found.message)
