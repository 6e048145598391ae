# SPDX-License-Identifier: Apache-2.0
"""Crashes and health checks that the image or the settings explain."""

import json
import re
import typing
from pathlib import Path

from nodes import run

from why import containers
from why.containers import forever, shell
from why.support import apply_fix, findings

SLEEP = "exec sleep 100000"
SERVER = ["--", "httpd", "-f", "-h", "/www"]
QUICK = ["--health-interval", "1s", "--health-retries", "2"]


class Crashes(containers.Faults):
    apps: typing.ClassVar = {
        "daemon": ["--", "httpd", "-h", "/www"],
        "shell": [],
        "memory": shell(f"dd if=/dev/zero of=/dev/null bs=40M count=1 && {SLEEP}", "--memory", "32m"),
        "heap": shell("echo 'FATAL ERROR: Allocation failed - JavaScript heap out of memory'; exit 134"),
        "segfault": shell("sh -c 'kill -SEGV $$'; exit $?"),
        "windows": shell("/app/windows.sh"),
        "mode": ["--volume", "@HOME/scripts:/mnt", "--", "/mnt/plain.sh"],
        "noexec": shell("cp /app/serve /tmp/ && /tmp/serve", "--tmpfs", "/tmp"),
        "library": ["--", "/app/linked"],
        "program": shell("psql --version"),
        "oneword": ["--", "sleep 100000"],
        "hidden": ["--volume", "@HOME/scripts:/app", "--", "/app/serve"],
        "covered": shell(f"cat /www/index.html && {SLEEP}", "--tmpfs", "/www"),
        "directory": shell(f"cat /etc/app.conf && {SLEEP}", "--volume", "@HOME/scripts:/etc/app.conf"),
        "file": shell(f"cat /etc/app.conf && {SLEEP}"),
        "variable": shell(f": ${{DATABASE_URL:?}}; {SLEEP}"),
        "root": shell(f"touch /tmp/x && {SLEEP}", "--read-only"),
        "mount": forever("touch /mnt/x", "--volume", "@HOME/scripts:/mnt:ro"),
        "capability": shell(f"chown 5 /www && {SLEEP}", "--cap-drop", "all"),
        "port": ["--user", "1234", "--sysctl", "net.ipv4.ip_unprivileged_port_start=1024", *SERVER],
        "curl": ["--health-cmd", "curl -f http://localhost/ || exit 1", *QUICK, *SERVER],
        "path": ["--health-http", ":80/healthz", *QUICK, *SERVER],
        "dialed": ["--health-cmd", "wget -qO- http://127.0.0.1:81/", *QUICK, *SERVER],
        "sixth": ["--health-cmd", "wget -qO- http://[::1]/ # localhost:80/", *QUICK, *SERVER, "-p", "0.0.0.0:80"],
        "unset": ["--", "sleep", "$PAUSE"],
        "greedy": shell(f"dd if=/dev/zero of=/dev/null bs=40M count=1 && {SLEEP}", "--memory", "16m"),
        "slow": ["--health-cmd", "sleep 2", "--health-timeout", "1s", *QUICK, *SERVER],
        "literal": ["--env", "DELAY=100000", "--", "sleep", "$DELAY"],
        "twice": shell("httpd -h /www; httpd -f -h /www"),
        "caller": shell(f"wget -qO- $URL && {SLEEP}", "--env", "URL=http://good:8080"),
        "good": SERVER,
        "empty": shell("echo 'Error: no password is specified'; exit 1", "--env", "DB_PASS=", "--env", "THEME="),
        "vague": shell("echo 'cannot go on'; exit 1", "--env", "THEME="),
    }

    @classmethod
    def files(cls):
        """A program of this machine with its loader, but without its libraries."""
        [loader] = re.findall(r"^\s*(/\S+) \(", run("ldd", "/usr/bin/true").stdout, re.M)
        return {"app/linked": Path("/usr/bin/true").read_bytes(), loader[1:]: Path(loader).read_bytes()}

    @classmethod
    def prepare(cls):
        (cls.one.directory / "scripts").mkdir()
        (cls.one.directory / "scripts/plain.sh").write_text(f"#!/bin/sh\n{SLEEP}\n")

    def test_faults_with_a_command(self):
        for name, code, phrase in [
            ("daemon", "exits_immediately", "moves to the background"),
            ("shell", "exits_immediately", "no terminal"),
            ("memory", "out_of_memory", "the limit is 32 MiB"),
            ("noexec", "program_not_executable", "noexec"),
            ("oneword", "missing_program", "one word"),
            ("hidden", "hidden_by_mount", "hides `/app/serve`"),
            ("covered", "hidden_by_mount", "hides `/www/index.html`"),
            ("literal", "unexpanded_variable", "`$DELAY`"),
            ("root", "read_only", "root file system is read-only"),
            ("mount", "read_only", "the mount `/mnt` is read-only"),
            ("capability", "missing_capability", "CHOWN"),
            ("port", "privileged_port", "below 1024"),
            ("curl", "health_check_program", "no `curl`"),
            ("path", "health_check_path", "404"),
            ("dialed", "health_check_port", "listens on port 80"),
            ("sixth", "health_check_port", "IPv6"),
            ("slow", "health_check_timeout", "timeout of 1s"),
        ]:
            with self.subTest(name):
                self.assertNotIn("--health-start-period", self.check(name, code)["text"])
                self.fix(name, code, phrase)
                if QUICK[0] in self.apps[name]:
                    # Its health check would otherwise run every second until the class ends.
                    self.one.cli("stop", name)

    def test_faults_of_the_image(self):
        for name, code, phrase in [
            ("heap", "heap_exhausted", "--max-old-space-size"),
            ("segfault", "killed_by_signal", "SIGSEGV"),
            ("windows", "program_cannot_start", "Windows line endings"),
            ("library", "missing_library", "libc.so"),
            ("unset", "unexpanded_variable", "set PAUSE"),
            ("program", "missing_program", "`psql`"),
        ]:
            with self.subTest(name):
                self.check(name, code, phrase)
                self.one.cli("stop", name)

    def test_a_script_that_is_not_executable(self):
        self.check("mode", "program_not_executable", "chmod +x")
        (self.one.directory / "scripts/plain.sh").chmod(0o755)
        self.one.cli("restart", "mode")
        self.recovered("mode")

    def test_a_missing_file_and_a_directory_in_its_place(self):
        self.one.cli("config", "set", "settings", "level=1")
        self.assertTrue(self.check("file", "missing_file", "`/etc/app.conf`")["guess"])
        self.update("file", "--config", "settings:/etc/app.conf")
        self.check("directory", "directory_mounted_as_file", "`/etc/app.conf`")
        self.update("directory", "--volume-rm", "/etc/app.conf", "--config", "settings:/etc/app.conf")

    def test_an_empty_variable(self):
        self.assertNotIn("THEME", self.check("empty", "empty_variable", "`DB_PASS` is empty", ".env")["text"])
        self.check("vague", "task_failing", "`THEME` is empty")
        for name in ("empty", "vague"):
            self.one.cli("stop", name)

    def test_a_well_known_error(self):
        self.check("twice", "logged_error", "port is taken", "Address already in use")
        self.update("twice", *SERVER)

    def test_a_crash_is_part_of_the_call_that_causes_it(self):
        self.check("caller", "call_refused", "listens on port 80")
        self.assertEqual([found["code"] for found in findings(self.one, "caller")], ["call_refused"])
        self.fix("caller", "call_refused")

    def test_a_liveness_probe_that_ends_a_slow_start(self):
        probe = {"tcpSocket": {"port": 80}, "periodSeconds": 1, "failureThreshold": 1}
        container = {"name": "tardy", "image": containers.IMAGE, "livenessProbe": probe}
        container["command"] = ["sh", "-c", "sleep 8; exec httpd -f"]
        pod = {"containers": [container], "terminationGracePeriodSeconds": 0}

        def deploy():
            manifest = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "tardy"}}
            (self.one.directory / "tardy.yaml").write_text(json.dumps(manifest | {"spec": {"template": {"spec": pod}}}))
            self.one.cli("import", "kube", "tardy.yaml", "--no-wait")

        deploy()
        self.check("tardy", "health_check_early", "startupProbe")
        container["startupProbe"] = probe | {"failureThreshold": 120}
        deploy()
        self.recovered("tardy")

    def test_a_limit_that_was_raised_too_little(self):
        apply_fix(self.one, self.check("greedy", "out_of_memory", "the limit is 16 MiB"), code=9, timeout=300)
        self.assertEqual(self.check("greedy", "out_of_memory", "the limit is 32 MiB")["replicas"], 1)
        self.fix("greedy", "out_of_memory")

    def test_a_job_without_its_program(self):
        self.one.cli("job", "run", "dump", "--image", containers.IMAGE, *shell("pg_dump shop"), code=None)
        self.check("dump", "missing_program", "`pg_dump`")

    def test_a_missing_variable(self):
        self.check("variable", "missing_variable", "--env DATABASE_URL=")
        self.update("variable", "--env", "DATABASE_URL=set")

    def test_a_release_that_was_rolled_back_gets_no_command_for_the_earlier_one(self):
        self.recovered("good")
        done = self.one.cli("app", "update", "good", *shell("touch /tmp/x", "--read-only"), code=8)
        self.assertIn("root file system is read-only", " ".join(done.stderr.split()))
        finding = self.check("good", "read_only", "--tmpfs /tmp")
        self.assertEqual((finding["severity"], finding.get("command")), ("note", None))
