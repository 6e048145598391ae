# SPDX-License-Identifier: Apache-2.0
"""The blocks of a page are read as docs/explanation/testing.md says, and wrong output fails."""

import unittest

from . import outputs, pages
from .reader import IS_RECORDING, PageTest

PAGE = """Text.
```console exit=3
$ cat <<END >name
$ one
END
$ cd /; WORD=\\
two
$ echo $PWD $WORD; exit 3
/ two
```
```console
not run
```
"""


class Blocks(unittest.TestCase):
    def test_commands_continue_and_only_the_last_may_fail(self):
        found = [(step.text, step.output, step.exit_code) for step in pages.steps(PAGE)]
        expected = [("cat <<END >name\n$ one\nEND", [], 0), ("cd /; WORD=\\\ntwo", [], 0)]
        self.assertEqual(found, [*expected, ("echo $PWD $WORD; exit 3", ["/ two"], 3)])

    def test_recording_replaces_only_the_output(self):
        last = pages.steps(PAGE)[-1]
        self.assertEqual(pages.with_outputs(PAGE, [(last, "a\nb\n")]), PAGE.replace("/ two\n", "a\nb\n"))

    def test_a_diff_must_fit_once(self):
        self.assertEqual(pages.patched("a\nb\n", " a\n-b\n+c\n"), "a\nc\n")
        self.assertRaises(AssertionError, pages.patched, "a\n", "-b\n+c\n")

    def test_ids_times_and_addresses_may_differ(self):
        shown = ["e92f5yihgmnf  node1  10.210.0.2  1m5s", "...", "join hmj_07z5… at 2027-01-04T23:01:29.158Z"]
        real = "baitj32m9axn node3 10.210.1.17 9s\nmore\nlines\njoin hmj_abcdef at 2030-02-02T00:00:00.001Z\n"
        values = outputs.match(shown, real)
        self.assertEqual((values["e92f5yihgmnf"], values["hmj_07z5…"]), ("baitj32m9axn", "hmj_abcdef"))

    def test_words_counts_and_further_lines_may_not(self):
        for shown, real in [
            (["2 of 2 ready"], "1 of 2 ready"),
            (["running"], "running\nwarning"),
            ([], "warning"),
            (["b", "...", "a"], "a\nb"),
            (["http://203.0.113.1"], "http://127.0.0.1"),
        ]:
            self.assertIsNone(outputs.match(shown, real), shown)

    def test_options_allow_other_numbers_and_another_order(self):
        self.assertEqual(outputs.match(["b 1", "a 2"], "a 7\nb 8", numbers=True, unordered=True), {})
        self.assertIsNone(outputs.match(["a", "a"], "a\nb", unordered=True))


class Readers(PageTest):
    def test_a_page_fails_if_its_output_or_exit_code_is_wrong(self):
        reader = self.reader("README.md")
        page = reader.folder / "page.md"
        page.write_text(PAGE)
        reader.open(page).follow()
        self.assertEqual((reader.folder / "name").read_text(), "$ one\n")
        wrong = {"exited with 3, not 0": "```console\n$ exit 3\n```"}
        wrong |= {} if IS_RECORDING else {"but the page shows": "```console\n$ hivemind node ls\nnothing\n```"}
        for message, text in wrong.items():
            page.write_text(text)
            self.assertRaisesRegex(AssertionError, message, reader.open(page).follow)
