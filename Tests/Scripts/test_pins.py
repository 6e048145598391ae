# SPDX-License-Identifier: Apache-2.0
"""The downloads of bundled programs, from a mirror in a temporary folder."""

import hashlib
import os
import re
import shutil
import subprocess
import tempfile
import unittest
import zipfile
from pathlib import Path

from planted import ROOT

ARCHITECTURE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
WORKS = "#!/bin/sh\necho {version}\n"


def sha256(file: Path) -> str:
    return hashlib.sha256(file.read_bytes()).hexdigest()


class ListTests(unittest.TestCase):
    def setUp(self) -> None:
        lines = (ROOT / "packaging/pins.txt").read_text().splitlines()
        self.lines = [line for line in lines if line and not line.startswith("#")]

    def test_every_file_has_a_source_and_a_checksum(self) -> None:
        for line in self.lines:
            self.assertRegex(line, r"^\S+ (amd64|arm64|all) (trixie|forky|conda-forge|pypi) \S+ [0-9a-f]{64}$")

    def test_both_architectures_have_the_same_packages(self) -> None:
        def packages(architecture: str) -> list[tuple[str, str]]:
            rows = [line.split() for line in self.lines if line.split()[1] == architecture]
            return sorted((row[0], re.split(r"_|-[\d.]+-\w+\.conda", Path(row[3]).name)[0]) for row in rows)

        self.assertEqual(packages("amd64"), packages("arm64"))

    def test_versions_that_other_files_name_are_those_of_the_list(self) -> None:
        def version(pattern: str) -> str:
            [found] = set(re.findall(pattern + r"([\d.]+)", "\n".join(self.lines)))
            return str(found)

        tools = f"pinned={version(' patroni-')}-{version('/pgbackrest_')}-"
        self.assertIn(tools, (ROOT / "packaging/postgres-tools").read_text())
        self.assertIn(tools, (ROOT / "Sources/Python/replica/assemble.sh").read_text())
        duckdb = f"duckdb-cli=={version('duckdb_cli-')}\n"
        self.assertIn(duckdb, (ROOT / "Tests/Hops/requirements/hops.txt").read_text())
        manual = (ROOT / "docs/reference/bundled-programs.md").read_text()
        for name in ("/docker.io_", "/docker-buildx-", "/restic_", " patroni-", "/pgbackrest_", "duckdb_cli-"):
            self.assertIn(f"| {version(name)}", manual)


