# SPDX-License-Identifier: Apache-2.0
"""The compliance report with its fixes, and the export of the audit log."""

import csv
import io
import json
import re
import socket
import subprocess

from nodes import PROGRAMS, Node, NodeTest, eventually, free_port

MARKUP = "<img src=x onerror=alert(1)>"


class Rsyslog:
    """A real rsyslogd that writes the text of each message to a file."""

    def __init__(self, directory):
        self.port, self.file, self.config = free_port(), directory / "received.log", directory / "rsyslog.conf"
        self.url = f"syslog://127.0.0.1:{self.port}"
        self.config.write_text(
            f'module(load="imtcp") input(type="imtcp" address="127.0.0.1" port="{self.port}")\n'
            'template(name="text" type="string" string="%app-name% %msg%\\n")\n'
            f'action(type="omfile" file="{self.file}" template="text")\n'
        )

    def start(self):
        self.process = subprocess.Popen(["rsyslogd", "-n", "-iNONE", "-f", self.config], stderr=subprocess.DEVNULL)
        eventually(lambda: socket.create_connection(("127.0.0.1", self.port)).close() is None, "rsyslogd")
        return self

    def remove(self):
        self.process.terminate()
        self.process.wait()

    def entries(self):
        lines = self.file.read_text().splitlines(keepends=True)
        return [json.loads(line.split(" ", 1)[1]) for line in lines if re.fullmatch(r"hivemind\.audit .*\n", line)]


def report(node):
    return node.json("compliance", "report")


def statuses(node):
    return {check["id"]: check["status"] for check in report(node)["checks"]}


def shell(node, command, **options):
    return node.run("sh", "-c", command, env={"PATH": f"{PROGRAMS}:{node.env['PATH']}"}, **options)


def settle(node):
    eventually(lambda: all(app["status"] == "running" for app in node.api("GET", "/v1/apps")["items"]), "the apps")


def request(node, token, method, path, body="{}"):
    options = ["-sk", "-w", "\n%{http_code}", "-H", f"Authorization: Bearer {token}", "-X", method, "--json", body]
    return int(node.run("curl", *options, f"https://127.0.0.1:{node.api_port}{path}").stdout.split()[-1])


class Report(NodeTest):
    def test_the_fixes_remove_their_findings(self):
        node = self.cluster(1)[0]
        node.cli("compliance", "report", "--fail-on", "high")
        host = node.directory / f"it's {MARKUP} $(touch owned)"
        host.mkdir()
        base = {"image": "postgres:16", "update": {"monitor_milliseconds": 0}, "user": "70"}
        options = {"privileged": True, "host_processes": True, "unconfined": ["seccomp"], "network": "host"}
        options["devices"] = [{"source": "/dev/null", "target": "/dev/other", "permissions": "rw"}]
        mount = {"type": "bind", "source": str(host), "target": f"/{host.name}", "read_only": False}
        ports = [{"host_port": 15432, "container_port": 5432}, {"container_port": 53, "protocol": "udp"}]
        services = [
            base | {"name": "agent", "options": options, "mounts": [mount], "capabilities_add": ["CAP_SYS_ADMIN"]},
            base | {"name": "db", "user": None, "ports": ports, "environment": {"DB_PASSWORD": "hunter2"}},
        ]
        node.api("PUT", "/v1/apps/shop?namespace=team", {"services": services})
        route = ["shop.test/a", "--app", "shop", "--service", "db", "--port", "5432", "--match-header", "X-A: b"]
        node.cli("route", "add", *route, "--https", "off", "-n", "team")
        token = node.json("auth", "token", "create", "--name", MARKUP, "--role", "admin", "--ttl", "365d")["token"]
        node.cli("auth", "token", "create", "--role", "admin", "--ttl", "365d", "--rotate", "7d")
        node.cli("cluster", "token", "create", "--ttl", "30d")

        before = report(node)
        failed = """privileges.privileged privileges.host-access privileges.capabilities privileges.root exposure.ports
            exposure.host-network exposure.default-deny encryption.routes encryption.environment tokens.lifetime
            tokens.join backups.cluster audit.retention""".split()
        self.assertEqual([check["id"] for check in before["checks"] if check["status"] == "failed"], failed)
        self.assertEqual(statuses(node)["scans.vulnerabilities"], "unknown")
        text = node.cli("compliance", "report", "--fail-on", "critical", "--html", "report.html", code=1)
        self.assertIn("1 finding of severity critical or higher", text.stderr)
        self.assertIn("CRITICAL  app team/shop, service agent", text.stdout)
        html = (node.directory / "report.html").read_text()
        self.assertNotRegex(html, r'<img|<script|<link|href="[^#]')
        for secret in "hunter2", token:
            self.assertNotIn(secret, html + text.stdout + json.dumps(before))

        # Scans need the real scanner, so slow_compliance.py applies their fixes.
        receiver = self.keep(Rsyslog(node.directory).start())
        inputs = {"encryption.environment": "new password", "audit.retention": receiver.url}
        for finding in before["findings"]:
            for command in finding["fix"]["commands"] if finding["check"] != "scans.vulnerabilities" else []:
                shell(node, command + " --no-wait" * ("app update" in command), stdin=inputs.get(finding["check"], ""))
        settle(node)
        eventually(lambda: {item["check"] for item in report(node)["findings"]} == {"scans.vulnerabilities"})
        eventually(lambda: any(entry["name"] == "audit" for entry in receiver.entries()))
        self.assertFalse((node.directory / "owned").exists())
        self.assertIn("could not be checked", node.cli("compliance", "report", "--fail-on", "high", code=1).stderr)
        node.cli("compliance", "report", "--fail-on", "low", "--ignore-unknown")


class OneNode(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.single = cls.enterClassContext(Node(tls=True))

    def test_only_admins_read_or_forward_the_log(self):
        node = self.single
        for scope in [], ["--namespace", "team"]:
            token = node.json("auth", "token", "create", "--role", "operator", *scope)["token"]
            for path in "/v1/compliance", "/v1/compliance/html", "/v1/audit/export", "/v1/audit/retention":
                self.assertEqual(request(node, token, "GET", path), 403)
            body = '{"url": "syslog://127.0.0.1:1", "audit": true}'
            self.assertEqual(request(node, token, "PUT", "/v1/log-targets/mine", body), 403)
        node.cli("log-target", "create", "both", "--audit", "--app", "web", "--to", "syslog://127.0.0.1:1", code=2)

    def test_an_export_is_safe_in_a_spreadsheet(self):
        node = self.single
        viewer = node.json("auth", "token", "create", "--role", "viewer")["token"]
        self.assertEqual(request(node, viewer, "PUT", "/v1/configs/%3Dcmd(%22a%22,1);%2B2"), 403)

        def names_in_csv():
            text = node.cli("audit", "export", "--format", "csv").stdout
            return [row["name"] for row in csv.DictReader(io.StringIO(text))]

        eventually(lambda: "'=cmd(\"a\",1);'+2" in names_in_csv(), "the refusal")
        node.cli("audit", "export", "bad.csv", "--since", "1h", "--until", "2h", code=2)
        self.assertEqual(list(node.directory.glob("bad.csv*")), [])
