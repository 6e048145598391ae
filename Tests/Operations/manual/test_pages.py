# SPDX-License-Identifier: Apache-2.0
"""Every page with commands has a test, and the README's example works."""

import re
import shutil
import unittest
from pathlib import Path

from nodes import CHECKOUT

from . import pages
from .reader import PageTest

GUIDES = sorted([*CHECKOUT.glob("docs/guides/*.md"), *CHECKOUT.glob("docs/tutorials/*.md")])


class Guides(unittest.TestCase):
    def test_a_section_with_commands_is_named_by_a_test(self):
        tests = "".join(path.read_text() for path in Path(__file__).parents[1].glob("*/*.py"))
        untested = []
        for page in GUIDES:
            named = re.findall(rf"/{page.name}(?:#([\w,-]+))?\"", tests)
            lines = {step.line for step in pages.steps(page.read_text())}
            for anchor, section in pages.sections(page.read_text()).items():
                if lines & set(section) and not any(not text or anchor in text.split(",") for text in named):
                    untested.append(f"{page.name}#{anchor}")
        self.assertEqual(untested, [])

    def test_no_page_shows_a_tool_of_the_tests(self):
        self.assertEqual([page.name for page in GUIDES if re.search(r"demo-image|test \$\? -eq", page.read_text())], [])

    def test_the_first_tutorial_shows_the_files_of_its_example(self):
        steps = pages.steps((CHECKOUT / "docs/tutorials/first-app.md").read_text())
        files = [step for step in steps if "file" in step.options and step.language != "diff"]
        example = [path for path in (CHECKOUT / "examples/guestbook").iterdir() if path.is_file()]
        texts = {path.name: re.sub(r"# SPDX.*\n", "", path.read_text()) for path in example}
        self.assertEqual({step.options["file"]: step.text for step in files}, texts)


class Readme(PageTest):
    def test_the_example_of_the_package_works_without_a_registry(self):
        reader = self.reader("README.md", real=True)
        # As packaging/tree installs it.
        example = shutil.copytree(CHECKOUT / "examples/shop", reader.folder / "example")
        shutil.copy("/bin/busybox", example)
        reader.replace["/usr/lib/hivemind/example"] = example
        reader.skip(until="/usr/lib/hivemind/example").follow(until="cluster create")
        self.assertEqual(reader.cluster.mirror.requests, [])
        self.assertEqual(reader.nodes[0].json("app", "ls")["items"], [])
