# SPDX-License-Identifier: Apache-2.0
"""The navigation, the pages and the build of `make site`. slow_site.py opens the site in a browser."""

import re
import tempfile
import unittest
from pathlib import Path

import planted

# isort: split
from checks.tree import Tree
from manual import contents, pages, site

MANUAL = {
    "docs/README.md": "# Manual\n## Start\n- [`up`](how-to/up.md)\n- [Log](../CHANGELOG.md)\n"
    "## Store\n[Store](store/README.md), [again](how-to/up.md), [elsewhere](https://example.com/a.md)\n",
    "docs/how-to/up.md": "[code](../../examples/app.py) [all](../../examples) [log](../../CHANGELOG.md#new) `[a](b)`",
    "docs/store/README.md": "It has [tables](tables.md).\n- [Tables](tables.md) [up](../how-to/up.md)",
    "docs/store/tables.md": "| `a\\|b` |\n\n- a\n  - b\n\n```mermaid more\n  x --> y[a](b)\n```\n",
    "CHANGELOG.md": "# New\n[up](docs/how-to/up.md) [gone](gone.txt)",
    "examples/app.py": 'print("```")\n',
    "examples/unlinked.py": "",
}


class Site(unittest.TestCase):
    def test_the_manual_builds_and_loads_nothing_from_other_hosts(self):
        output = Path(self.enterContext(tempfile.TemporaryDirectory()), "site")
        site.build(Tree.of_checkout(planted.ROOT), output)
        texts = [path.read_text() for path in output.rglob("*.html")]
        outside = re.compile(r"<(?:script|link|img|iframe)\b[^>]*\b(?:src|href)=\"(?:\w+:)?//[^>]*>")
        self.assertGreater(len(texts), 50)
        self.assertEqual([tag for text in texts for tag in outside.findall(text)], [])

    def test_the_navigation_follows_the_table_of_contents(self):
        self.assertEqual(
            pages.navigation(contents.groups(planted.tree_of(self, MANUAL))),
            [
                {"Start": [{"up": "how-to/up.md"}, {"Log": "project/CHANGELOG.md"}]},
                {"Store": [{"Store": "store/README.md"}, {"Tables": "store/tables.md"}]},
            ],
        )

    def test_a_page_that_no_index_lists_is_reported(self):
        tree = planted.tree_of(self, MANUAL | {"docs/store/new.md": ""})
        self.assertEqual([violation.path for violation in contents.unlisted_pages(tree)], ["docs/store/new.md"])

    def test_files_outside_the_manual_get_pages(self):
        files = {place: text.decode() for place, text in pages.files(planted.tree_of(self, MANUAL)).items()}
        self.assertEqual(
            files["how-to/up.md"],
            "[code](../project/examples/app.py.md) [all](../project/examples.md) "
            "[log](../project/CHANGELOG.md#new) `[a](b)`",
        )
        self.assertEqual(files["project/CHANGELOG.md"], "# New\n[up](../how-to/up.md) [gone](gone.txt.md)")
        self.assertIn('````py\nprint("```")\n````', files["project/examples/app.py.md"])
        self.assertIn("examples/unlinked.py", files["project/examples.md"])
        self.assertEqual({"project/gone.txt.md", "project/examples/unlinked.py.md"} & set(files), set())

    def test_tables_lists_and_diagrams_look_as_on_github(self):
        self.assertEqual(
            pages.translated("docs/store/tables.md", MANUAL["docs/store/tables.md"])[0],
            "| `a|b` |\n\n- a\n    - b\n\n```mermaid\n  x --> y[a](b)\n```\n"
            '\n<script src="../assets/mermaid.min.js"></script>\n',
        )
