# SPDX-License-Identifier: Apache-2.0
"""`doctor`, alerts, deploys and the web UI show the findings of `why`."""

import http.client

from models.test_model_views import MARKUP, Page
from nodes import Network, NodeTest, eventually, image_archive
from standbys import connect

from why.support import apply_fix, explain, wait_healthy

IMAGE = ("--image", "hivemind/hello:1.0")


def script(text):
    return (*IMAGE, "--entrypoint", "sh", "--", "-c", text)


def rows(node, name):
    """What `doctor` lists for an object, as pairs of the released item and the finding."""
    report = node.json("doctor", code=None)
    pairs = zip(report["items"], report["findings"], strict=True)
    return [(item, found) for item, found in pairs if found["object"]["name"] == name]


def alert(node, rule, name):
    found = [item for item in node.json("alert", "ls")["items"] if (item["rule"], item["name"]) == (rule, name)]
    assert found, f"no alert {rule}"
    return found[0]


class SameFindings(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Network()).node("--min-healthy", "0s").start()
        cls.one.cli("image", "import", image_archive())

    def deploy(self, name, *flags, **options):
        self.addCleanup(self.one.cli, "app", "delete", name, "--yes", code=None)
        return self.one.cli("deploy", name, *flags, timeout=300, **options)

    def route(self, name, port):
        self.addCleanup(self.one.cli, "route", "delete", f"{name}.test", "--yes", code=None)
        self.one.cli("route", "add", f"{name}.test", "--app", name, "--port", str(port), "--https", "off")

    def status(self, name):
        client = http.client.HTTPConnection(self.one.address, 80, timeout=30)
        try:
            client.request("GET", "/", headers={"Host": f"{name}.test"})
            return client.getresponse().status
        finally:
            client.close()

    def test_a_crashing_app_has_one_cause_everywhere_and_its_alert_has_no_log_line(self):
        one = self.one
        failed = self.deploy("daemon", *script("echo private words; exit 0"), code=9).stderr
        cause = explain(one, "daemon", code="exits_immediately")
        self.assertIn(cause["message"], failed)
        self.assertIn(f"hint: {cause['fix']}", failed)
        [(item, found)] = rows(one, "daemon")
        self.assertEqual((item["about"], found["code"], found["fix"]), ("app `daemon`", cause["code"], cause["fix"]))
        eventually(lambda: cause["message"] in alert(one, "app_short", "daemon")["message"], "the alert's cause", 120)
        self.assertIn(cause["fix"], alert(one, "app_short", "daemon")["hint"])
        self.assertNotIn("private words", one.cli("alert", "ls", "-o", "json").stdout)

    def test_a_wrong_port_is_reported_everywhere_until_its_fix_is_run(self):
        one = self.one
        self.deploy("shop", *IMAGE)
        self.route("shop", 3000)
        warned = self.deploy("shop", *IMAGE, "--env", "RELEASE=2").stderr
        self.assertRegex(warned, "warning: .*port 3000.*listens on port 8080")
        cause = explain(one, "shop", code="route_port_unreachable")
        self.assertIn(cause["command"], warned)
        [(item, _)] = rows(one, "shop")
        self.assertIn(cause["command"], item["remedy"])

        def is_explained():
            self.assertEqual({self.status("shop") for _ in range(3)}, {503})
            return cause["command"] in alert(one, "route_errors", "shop")["hint"]

        eventually(is_explained, "the alert's fix", 120)
        apply_fix(one, cause)
        eventually(lambda: self.status("shop") == 200, "the route to answer")
        wait_healthy(one, "shop")
        self.assertEqual(rows(one, "shop"), [])

    def test_an_app_that_opens_its_port_late_gets_no_warning(self):
        self.deploy("late", *IMAGE)
        self.route("late", 3000)
        text = "httpd -p 9090; sleep 8; exec httpd -f -p 3000"
        self.assertNotIn("warning:", self.deploy("late", *script(text)).stderr)
        eventually(lambda: self.status("late") != 503, "the route to answer")

    def test_a_failed_schedule_is_listed_once_with_the_log_of_its_job(self):
        self.addCleanup(self.one.cli, "cron", "delete", "report", "--yes", code=None)
        self.one.cli("cron", "create", "report", "--schedule", "0 0 1 1 *", *script("echo no data; exit 3"))
        self.one.cli("cron", "trigger", "report", code=None)
        [(item, found)] = eventually(lambda: rows(self.one, "report"), "the schedule")
        self.assertEqual((item["about"], found["log"]), ("schedule `report`", ["no data"]))


class WebUI(NodeTest):
    def test_findings_are_shown_as_text_with_their_command(self):
        node = self.real_cluster(1, "--min-healthy", "0s")
        node.import_image()
        one = node[0]
        one.cli("deploy", "shop", *IMAGE)
        one.cli("route", "add", "shop.test", "--app", "shop", "--port", "3000", "--https", "off")
        one.cli("deploy", "broken", "--no-wait", *script(f"echo '{MARKUP}'; exit 1"))
        command = explain(one, "shop", code="route_port_unreachable")["command"]
        eventually(lambda: explain(one, "broken")["log"], "the log")
        page = self.enterContext(Page(one.directory, one.enter))
        page.log_in(one)
        page.go("apps/default/shop")
        page.shows("fix-command", command)
        page.go("checkup")
        page.shows("checkup", command, MARKUP)
        self.assertEqual(page.problems, [])


class Clusters(NodeTest):
    def test_a_lost_quorum_is_not_reported_as_one_at_risk(self):
        cluster = self.real_cluster(3, "--min-healthy", "0s", runtime="simulated")
        first, second, third = cluster.nodes
        first.cli("cluster", "set", "--down-after", "10s")
        connect(cluster, third, False)
        eventually(lambda: "only 2 of 3 voters" in first.cli("doctor", code=None).stdout, "the quorum at risk")
        eventually(lambda: alert(first, "quorum_at_risk", "cluster"), "its alert")
        connect(cluster, second, False)
        eventually(lambda: "only 1 of 3 voters" in first.cli("doctor", code=1).stdout, "the lost quorum")
        self.assertNotIn("2 of 3", first.cli("doctor", code=1).stdout)

    def test_a_check_of_one_namespace_names_no_other(self):
        node = self.node("--min-healthy", "0s")
        for namespace in ("team", "other"):
            flags = ("--image", "web:1", "--constraint", "node.labels.disk == none", "--no-wait", "-n", namespace)
            node.cli("deploy", f"{namespace}-app", *flags)
        eventually(lambda: rows(node, "team-app") and rows(node, "other-app"), "both apps")
        self.assertNotIn("other-app", str(node.api("GET", "/v1/findings?namespace=team")))
