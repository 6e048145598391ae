# SPDX-License-Identifier: Apache-2.0
"""The installer, apt, `cluster upgrade` and `hops update` with signed folders of stand-in packages."""

import json
import os
import shutil
import tempfile
from pathlib import Path

from nodes import CHECKOUT, PROGRAMS, run
from upgrades import MACHINE, VERSION, link, sha256

from clusters.releases import ReleaseTest

NEWER, OLDER = "99.0.0", f"{VERSION}-rc1"


class SignedFolders(ReleaseTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.publisher = cls.directory()
        cls.current, cls.newer, cls.older = (cls.release(each, cls.publisher) for each in (VERSION, NEWER, OLDER))
        cls.key, cls.foreign = cls.current / "release-key.gpg", cls.release(NEWER, cls.directory())

        unsigned, changed, swapped = (cls.copy(cls.newer) for _ in range(3))
        (unsigned / "SHA256SUMS.asc").unlink()
        for folder in (changed, swapped):
            for archive in folder.glob("*.tar.gz"):
                shutil.copy(cls.older / archive.name.replace(NEWER, OLDER), archive)
        (changed / "SHA256SUMS").write_text("".join(f"{sha256(f)}  {f.name}\n" for f in changed.glob("hivemind*")))
        cls.rejected = [
            (unsigned, "SHA256SUMS.asc"),
            (changed, "signature is wrong"),
            (cls.foreign, "signature is wrong"),
            (swapped, "checksum mismatch"),
            (cls.older, f"older than {VERSION}"),
        ]

    @classmethod
    def copy(cls, folder):
        return shutil.copytree(folder, Path(tempfile.mkdtemp(dir=cls.served)), dirs_exist_ok=True)

    @classmethod
    def release(cls, version, publisher, **variables):
        folder = Path(tempfile.mkdtemp(dir=cls.served))
        for is_deb in (True, False):
            shutil.copy(cls.package(deb=is_deb, version=version), folder)
        environment = cls.environment(XDG_DATA_HOME=publisher, **variables)
        run(
            "sh",
            "-c",
            '"$0" --public-key >"$1"',
            CHECKOUT / "packaging/sign",
            folder / "release-key.gpg",
            env=environment,
        )
        root = cls.directory() / f"hivemind-hops-{version}-linux-{MACHINE}"
        library = cls.hops_library(root, folder / "release-key.gpg")
        (root / "share").mkdir()
        (library / "hops").write_text(f"#!/bin/sh\necho hops {version}\n")
        (library / "hops").chmod(0o755)
        shutil.copy(CHECKOUT / "packaging/hops/install.sh", root)
        run("tar", "-C", root.parent, "-czf", folder / f"{root.name}.tar.gz", root.name)
        return cls.sign(folder, publisher, **variables)

    @classmethod
    def hops_library(cls, prefix, key):
        (library := prefix / "lib/hivemind-hops").mkdir(parents=True)
        for file in (CHECKOUT / "packaging/hops/link", CHECKOUT / "packaging/install-release", key):
            shutil.copy(file, library)
        return library

    def install(self, prefix, folder, *words, script=None, code=0):
        """As `curl URL/install.sh | sh -s -- URL` does."""
        text, environment = ((script or folder) / "install.sh").read_text(), self.environment(PREFIX=prefix)
        return run("sh", "-s", "--", self.url(folder), "hops", *words, stdin=text, env=environment, code=code)

    def test_the_installer_rejects_a_bad_release_on_a_new_machine(self):
        prefix = self.directory()
        for folder, message in self.rejected:
            with self.subTest(message):
                self.assertIn(message, self.install(prefix, folder, script=self.current, code=5).stderr)
        self.install(prefix, self.foreign, "--key", self.key, code=5)
        self.assertIn("would install", self.install(prefix, self.current, "--dry-run").stdout)
        self.assertEqual(self.files(prefix), {})

    def test_the_installer_trusts_the_installed_key_instead_of_its_own(self):
        self.install(prefix := self.directory(), self.current)
        self.assertEqual((prefix / "etc/hivemind/release-url").read_text(), self.url(self.current) + "\n")
        before = self.files(prefix)
        for folder, message in self.rejected:
            with self.subTest(message):
                self.assertIn(message, self.install(prefix, folder, code=5).stderr)
        self.assertEqual(self.files(prefix), before)
        self.install(prefix, self.foreign, "--key", self.foreign / "release-key.gpg")
        self.assertEqual(run(prefix / "bin/hivemind-hops").stdout, f"hops {NEWER}\n")

    def test_the_installer_keeps_the_exit_code_of_the_system_check_with_apt(self):
        folder, tools = self.copy(self.newer), self.directory()
        check = {"../lib/hivemind/check": (CHECKOUT / "packaging/check").read_bytes()}
        shutil.copy(self.package(deb=True, version=NEWER, files=check), folder)
        # The test must never install anything on this machine.
        (tools / "apt-get").symlink_to(shutil.which("false"))
        environment = self.environment(PATH=f"{tools}:{os.environ['PATH']}", PREFIX="/usr", HIVEMIND_JOIN="hmj_short")
        words = [self.sign(folder, self.publisher) / "install.sh", self.url(folder), "--key", self.key]
        self.assertIn("not a valid join token", run("sh", *words, env=environment, code=1).stderr)

    def test_a_release_passes_on_the_next_key(self):
        both, successor, prefix = self.directory() / "both.gpg", self.directory(), self.directory()
        last = self.release("100.0.0", successor)
        both.write_bytes(self.key.read_bytes() + (last / "release-key.gpg").read_bytes())
        self.install(prefix, self.current)
        self.install(prefix, last, code=5)
        self.install(prefix, self.release(NEWER, self.publisher, RELEASE_KEYRING=both))
        self.assertIn("hops 100.0.0", self.install(prefix, last).stdout)
        with self.assertRaisesRegex(AssertionError, "the signing key is not in"):
            self.sign(self.copy(last), self.publisher)

    def test_apt_accepts_the_folder_only_with_its_key(self):
        def apt(folder, code=0):
            (state := self.directory()).chmod(0o755)
            (state / "sources.list").write_text(f"deb [signed-by={self.key}] {self.url(folder)}/ ./\n")
            # apt deletes all other files from its folder of lists.
            (lists := state / "lists").mkdir()
            settings = {"Dir": state, "Dir::Etc": state, "Dir::State::Lists": lists, "Dir::Cache": state}
            settings |= {"Dir::State::status": "/dev/null", "APT::Sandbox::User": "root"}
            (state / "apt.conf").write_text("".join(f'{name} "{value}";\n' for name, value in settings.items()))
            options = {"env": self.environment(APT_CONFIG=state / "apt.conf"), "cwd": state}
            return run("sh", "-c", "apt-get update && apt-get download hivemind", code=code, **options), state

        self.assertEqual(*(sha256(next(folder.glob("*.deb"))) for folder in (self.newer, apt(self.newer)[1])))
        self.assertIn("not signed", apt(self.foreign, code=100)[0].stderr)

    def test_hops_replaces_itself(self):
        prefix = self.directory()
        link(PROGRAMS / "hops", hops := self.hops_library(prefix, self.key) / "hops")
        (prefix / "bin").mkdir()
        (prefix / "bin/hivemind-hops").symlink_to(hops)
        before, environment = self.files(prefix), self.environment()
        for folder, message in self.rejected:
            with self.subTest(message):
                self.assertIn(message, run(hops, "update", self.url(folder), env=environment, code=1).stderr)
        self.assertIn("is up to date", run(hops, "update", self.current, env=environment).stdout)
        self.assertIn(
            f"would install hivemind-hops {NEWER}", run(hops, "update", self.newer, "--dry-run", env=environment).stdout
        )
        self.assertEqual(self.files(prefix), before)
        (prefix / "etc/hivemind").mkdir(parents=True)
        (prefix / "etc/hivemind/release-url").write_text(self.url(self.newer) + "\n")
        self.assertEqual(json.loads(run(hops, "update", "--json", env=environment).stdout)["version"], NEWER)

    def test_cluster_upgrade_verifies_the_release(self):
        prefix, name = self.directory(), f"hivemind-{NEWER}-linux-{MACHINE}.tar.gz"
        node = self.node(
            "--min-healthy", "100ms", programs=shutil.copytree(self.programs(), prefix / "bin", copy_function=link)
        )
        self.assert_fails(node, [self.url(self.newer)], 2, "has no key")
        self.assert_fails(node, [self.package(), "--key", self.key], 1, "SHA256SUMS")
        (prefix / "lib/hivemind").mkdir(parents=True)
        shutil.copy(self.key, prefix / "lib/hivemind")
        for folder, message in self.rejected:
            sources = [self.url(folder), folder]
            sources += [] if folder == self.older else [f"{self.url(folder)}/{name}"]
            sources += [] if folder == self.older or "asc" in message else [folder / name]
            for source in sources:
                with self.subTest(source):
                    self.assert_fails(node, [source], 7 if folder == self.older else 1, message)
        self.assertEqual(self.installed(node), {"node1": None})

        for words in [
            [self.package()],
            [f"{self.url(self.foreign)}/{name}", "--sha256", sha256(self.foreign / name)],
            [self.foreign, "--key", self.foreign / "release-key.gpg"],
            [f"{self.url(self.older)}/{name.replace(NEWER, OLDER)}"],
        ]:
            self.assertEqual(self.upgrade(node, *words, "--dry-run"), {"node1": "planned"})
        (prefix / "etc/hivemind").mkdir(parents=True)
        (prefix / "etc/hivemind/release-url").write_text(self.url(self.newer) + "\n")
        self.assertEqual(self.upgrade(node, "latest"), {"node1": "upgraded"})
        self.assertEqual(self.installed(node), {"node1": sha256(self.newer / name)})


class Notices(ReleaseTest):
    def test_every_linked_package_has_a_notice(self):
        text = run(CHECKOUT / "packaging/notices", PROGRAMS, "hivemind", "hivemind-hops", "hivemind-fleet").stdout
        for words in (
            "\nswift-nio 2.",
            "Gwendal Roué",
            "The OpenSSL Project",
            "Kirill Simonov",
            "WIDE Project",
            "Unicode",
            "The RE2 Authors",
        ):
            self.assertIn(words, text)

    def test_a_component_without_a_notice_fails(self):
        for fields, message in [
            ({}, "new 1 has no"),
            ({"notices": ["MIT"], "without_notice": ["CNew"]}, "CNew of new"),
        ]:
            record = {"hivemind": [{"name": "new", "version": "1", **fields}]}
            ((folder := self.directory()) / "dependencies.json").write_text(json.dumps(record))
            self.assertIn(message, run(CHECKOUT / "packaging/notices", folder, "hivemind-client", code=1).stderr)
