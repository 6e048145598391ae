# SPDX-License-Identifier: Apache-2.0
"""Image scans with the real Trivy, and admission rules. The nodes are in network namespaces without a default route."""

import json

import charts
import scanners
from models.test_model_views import Page
from nodes import Cluster, Node, NodeTest, eventually, needs


def apply(node, rules):
    return node.cli("admission", "apply", "-f", "-", stdin=f"name: secure\n{rules}\n")


def scans(node, query=""):
    items = node.api("GET", f"/v1/image-scans{query}")["items"]
    return {item["image"].removeprefix("docker.io/library/"): item for item in items}


def alerts(node):
    items = node.api("GET", "/v1/alerts")["items"]
    return {item["rule"]: item["message"] for item in items if item["kind"] == "image" and not item.get("ended_at")}


class Scans(NodeTest):
    @classmethod
    def setUpClass(cls):
        needs(scanners.TRIVY, "Trivy")
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "100ms", real=True))
        cls.one = cls.nodes[0]
        databases = {f"db/{name}": content for name, content in scanners.database().items()}
        databases |= {f"old/{name}": content for name, content in scanners.database(days_old=30).items()}
        scanners.import_scanner(cls.one, "trivy:test", databases | {"broken/trivy": scanners.BROKEN})
        scanners.import_image(cls.one, "bad:1", scanners.debian(libfoo="1.0", libbar="2.0", libbaz="3.0"))
        scanners.import_image(cls.one, "good:1", scanners.debian(libfoo="1.1"))

    def setUp(self):
        self.set("--image", "trivy:test", "--database", "/db")
        self.addCleanup(self.one.http, "DELETE", "/v1/image-scanner")
        self.addCleanup(self.one.http, "DELETE", "/v1/admission-policies/secure")

    def set(self, *flags):
        self.one.cli("image", "scanner", "set", *flags)

    def scan(self, *words, code=0):
        return self.one.cli("image", "scan", *words, code=code)

    def test_findings_reach_the_pipeline_the_policy_the_alerts_and_the_web_ui(self):
        one = self.one
        one.cli("app", "deploy", "web", "--image", "bad:1", "--no-wait")
        self.addCleanup(one.discard, "app", "delete", "web", "--yes", "--no-wait")
        self.assertEqual(scans(one)["bad:1"]["status"], "unscanned")
        self.assertIn(
            "app `web` breaks", apply(one, "vulnerabilities: {fail_on: critical}").stderr.replace("default/", "")
        )
        self.assertIn("has not been scanned", one.cli("app", "deploy", "web", "--image", "good:1", code=5).stderr)

        failed = self.scan("bad:1", "--fail-on", "HIGH", code=1)
        self.assertIn("has vulnerabilities: 1 critical, 1 high", failed.stderr)
        self.assertRegex(failed.stdout, r"critical +CVE-2099-0001 +libfoo +1\.0 +1\.1")
        self.assertNotIn("\x1b", failed.stdout)
        self.assertEqual(one.json("image", "scan", "good:1", "--fail-on", "unknown")["status"], "clean")
        self.assertEqual(len(one.json("image", "scan", "ls", "bad:1")["findings"]), 3)
        service = one.api("GET", "/v1/jobs/scan?namespace=hivemind-scan")["spec"]["service"]
        self.assertEqual((service["user"], service["options"]), ("65534:65534", {"network": "none"}))
        self.assertEqual([mount["type"] for mount in service["mounts"]], ["empty_dir"])

        eventually(lambda: "1 critical, 1 high" in alerts(one).get("image_vulnerable", ""), "the alert")
        with Page(one.directory, one.enter) as page:
            page.log_in(one)
            page.go("scans")
            page.shows("scans", "Vulnerable", "1 critical, 1 high, 1 low", "app default/web", "Clean")
            page.inspect("scans")
            page.press("findings-vulnerable")
            page.shows("findings", "CVE-2099-0001", scanners.MARKUP)
            page.inspect("findings")
            self.assertEqual(page.problems, [])

        one.cli("app", "deploy", "web", "--image", "good:1", "--no-wait")
        (one.directory / "compose.yaml").write_text("name: shop\nservices: {web: {image: 'bad:1'}}")
        for line in [
            "app deploy web --image bad:1",
            "app deploy web --image bad:1 --dry-run",
            "app rollback web --to 1",
            "up",
            "run bad:1 true",
            "job run once --image bad:1",
            "cron create nightly --schedule @daily --image bad:1",
        ]:
            self.assertIn("has vulnerabilities: 1 critical", one.cli(*line.split(), code=5).stderr, line)

    def test_an_sbom_lists_the_packages(self):
        document = json.loads(self.one.cli("image", "sbom", "bad:1").stdout)
        self.assertEqual(document["metadata"]["component"]["name"], "docker.io/library/bad:1")
        self.assertIn(("libfoo", "1.0"), [(item["name"], item.get("version")) for item in document["components"]])

    def test_a_missing_or_old_database_is_never_clean(self):
        self.set("--database", "/old")
        self.assertIn("database is outdated", self.scan("good:1", code=1).stderr)
        self.assertEqual(scans(self.one)["good:1"]["status"], "outdated")
        apply(self.one, "vulnerabilities: {fail_on: high}")
        rejection = self.one.cli("job", "run", "once", "--image", "good:1", code=5).stderr
        self.assertRegex(rejection, "(?s)is outdated.*with a current database")
        self.set("--database", "volume:absent")
        self.assertIn("database is missing", self.scan("good:1", code=1).stderr)
        self.assertEqual(scans(self.one)["good:1"]["status"], "failed")

    def test_an_image_without_packages_breaks_no_policy_and_is_a_low_finding(self):
        one = self.one
        scanners.import_image(one, "bare:1", scanners.busybox())
        self.assertIn("run `hivemind image scan bare:1`", one.cli("image", "scan", "ls", "bare:1", code=6).stderr)
        one.cli("app", "deploy", "bare", "--image", "bare:1", "--no-wait")
        self.addCleanup(one.discard, "app", "delete", "bare", "--yes", "--no-wait")
        self.scan("bare:1")
        self.assertNotIn("bare", apply(one, "vulnerabilities: {fail_on: high}").stderr)
        [found] = [item for item in one.json("compliance", "report")["findings"] if "no packages" in item["evidence"]]
        self.assertEqual((found["severity"], found["status"], found["fix"]["commands"]), ("low", "unknown", []))

    def test_a_scanner_that_prints_garbage_fails_the_scan(self):
        self.set("--env", "PATH=/broken:/bin", "--env", "MODE=garbage")
        self.assertIn("output is not a Trivy report", self.scan("good:1", code=1).stderr)
        self.assertEqual(scans(self.one)["good:1"]["status"], "failed")
        self.assertNotIn("garbage", self.one.cli("job", "ls", "--namespace", "hivemind-scan", "-o", "json").stdout)


