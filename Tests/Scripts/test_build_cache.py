# SPDX-License-Identifier: Apache-2.0
"""Checks which files the build cache marks as changed. No compiler runs."""

import os
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "scripts/lib"))
from build_cache import BuildCache


class MirrorTests(unittest.TestCase):
    def touched_by(self, header):
        """The Swift files that get a new time when this header changes."""
        checkout, directory = (Path(self.enterContext(tempfile.TemporaryDirectory())) for _ in range(2))
        files = {"Package.swift": "", header: "", "Sources/A.swift": "import CNumber\n", "Sources/B.swift": ""}
        for path, text in files.items():
            (checkout / path).parent.mkdir(parents=True, exist_ok=True)
            (checkout / path).write_text(text)
        cache = BuildCache(checkout, directory)
        cache.mirror()
        copies = list(directory.glob("Sources/*.swift"))
        for copy in copies:
            os.utime(copy, (0, 0))
        (checkout / header).write_text("#define NUMBER 2\n")
        cache.mirror()
        return [copy.name for copy in copies if copy.stat().st_mtime > 0]

    def test_a_changed_header_touches_the_importers_of_its_module(self):
        for header in ["Sources/CNumber/shim.h", "Sources/Net/CNumber/shim.h", "Sources/Net/Other/include/CNumber.h"]:
            with self.subTest(header):
                self.assertEqual(self.touched_by(header), ["A.swift"])

    def test_a_header_of_another_module_touches_nothing(self):
        self.assertEqual(self.touched_by("Sources/Net/COther/shim.h"), [])
