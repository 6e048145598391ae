# SPDX-License-Identifier: Apache-2.0
"""The scripts between SwiftPM and the compilers pass everything on, and record the CPU time of each module."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import planted  # noqa: F401

# isort: split
from build_compilers import SCRIPTS, cpu_by_module


class Compilers(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.log = self.folder / "cpu.log"
        compiler = self.folder / "compiler"
        compiler.write_text('#!/bin/sh\necho "$@"\necho a warning >&2\nexit "${CODE:-0}"\n')
        compiler.chmod(0o755)
        paths = {"SWIFTC": compiler, "CLANG": compiler, "HEADERS": self.folder, "CPU_LOG": self.log}
        self.env = {"PATH": os.environ["PATH"], **{f"HIVEMIND_{name}": str(path) for name, path in paths.items()}}

    def call(self, name, *words, code=0):
        env = {**self.env, "CODE": str(code)}
        done = subprocess.run([SCRIPTS / name, *words], env=env, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code)
        self.assertIn("a warning", done.stderr)
        return done.stdout.splitlines()[-1]

    def test_only_cold_dependencies_lose_their_optimisation(self):
        self.assertEqual(self.call("swiftc", "-module-name", "NIOCore", "-O", code=3), "-module-name NIOCore -O")
        self.assertIn("-O -Onone", self.call("swiftc", "-module-name", "JWTKit", "-O"))
        self.assertEqual({name for name, _ in cpu_by_module(self.log.read_text(), 0)}, {"NIOCore", "JWTKit", "SwiftPM"})

    def test_a_file_that_configures_a_header_gets_no_precompiled_one(self):
        source = self.folder / "a.cc"
        for text, module, is_shared in [
            ("#include <a>\n#define A\n", "CNIOBoringSSL", True),
            ("#define A\n#include <a>\n", "CNIOBoringSSL", False),
            ("#include <a>\n", "CYaml", False),
        ]:
            source.write_text(text)
            line = self.call("clang", "-c", source, "-o", f"/x/.build/release/{module}.build/a.o")
            self.assertEqual("-include-pch" in line, is_shared, text)

    def test_times_add_up_in_any_locale_and_the_rest_is_swiftpm(self):
        log = "A 1.500 0.500\nB 3,000 1,000\nbash: a message\nA 0.250 0.250\n"
        self.assertEqual(cpu_by_module(log, 7.5), [("B", 4), ("A", 2.5), ("SwiftPM", 1)])
