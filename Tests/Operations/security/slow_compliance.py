# SPDX-License-Identifier: Apache-2.0
"""Compliance with real containers, volumes and scans, and an audit log across outages and pruning."""

import csv
import io
import json
import socket
from concurrent.futures import ThreadPoolExecutor

import scanners
from models.test_model_views import Page
from nodes import NodeTest, eventually

from security.test_compliance import MARKUP, Rsyslog, report, settle, shell, statuses


class Slow(NodeTest):
    def test_a_stuck_rollout_does_not_hide_the_old_container(self):
        node = self.node()
        service = {"name": "old", "image": "web:1", "options": {"privileged": True}}
        service |= {"update": {"monitor_milliseconds": 0}, "environment": {"DB": "postgres://ann:hunter2@db/shop"}}
        node.api("PUT", "/v1/apps/old", {"services": [service]})
        settle(node)
        self.assertEqual(statuses(node)["encryption.environment"], "failed")
        node.cli("app", "update", "old", "--reset", "privileged", "--constraint", "node.labels.x==y", "--no-wait")
        found = [item["subject"] for item in report(node)["findings"] if item["check"] == "privileges.privileged"]
        self.assertEqual(found, ["app default/old, release 1"])

    def test_the_web_ui_and_the_html_file_show_findings_as_text(self):
        node = self.cluster(1)[0]
        node.cli("deploy", "web", "--image", "web:1", "--privileged", "--no-wait")
        node.cli("auth", "token", "create", "--name", MARKUP, "--role", "admin", "--ttl", "365d")
        node.cli("compliance", "report", "--html", "report.html")
        with Page(node.directory) as page:
            page.log_in(node)
            page.go("security/compliance")
            page.shows("compliance", "Failed", "Unknown", MARKUP, "--reset privileged")
            page.inspect("compliance")
            page.go("security/audit")
            page.shows("audit-export", "Export CSV")
            self.assertEqual(page.problems, [])
            page.open(f"file://{node.directory}/report.html")
            page.shows("css body", report(node)["cluster"], MARKUP, "Evidence:", "--reset privileged")
            self.assertEqual(page.run("performance.getEntriesByType('resource').length"), 0)

    def test_an_export_of_a_follower_is_complete(self):
        cluster = self.cluster()
        node = cluster.leader()
        self.assertEqual(statuses(node)["encryption.node-traffic"], "failed")
        names = [f"bulk{number}" for number in range(520)]
        for name in names:
            node.api("PUT", f"/v1/configs/{name}?namespace=bulk", {"data": "x"})
        follower = cluster.followers()[0]
        done = follower.cli("audit", "export", "-n", "bulk")
        entries = [json.loads(line) for line in done.stdout.splitlines()]
        self.assertEqual(([entry["name"] for entry in entries], done.stderr), (names, ""))
        since, until = entries[100]["at"], entries[200]["at"]
        follower.cli("audit", "export", "part.csv", "--since", since, "--until", until, "-n", "bulk")
        rows = csv.DictReader(io.StringIO((follower.directory / "part.csv").read_text()))
        self.assertEqual([row["id"] for row in rows], [item["id"] for item in entries if since <= item["at"] <= until])

    def test_the_fixes_work_on_a_real_container_and_its_volume(self):
        cluster = self.real_cluster(1)
        node, image = cluster[0], cluster.import_image()
        node.cli("deploy", "web", "--image", image, "--privileged", "-v", "data:/data", "-p", "8080:8080")
        node.cli("cron", "create", "night", "--schedule", "@yearly", "--image", image, "--privileged", "-u", "7")
        target = node.directory / "backups"
        target.mkdir()

        def fix(*checks):
            findings = [item for item in report(node)["findings"] if item["check"] in checks]
            self.assertEqual({item["check"] for item in findings}, set(checks))
            for command in [command for item in findings for command in item["fix"]["commands"]]:
                shell(node, command.replace("/var/backups", str(target)))
            eventually(lambda: all(statuses(node)[check] == "passed" for check in checks), f"{checks} to pass")

        fix("privileges.privileged", "exposure.ports", "backups.volumes")
        self.assertIn("hello", node.get("http://127.0.0.1:8080"))
        node.cli(
            "volume", "backup", "data", "--schedule", "@daily", "--to", target, "--before", "false", "--now", code=1
        )
        fix("backups.volumes")

        # The schedule of a deleted volume does not run for a new volume of the same name.
        node.cli("app", "delete", "web", "--yes")
        eventually(lambda: node.cli("volume", "delete", "data", "--yes"), "the volume to be unused")
        eventually(lambda: node.cli("deploy", "web", "--image", image, "-v", "data:/data"), "the new volume")
        self.assertEqual(statuses(node)["backups.volumes"], "failed")
        fix("backups.volumes")

    def test_the_test_message_to_an_audit_target_does_not_mention_container_logs(self):
        node = self.node()
        receiver = self.keep(Rsyslog(node.directory).start())
        node.cli("log-target", "create", "siem", "--audit", "--to", receiver.url)
        node.cli("log-target", "test", "siem")
        eventually(lambda: "can send to this target" in receiver.file.read_text(), "the test message")

    def test_a_target_with_udp_is_unknown(self):
        node, server = self.node(), self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        server.bind(("127.0.0.1", 0))
        node.cli("log-target", "create", "siem", "--audit", "--to", f"syslog+udp://127.0.0.1:{server.getsockname()[1]}")
        eventually(lambda: any("UDP does not show" in item["evidence"] for item in report(node)["findings"]))
        self.assertEqual(statuses(node)["audit.delivery"], "unknown")

    def test_an_image_is_unknown_until_trivy_has_scanned_it(self):
        node = self.real_cluster(1)[0]
        scanners.import_scanner(node, "trivy:test", {f"db/{name}": data for name, data in scanners.database().items()})
        scanners.import_image(node, "bad:1", scanners.debian(libfoo="1.0"))
        scanners.import_image(node, "good:1", scanners.debian(libfoo="1.1"))
        node.cli("image", "scanner", "set", "--image", "trivy:test", "--database", "/db")

        def findings():
            return [item for item in report(node)["findings"] if item["check"] == "scans.vulnerabilities"]

        for image, wanted in ("bad:1", [("failed", "critical")]), ("good:1", []):
            node.cli("deploy", "web", "--image", image, "-n", "team")
            eventually(lambda: [item["status"] for item in findings()] == ["unknown"], "an unknown result")
            shell(node, *findings()[0]["fix"]["commands"])
            self.assertEqual([(item["status"], item["severity"]) for item in findings()], wanted)
        self.assertEqual(statuses(node)["scans.vulnerabilities"], "passed")

    def test_pruned_entries_are_reported_to_the_exporter_and_to_a_target(self):
        node = self.node()
        receiver = self.keep(Rsyslog(node.directory).start())
        node.cli("log-target", "create", "siem", "--audit", "--to", receiver.url)
        eventually(receiver.entries, "the first entry")
        receiver.remove()

        def write(number):
            # A request that repeats the previous one would only be counted, so the name changes.
            node.api("PUT", f"/v1/configs/c{number % 997}", {"data": str(number)})

        with ThreadPoolExecutor(16) as pool:
            list(pool.map(write, range(20_600)))
        pruned = node.api("GET", "/v1/audit/retention")
        done = node.cli("audit", "export")
        self.assertIn(f"{pruned['pruned_entries']} older entries were already pruned", done.stderr)
        configs = [entry for entry in map(json.loads, done.stdout.splitlines()) if entry["kind"] == "config"]
        self.assertEqual(len(configs) + pruned["pruned_entries"], 20_600)
        self.assertEqual(node.cli("audit", "export", "--since", configs[-1]["at"]).stderr, "")
        receiver.start()
        eventually(lambda: receiver.entries()[-1] == configs[-1], "the backlog", within=300)
        self.assertEqual([entry["what"] for entry in receiver.entries() if entry["kind"] == "audit"], ["pruned"])
        self.assertEqual(statuses(node)["audit.delivery"], "failed")

    def test_rsyslog_gets_every_entry_across_an_outage_a_crash_and_a_restart(self):
        cluster = self.cluster()
        leader, written = cluster.leader(), []
        receiver = self.keep(Rsyslog(leader.directory).start())

        def write():
            for _ in range(5):
                written.append(f"entry{len(written)}")
                eventually(lambda: cluster.leader().api("PUT", f"/v1/configs/{written[-1]}", {"data": "x"}))

        def received():
            eventually(lambda: {entry["name"] for entry in receiver.entries()} >= set(written), "all entries")

        leader.cli("log-target", "create", "siem", "--audit", "--to", receiver.url)
        write()
        received()
        receiver.remove()
        write()
        eventually(lambda: statuses(leader)["audit.delivery"] == "failed", "the outage in the report")
        leader.kill()
        write()
        leader.start()
        for node in cluster.nodes:
            node.stop()
        receiver.start()
        for node in cluster.nodes:
            node.start(wait=False)
        write()
        received()
        cluster.wait_healthy()
        exported = [json.loads(line) for line in leader.cli("audit", "export").stdout.splitlines()]
        first = next(index for index, entry in enumerate(exported) if entry["name"] == "siem")
        eventually(lambda: receiver.entries() == exported[first:], "each entry once, as in the export")
        eventually(lambda: statuses(leader)["audit.delivery"] == "passed")
        leader.cli("log-target", "rm", "siem")
        cursors = {"sql": "SELECT name FROM feature_records WHERE kind = 'audit_target'"}
        eventually(lambda: not leader.api("POST", "/v1/query", cursors)["rows"], "the cursor to be deleted")

    def test_a_stopped_app_is_stopped_again_after_its_fix(self):
        node = self.node()
        node.cli("deploy", "web", "--image", "web:1", "--privileged", "--no-wait")
        node.cli("app", "stop", "web")
        for command in report(node)["findings"][0]["fix"]["commands"]:
            shell(node, command)
        self.assertEqual(node.api("GET", "/v1/apps/web")["replicas"]["running"], 0)
        eventually(lambda: statuses(node)["privileges.privileged"] == "passed")
