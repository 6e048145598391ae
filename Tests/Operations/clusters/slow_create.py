# SPDX-License-Identifier: Apache-2.0
"""What `cluster create` rejects, and how it follows the SSH configuration."""

import json
import os
import pty
import subprocess

from nodes import DEADLINE, PROGRAMS, eventually

from clusters.test_create import DOMAIN, CreateTest
from clusters.test_setup import read_until, start


class Rejections(CreateTest):
    def rejected(self, *words, code):
        text = self.create(*words, code=code).stderr
        self.assertIn("nothing was changed", text)
        return text

    def test_bad_arguments_contact_no_server(self):
        (one,) = self.machines("one")
        self.user.cli("context", "ls")
        for words, message in (
            (["--domain", "https://example.com"], "not a URL"),
            (["--serve-dns"], "needs --domain"),
            (["--email", "nobody"], "invalid email"),
            (["--acme-directory", "http://ca.test/dir"], "not an https"),
            (["--acme-ca-file", "daemon.yaml"], "needs --acme-directory"),
            (["--acme-directory", "https://ca.test/dir", "--acme-ca-file", "daemon.yaml"], "no certificate"),
            (["--advertise", "10.0.0.1", "--advertise", "10.0.0.2"], "once for each server"),
            (["--context", "local"], "reserved"),
            (["--package", "daemon.yaml"], "not a Hivemind package"),
            (["bad host"], "invalid SSH destination"),
        ):
            self.assertIn(message, self.create("one", *words, code=2).stderr)
        self.assertFalse((one.directory / "calls").exists())

    def test_the_problems_of_all_servers_are_reported_at_once(self):
        one, two, three = self.machines("one", "two", "three")
        two.sh("setsid -f busybox httpd -f -p 80 -h /root >/dev/null 2>&1")
        eventually(lambda: two.sh("ss -Htln sport = 80"), "the other web server")
        three.write("/usr/local/bin/date", "#!/bin/sh\necho $(($(/bin/date +%s) + 300))\n")
        three.sh("chmod +x /usr/local/bin/date; rm /usr/sbin/haproxy")
        text = self.rejected("hmt-guest@one", "two", "three", *DOMAIN, code=5)
        self.assertRegex(text, r"(?s)3 problems.*one: .*sudo.*two needs TCP port 80 .*`busybox`.*clocks .* differ")
        three.sh("rm /usr/local/bin/date")
        self.assertIn("no HAProxy", self.rejected("one", "three", *DOMAIN, code=7))
        self.assertIn("same server", self.rejected("one", f"root@{one.address}", *DOMAIN, code=2))
        rule = "add table ip f; add chain ip f in { type filter hook input priority 0; }; add rule ip f in tcp dport 4484 drop"
        three.sh(f"nft '{rule}'")
        self.assertIn("one cannot reach TCP port 4484 of three", self.rejected("one", "three", "--no-encrypt", code=7))
        if self.user.run("ip", "link", "add", "wg0", "type", "wireguard", code=None).returncode != 0:
            self.assertRegex(self.rejected("one", code=7), r"(?s)no WireGuard.*--no-encrypt")
        self.assert_untouched(one, two, three)

    def test_a_package_that_one_server_rejects_is_installed_on_none(self):
        one, two = self.machines("one", "two")
        two.sh("mount -o remount,size=1m /usr/local")
        self.assertIn("disk space", self.rejected("one", "two", *DOMAIN, code=1))
        eventually(lambda: self.assert_untouched(one, two) is None)

    def test_a_server_that_is_in_use_is_never_taken_over(self):
        fresh, used, ours = self.machines("fresh", "used", "ours")
        used.sh(f"install {PROGRAMS}/hivemind {PROGRAMS}/hivemindd /usr/local/bin")
        daemon = "setsid -f hivemind daemon >/run/log 2>&1"
        used.sh(daemon)
        eventually(lambda: used.sh("hivemind deploy web --image web:1 --no-wait"), "an app")
        for order in (["fresh", "used"], ["used", "fresh"]):
            self.assertIn("used is in use: it has 1 app", self.rejected(*order, *DOMAIN, code=7))
        used.sh("pid=$(pgrep -ox hivemindd); kill $pid; while kill -0 $pid; do sleep 0.1; done")
        self.assertRegex(self.create("used", *DOMAIN, code=7).stderr, "it has 1 app|data of apps")
        used.sh(daemon)
        eventually(lambda: used.sh("hivemind app delete web --yes"), "the daemon")
        used.sh(f"hivemind cluster init --advertise {used.address}")
        self.create("ours", *DOMAIN)
        for order in (["fresh", "used"], ["used", "fresh"], ["ours", "used"], ["fresh", "ours"]):
            self.assertIn("belongs to another cluster", self.rejected(*order, *DOMAIN, code=7))
        other = self.rejected("ours", "fresh", "--domain", "other.example.com", "--no-encrypt", code=7)
        self.assertIn("whose domain is apps.example.com", other)
        self.assertIn("not encrypted", self.rejected("ours", code=7))
        self.assert_untouched(fresh)
        self.assertNotIn("domain", json.loads(used.sh("hivemind cluster status -o json")))

        ours.sh("pid=$(pgrep -ox hivemindd); kill $pid; while kill -0 $pid; do sleep 0.1; done")
        self.assertEqual(len(json.loads(self.create("ours", "fresh", *DOMAIN, "-o", "json").stdout)["nodes"]), 2)


