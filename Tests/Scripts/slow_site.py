# SPDX-License-Identifier: Apache-2.0
"""Builds the manual, and opens its files in a browser that has no network."""

import json
import sys
import tempfile
import time
import unittest
from pathlib import Path

import planted

sys.path.append(str(planted.ROOT / "Tests/Harness"))
from browser import Browser

from checks.tree import CheckError, Tree
from manual import site


class Manual(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        cls.site = directory / "site"
        site.build(Tree.of_checkout(planted.ROOT), cls.site)
        cls.pages = {path: path.read_text() for path in cls.site.rglob("*.html")}
        cls.browser = cls.enterClassContext(Browser(directory, ["unshare", "--net"]))

    def wait_for(self, script):
        deadline = time.monotonic() + 120
        while not self.browser.run(script):
            self.assertLess(time.monotonic(), deadline, f"{script}\n{self.browser.problems}")
            time.sleep(0.1)

    def open(self, path):
        self.browser.open(path.as_uri())
        self.wait_for(f"location.href === {json.dumps(path.as_uri())} && document.readyState === 'complete'")

    def tearDown(self):
        self.assertEqual(self.browser.problems, [])

    def test_every_diagram_is_drawn(self):
        counts = {path: count for path, text in self.pages.items() if (count := text.count('<pre class="mermaid">'))}
        self.assertTrue(counts)
        for path, count in counts.items():
            with self.subTest(path.name):
                self.open(path)
                drawn = "[...document.querySelectorAll('div.mermaid')].filter(e => e.offsetHeight > 50)"
                self.wait_for(f"{drawn}.length === {count}")

    def test_the_search_finds_a_page(self):
        self.open(self.site / "index.html")
        self.browser.call("Emulation.setFocusEmulationEnabled", enabled=True)
        self.browser.run("document.querySelector('[name=query]').focus()")
        self.browser.call("Input.insertText", text="autoscaling")
        self.browser.call("Input.dispatchKeyEvent", type="keyUp", key="g")
        self.wait_for("Boolean(document.querySelector('.md-search-result__link[href*=\"scaling.html\"]'))")


class Strictness(unittest.TestCase):
    def test_a_broken_link_fails_the_build_and_keeps_the_old_site(self):
        for target in ("gone.md", "a.md#gone", "../gone.py"):
            with self.subTest(target):
                files = {"docs/README.md": "# Manual\n## All\n[A](a.md)", "docs/a.md": f"# A\n[link]({target})"}
                tree = planted.tree_of(self, files | {"out/index.html": "old"})
                with self.assertRaisesRegex(CheckError, "gone"):
                    site.build(tree, tree.root / "out")
                self.assertEqual(tree.text("out/index.html"), "old")
