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
  -h, --help              Show help information.
"""
REFERENCE = f"""before
{cli_reference.BEGIN}

### hivemind ls

List apps.

Examples:
{LONG_EXAMPLE} --all-of-them

| argument | meaning |
|---|---|
| `--reserve-memory <size>` | Memory to reserve. |
| `--constraint <node.labels == eu\\|us>` | Where to run. |

{cli_reference.END}
after
"""


class DocumentTests(unittest.TestCase):
    def test_a_link_to_a_missing_file_or_heading_is_found(self):
        text = "[a](b.md#a-title)\n[a](c.md)\n[a](b.md#other)\n[a](#none)\n`[a](c.md)` [a](https://example.org)"
        tree = planted.tree_of(self, {"docs/a.md": text, "docs/b.md": "## A `title`\n"})
        self.assertEqual([violation.line for violation in links.check(tree)], [2, 3, 4])

    def test_the_reference_lists_the_visible_verbs_of_the_golden_help(self):
        files = {
            cli_reference.DOCUMENT: f"before\n{cli_reference.BEGIN}\nstale\n{cli_reference.END}\nafter\n",
            f"{cli_reference.GOLDEN}/hivemind.txt": ROOT_HELP,
            f"{cli_reference.GOLDEN}/hivemind-ls.txt": LIST_HELP,
            f"{cli_reference.GOLDEN}/hivemind-hidden.txt": LIST_HELP,
        }
        self.assertEqual(cli_reference.refreshed(planted.tree_of(self, files)), REFERENCE)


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