class Settings(CreateTest):
    def test_a_new_host_key_is_accepted_only_as_ssh_would(self):
        (one,) = self.machines("one")
        known, config = one.known_hosts.read_text(), one.directory / "ssh_config"
        words = ["cluster", "create", "one", *DOMAIN, "--dry-run"]
        one.trust("")
        self.assertIn("unknown SSH host key", self.user.cli(*words, code=3).stderr)

        for answer, code in ((b"no\n", 3), (b"yes\n", 0)):
            ours, theirs = pty.openpty()
            self.addCleanup(os.close, ours)
            self.addCleanup(os.close, theirs)
            command = [*self.user.enter, "setsid", "--ctty", "--wait", PROGRAMS / "hivemind", *words]
            with subprocess.Popen(command, env=self.user.env, stdin=theirs, stdout=theirs, stderr=theirs) as asked:
                self.addCleanup(asked.kill)
                read_until(ours, "continue connecting")
                os.write(ours, answer)
                self.assertEqual(asked.wait(DEADLINE), code)

        config.write_text("StrictHostKeyChecking accept-new\n" + config.read_text())
        one.trust("")
        self.user.cli(*words)
        self.assertIn(known.split()[2], one.known_hosts.read_text())
        one.trust((one.directory / "user.pub").read_text())
        self.assertIn("has changed", self.user.cli(*words, code=3).stderr)

    def test_the_recovery_code_survives_a_killed_client_and_opens_a_backup(self):
        (one,) = self.machines("one")
        with start(self.user, "cluster", "create", "one", "--no-encrypt") as command:
            eventually(lambda: one.sh(f"ls {one.data}/identity/ca.pem"), "the new cluster", within=300)
            command.kill()
        made = json.loads(self.create("one", "--no-encrypt", "-o", "json").stdout)
        self.assertEqual((made["context"], made["dns_records"]), ("cluster", []))
        self.assertRegex(made["url_warning"]["hint"], r"ssh -N -L (\d+):127.0.0.1:\1 one")
        self.user.cli("cluster", "backup", "export", "state.backup")
        restore = ["admin", "restore", "state.backup", "--data-dir", "new", "--advertise", self.user.address]
        self.user.cli(*restore, "--node", "one", "--recovery-code-stdin", stdin=made["recovery_code"])

    def test_another_context_is_never_replaced(self):
        self.machines("one", "two")
        self.create("one", *DOMAIN)
        self.assertIn("exists", self.create("two", *DOMAIN, "--context", "apps.example.com", code=7).stderr)
        made = json.loads(self.create("two", *DOMAIN, "-o", "json").stdout)
        self.assertEqual(made["context"], "apps.example.com-2")
        self.assertEqual(self.user.json("status")["node"], "two")
        self.assertEqual(self.user.json("status", "--context", "apps.example.com")["node"], "one")
