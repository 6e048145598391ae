# SPDX-License-Identifier: Apache-2.0
"""`cluster upgrade` on simulated nodes."""

import io
import os
import tarfile

from nodes import Cluster, eventually
from upgrades import DEBIAN_NAMES, OTHER_MACHINE, VERSION, Load, UpgradeTest, api_calls, on_trial, sha256


class ThreeNodes(UpgradeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "100ms", programs=cls.programs()))
        for node in [cls.nodes.new_node(programs=cls.programs()).start() for _ in range(2)]:
            cls.nodes.join(node)
        cls.nodes.wait_healthy()

    def test_a_bad_package_changes_nothing(self):
        node, package = self.nodes[1], self.package
        before = self.installed(node), [other.log.count("daemon starting") for other in self.nodes]
        changed, truncated, text = package(), package(), self.directory() / "notes.deb"
        changed.write_bytes(changed.read_bytes() + b"\0")
        text.write_text("not a package")
        truncated.write_bytes(truncated.read_bytes()[:200])
        foreign = b"\x7fELF".ljust(18, b"\0") + bytes([183 if OTHER_MACHINE == "aarch64" else 62, 0])
        other = DEBIAN_NAMES[OTHER_MACHINE]
        for words, code, message in [
            ([changed], 1, "checksum mismatch"),
            ([package(), "--sha256", "0" * 64], 1, "checksum mismatch"),
            ([package(), "--sha256", "xyz"], 2, "invalid checksum"),
            ([text.with_name("missing.deb")], 6, "cannot read the package"),
            ([text], 2, "not a Hivemind package"),
            ([truncated, "--sha256", sha256(truncated)], 2, "truncated or damaged"),
            ([package(machine=OTHER_MACHINE)], 7, f"architecture {other}"),
            ([package(machine=OTHER_MACHINE, deb=True, files={"hivemindd": None})], 7, f"architecture {other}"),
            ([package(files={"hivemindd": foreign})], 2, f"its daemon is for {other}"),
            ([package(files={"hivemindd": None})], 2, "`hivemindd` is missing"),
            ([package(version="0.2.0")], 7, "older than the cluster's feature level"),
            ([package('[ "$1" = daemon ] && echo broken && exit 3')], 8, "exited with code 3: broken"),
        ]:
            with self.subTest(message):
                self.assert_fails(node, words, code, message)
        self.assertEqual(set(self.upgrade(node, package(deb=True), "--dry-run").values()), {"planned"})
        self.assertEqual((self.installed(node), [other.log.count("daemon starting") for other in self.nodes]), before)
        self.assert_clean(self.nodes)

    def test_an_archive_cannot_reach_outside_its_directory(self):
        outside, before = self.programs(), self.installed(self.nodes[0])
        for links, file, message in [
            ({}, "../" * 20 + f"{outside}/written"[1:], "cannot unpack"),
            ({"link": outside}, "link/written", "cannot unpack"),
            ({"bin": outside}, "README.md", "`bin` is a symbolic link"),
            ({"top/bin": outside}, "top/README.md", "`bin` is a symbolic link"),
        ]:
            with self.subTest(file):
                with tarfile.open(path := self.directory() / "package.tar.gz", "w:gz") as archive:
                    for name, target in links.items():
                        entry = tarfile.TarInfo(name)
                        entry.type, entry.linkname = tarfile.SYMTYPE, str(target)
                        archive.addfile(entry)
                    archive.addfile(tarfile.TarInfo(file), io.BytesIO())
                self.assert_fails(self.nodes[0], [path], 2, message)
        self.assertFalse((outside / "written").exists())
        self.assertEqual(self.installed(self.nodes[0]), before)

    def test_a_downgrade_prints_a_warning(self):
        for version, is_older in [(f"{VERSION}-rc1", True), ("10.0.0", False)]:
            package = self.package(f'[ "$1" = --version ] && echo hivemind {version} && exit')
            notes = self.nodes[0].cli("cluster", "upgrade", package, "--dry-run").stderr
            self.assertEqual(f"warning: this is a downgrade: the package has version {version}" in notes, is_older)

    def test_the_leader_is_last_and_no_request_fails(self):
        leader, package = self.nodes.leader(), self.package()
        with Load(api_calls(self.nodes)):
            result = leader.json("cluster", "upgrade", package)
        self.assertEqual([row["status"] for row in result["nodes"]], ["upgraded"] * 3)
        self.assertEqual(result["nodes"][-1]["name"], leader.name)
        self.assertTrue(os.path.exists(result["snapshot"]))
        self.assertEqual(set(self.installed(leader).values()), {sha256(package)})
        for node in self.nodes:
            self.assertIn(str(package.parent), (node.programs / "hivemindd").read_text())
        self.assertEqual(set(self.upgrade(leader, package).values()), {"unchanged"})
        eventually(lambda: "begin-upgrade" in leader.cli("audit", "ls").stdout, "the audit record")
        self.assert_clean(self.nodes)

    def test_a_node_that_fails_rolls_back_and_the_upgrade_stops(self):
        first, second = self.nodes.followers()
        before, program = self.installed(first), sha256(second.programs / "hivemindd")
        package = self.package(on_trial(second.name, "exit 3"))
        with Load(api_calls(self.nodes)):
            error = self.assert_fails(first, [package], 8, f"`{second.name}` failed and rolled back: .* code 3")
        self.assertIn(f"upgraded so far: `{first.name}`\n", error)
        self.assertEqual(self.installed(first), before | {first.name: sha256(package)})
        self.assertEqual(sha256(second.programs / "hivemindd"), program)
        self.assert_clean(self.nodes)

    def test_one_upgrade_runs_at_a_time_and_another_continues_a_killed_one(self):
        leader, first = self.nodes.leader(), self.nodes.followers()[0]
        with self.paused_upgrade(leader, first, "--timeout", "2m") as (process, package):
            self.assert_fails(leader, [self.package()], 7, "another upgrade is in progress")
            process.kill()
        statuses = self.upgrade(leader, package)
        self.assertEqual(list(statuses.values()), ["unchanged", "upgraded", "upgraded"])
        self.assertEqual(statuses[first.name], "unchanged")
        self.assert_clean(self.nodes)
