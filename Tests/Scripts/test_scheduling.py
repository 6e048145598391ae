# SPDX-License-Identifier: Apache-2.0
"""Which jobs `scripts/test --all` starts, and which tests `--changed` selects."""

import unittest

from planted import ROOT, tree_of

# isort: split
from checks.tree import Tree
from testing import changes, costs, imports, parts
from testing.costs import Cost, Machine
from testing.parts import Load, PythonPart
from testing.results import Result

TREE = Tree.of_checkout(ROOT)
KNOWN = parts.all_parts(ROOT, runs_slow=True)
MACHINE = Machine(cpus=2, megabytes=16000)


def job(name, load=Load.WAITS, locks=()):
    return PythonPart(name, load, "", (), locks=locks)


def started(pending, running=(), lanes=3, **recorded):
    pending, active = list(pending), list(running)
    while chosen := costs.next_job(recorded, MACHINE, pending, active, lanes):
        pending.remove(chosen)
        active.append(chosen)
    return "".join(each.name for each in active[len(running) :])


class Scheduling(unittest.TestCase):
    def test_the_longest_start_until_the_lanes_are_full(self):
        recorded = {"a": Cost(10, 1, 1), "b": Cost(100, 90, 1), "c": Cost(300, 60, 1), "d": Cost(50, 40, 1)}
        self.assertEqual(started(map(job, "abcd"), **recorded), "cbd")

    def test_the_idle_time_opens_and_closes_lanes(self):
        self.assertEqual([costs.adjusted_lanes(MACHINE, 4, idle) for idle in (0.5, 0.08, 0)], [5, 4, 3])

    def test_each_cpu_has_one_to_four_lanes(self):
        self.assertEqual([costs.adjusted_lanes(MACHINE, 2, 0), costs.adjusted_lanes(MACHINE, 8, 1)], [2, 8])

    def test_a_job_waits_for_memory_unless_nothing_runs(self):
        recorded = {"a": Cost(30, 1, 8000), "b": Cost(20, 1, 20000), "c": Cost(10, 1, 1000)}
        self.assertEqual(started(map(job, "abc"), **recorded), "ac")
        self.assertEqual(started([job("b")], **recorded), "b")

    def test_jobs_without_a_record_count_as_long_and_heavy(self):
        self.assertEqual(started(map(job, "abcdefg"), lanes=8, a=Cost(500, 1, 2048)), "bcdef")

    def test_a_job_that_needs_an_idle_machine_runs_last_and_alone(self):
        alone = job("a", Load.ALONE)
        self.assertEqual(started([alone, job("b")], a=Cost(9000, 1, 1)), "b")
        self.assertEqual(started([job("b")], running=[alone]), "")
        self.assertEqual(started([alone]), "a")

    def test_jobs_with_the_same_lock_stay_apart(self):
        self.assertEqual(started([job("a", locks=("disk",)), job("b", locks=("disk",)), job("c")]), "ac")

    def test_a_record_keeps_failed_jobs_and_other_parts_and_drops_deleted_classes(self):
        old = dict.fromkeys(["p/test_a.Passed", "p/test_a.Failed", "p/test_a.Gone", "q/test_a.Other"], Cost(1, 1, 1))
        results = [
            Result("p/test_a.Passed", 4.2, 2, 30, passed=[("a", 4)]),
            Result("p/test_a.Failed", 9, 9, 9, passed=[("a", 4)], failed=["b"]),
        ]
        new = costs.updated(old, results, {each.name for each in results}, {"q"})
        del old["p/test_a.Gone"]
        self.assertEqual(costs.parse(costs.render(new)), old | {"p/test_a.Passed": Cost(5, 2, 30)})

    def test_helpers_decide_which_classes_stay_together_or_apart(self):
        part = PythonPart("hops/a", Load.WAITS, "Tests/Hops", ("a.test_shared", "a.test_locked", "a.test_empty"))
        counts = {"a.test_shared": {"A": 1, "B": 1}, "a.test_locked": {"C": 2}, "a.test_empty": {}}
        importers = {parts.MODULE_FIXTURE: {part.path("a.test_shared")}, parts.LOCKS[0]: {part.path("a.test_locked")}}
        jobs = [(each.name, each.locks) for each in parts.classes_of(part, counts, importers)]
        self.assertEqual(jobs, [("hops/a/test_shared", ()), ("hops/a/test_locked.C", parts.LOCKS[:1])])

    def test_a_hundred_daemons_run_alone(self):
        module = "clusters.slow_providers"
        part = PythonPart("operations/clusters", Load.WAITS, "Tests/Operations", (module,))
        self.assertIn("\nclass Growth(", TREE.text(part.path(module)))
        jobs = parts.classes_of(part, {module: {"Growth": 1, "Providers": 1}}, {})
        self.assertEqual([each.load for each in jobs], [Load.ALONE, Load.WAITS])

    def test_the_committed_record_and_the_named_helpers_are_valid(self):
        costs.parse(TREE.text(costs.FILE))
        self.assertLessEqual({parts.MODULE_FIXTURE, *parts.LOCKS}, set(TREE.paths))


