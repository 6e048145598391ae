# SPDX-License-Identifier: Apache-2.0
"""One namespace's hung registry, health checks and autoscaling command, and its floods of records."""

import http.server
import json
import threading

import scanners
from kubernetes.test_resources import watching
from nodes import Cluster, NodeTest, eventually

from security import test_shares

MANIFEST = "application/vnd.oci.image.manifest.v1+json"


class StalledRegistry(http.server.BaseHTTPRequestHandler):
    """Serves a different image for each repository, and never sends its layer."""

    def do_GET(self):
        repository = self.path.split("/")[2]
        layer = scanners.tar({"name": repository})
        config = scanners.configuration(layer)

        def blob(content, kind):
            return {
                "mediaType": f"application/vnd.oci.image.{kind}",
                "digest": scanners.digest(content),
                "size": len(content),
            }

        if self.path.endswith(scanners.digest(layer)):
            self.server.stalled.add(repository)
            self.server.release.wait()
            return
        parts = {"config": blob(config, "config.v1+json"), "layers": [blob(layer, "layer.v1.tar")]}
        manifest = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST, **parts}).encode()
        body = config if "/blobs/" in self.path else manifest
        self.send_response(200)
        self.send_header("Content-Type", MANIFEST)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Docker-Content-Digest", scanners.digest(body))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    def do_HEAD(self):
        self.do_GET()

    def log_message(self, *_):
        pass


class Deploys(test_shares.SharedNode):
    def test_stalled_pulls_do_not_delay_the_deploy_of_another_namespace(self):
        server = http.server.ThreadingHTTPServer((self.nodes.network.gateway, 0), StalledRegistry)
        server.stalled, server.release = set(), threading.Event()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        for step in (server.server_close, server.shutdown, server.release.set):
            self.addCleanup(step)
        address = f"{self.nodes.network.gateway}:{server.server_port}"
        self.one.flags += ["--insecure-registry", address]
        self.one.restart()
        self.nodes.settled()
        for number in range(10):
            self.deploy("team", "--no-wait", name=f"app{number}", image=f"{address}/app{number}:1")
        eventually(lambda: len(server.stalled) >= 8, "the stalled pulls")
        self.deploy("shop")

    def test_hung_health_checks_do_not_delay_the_deploy_of_another_namespace(self):
        check = ["--health-cmd", "touch /shared/$(hostname); sleep 600", "--health-timeout", "5m"]
        check += ["--health-interval", "5m", "--health-start-period", "10m", "-v", "shared:/shared"]
        self.deploy("checks", "--replicas", "8", "--no-wait", *check)
        listing = ["exec", "-n", "checks", "web", "--", "ls", "/shared"]
        eventually(lambda: len(self.one.cli(*listing).stdout.split()) == 8, "the hung checks")
        self.deploy("healthy", "--health-cmd", "true")

    def test_a_hung_autoscaling_command_does_not_slow_the_rules_of_another_namespace(self):
        for namespace, command in (("hung", "sleep 600"), ("queue", "echo >>/runs; echo 1")):
            self.deploy(namespace)
            self.one.cli(
                "app",
                "autoscale",
                "web",
                "-n",
                namespace,
                "--min",
                "1",
                "--max",
                "2",
                "--command",
                command,
                "--per-replica",
                "10",
            )

        def runs():
            return len(self.one.cli("exec", "-n", "queue", "web", "--", "cat", "/runs").stdout)

        first = eventually(runs, "the first run")
        eventually(lambda: runs() > first, "the second run")
        # A round starts every 10 s. Waiting for the hung command would double that.
        eventually(lambda: runs() > first + 3, "three more runs", within=45)


class Records(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1))
        cls.one = cls.nodes[0]

    def test_a_watch_resumes_after_another_namespace_has_filled_the_history(self):
        self.one.api("PUT", "/v1/resource-definitions/ticks", {"kind": "Tick", "schema": {}})
        index = self.one.api("GET", "/v1/cluster")["commit_index"]
        self.one.api("PUT", "/v1/resources/ticks/mine?namespace=shop", {"spec": {"n": 0}})
        for number in range(1010):
            self.one.api("PUT", "/v1/resources/ticks/flood?namespace=team", {"spec": {"n": number}})
        with watching(self.one, f"/v1/resources/ticks?namespace=shop&watch=true&after={index}") as events:
            self.assertEqual(next(events)["object"]["metadata"]["name"], "mine")
        self.assertEqual(self.one.http("GET", f"/v1/resources/ticks?namespace=team&watch=true&after={index}")[0], 410)

    def test_a_standby_for_too_many_volumes_is_rejected(self):
        def service(number):
            names = ["v0"] + [f"v{number}-{other}" for other in range(99)]
            mounts = [{"type": "volume", "source": name, "target": f"/{name}"} for name in names]
            return {"name": f"s{number}", "image": "nginx", "replicas": 0, "mounts": mounts}

        self.one.api("PUT", "/v1/apps/many?namespace=team", {"services": [service(number) for number in range(3)]})
        status, problem = self.one.http("PUT", "/v1/volumes/v0/standby?namespace=team", {"every_seconds": 3600})
        self.assertEqual(status, 409, problem)
        self.assertIn("at most 256 volumes", problem["detail"])
