# SPDX-License-Identifier: Apache-2.0
"""Concurrent edits get a conflict, also through different nodes, and an error names its field."""

import http.server
import itertools
import json
import re
import threading
from concurrent.futures import ThreadPoolExecutor

from issuers import Key
from nodes import Cluster, NodeTest, eventually

JOB = {"service": {"name": "", "image": "work:1"}}

IMMUTABLE = ("network-policies/{name}", "egress-policies/{name}")
POSTS = {
    "POST /v1/apps/{name}/rename": ("web", {"name": "other"}),
    "POST /v1/apps/{name}/rollback": ("web", {}),
    "POST /v1/apps/{name}/scale": ("web", {"replicas": 1}),
    "POST /v1/cluster/tokens": ("", {}),
    "POST /v1/images/tag": ("", {"image": "web:1", "target": "web:2"}),
    "POST /v1/jobs": ("", {"name": "once", "spec": JOB}),
    "POST /v1/tokens": ("", {}),
    "POST /v1/volumes/{name}/clone": ("data", {"name": "copy"}),
    "POST /v1/volumes/{name}/move": ("data", {"to": "node2"}),
    "POST /v1/volumes/{name}/restore": ("data", {"from": "latest"}),
    "PUT /v1/databases/{name}": ("db", {}),
}


class Receiver(http.server.BaseHTTPRequestHandler):
    """Takes notifications and logs, and describes itself as an identity provider."""

    def do_GET(self):
        url = f"http://{self.headers['Host']}"
        document = dict.fromkeys(["issuer", "jwks_uri", "authorization_endpoint", "token_endpoint"], url)
        document["keys"] = [self.server.key.jwk]
        self.send_response(404 if ".git" in self.path else 200)
        self.end_headers()
        self.wfile.write(json.dumps(document).encode())

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


def samples(receiver, folder):
    """For each endpoint a name for its path, and a function that returns a different body for each number."""
    issuer = {"issuer": receiver, "audience": "a", "allow_http": True}
    return {
        "PUT /v1/admission-policies/{name}": ("p", lambda n: {"max_gpus": n}),
        "PUT /v1/apps/{name}/autoscale": ("web", lambda n: {"min": 1, "max": n, "cpu_percent": 50}),
        "PUT /v1/apps/{name}/autosize": ("sized", lambda n: {"max_memory_bytes": n << 30}),
        "PUT /v1/apps/{name}/source": ("git", lambda n: {"git": f"{receiver}/r.git", "env": f"A={n}"}),
        "PUT /v1/certificate-authority": ("", lambda n: {"directory": f"https://127.0.0.1:1/{n}"}),
        "PATCH /v1/cluster": ("", lambda n: {"down_after": f"{60 + n}s"}),
        "PUT /v1/crons/{name}": ("night", lambda n: {"schedule": f"{n} 3 1 1 *", "spec": JOB}),
        "PUT /v1/egress-policies/{name}": ("out", lambda n: {"from": "a", "to": [f"b{n}"]}),
        "PUT /v1/external-services/{name}": ("pay", lambda n: {"external": f"192.0.2.1:{n}"}),
        "PUT /v1/hub/settings": ("", lambda n: {"endpoint": receiver, "sync_interval": f"{n}h"}),
        "PUT /v1/image-scanner": ("", lambda n: {"image": "trivy:local", "database": "/db", "timeout": f"{n}s"}),
        "PUT /v1/log-targets/{name}": ("loki", lambda n: {"url": f"loki+{receiver}", "headers": [f"A: {n}"]}),
        "PUT /v1/network-policies/{name}": ("guard", lambda n: {"to": "a", "from": [f"b{n}"]}),
        "PATCH /v1/nodes/{id}": ("node2", lambda n: {"labels": {"rack": f"r{n}"}}),
        "PUT /v1/notify/{name}": ("team", lambda n: {"kind": "webhook", "url": f"{receiver}/{n}"}),
        "PUT /v1/oidc/trust-rules/{name}": ("ci", lambda n: issuer | {"subject": f"repo:acme/r{n}"}),
        "PUT /v1/oidc/provider": (
            "",
            lambda n: (
                issuer | {"client_id": "a", "client_secret": f"s{n}", "mappings": [{"group": "g", "role": "viewer"}]}
            ),
        ),
        "PUT /v1/quotas/{name}": ("team", lambda n: {"tasks": n}),
        "PUT /v1/route-fronts": ("", lambda n: {"trusted_ips": [f"10.0.0.{n}/32"]}),
        "PUT /v1/routes/{name}": ("a.example", lambda n: {"app": "web", "port": n, "https": "off"}),
        "PUT /v1/secrets/{name}": ("key", lambda n: {"data": f"value {n}"}),
        "PUT /v1/volumes/{name}/backups": ("data", lambda n: {"schedule": "@yearly", "directory": folder, "keep": n}),
        "PUT /v1/volumes/{name}/standby": ("data", lambda n: {"every_seconds": 600 + n}),
        # Last, because it gives each volume a backup rule.
        "PUT /v1/cluster/backup": (
            "",
            lambda n: {"target": {"url": folder + "-cluster"}, "schedule": "@yearly", "keep": n},
        ),
    }