class Rules(NodeTest):
    POD = """{apiVersion: apps/v1, kind: Deployment, metadata: {name: kube}, spec: {template: {spec: {containers: [
        {name: main, image: "registry.test/app:1"}, {name: side, image: "other.test/app:1"}]}}}}"""

    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node())
        (cls.one.directory / "compose.yaml").write_text("name: shop\nservices: {web: {image: 'other.test/app:1'}}")
        (cls.one.directory / "kube.yaml").write_text(cls.POD)

    def test_every_way_to_start_a_container_is_warned_and_then_rejected(self):
        one, image = self.one, "other.test/app:1"
        one.cli("app", "deploy", "web", "--image", image, "--no-wait")
        lines = [
            f"app deploy web --image {image} --env A=1 --no-wait",
            "app rollback web --to 1 --no-wait",
            "app restart web --no-wait",
            "up --no-wait",
            "import kube -f kube.yaml --no-wait",
            f"run --detach {image}",
            f"job run once --image {image} --no-wait",
            f"cron create nightly --schedule @daily --image {image}",
            "cron trigger nightly --no-wait",
        ]
        message = "policy `secure`: registry `other.test` is not on the allow list"
        apply(one, "mode: warn\nregistries: {allow: [registry.test]}")
        for line in lines:
            self.assertEqual(one.cli(*line.split()).stderr.count(f"warning: {message}"), 1, line)
        apply(one, "registries: {allow: [registry.test]}")
        for line in lines:
            words = line.replace("create nightly", "create other").split()
            self.assertIn(f"rejected by {message}", one.cli(*words, code=5).stderr, line)

    def test_a_chart_is_judged_by_all_of_its_containers(self):
        one, image = self.one, "other.test/app:1"
        message = "policy `secure`: registry `other.test` is not on the allow list"
        pod = f'initContainers: [{{name: side, image: "{image}", restartPolicy: Always}}]'
        text = charts.deployment("charted", pod=pod, image="registry.test/app:1")
        chart = charts.chart(one.directory / "chart", {"web.yaml": text})
        apply(one, "registries: {allow: [registry.test]}")
        self.assertIn(f"rejected by {message}", charts.helm(one, "install", "demo", chart, code=5).stderr)
        one.cli("app", "info", "charted", code=6)
        apply(one, "mode: warn\nregistries: {allow: [registry.test]}")
        self.assertEqual(charts.helm(one, "upgrade", "--install", "demo", chart).stderr.count(message), 1)

    def test_digests_and_privileges(self):
        pinned = "registry.test/app@sha256:" + "ab" * 32
        apply(self.one, "require_digest: true\nprivileges: {allow: [capabilities]}")
        for flags, message in [
            ("--image registry.test/app:1", "is not pinned to a digest"),
            (f"--image {pinned} --privileged", "privilege `privileged`"),
            (f"--image {pinned} --network host", "privilege `host_network`"),
            (f"--image {pinned} -v /etc:/host", "privilege `host_path`"),
        ]:
            self.assertIn(message, self.one.cli("app", "deploy", "strict", *flags.split(), code=5).stderr)
        self.one.cli("app", "deploy", "strict", "--image", pinned, "--cap-add", "NET_ADMIN", "--no-wait")

    def tearDown(self):
        self.one.http("DELETE", "/v1/admission-policies/secure")

    def test_scanning_is_off_until_it_is_set_up(self):
        self.assertIn("image scanner set", self.one.cli("image", "scan", "registry.test/app:1", code=6).stderr)
        for flags in ["--every 1s", "--timeout soon", "--database https://a.test/db", "--env 1", "--image A//b"]:
            self.one.cli("image", "scanner", "set", *flags.split(), code=2)
        self.one.cli("image", "scanner", "info", code=6)
