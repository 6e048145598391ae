# SPDX-License-Identifier: Apache-2.0
"""Visual regression tests: the boxes and colours of some views, compared with the files in golden/.

Pixels differ between versions of Chromium and between font settings. These tests load one font from its file, and
compare the position, size, colours and font size of every element that paints something.

UPDATE_GOLDEN=1 rewrites the files. HIVEMIND_SCREENSHOTS=DIR saves a picture of each view.
"""

import base64
import difflib
import json
import os
from pathlib import Path

from nodes import eventually

from page.support import DESKTOP, PHONE, IsolatedPageTest

GOLDEN = Path(__file__).with_name("golden")
FONT = Path("/usr/share/fonts/truetype/dejavu/DejaVuSans.ttf")
PIXELS_OFF_MAX = 2
LOOKS = {"light": (DESKTOP, "light"), "phone-dark": (PHONE, "dark")}
ENDED = {"started_at": "2030-01-01T00:00:00Z", "ended_at": "2030-01-01T00:01:30Z"}
# The simulated runtime reports no progress, so these jobs exist only in the page.
JOBS = [
    {"id": "train", "state": "running", "progress": 42, "progress_text": "epoch 3 of 7", **ENDED},
    {"id": "resize", "state": "running", "copies": {"total": 4, "completed": 3}, **ENDED},
    {"id": "report", "state": "queued"},
    {"id": "migrate", "state": "completed", **ENDED},
    {"id": "import", "state": "failed", "progress": 80, "namespace": "shop", **ENDED},
]


def is_alike(line, other):
    (name, box, *paint), (other_name, other_box, *other_paint) = line.split(), other.split()
    offsets = [abs(int(a) - int(b)) for a, b in zip(box.split(","), other_box.split(","), strict=True)]
    return (name, paint) == (other_name, other_paint) and max(offsets) <= PIXELS_OFF_MAX


def differences(expected, found):
    if len(expected) == len(found) and all(map(is_alike, expected, found)):
        return ""
    return "\n".join(list(difflib.unified_diff(expected, found, "golden", "page", n=0, lineterm=""))[:40])


class Appearance(IsolatedPageTest):
    @classmethod
    def start(cls):
        one = super().start()
        one.cli("deploy", "blog", "--image", "web:1", "--replicas", "2", "--env", "TITLE=Blog")
        return one

    def setUp(self):
        super().setUp()
        script = Path(__file__).with_name("appearance.js").read_text().split("export default ")[1]
        self.page.run(f"({script})('{base64.b64encode(FONT.read_bytes()).decode()}').then(made => window.view = made)")

    def describe(self, root):
        self.page.lacks("css #main .wait, #side .wait, dialog .wait")
        self.page.settle()
        return self.page.run(f"view.describe({json.dumps(root)})")

    def compare(self, name, root):
        for variant, look in LOOKS.items():
            self.page.look(*look)
            file = GOLDEN / f"{name}-{variant}.txt"
            if os.environ.get("UPDATE_GOLDEN"):
                lines = eventually(lambda: (first := self.describe(root)) == self.describe(root) and first, name)
                file.write_text("\n".join(lines) + "\n")

            def matches(file=file):
                found = differences(file.read_text().splitlines(), self.describe(root))
                assert not found, found
                return True

            try:
                eventually(matches, f"{file.name}; if the change is intended, set UPDATE_GOLDEN=1", within=30)
            finally:
                self.page.picture(f"appearance-{file.stem}")
        self.page.look()

    def test_the_frame_and_a_list(self):
        self.page.go("apps")
        self.page.shows("apps-list", "2 / 2")
        self.compare("apps", "#top, #nav, #main")

    def test_a_panel_with_a_form(self):
        self.page.go("apps/default/blog/settings")
        self.page.shows("review")
        self.compare("settings", "aside")

    def test_a_dialog(self):
        self.page.go("settings/quotas")
        self.page.press("new-quota")
        self.page.shows("confirm")
        self.compare("dialog", "dialog")

    def test_job_cards(self):
        self.page.go("jobs")
        self.page.shows("css #main", "No jobs yet")
        common = {"namespace": "default", "copies": {"total": 1, "completed": 0}, "spec": {"service": {"image": "a:1"}}}
        for number, job in enumerate(JOBS):
            job = common | job | {"created_at": f"2030-01-01T00:00:0{9 - number}Z"}
            self.page.run(f"view.keep('job', {json.dumps(job)})")
        self.page.press("layout-cards")
        self.page.shows("jobs-cards", "42 %", "75 %", "100 %", "80 %")
        self.compare("jobs", "#main")

    def test_a_changed_colour_size_or_visibility_is_noticed(self):
        self.page.go("apps")
        self.page.shows("apps-list", "2 / 2")
        before = self.describe("#main")
        for rule in (".row a { color: red !important }", ".bar { padding: 14px 16px }", ".dot { opacity: 0 }"):
            self.page.run(f"document.adoptedStyleSheets[0].insertRule({json.dumps(rule)})")
            self.assertTrue(differences(before, self.describe("#main")), rule)
            self.page.run("document.adoptedStyleSheets[0].deleteRule(0)")
            self.assertFalse(differences(before, self.describe("#main")), rule)