class Selection(unittest.TestCase):
    def selected(self, *paths):
        files = {
            "base.py": "",
            "a/helper.py": "import base, deleted",
            "a/slow_relative.py": "from . import helper",
            "a/test_plain.py": "",
            "b/slow_absolute.py": "def late():\n    from a.helper import name",
            "b/slow_broken.py": "(",
        }
        root = tree_of(self, {f"Tests/Operations/{path}": text for path, text in files.items()}).root
        paths = [path if "Sources" in path else f"Tests/Operations/{path}" for path in paths]
        chosen = changes.touched(paths, parts.all_parts(root, runs_slow=True), imports.importers_in(root))
        return sorted(name for part in chosen for name in getattr(part, "modules", [part.name]))

    def test_a_test_selects_itself_and_a_helper_its_users(self):
        self.assertEqual(self.selected("b/slow_broken.py", "a/slow_deleted.py"), ["b.slow_broken"])
        for helper in ("base.py", "deleted.py", "a/helper.py"):
            self.assertEqual(self.selected(helper), ["a.slow_relative", "b.slow_absolute"])

    def test_data_selects_the_tests_of_its_folder(self):
        self.assertEqual(self.selected("a/golden/page.txt"), ["a.slow_relative", "a.test_plain"])

    def test_a_source_selects_the_parts_of_its_longest_row(self):
        self.assertEqual(self.selected("Sources/Raft/Log/Log.swift"), ["clusters", "simulate"])
        chosen = changes.touched(["Sources/Daemon/Server/Docker/A.swift", "CHANGELOG.md"], KNOWN, {})
        self.assertEqual([part.name for part in chosen], ["operations/docker"])

    def test_extra_parts_need_their_own_name(self):
        def extra(name):
            return {part.name for part in parts.chosen_by(name, KNOWN)} & set(parts.EXTRA)

        self.assertEqual(extra("hops") | extra("hops/spark") | extra("scripts"), set())
        self.assertEqual(extra("scripts/build"), {"scripts/build"})
        self.assertEqual(extra("extra"), set(parts.EXTRA))

    def test_every_source_folder_has_a_row(self):
        sources = [path for path in TREE.paths if path.startswith("Sources/")]
        missing = {path.rpartition("/")[0] for path in sources if not changes.row_of(path)}
        self.assertFalse(missing, "add these to TESTED_BY in scripts/lib/testing/changes.py")

    def test_every_row_names_a_path_and_parts(self):
        for path, names in changes.TESTED_BY.items():
            self.assertTrue((ROOT / path).exists(), path)
            for name in names.split():
                self.assertTrue(parts.chosen_by(name, KNOWN), name)
