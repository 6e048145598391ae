# SPDX-License-Identifier: Apache-2.0
"""A release of the built programs: its contents, its installation with apt, and the steps of the workflows."""

import json
import os
import re
import subprocess

import scanners
from nodes import CHECKOUT, PROGRAMS, Node, eventually, free_port, needs, run
from upgrades import DEBIAN_NAMES, MACHINE, VERSION, sha256

from clusters.releases import ReleaseTest

ARCHITECTURE = DEBIAN_NAMES[MACHINE]
PACKAGES = ("hivemind", "hivemind-client", "hivemind-hops", "hivemind-fleet")


class RealRelease(ReleaseTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.folder = cls.served / "release"
        cls.variables = os.environ | {"RELEASE_DIR": str(cls.folder), "XDG_DATA_HOME": str(cls.directory())}
        run(CHECKOUT / "packaging/release", PROGRAMS, "--quick", env=cls.variables, timeout=2400)

    def test_the_signature_covers_every_file(self):
        run("gpgv", "--keyring", "./release-key.gpg", "SHA256SUMS.asc", "SHA256SUMS", cwd=self.folder)
        listed = dict(line.split()[::-1] for line in (self.folder / "SHA256SUMS").read_text().splitlines())
        self.assertEqual(listed, {f.name: sha256(f) for f in self.folder.iterdir() if "SHA256SUMS" not in f.name})
        for end in (
            "_hops-*.whl",
            "_launcher-*.whl",
            "builder-*.tar.gz",
            "postgres-tools-*.tar.gz",
            "client-*-image-*.tar",
            "fleet-*-image-*.tar",
        ):
            self.assertEqual(len(list(self.folder.glob(f"hivemind*{end}"))), 1, end)

    def test_each_package_has_the_notices_of_its_components_in_the_sbom(self):
        sbom = json.loads((self.folder / f"hivemind-{VERSION}-sbom-{ARCHITECTURE}.cdx.json").read_text())
        contents = {entry["ref"]: [each.split("@")[0] for each in entry["dependsOn"]] for entry in sbom["dependencies"]}
        self.assertLessEqual(
            {"swift-nio", "docker.io", "docker-buildx", "patroni", "pgbackrest", "restic", "libjs-xterm"},
            set(contents["hivemind"]),
        )
        self.assertIn("duckdb", contents["hivemind-hops"])
        self.assertNotIn("swift-nio", contents["hivemind-client"])
        for package in PACKAGES:
            for command in (
                f"dpkg-deb --fsys-tarfile {package}_*.deb | tar -xO ./usr/share/doc/{package}/copyright",
                f"tar -xzOf {package}-{VERSION}-linux-*.tar.gz --wildcards '*/share/doc/{package}/copyright'",
            ):
                text = run("sh", "-c", command, cwd=self.folder).stdout
                self.assertEqual([name for name in contents[package] if f"=\n{name}" not in text], [], command)

    def test_one_command_installs_with_apt_and_another_upgrades(self):
        # The overlays of a private mount namespace take all changes. An empty /run hides systemd. apt has no other source.
        mounts = "mount -t tmpfs none /run; mount -t tmpfs none $0; for d in usr var etc; do mkdir $0/$d $0/$d.work; "
        mounts += "mount -t overlay none -o lowerdir=/$d,upperdir=$0/$d,workdir=$0/$d.work /$d; done; "
        mounts += "rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /etc/apt/apt.conf.d/*; echo ready; read x"
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        holder = self.enterContext(
            subprocess.Popen(["unshare", "--mount", "sh", "-ec", mounts, self.directory()], **pipes)
        )
        self.assertEqual(holder.stdout.readline(), b"ready\n")

        class Installed(Node):
            enter = ("nsenter", f"--mount=/proc/{holder.pid}/ns/mnt", "--")

        node = self.keep(Installed("--min-healthy", "1s", programs="/usr/bin"))
        node.run(
            "sh", "-c", "curl -fsSL $0/install.sh | sh -s -- $0 hivemind hops fleet", self.url(self.folder), timeout=600
        )
        self.assertIn(VERSION, node.run("/usr/bin/hivemind-fleet", "--version").stdout)
        self.assertIn("is up to date", node.run("/usr/bin/hivemind-hops", "update").stdout)
        node.run("apt-get", "update", "--error-on=any")
        self.assertIn(self.url(self.folder), node.run("apt-cache", "policy", "hivemind").stdout)
        self.assertEqual(self.upgrade(node.start(), "latest", "--timeout", "2m"), {"node1": "upgraded"})
        self.assertEqual(
            self.installed(node), {"node1": sha256(self.folder / f"hivemind_{VERSION}_{ARCHITECTURE}.deb")}
        )

    def test_the_client_installs_from_the_folder_itself(self):
        prefix = self.directory()
        run("sh", self.folder / "install.sh", "client", env=self.environment(PREFIX=prefix))
        self.assertIn(VERSION, run(prefix / "bin/hivemind", "--version").stdout)
        self.assertEqual(sha256(prefix / "lib/hivemind/release-key.gpg"), sha256(self.folder / "release-key.gpg"))

    def test_a_vulnerable_image_fails_the_scan(self):
        needs(scanners.TRIVY, "Trivy")
        # Advisories name the source package, here that of busybox-static.
        for package, code in (("libfoo", 0), ("busybox", 1)):
            (database := (cache := self.directory()) / "db").mkdir()
            for name, content in scanners.database(advisories={"CVE-2099-1": (package, "HIGH", "9:9", "")}).items():
                (database / name).write_bytes(content.encode() if isinstance(content, str) else content)
            variables = self.variables | {"TRIVY_CACHE_DIR": str(cache), "TRIVY_SKIP_DB_UPDATE": "true"}
            done = run("unshare", "--net", CHECKOUT / "scripts/audit", "images", env=variables, code=code, timeout=600)
            self.assertEqual("CVE-2099-1" in done.stdout, bool(code))

    def test_a_dangerous_call_is_the_only_finding_in_the_code(self):
        needs(scanners.TRIVY, "Trivy")
        clone = self.directory() / "clone"
        run("git", "clone", "--quiet", CHECKOUT, clone)
        (clone / "Sources/Planted.swift").write_text("popen(command, mode)\n")
        done = run(clone / "scripts/audit", "code", code=1, timeout=600)
        self.assertEqual(re.findall(r"(?m)^\S+:\d+: .*", done.stdout), ["Sources/Planted.swift:1: unsafe-libc"])

    def test_the_images_are_pushed_under_one_tag(self):
        directory, address = self.directory(), f"127.0.0.1:{free_port()}"
        settings = {
            "version": 0.1,
            "storage": {"filesystem": {"rootdirectory": str(directory)}},
            "http": {"addr": address},
        }
        (directory / "registry.json").write_text(json.dumps(settings))
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        registry = self.enterContext(
            subprocess.Popen(["docker-registry", "serve", directory / "registry.json"], **quiet)
        )
        self.addCleanup(registry.kill)
        (configuration := directory / ".config/containers").mkdir(parents=True)
        (configuration / "registries.conf").write_text(f'[[registry]]\nlocation = "{address}"\ninsecure = true\n')
        variables = self.environment(RELEASE_DIR=self.folder, HOME=directory)
        eventually(lambda: run("curl", "-fs", f"http://{address}/v2/", env=variables), "the registry")
        run(CHECKOUT / "scripts/ci", "push", f"{address}/Team", "main", env=variables, timeout=600)
        for name in ("client", "fleet"):
            image = json.loads(
                run("skopeo", "inspect", f"docker://{address}/team/hivemind-{name}:main", env=variables).stdout
            )
            self.assertEqual(image["Architecture"], ARCHITECTURE)