class Edits(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(3, "--min-healthy", "0s", real=True, runtime="simulated"))
        host = cls.nodes.network.gateway
        server = cls.enterClassContext(http.server.ThreadingHTTPServer((host, 0), Receiver))
        server.key = Key(cls.nodes[0].directory)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.shutdown)
        cls.one = cls.nodes[0]
        cls.one.cli("deploy", "web", "--image", "web:1")
        cls.one.cli("deploy", "sized", "--image", "web:1", "--memory", "256m")
        cls.one.cli("deploy", "store", "--image", "web:1", "--volume", "data:/data")
        (cls.one.directory / "backups").mkdir()
        cls.samples = samples(f"http://{host}:{server.server_port}", str(cls.one.directory / "backups"))
        document = cls.one.api("GET", "/v1/openapi.json")
        cls.paths, cls.schemas = document["paths"], document["components"]["schemas"]

    def tag(self, pattern, path, node=None):
        """The tag from the object's GET. Its item in the list, if there is one, must have the same."""
        node, tags, query = node or self.one, set(), "?consistency=linearizable&etags=true"
        if "get" in self.paths[pattern]:
            reply = node.run("curl", "-sfi", "--unix-socket", node.socket, f"http://localhost{path}{query}").stdout
            tags.add(re.search(r"(?im)^etag: (\S+)", reply)[1])
        if pattern.endswith("}"):
            parent, name = path.rsplit("/", 1)
            items = node.api("GET", parent + query)["items"]
            tags.add(next(i["etag"] for i in items if name == i.get("name", i.get("domain", i.get("namespace")))))
        self.assertEqual(len(tags), 1, path)
        return tags.pop()

    def test_one_of_three_concurrent_edits_succeeds(self):
        for endpoint, (name, body) in self.samples.items():
            with self.subTest(endpoint):
                method, pattern = endpoint.split()
                path = re.sub(r"\{\w+\}", name, pattern)

                def race(first, condition, method=method, path=path, body=body):
                    # This request writes to its target first, and concurrent ones can fail there with 409.
                    with ThreadPoolExecutor(1 if path == "/v1/cluster/backup" else 3) as pool:
                        replies = list(
                            pool.map(lambda n: self.nodes[n].http(method, path, body(first + n), condition), range(3))
                        )
                    statuses = sorted(status for status, _ in replies)
                    self.assertTrue(statuses[0] < 300 and statuses[1:] == [412, 412], json.dumps(replies))

                # The other objects exist from the start.
                if method == "PUT" and pattern != "/v1/route-fronts":
                    race(2, {"If-None-Match": "*"})
                tag = self.tag(pattern, path)
                self.assertEqual(self.tag(pattern, path, self.nodes[2]), tag)
                if pattern.endswith(IMMUTABLE):
                    continue
                race(5, {"If-Match": tag})
                self.assertEqual(self.one.http(method, path, body(8), {"If-Match": tag})[0], 412)

                tag = self.tag(pattern, path)
                self.nodes[1].api(method, path, body(9))
                self.assertEqual(self.one.http(method, path, body(10), {"If-Match": tag})[0], 412)
                if "delete" in self.paths[pattern] and method == "PUT":
                    self.assertEqual(self.one.http("DELETE", path, None, {"If-Match": tag})[0], 412)
                    self.one.api("DELETE", path, None, {"If-Match": self.tag(pattern, path)})

    def test_concurrent_commands_that_change_different_settings_all_hold(self):
        self.nodes[0].cli("deploy", "racy", "--image", "web:1", "--cpus", "1", "--memory", "64Mi")
        self.nodes[0].cli("route", "create", "racy.test", "--app", "racy", "--port", "80")
        for verb, path, flags in [
            ("quota set racy", "/v1/quotas/racy", ["--apps 71", "--tasks 72", "--volumes 73", "--configs 74"]),
            ("app autoscale racy --max 9", "/v1/apps/racy/autoscale", ["--cpu 71", "--memory 72", "--requests 73"]),
            ("route create racy.test", "/v1/routes/racy.test", ["--port 71", "--allow 192.0.2.72/32"]),
            ("route trusted-proxies", "/v1/route-fronts", ["--trusted-ips 10.0.0.71", "--proxy-protocol 10.0.0.72"]),
        ]:
            with self.subTest(verb), ThreadPoolExecutor() as pool:
                pairs = zip(itertools.cycle(self.nodes), flags)
                for command in [pool.submit(node.cli, *f"{verb} {flag}".split()) for node, flag in pairs]:
                    command.result()
                found = set(re.findall(r"\b7[1-4]\b", json.dumps(self.nodes[0].api("GET", path))))
                self.assertLessEqual({str(71 + number) for number in range(len(flags))}, found)

    def test_no_endpoint_ignores_a_condition(self):
        for pattern, operations in self.paths.items():
            for method in operations.keys() & {"put", "patch"}:
                path = re.sub(r"\{\w+\}", "absent", pattern)
                status, problem = self.one.http(method.upper(), path, {}, {"If-Match": '"1"'})
                self.assertIn(status, (400, 404, 412, 422), f"{method} {pattern}: {problem}")

    def test_the_error_for_a_wrong_value_names_a_field(self):
        wrong, unnamed = {"string": "?\n?", "integer": -7, "array": ["?\n?"]}, []
        bodies = {endpoint: (name, body(2)) for endpoint, (name, body) in self.samples.items()} | POSTS
        for endpoint, (name, body) in bodies.items():
            method, pattern = endpoint.split()
            content = self.paths[pattern][method.lower()]["requestBody"]["content"]["application/json"]
            for field, schema in self.schemas[content["schema"]["$ref"].split("/")[-1]]["properties"].items():
                kinds = schema.get("anyOf", [schema])[0].get("type", "")
                if value := wrong.get(kinds if isinstance(kinds, str) else kinds[0]):
                    path = re.sub(r"\{\w+\}", f"db-{field}" if name == "db" else name, pattern)
                    status, problem = self.one.http(method, path, body | {field: value})
                    if 400 <= status < 500 and "fields" not in problem:
                        unnamed.append(f"{endpoint} {field}: {status} {problem['detail']}")
        self.assertFalse(unnamed, "\n".join(unnamed))

    def test_a_change_of_status_is_no_conflict(self):
        pattern, path = "/v1/crons/{name}", "/v1/crons/status"
        self.one.api("PUT", path, {"schedule": "0 3 1 1 *", "spec": JOB})
        tag, node_tag = self.tag(pattern, path), self.tag("/v1/nodes/{id}", "/v1/nodes/node3")
        self.one.api("POST", f"{path}/trigger")
        eventually(lambda: self.one.api("GET", path).get("last_job"), "the run")
        self.one.cli("deploy", "everywhere", "--image", "web:1", "--replicas", "3")
        self.one.api("PUT", path, {"schedule": "0 4 1 1 *", "spec": JOB}, {"If-Match": tag})
        self.one.api("PATCH", "/v1/nodes/node3", {"labels": {"a": "b"}}, {"If-Match": node_tag})

    def test_a_schedule_has_its_version_as_etag_as_in_released_versions(self):
        path = "/v1/crons/released"
        version = self.one.api("PUT", path, {"schedule": "0 3 1 1 *", "spec": JOB})["version"]
        reply = self.one.run("curl", "-sfi", "--unix-socket", self.one.socket, f"http://localhost{path}").stdout
        self.assertRegex(reply, f'(?im)^etag: "{version}"')
        self.one.api("PUT", path, {"schedule": "0 4 1 1 *", "spec": JOB}, {"If-Match": f'"{version}"'})
