# SPDX-License-Identifier: Apache-2.0
"""Image scans in a cluster: other nodes' images, a private registry, broken scanners, tenants and the schedule."""

import base64
import json
import subprocess

import charts
import scanners
from nodes import Cluster, NodeTest, eventually, run

from security.test_scan import alerts, apply, scans

SCANNER = ["--namespace", "hivemind-scan"]


class ClusterScans(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(3, real=True))
        for node in cls.nodes:
            node.flags += ["--insecure-registry", f"{cls.nodes.network.gateway}:5001"]
            node.restart()
        cls.nodes.wait_healthy()
        cls.one, cls.two, cls.three = cls.nodes
        scanners.import_scanner(cls.one, "trivy:test", {"broken/trivy": scanners.BROKEN})
        scanners.import_database(cls.two, "db", scanners.database())
        scanners.import_image(cls.three, "good:1", scanners.debian(libfoo="1.1"))

    def setUp(self):
        self.set("--image", "trivy:test", "--database", "volume:db")
        self.addCleanup(self.one.http, "DELETE", "/v1/image-scanner")
        self.addCleanup(self.one.http, "DELETE", "/v1/admission-policies/secure")

    def set(self, *flags):
        self.one.cli("image", "scanner", "set", *flags)

    def registry(self, port, has_login):
        """Starts a registry on the nodes' bridge. The login is ada:secret."""
        address, directory = f"{self.nodes.network.gateway}:{port}", self.one.directory / f"registry{port}"
        directory.mkdir()
        settings = {"version": "0.1", "http": {"addr": address}, "storage": {"inmemory": {}}}
        if has_login:
            (directory / "users").write_text("ada:$2b$04$GWQkm0DFOmKwE4ZYz70GvOQ7JOGKZaV7Frb4ygBeVvCVqSaH3iTC2\n")
            settings["auth"] = {"htpasswd": {"realm": "test", "path": str(directory / "users")}}
        (directory / "config.yml").write_text(json.dumps(settings))
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        server = subprocess.Popen(["docker-registry", "serve", directory / "config.yml"], **quiet)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        eventually(lambda: run("curl", "-s", "--noproxy", "*", f"http://{address}/v2/"), "the registry")
        return address

    def test_a_private_image_is_scanned_with_a_mirrored_database(self):
        private, mirror = self.registry(5001, True), self.registry(5002, False)
        layer, login = scanners.tar(scanners.debian(libbar="2.0")), base64.b64encode(b"ada:secret").decode()
        kind, headers = "application/vnd.oci.image.layer.v1.tar", {"Authorization": f"Basic {login}"}
        scanners.push(private, "app", "1", layer, kind, scanners.configuration(layer), headers)
        image = f"{private}/app:1"
        self.set("--database", f"{mirror}/trivy-db:2", "--env", "TRIVY_INSECURE=true")
        self.two.cli("image", "scan", image, code=5)
        self.one.cli("registry", "login", private, "--cluster-wide", "-u", "ada", "--password-stdin", stdin="secret")
        self.assertIn("DB", self.two.cli("image", "scan", image, code=1).stderr)

        kind = "application/vnd.aquasec.trivy.db.layer.v1.tar+gzip"
        scanners.push(mirror, "trivy-db", "2", scanners.tar(scanners.database(), "w:gz"), kind, b"{}")
        self.assertIn("1 high", self.two.cli("image", "scan", image, "--fail-on", "high", code=1).stderr)
        self.two.cli("image", "scan", image, "--fail-on", "high", "--ignore-unfixed")
        self.assertNotIn("secret", self.one.cli("job", "info", "scan", *SCANNER, "-o", "json").stdout)
        document = json.loads(self.two.cli("image", "sbom", image, "--format", "spdx-json").stdout)
        self.assertIn("libbar", [item["name"] for item in document["packages"]])

    def test_a_broken_scanner_keeps_the_earlier_result_and_leaves_no_job(self):
        self.assertEqual(self.one.json("image", "scan", "good:1")["status"], "clean")
        for mode, timeout, code, message in [
            ("crash", "5m", 1, "killed by signal 11"),
            ("empty", "5m", 1, "not a Trivy report"),
            ("flood", "5m", 1, "more than 64 MiB"),
            ("hang", "15s", 10, "did not finish within 15s"),
        ]:
            self.set("--env", "PATH=/broken:/bin", "--env", f"MODE={mode}", "--timeout", timeout)
            self.assertIn(message, self.two.cli("image", "scan", "good:1", code=code, timeout=330).stderr)
            scan = self.two.json("image", "scan", "ls", "good:1")
            self.assertEqual((scan["status"], scan["result"]["packages"]), ("failed", 1))
        self.set("--env", "", "--timeout", "", "--database", "/absent")
        self.assertIn("database is missing", self.one.cli("image", "scan", "good:1", code=1).stderr)
        scanners.import_image(self.one, "noshell:1", {"file": "text"})
        self.set("--image", "noshell:1")
        self.assertIn("did not start", self.one.cli("image", "scan", "good:1", code=1).stderr)
        eventually(lambda: all(job.get("ended_at") for job in self.one.json("job", "ls", *SCANNER)["items"]))

    def test_an_image_without_packages_is_not_clean(self):
        scanners.import_image(self.one, "bare:1", scanners.busybox())
        self.assertEqual(self.one.json("image", "scan", "bare:1", "--fail-on", "low")["status"], "unscanned")
        apply(self.one, "vulnerabilities: {fail_on: high}")
        self.assertIn("recognised no packages", self.one.cli("run", "bare:1", "true").stderr)

    def test_a_tag_that_moves_after_the_check_does_not_change_what_runs(self):
        one = self.one
        scanners.import_image(one, "moving:1", scanners.debian(libfoo="1.2"))
        one.cli("cron", "create", "early", "--schedule", "@yearly", "--image", "moving:1", "--", "true")
        self.addCleanup(one.discard, "cron", "delete", "early", "--yes")
        one.cli("cron", "pause", "early")
        digest = one.json("image", "scan", "moving:1")["digest"]
        self.assertIn("each run takes the newest", apply(one, "vulnerabilities: {fail_on: high}").stderr)
        self.assertIn("create the schedule again", one.cli("cron", "resume", "early", code=5).stderr)
        self.assertEqual(one.json("cron", "trigger", "early", "--no-wait")["spec"]["service"]["image_digest"], digest)
        one.cli("app", "deploy", "steady", "--image", "moving:1")
        self.addCleanup(one.discard, "app", "delete", "steady", "--yes")

        scanners.import_image(one, "moving:1", scanners.debian(libfoo="1.0"))
        one.cli("app", "restart", "steady")
        self.assertIn("Version: 1.2", one.cli("exec", "steady", "--", "cat", "/var/lib/dpkg/status").stdout)
        self.assertIn("has not been scanned", one.cli("cron", "trigger", "early", code=5).stderr)
        pod = charts.deployment("pod", pod='initContainers: [{name: side, image: "moving:1"}]', image="good:1")
        one.cli("image", "scan", "good:1")
        self.assertIn("moving:1` has not been", one.cli("import", "kube", "-f", "-", stdin=pod, code=5).stderr)

    def test_a_tenant_sees_only_its_own_scans(self):
        def tenant(namespace, role="operator"):
            made = self.one.json("auth", "token", "create", "--role", role, "--namespace", namespace)
            env = {"HOME": str(self.one.directory / f"{namespace}-{role}")}
            flags = ["--address", made["addresses"][0], "--ca-digest", made["authority_digest"]]
            self.one.cli("context", "create", "far", *flags, "--token", made["token"], env=env)
            return lambda *words, **options: self.one.cli(*words, "--context", "far", env=env, **options)

        red, blue = tenant("red"), tenant("blue")
        layer = scanners.debian(libfoo="0.9")
        scanners.import_image(self.one, "registry.test/own:1", layer, cli=red)
        scan = json.loads(red("image", "scan", "registry.test/own:1", "-o", "json").stdout)
        self.assertEqual((scan["owner"], scan["status"]), ("red", "vulnerable"))
        blue("image", "scan", f"registry.test/own@{scan['digest']}", code=1)
        self.assertEqual(json.loads(blue("image", "scan", "ls", "-o", "json").stdout)["items"], [])
        blue("image", "scan", "ls", scan["digest"], code=6)
        self.assertEqual(self.one.http("GET", f"/v1/image-scans/{scan['digest']}?namespace=blue")[0], 404)
        red("image", "scanner", "set", "--every", "1h", code=5)
        tenant("red", "viewer")("image", "scan", "registry.test/own:1", code=5)

    def test_the_schedule_finds_a_new_vulnerability_after_a_change_of_leader(self):
        self.one.cli("app", "deploy", "web", "--image", "good:1")
        self.addCleanup(self.one.discard, "app", "delete", "web", "--yes")
        self.set("--every", "5s")
        eventually(lambda: scans(self.one)["good:1"]["status"] == "clean", "the first scan")

        apply(self.one, "vulnerabilities: {fail_on: high}")
        cron = self.one.json("cron", "create", "nightly", "--schedule", "@daily", "--image", "good:1")
        self.assertEqual(cron["spec"]["service"]["image_digest"], scans(self.one)["good:1"]["digest"])
        self.one.cli("cron", "delete", "nightly", "--yes")

        self.nodes.leader().cli("cluster", "transfer-leader", self.nodes.followers()[0].name)
        scanners.import_database(self.two, "new", scanners.database(0, {"CVE-1": ("libfoo", "HIGH", "2", "New")}))
        self.set("--database", "volume:new")
        eventually(lambda: "1 high" in alerts(self.one).get("image_vulnerable", ""), "the alert")
        self.set("--max-database-age", "1s")
        eventually(lambda: "scan_outdated" in alerts(self.one), "the alert")
        self.set("--database", "volume:absent")
        eventually(lambda: "missing" in alerts(self.one).get("scan_failed", ""), "the alert")
        self.one.cli("image", "scanner", "set", "--off", "--yes")
        eventually(lambda: not alerts(self.one), "the end of the alerts")