class DownloadTests(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.mirror, self.cache, self.scripts = (self.root / name for name in ("mirror", "hivemind", "packaging"))
        self.mirror.mkdir()
        self.scripts.mkdir()
        for name in ("download", "restic", "update-pins"):
            shutil.copy(ROOT / "packaging" / name, self.scripts)
        # The test's mirror has no signature.
        with (self.scripts / "download").open("a") as file:
            file.write("trust=trusted=yes\n")

    def tree(self, files: dict[str, str]) -> Path:
        tree = Path(tempfile.mkdtemp(dir=self.root))
        for name, text in files.items():
            (tree / name).parent.mkdir(0o755, parents=True, exist_ok=True)
            (tree / name).write_text(text)
            (tree / name).chmod(0o755)
        return tree

    def publish(self, version: str, program: str = WORKS) -> Path:
        """Replaces the package of the mirror, as Debian does."""
        shutil.rmtree(self.mirror)
        index = self.mirror / f"dists/trixie/main/binary-{ARCHITECTURE}/Packages"
        index.parent.mkdir(parents=True)
        control = f"Package: restic\nVersion: {version}\nArchitecture: {ARCHITECTURE}\n"
        files = {"usr/bin/restic": program.format(version=version), "usr/share/doc/restic/copyright": "licence"}
        file = self.mirror / f"restic_{version}_{ARCHITECTURE}.deb"
        tree = self.tree(files | {"DEBIAN/control": control})
        subprocess.run(["dpkg-deb", "-Znone", "--build", tree, file], check=True, capture_output=True)
        index.write_text(f"{control}Filename: {file.name}\nSize: {file.stat().st_size}\nSHA256: {sha256(file)}\n")
        return file

    def publish_conda(self) -> Path:
        """A package in the format of buildx's. It contains restic, so that one script covers both formats."""
        tree = self.tree({"bin/restic": WORKS.format(version="1"), "info/licenses/LICENSE": "licence"})
        file = self.mirror / "restic-1-0.conda"
        with zipfile.ZipFile(file, "w") as package:
            content = subprocess.check_output(["tar", "-C", tree, "--zstd", "-c", "bin", "info"])
            package.writestr("pkg-restic-1-0.tar.zst", content)
        return file

    def pin(self, file: Path, checksum: str = "") -> str:
        source = "trixie" if file.suffix == ".deb" else "conda-forge"
        text = f"# A comment.\n\nrestic {ARCHITECTURE} {source} {file.name} {checksum or sha256(file)}\n"
        (self.scripts / "pins.txt").write_text(text)
        return text

    def start(self, script: str = "restic") -> subprocess.CompletedProcess[str]:
        url = f"file:{self.mirror}"
        env = os.environ | {"XDG_CACHE_HOME": str(self.root), "DEBIAN_MIRROR": url, "CONDA_MIRROR": url}
        return subprocess.run([self.scripts / script], env=env, capture_output=True, text=True, timeout=60, check=False)

    def assert_gets(self, version: str) -> str:
        done = self.start()
        self.assertEqual(done.returncode, 0, done.stderr)
        for program in (done.stdout.strip(), self.cache / "restic"):
            self.assertEqual(subprocess.check_output([program], text=True).strip(), version)
        return done.stderr

    def assert_fails(self, message: str) -> None:
        done = self.start()
        self.assertEqual((done.returncode, done.stdout), (1, ""), done.stderr)
        self.assertRegex(done.stderr, f"error: .*{message}.*\nhint: ")
        self.assertEqual(list(self.cache.iterdir()), [])

    def test_a_listed_file_is_downloaded_once_and_a_new_pin_again(self) -> None:
        self.pin(self.publish_conda())
        self.assertNotIn("warning", self.assert_gets("1"))
        file = self.publish("2")
        self.assertEqual(self.assert_gets("1"), "")
        self.pin(file)
        self.assertNotIn("warning", self.assert_gets("2"))

    def test_a_wrong_checksum_is_rejected(self) -> None:
        for file in (self.publish("1"), self.publish_conda()):
            self.pin(file, "0" * 64)
            self.assert_fails(f"{file.name} has the checksum {sha256(file)}")

    def test_a_missing_file_is_an_error(self) -> None:
        for file in (self.publish("1"), self.publish_conda()):
            self.pin(file)
            file.unlink()
            self.assert_fails(f"cannot download {file.name}")

    def test_a_file_that_debian_has_replaced_gives_the_newer_one_with_a_warning(self) -> None:
        self.pin(self.publish("1"))
        self.publish("2")
        self.assertIn("warning: Debian has replaced restic_1", self.assert_gets("2"))

    def test_a_replacement_must_match_the_package_list(self) -> None:
        self.pin(self.publish("1"))
        self.publish("2").write_text("damaged")
        self.assert_fails("has the checksum")

    def test_an_older_or_unusable_replacement_is_rejected(self) -> None:
        self.pin(self.publish("2"))
        self.publish("1")
        self.assert_fails("only restic 1")
        self.publish("3", "#!/bin/sh\necho unknown flag; exit 1\n")
        self.assert_fails("cannot use the downloaded restic: unknown flag")

    def test_an_update_lists_the_present_version(self) -> None:
        expected = self.pin(old := self.publish("1")).replace(sha256(old), "{}").replace("restic_1", "restic_2")
        new = self.publish("2")
        self.assertEqual(self.start("update-pins").returncode, 0)
        self.assertEqual((self.scripts / "pins.txt").read_text(), expected.format(sha256(new)))
