# SPDX-License-Identifier: Apache-2.0
import json
import tempfile
import unittest
from pathlib import Path

import planted  # noqa: F401

# isort: split
from build_estimate import BuildEstimate, minutes_left


class Estimate(unittest.TestCase):
    def test_progress_corrects_the_expected_time(self):
        self.assertEqual(minutes_left(35, 0, 0), 35)
        for total in (10, 35, 120):
            for share in (0.3, 0.5, 0.9):
                self.assertAlmostEqual(minutes_left(35, total * share, share), total * (1 - share))

    def test_only_needed_modules_count_each_by_its_cost(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        estimate = BuildEstimate(root, root / "release", "programs")
        self.assertIsNone(estimate.minutes_left(1))
        commands = {}
        for name, folder, flag in [
            ("Hot", "Sources", "-O"),
            ("Plain", "Sources", "-Onone"),
            ("Used", "checkouts", "-O"),
            ("Unused", "checkouts", "-O"),
            ("Test", "Tests", "-Onone"),
        ]:
            source = root / folder / f"{name}.swift"
            source.parent.mkdir(exist_ok=True)
            source.write_text("x" * 100)
            files = {"sources": [str(source)], "objects": [f"{root}/{name}.o"]}
            commands[name] = {"moduleName": name, "otherArguments": ["-O", flag], **files}
        description = {"swiftCommands": commands, "targetDependencyMap": {"Hot": ["Used"]}}
        (products := root / "x86_64-unknown-linux-gnu/release").mkdir(parents=True)
        (products / "description.json").write_text(json.dumps(description))
        (root / "Hot.o").touch()
        (root / "Used.o").touch()
        self.assertAlmostEqual(estimate.minutes_left(10), 2)
