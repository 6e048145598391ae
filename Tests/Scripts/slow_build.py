# SPDX-License-Identifier: Apache-2.0
"""Runs scripts/build with the real compiler on a tiny package. It takes minutes, so `make test-extra` runs it."""

import os
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from contextlib import suppress
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
MANIFEST = """// swift-tools-version: 6.1
import PackageDescription
let package = Package(
    name: "tiny",
    products: ["hivemind", "hivemindd", "hivemind-log", "hops", "hivemind-fleet"]
        .map { .executable(name: $0, targets: ["Main"]) },
    targets: [.executableTarget(name: "Main", dependencies: ["CNumber", "Word"]), .systemLibrary(name: "CNumber"),
        .target(name: "Word")])
"""
# The build writes its stamp behind this marker.
STAMP = "hivemind-build-stamp-v1:".ljust(256, "-")
MAIN = f'import CNumber\nimport Word\nprint(CommandLine.argc > 1 ? "{STAMP}" : word, NUMBER)\n'
FILES = {
    "Package.swift": MANIFEST,
    "Sources/Main/main.swift": MAIN,
    "Sources/Word/Word.swift": 'public let word = "one"\n',
    "Sources/CNumber/module.modulemap": 'module CNumber { header "shim.h" }\n',
    "Sources/CNumber/shim.h": "#define NUMBER 1\n",
}


class CachedBuildTests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cache = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))

    def setUp(self):
        self.assertEqual(self.printed({}), "one 1\n")

    def start(self, changes, ci=""):
        """Builds a new checkout whose files all look older than the cache."""
        self.checkout = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "scripts", self.checkout / "scripts")
        for path, text in {**FILES, **changes}.items():
            if text is not None:
                (self.checkout / path).parent.mkdir(parents=True, exist_ok=True)
                (self.checkout / path).write_text(text)
                os.utime(self.checkout / path, (1, 1))
        environment = {**os.environ, "HIVEMIND_BUILD_CACHE": str(self.cache), "CI": ci}
        command = [self.checkout / "scripts/build", "programs"]
        process = subprocess.Popen(command, env=environment, stderr=subprocess.PIPE, text=True, process_group=0)
        self.addCleanup(process.terminate)
        return process

    def build(self, changes, ci=""):
        process = self.start(changes, ci)
        errors = process.communicate(timeout=300)[1]
        return subprocess.CompletedProcess(process.args, process.returncode, stderr=errors)

    def printed(self, changes):
        result = self.build(changes)
        self.assertEqual(result.returncode, 0, result.stderr)
        return subprocess.check_output([self.checkout / ".build/release/hivemind"], text=True)

    def test_an_equal_checkout_compiles_nothing(self):
        linked = (self.checkout / ".build/release/hivemind").stat().st_mtime_ns
        self.assertEqual(self.printed({}), "one 1\n")
        self.assertEqual((self.checkout / ".build/release/hivemind").stat().st_mtime_ns, linked)

    def test_the_report_names_the_compiled_modules(self):
        self.assertEqual(self.printed({"Sources/Word/Word.swift": 'public let word = "three"\n'}), "three 1\n")
        rows = [line.split() for line in (self.checkout / ".build/release-cpu.txt").read_text().splitlines()]
        self.assertLessEqual({"Word", "linking", "SwiftPM"}, {name for seconds, name in rows if float(seconds) > 0})

    def test_boringssl_shares_its_headers_and_is_compiled_once(self):
        source = 'extern "C" int one() { return std::string_view("a").size(); }\n'
        manifest = MANIFEST.replace('"Word"])', '"Word", "CTinyBoringSSL"])').replace(
            '.target(name: "Word")', '.target(name: "Word"), .target(name: "CTinyBoringSSL")'
        )
        files = {
            "Package.swift": manifest.removesuffix(")\n") + ", cxxLanguageStandard: .cxx17)\n",
            "Sources/CTinyBoringSSL/include/one.h": "int one(void);\n",
            # It compiles only with the precompiled headers.
            "Sources/CTinyBoringSSL/one.cc": source,
        }
        self.assertEqual(self.printed(files), "one 1\n")
        self.assertEqual(self.printed({**files, "Sources/Word/Word.swift": 'public let word = "two"\n'}), "two 1\n")
        self.assertNotIn("BoringSSL", (self.checkout / ".build/release-cpu.txt").read_text())

    def test_changed_sources_and_headers_are_compiled(self):
        self.assertEqual(self.printed({"Sources/Word/Word.swift": 'public let word = "two"\n'}), "two 1\n")
        self.assertEqual(self.printed({}), "one 1\n")
        self.assertEqual(self.printed({"Sources/CNumber/shim.h": "#define NUMBER 2\n"}), "one 2\n")

    def test_an_interrupted_build_keeps_the_finished_modules(self):
        fifo = self.checkout / "blocks.h"
        os.mkfifo(fifo)
        word = {"Sources/Word/Word.swift": 'public let word = "two"\n'}
        process = self.start({**word, "Sources/CNumber/shim.h": f'#include "{fifo}"\n'})
        # The compiler of Main opens the FIFO after Word is compiled, and then waits for its content.
        writer, deadline = None, time.monotonic() + 300
        while writer is None:
            self.assertTrue(process.poll() is None and time.monotonic() < deadline)
            time.sleep(0.1)
            with suppress(OSError):
                writer = os.open(fifo, os.O_WRONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, writer)
        # A test that runs in the background ignores SIGINT.
        os.killpg(process.pid, signal.SIGTERM)
        process.communicate(timeout=60)
        self.assertEqual(process.returncode, 130)
        # The compiler keeps an equal object file, but it always writes this one.
        compiled = next(self.cache.rglob("Word.d"))
        before = compiled.stat().st_mtime_ns
        self.assertEqual(self.printed(word), "two 1\n")
        self.assertEqual(compiled.stat().st_mtime_ns, before)

    def test_an_error_fails_every_time_and_names_the_file_of_the_checkout(self):
        for _ in range(2):
            result = self.build({"Sources/Main/main.swift": MAIN + "missing()\n"})
            self.assertEqual(result.returncode, 1)
            self.assertRegex(result.stderr, r"(?m)^Sources/Main/main.swift:4:1: error")

    def test_a_removed_module_cannot_be_imported(self):
        manifest = MANIFEST.replace(', "Word"', "").replace('.target(name: "Word")', "")
        result = self.build({"Package.swift": manifest, "Sources/Word/Word.swift": None})
        self.assertEqual(result.returncode, 1)
        self.assertIn("no such module 'Word'", result.stderr)

    def test_a_cached_warning_still_fails_ci(self):
        warning = {"Sources/Main/main.swift": MAIN + "func unused() { let x = 1 }\n"}
        self.assertEqual(self.build(warning).returncode, 0)
        for _ in range(2):
            result = self.build(warning, ci="true")
            self.assertEqual(result.returncode, 1)
            self.assertIn("CI treats warnings as errors: Sources/Main/main.swift", result.stderr)
        self.assertEqual(self.build({}, ci="true").returncode, 0)


if __name__ == "__main__":
    unittest.main()
