# SPDX-License-Identifier: Apache-2.0
"""The parts of scripts/test contain every test exactly once, and start in a safe order."""

import re
import unittest

from planted import ROOT

# isort: split
from checks.tree import Tree
from testing import parts
from testing.parts import Load, PythonPart, SwiftPart

TREE = Tree.of_checkout(ROOT)
INTEGRATION = "".join(TREE.text(path) for path in TREE.paths if re.fullmatch(r"Tests/Integration/.*\.swift", path))


def files_of(runs_slow):
    chosen = [part for part in parts.python_parts(ROOT, runs_slow) if not part.through_server]
    return sorted(f"{part.folder}/{module.replace('.', '/')}.py" for part in chosen for module in part.modules)


class Coverage(unittest.TestCase):
    def test_every_python_test_file_is_in_one_part(self):
        # `make check` runs the quick tests of Tests/Scripts.
        files = [path for path in TREE.paths if re.fullmatch(r"Tests/(?!Scripts/test_).*/(test|slow)_\w+\.py", path)]
        self.assertEqual(files_of(runs_slow=True), files)
        self.assertEqual(files_of(runs_slow=False), [path for path in files if "/test_" in path])

    def test_every_swift_test_is_in_one_part(self):
        """A run also compares the tests that each part reports with the bundle's list."""
        modules = re.findall(r'tests\(\s*"(\w+)"', TREE.text("Package.swift"))
        self.assertIn("IntegrationTests", modules)
        suites = {*re.findall(r"(?:struct|enum) (\w+)", INTEGRATION), "APIClientTests", "ClientAgreement", "New"}
        owners = [f"{module}." for module in [*modules, "NewTests"]]
        owners += ["IntegrationTests.BlackBox/", "IntegrationTests.Clusters/"]
        tests = ["`works`()", "`every command of the document works`(path:)"]
        names = [f"{owner}{suite}/{test}" for owner in owners for suite in suites for test in tests]
        selected = [parts.selected_identifiers(part, [], names) for part in parts.SWIFT_PARTS]
        self.assertEqual(sorted(name for some in selected for name in some), sorted(names))
        self.assertTrue(all(selected))

    def test_names_are_unique_and_every_alias_has_parts(self):
        known = parts.all_parts(ROOT, runs_slow=True)
        names = [part.name for part in known]
        self.assertEqual(len(set(names)), len(names))
        self.assertLessEqual(set(parts.LONGEST), set(names))
        for name in [name for group in parts.ALIASES.values() for name in group]:
            self.assertTrue(parts.named(name, known), name)

    def test_every_line_of_the_slow_list_names_a_test(self):
        folders = {module: part.folder for part in parts.python_parts(ROOT, False) for module in part.modules}
        for prefix in parts.slow_prefixes(ROOT):
            with self.subTest(prefix):
                if match := re.fullmatch(r"IntegrationTests\.\w+/(\w+)/(`.+)?", prefix):
                    self.assertTrue(re.search(rf"struct {match[1]}\b", INTEGRATION), "no such suite")
                    self.assertTrue(f"func {match[2] or ''}" in INTEGRATION, "no such test")
                    continue
                match = re.fullmatch(r"(.*?test_\w+)\.(\w+)\.(\w*)", prefix)
                self.assertTrue(match and match[1] in folders, "no such module; unit tests cannot be deferred")
                text = TREE.text(f"{folders[match[1]]}/{match[1].replace('.', '/')}.py")
                self.assertTrue(f"class {match[2]}(" in text and f"def {match[3]}" in text, "no such test")

    def test_a_slow_prefix_leaves_out_only_its_tests(self):
        (part,) = parts.named("nodes/apps/a-l", parts.SWIFT_PARTS)
        names = [f"IntegrationTests.BlackBox/Deploy/`{name}`()" for name in ("kill -9 (twice)", "other")]
        self.assertEqual(parts.selected_identifiers(part, [names[0][:-3]], names), names[1:])


class Order(unittest.TestCase):
    def started(self, loads, running=(), lanes=4):
        """The loads of the parts that start beside the running ones."""
        pending = [SwiftPart(str(number), Load[load], "") for number, load in enumerate(loads)]
        active = [PythonPart("running", Load[load], "", ()) for load in running]
        while part := parts.next_part(pending, active, lanes):
            pending.remove(part)
            active.append(part)
        return [part.load.name for part in active[len(running) :]]

    def test_one_part_computes_while_others_wait(self):
        self.assertEqual(self.started(["WAITS"] * 5 + ["COMPUTES"] * 2), ["COMPUTES", "WAITS", "WAITS", "WAITS"])

    def test_two_parts_compute_when_no_other_is_left(self):
        self.assertEqual(self.started(["ALONE"] + ["COMPUTES"] * 3), ["COMPUTES", "COMPUTES"])

    def test_nothing_runs_beside_a_part_that_needs_an_idle_machine(self):
        self.assertEqual(self.started(["ALONE"], running=["WAITS"]), [])
        self.assertEqual(self.started(["ALONE", "ALONE"]), ["ALONE"])
