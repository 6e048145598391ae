# SPDX-License-Identifier: Apache-2.0
"""From new Debian servers to a site with HTTPS: the client's installer, `cluster create` and `up`."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time

from debian_server import DISKS
from nodes import CHECKOUT, eventually
from page.acme import CertificateServer

from .new_servers import DOMAIN, NewServers

# isort: split
from browser import Browser


class FirstHour(NewServers):
    def create(self, *words, **options):
        return self.user.cli("cluster", "create", *words, timeout=900, **options)

    def assert_new(self, *servers):
        for server in servers:
            look = "ls -d /usr/bin/hivemind /usr/bin/containerd /var/lib/hivemind /usr/local/.hivemind-*"
            self.assertEqual(server.sh(look, code=None), "")

    def test_three_servers_serve_an_app_and_the_web_ui_with_trusted_certificates(self):
        servers = one, two, three = self.server(), self.server(), self.server(behind_nat=True)
        self.configure_ssh(servers, f"Host inner\nHostName {two.address}\nUser root\nProxyJump root@{one.address}\n")
        three.sh("useradd -m -p '*' ubuntu && cp -r /root/.ssh /home/ubuntu && chown -R ubuntu /home/ubuntu")
        ca = self.enterContext(CertificateServer(self.hosts))
        ca.add_record(f"hivemind.{DOMAIN}", three.address)
        ca.add_record(f"shop.{DOMAIN}", two.address)
        words = [f"root@{one.address}", "inner", f"ubuntu@{three.address}", *self.flags(ca)]

        known = (self.home / "known_hosts").read_text()
        (self.home / "known_hosts").write_text(
            f"{three.address} {(DISKS / 'key.pub').read_text()}" + known.replace(three.address, "x")
        )
        self.assertIn(f"host key of {three.address} has changed", self.create(*words, code=3).stderr)
        (self.home / "known_hosts").write_text(known)
        three.sh("mv /usr/bin/sudo /root")
        self.assertIn("sudo is missing", self.create(*words, code=5).stderr)
        three.sh("mv /root/sudo /usr/bin && echo 'ubuntu ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ubuntu")
        two.sh("systemd-run -u other busybox httpd -f -p 80")
        eventually(lambda: two.sh("ss -Htln sport = 80"), "the other web server")
        self.assertIn("inner needs TCP port 80", self.create(*words, code=7).stderr)
        two.sh("systemctl stop other")
        self.assertIn("would install `hivemind_", self.create(*words, "--dry-run").stdout)
        self.assert_new(*servers)

        begun = time.monotonic()
        made = json.loads(self.create(*words, "-o", "json").stdout)
        print(f"cluster create took {time.monotonic() - begun:.0f} s, with apt", file=sys.stderr)
        self.assertNotIn("url_warning", made)
        self.assertEqual([node["public_address"] for node in made["nodes"]], [server.address for server in servers])
        records = [{"name": f"*.{DOMAIN}", "type": "A", "value": server.address} for server in servers]
        self.assertCountEqual(made["dns_records"], records)
        curl = ["curl", "-sSf", "--noproxy", "*", "--cacert", ca.root]
        self.user.run(*curl, f"https://hivemind.{DOMAIN}/")

        (self.home / ".pki/nssdb").mkdir(parents=True)
        self.user.run("certutil", "-d", "sql:.pki/nssdb", "-A", "-n", "pebble", "-t", "C,,", "-i", ca.root)
        names = f"--host-resolver-rules=MAP hivemind.{DOMAIN} {three.address}, MAP shop.{DOMAIN} {two.address}"
        browser = self.enterContext(Browser(self.home, self.user.enter, flags=[f"{names}, MAP * ~NOTFOUND"]))
        browser.open(made["url"])
        eventually(lambda: "debian-3" in "".join(browser.texts("main")), "the overview")
        self.assertEqual([node["role"] for node in self.user.json("node", "ls")["items"]], ["voter"] * 3)

        shutil.copy("/bin/busybox", shutil.copytree(CHECKOUT / "examples/shop", self.home / "shop"))
        compose = self.home / "shop/compose.yaml"
        compose.write_text(compose.read_text().replace("shop.example.com", "shop"))
        self.assertIn(
            f"https://shop.{DOMAIN}", "".join((done := self.user.cli("up", "shop", timeout=900)).stdout + done.stderr)
        )
        self.assertIn("Hello", eventually(lambda: self.user.run(*curl, f"https://shop.{DOMAIN}/").stdout, "the site"))
        browser.open(f"https://shop.{DOMAIN}/")
        eventually(lambda: browser.texts("body") == ["Hello from Hivemind\n"], "the site in the browser")
        for server in servers:
            self.assertEqual(server.sh("systemctl is-enabled hivemind"), "enabled\n")

    def interrupt(self, words, at):
        """Presses Ctrl-C when the progress shows this text."""
        command = [
            str(word) for word in (*self.user.enter, self.user.programs / "hivemind", "cluster", "create", *words)
        ]
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        with subprocess.Popen(command, env=self.user.env, start_new_session=True, **streams) as process:
            self.addCleanup(process.kill)
            seen = []
            while not seen or at not in seen[-1]:
                seen.append(process.stderr.readline())
                self.assertTrue(seen[-1], f"no {at!r} in {seen}")
            if at == "installing":
                eventually(lambda: self.servers[0].sh("pgrep -x dpkg"), "dpkg", within=600)
            os.killpg(process.pid, signal.SIGINT)
            errors = process.communicate(timeout=300)[1]
        self.assertEqual(process.returncode, 130, errors)
        self.assertRegex(errors, "interrupted\nhint: run the same command again")

    def test_the_same_command_continues_after_ctrl_c_at_each_step(self):
        self.servers = [self.server(), self.server()]
        self.configure_ssh(self.servers)
        ca = self.enterContext(CertificateServer(self.hosts))
        words = [*(f"root@{server.address}" for server in self.servers), *self.flags(ca)]
        for step in ("checking", "uploading", "installing", "creating the", "joining", "setting up", "certificate"):
            self.interrupt(words, at=step)

        # The DNS records are usually added after the command has printed them.
        text = self.create(*words).stdout
        self.assertRegex(text, r"recovery code.*\n  (\w{4}-){12}\w{4}\n")
        self.assertRegex(text, r"a step is missing.*\n.*DNS")
        self.assertEqual([node["state"] for node in self.user.json("node", "ls")["items"]], ["ready"] * 2)
        self.assertEqual(self.servers[0].sh("dpkg --audit; find /usr/local -name '.hivemind-*'"), "")
        ca.add_record(f"hivemind.{DOMAIN}", re.search(r" A +(\S+)", text)[1])
        curl = ["curl", "-sSf", "--noproxy", "*", "--cacert", ca.root]
        eventually(lambda: self.user.run(*curl, f"https://hivemind.{DOMAIN}/"), "the certificate", within=300)
        self.assertTrue(self.user.json("ui")["url"].startswith(f"https://hivemind.{DOMAIN}/"))

    def test_one_server_answers_for_its_domain(self):
        self.configure_ssh([server := self.server()])
        words = [f"root@{server.address}", "--domain", DOMAIN, "--serve-dns", "--no-encrypt", "-o", "json"]
        package = next(self.release.glob("hivemind_*.deb"))
        records = json.loads(self.create(*words, "--package", package).stdout)["dns_records"]
        (name,) = [record["value"] for record in records if record["type"] == "NS"]
        self.assertIn({"name": name, "type": "A", "value": server.address}, records)
        dig = ["dig", "+short", f"@{server.address}", f"shop.{DOMAIN}"]
        eventually(lambda: self.user.run(*dig).stdout == f"{server.address}\n", "an answer")
