# SPDX-License-Identifier: Apache-2.0
"""Custom resources: definitions, writes, ownership, roles, quotas, watches, the import and the example operator."""

import contextlib
import http.client
import json
import re
import socket
import ssl
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from nodes import CHECKOUT, DEADLINE, Cluster, NodeTest, eventually

from kubernetes import schema_cases

EXAMPLE = CHECKOUT / "examples/website-operator"
SIZED = {"type": "object", "properties": {"size": {"type": "integer", "minimum": 1, "default": 3}}}


def website(name, **spec):
    return {"apiVersion": "example.com/v1", "kind": "Website", "metadata": {"name": name}, "spec": spec}


@contextlib.contextmanager
def watching(node, path):
    """The events of a watch, without bookmarks."""
    with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(DEADLINE)
        connection.sock.connect(str(node.socket))
        connection.request("GET", path)
        reply = connection.getresponse()
        assert reply.status == 200, reply.read()
        yield (event for event in map(json.loads, reply) if event["type"] != "BOOKMARK")


def start(test, node, *words):
    """Runs a program in the background until the test ends, and returns the file with its output."""
    path = node.directory / f"output-{time.monotonic_ns()}"
    with path.open("w") as output:
        process = subprocess.Popen(list(map(str, words)), env=node.env, stdout=output)
    test.addCleanup(process.wait)
    test.addCleanup(process.kill)
    return path


class Resources(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "100ms"))
        cls.first = cls.nodes[0]
        cls.first.cli("resource", "kind", "create", "-f", EXAMPLE / "website-crd.yaml")

    def resource(self, *words, **options):
        return self.first.cli("resource", *words, **options)

    def define(self, kind, schema=SIZED, *flags, code=0):
        return self.resource("kind", "create", kind, "--schema", "-", *flags, stdin=json.dumps(schema), code=code)

    def apply(self, *documents, code=0):
        return self.resource("apply", "-f", "-", stdin="\n---\n".join(map(json.dumps, documents)), code=code)

    def put(self, path, spec=None, **metadata):
        return self.first.api("PUT", f"/v1/resources/{path}", {"metadata": metadata, "spec": spec or {}})

    def status(self, path):
        return self.first.http("GET", f"/v1/{path}")[0]

    def deploy(self, app, namespace="default", **service):
        services = [{"name": "web", "image": "nginx", **service}]
        self.first.api("PUT", f"/v1/apps/{app}?namespace={namespace}", {"services": services})

    def caller(self, role, namespace=None):
        """A function that sends a request with a new token, and returns the status and the body."""
        token = self.first.api("POST", "/v1/tokens", {"role": role, "namespace": namespace})["token"]
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE

        def send(method, path, body=None):
            connection = http.client.HTTPSConnection(
                "127.0.0.1", self.first.api_port, context=context, timeout=DEADLINE
            )
            with contextlib.closing(connection):
                headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
                connection.request(method, f"/v1/{path}", None if body is None else json.dumps(body), headers)
                reply = connection.getresponse()
                return reply.status, json.loads(reply.read() or "{}")

        return send

    def test_apply_get_and_status_work_as_with_kubectl(self):
        self.assertEqual(self.define("Widget").stdout, "definition/widgets created\n")
        widget = {"kind": "Widget", "metadata": {"name": "w", "labels": {"tier": "web"}}, "spec": {"note_Key": "x"}}
        self.assertEqual(self.apply(widget).stdout, "widget/w created\n")
        first = self.first.json("resource", "get", "widget", "w")
        self.assertEqual((first["spec"], first["metadata"]["generation"]), ({"note_Key": "x", "size": 3}, 1))
        self.assertEqual(self.apply(widget).stdout, "widget/w unchanged\n")

        self.resource("set-status", "widget/w", "--status", "phase: Ready")
        self.resource("patch", "widget/w", "-p", '{"metadata": {"labels": {"by": "op"}, "finalizers": ["a.b/c"]}}')
        self.assertEqual(self.first.json("resource", "get", "widget/w")["metadata"]["generation"], 1)
        self.assertIn("has been modified", self.apply(first, code=7).stderr)
        self.apply({"kind": "Widget", "metadata": {"name": "w"}, "spec": {"size": 5}, "status": {"phase": "Forged"}})
        second = self.first.json("resource", "get", "widgets", "w")
        self.assertEqual((second["spec"], second["status"]), ({"size": 5}, {"phase": "Ready"}))
        self.assertEqual(
            [second["metadata"][key] for key in ("labels", "finalizers", "generation")], [{"by": "op"}, ["a.b/c"], 2]
        )
        exported = self.resource("get", "widget", "w", "-o", "yaml").stdout.replace("size: 5", "size: 6")
        self.assertEqual(self.resource("apply", "-f", "-", stdin=exported).stdout, "widget/w configured\n")
        written = self.first.api(
            "PUT", "/v1/resources/widgets/w/status", {"spec": {"size": 9}, "status": {"phase": "Up"}}
        )
        self.assertEqual(written["spec"], {"size": 6})
        self.assertRegex(self.resource("ls", "widgets").stdout, r"default +w +Up ")

        self.put("widgets/x", labels={"tier": "api"})
        for selector, names in {
            "tier": "x",
            "!tier": "w",
            "tier!=api,by=op": "w",
            "tier in (web, api)": "x",
            "by==no": "",
        }.items():
            self.assertEqual(self.resource("ls", "widgets", "-l", selector, "-o", "name").stdout.strip()[7:], names)
        self.assertIn("invalid label selector", self.resource("ls", "widgets", "-l", "a in b", code=2).stderr)
        self.assertIn("would delete resource `widgets/x`", self.resource("delete", "widget", "x", "--dry-run").stdout)
        self.resource("delete", "widgets", "-l", "tier=api", "--yes")
        self.resource("get", "widget", "x", code=6)

        self.assertIn("is being deleted", self.resource("delete", "widget", "w", "--yes", "--wait=false").stdout)
        self.assertIn("a.b/c", self.resource("delete", "widget", "w", "--yes", "--timeout", "200ms", code=10).stderr)
        self.assertIn("Terminating", self.resource("get", "widgets").stdout)
        self.resource("patch", "widget/w", "-p", '{"metadata": {"finalizers": ["a.b/c", "a.b/late"]}}', code=7)
        self.resource("patch", "widget/w", "-p", '{"metadata": {"finalizers": null}}')
        self.assertEqual(self.status("resources/widgets/w"), 404)

    def test_the_validator_agrees_with_jsonschema(self):
        wrong, valid_share = schema_cases.compare(self.first, range(20), 8)
        self.assertEqual(wrong[:3], [])
        self.assertTrue(0.2 < valid_share < 0.9, valid_share)

    def test_bad_schemas_are_rejected_and_unchecked_keywords_reported(self):
        doubling = {f"d{n}": {"allOf": [{"$ref": f"#/$defs/d{n + 1}"}] * 2} for n in range(25)} | {"d25": {}}
        deep = {}
        for _ in range(100):
            deep = {"items": deep}
        for words, schema in {
            "recursive": {"$ref": "#"},
            "refers back": {"properties": {"children": {"items": {"$ref": "#"}}}},
            "too large": {"$ref": "#/$defs/d0", "$defs": doubling},
            "larger than": {"enum": ["x" * 1000 + str(n) for n in range(1000)]},
            "nested more than": deep,
            "did you mean `required`": {"requird": ["a"]},
            "not supported": {"unevaluatedProperties": False},
            "point into this schema": {"$ref": "http://127.0.0.1:1/schema.json"},
            "lookahead": {"pattern": "(?=a)"},
            "repetitions": {"pattern": "((a{1000}){1000}){1000}"},
            "its own schema": {"properties": {"a": {"type": "string", "default": 1}}},
        }.items():
            with self.subTest(words):
                status, reply = self.first.http(
                    "PUT", "/v1/resource-definitions/bads", {"kind": "Bad", "schema": schema}
                )
                self.assertIn(status, (400, 422))
                self.assertIn(words, reply["detail"])
        self.assertEqual(self.status("resource-definitions/bads"), 404)
        warned = self.define(
            "Warned", {"properties": {"a": {"format": "email", "x-kubernetes-validations": []}}}
        ).stderr
        self.assertIn("format `email` is not checked", warned)
        self.assertIn("`x-kubernetes-validations` is not checked", warned)

    def test_bad_resources_are_rejected_and_nothing_is_half_applied(self):
        self.define("Text", {"properties": {"a": {"pattern": "^(a+)+$"}, "b": {"pattern": "(a?){900}b"}}})
        for words, body in {
            "must match the pattern": json.dumps({"spec": {"a": "a" * 5000 + "!"}}),
            "larger than 256 KiB": json.dumps({"spec": {"c": "x" * 300_000}}),
            "more than 32 levels": '{"spec": {"c": ' + "[" * 40 + "]" * 40 + "}}",
            "more than 64 levels": "[" * 100_000,
            "infinite": '{"spec": {"c": 1e999}}',
            "unknown field": '{"metadata": {"lables": {}}}',
            "put it in quotes": '{"metadata": {"labels": {"a": 1}}}',
            "`metadata.resourceVersion` must be": '{"metadata": {"resourceVersion": "new"}}',
            "only the cluster sets": '{"metadata": {"finalizers": ["orphan"]}}',
        }.items():
            with self.subTest(words):
                status, reply = self.first.http(
                    "PUT", "/v1/resources/texts/t", body, {"Content-Type": "application/json"}
                )
                self.assertIn(status, (400, 422))
                self.assertIn(words, reply["detail"])
        error = self.apply(website("good", image="x"), website("bad", replicas=0, imag="x"), code=2).stderr
        for part in (
            "`spec.imag` is an unknown field",
            "`spec.image` is required",
            "`spec.replicas` must be at least 1",
        ):
            self.assertIn(part, error)
        self.assertEqual(self.status("resources/websites/good"), 404)

    def test_a_definition_changes_or_goes_only_with_regard_to_its_resources(self):
        self.define("Gadget")
        self.put("gadgets/g", {"size": 9}, finalizers=["a.b/c"])
        self.assertIn(
            "Gadget `g` is invalid", self.define("Gadget", {"properties": {"size": {"maximum": 5}}}, code=7).stderr
        )
        self.define("Gadget", SIZED, "--scope", "cluster", code=7)
        self.define("Gadget", {"required": ["mode"], "properties": {"mode": {"default": "auto"}}})
        self.assertIn("still has 1 resource", self.resource("kind", "rm", "gadget", "--yes", code=7).stderr)
        with watching(self.first, "/v1/resources/gadgets?watch=true") as events:
            self.resource("kind", "rm", "gadget", "--cascade", "--yes", "--no-wait")
            self.assertEqual(self.first.http("PUT", "/v1/resources/gadgets/new", {})[0], 409)
            self.assertEqual([next(events)["type"], next(events)["type"]], ["ADDED", "MODIFIED"])
            self.first.api("PATCH", "/v1/resources/gadgets/g", {"metadata": {"finalizers": []}})
            self.assertEqual([event["type"] for event in events], ["DELETED", "ERROR"])
        self.assertEqual(self.status("resource-definitions/gadgets"), 404)

    def test_deletion_cascades_to_resources_and_apps(self):
        self.define("Part")
        for cascade in ("background", "foreground", "orphan"):
            self.put(f"parts/{cascade}")
            self.put(f"parts/{cascade}-child", ownerReferences=[{"kind": "Part", "name": cascade}])
            self.deploy(cascade)
            self.resource("own", "part", f"{cascade}-child", "--app", cascade)
        cycle = {"metadata": {"ownerReferences": [{"kind": "Part", "name": "orphan-child"}]}}
        self.assertIn("cycle", self.first.http("PATCH", "/v1/resources/parts/orphan", cycle)[1]["detail"])
        self.assertEqual(self.first.http("PUT", "/v1/resources/parts/far?namespace=other", cycle)[0], 404)
        for cascade in ("background", "orphan", "foreground"):
            self.resource("delete", "part", cascade, "--cascade", cascade, "--yes")
        self.assertEqual([self.status("apps/foreground"), self.status("resources/parts/foreground-child")], [404, 404])
        eventually(lambda: self.status("apps/background") == 404, "the app of the dependent to go")
        self.assertNotIn("ownerReferences", self.first.api("GET", "/v1/resources/parts/orphan-child")["metadata"])
        self.assertEqual(self.status("apps/orphan"), 200)
        self.assertIn("garbage-collector", self.first.cli("audit", "ls").stdout)

    def test_roles_and_namespaces_hold_also_through_ownership(self):
        self.define("Claim")
        self.define("Zone", SIZED, "--scope", "cluster")
        self.put("claims/theirs")
        self.put("zones/eu")
        viewer, operator, tenant = self.caller("viewer"), self.caller("operator"), self.caller("operator", "team")
        self.assertEqual(tenant("PUT", "resources/claims/parent", {})[0], 201)
        self.put("claims/child?namespace=team")
        self.first.cli(
            "deploy",
            "vault",
            "--namespace",
            "team",
            "--image",
            "nginx",
            "--cap-add",
            "NET_ADMIN",
            "-v",
            "data:/data",
            "--no-wait",
        )
        self.assertEqual(tenant("DELETE", "apps/vault")[0], 403)
        self.assertEqual(tenant("PUT", "resources/claims/child/apps/vault")[0], 403)
        self.first.api("PUT", "/v1/resources/claims/child/apps/vault?namespace=team")
        adoption = {"metadata": {"ownerReferences": [{"kind": "Claim", "name": "parent"}]}}
        for send, method, path, body in [
            (viewer, "PUT", "resources/claims/new", {}),
            (viewer, "PUT", "resources/claims/theirs/status", {"status": {}}),
            (operator, "PUT", "resource-definitions/claims", {"kind": "Claim", "schema": {}}),
            (operator, "DELETE", "resource-definitions/claims?cascade=true", None),
            (tenant, "GET", "resources/claims?namespace=default&watch=true", None),
            (tenant, "GET", "resources/zones", None),
            (tenant, "DELETE", "resources/zones/eu", None),
            (
                tenant,
                "PUT",
                "resources/claims/new",
                {"metadata": {"ownerReferences": [{"kind": "Zone", "name": "eu"}]}},
            ),
            (tenant, "DELETE", "resources/claims/child", None),
            (tenant, "PATCH", "resources/claims/child", adoption),
        ]:
            self.assertEqual(send(method, path, body)[0], 403, (method, path))
        self.assertEqual(tenant("PUT", "resources/claims/new", {"metadata": {"namespace": "default"}})[0], 422)
        self.assertEqual(
            [item["metadata"]["name"] for item in tenant("GET", "resources/claims")[1]["items"]], ["child", "parent"]
        )
        self.assertEqual(operator("PATCH", "resources/claims/child?namespace=team", adoption)[0], 200)
        self.assertIn("`team/vault`", tenant("DELETE", "resources/claims/parent")[1]["detail"])
        self.put("claims/held?namespace=team", finalizers=["a.b/c"])
        self.deploy("late", "team")
        self.assertEqual(tenant("PUT", "resources/claims/held/apps/late")[0], 200)
        self.assertEqual(tenant("DELETE", "resources/claims/held")[0], 202)
        privileged = ["--cap-add", "NET_ADMIN", "-v", "late:/data", "--no-wait"]
        self.first.cli("deploy", "late", "--namespace", "team", "--image", "nginx", *privileged)
        release = ("PATCH", "resources/claims/held", {"metadata": {"finalizers": []}})
        self.assertIn("`team/late`", tenant(*release)[1]["detail"])
        self.assertEqual([tenant("DELETE", "resources/claims/held/apps/late")[0], tenant(*release)[0]], [204, 200])
        self.assertEqual(tenant("DELETE", "resources/claims/child?cascade=orphan")[0], 202)
        eventually(lambda: self.status("resources/claims/child?namespace=team") == 404, "the owner to go")
        self.assertEqual(self.status("apps/vault?namespace=team"), 200)

    def test_a_quota_and_compare_and_set_hold_against_concurrent_writers(self):
        self.define("Counter")
        self.first.cli("quota", "set", "tight", "--resources", "3")
        version = self.put("counters/c")["metadata"]["resourceVersion"]
        with ThreadPoolExecutor(12) as pool:

            def statuses(method, request):
                return sorted(pool.map(lambda n: self.first.http(method, *request(n))[0], range(12)))

            created = statuses("PUT", lambda n: (f"/v1/resources/counters/c{n}?namespace=tight", {}))
            self.assertEqual(created, [201] * 3 + [409] * 9)
            meta = {"resourceVersion": version}
            swapped = statuses(
                "PUT", lambda n: ("/v1/resources/counters/c", {"metadata": meta, "spec": {"size": 10 + n}})
            )
            self.assertEqual(swapped, [200] + [409] * 11)
            self.assertEqual(
                statuses("PATCH", lambda n: ("/v1/resources/counters/c/status", {"status": {f"k{n}": n}})), [200] * 12
            )
        self.assertEqual(len(self.first.api("GET", "/v1/resources/counters/c")["status"]), 12)
        self.assertRegex(self.first.cli("quota", "info", "tight").stdout, r"resources +3/3")

    def test_an_apply_checks_the_quota_first_and_says_where_it_stopped(self):
        self.define("Brick")
        self.first.cli("quota", "set", "wall", "--resources", "2")
        bricks = [{"kind": "Brick", "metadata": {"name": name, "namespace": "wall"}} for name in "abc"]
        self.assertIn("nothing was applied", self.apply(*bricks, code=7).stderr)
        self.assertEqual(self.status("resources/bricks/a?namespace=wall"), 404)
        self.apply(*bricks[:2])
        stale = self.first.api("GET", "/v1/resources/bricks/a?namespace=wall")
        stopped = self.apply(bricks[0] | {"spec": {"size": 7}}, stale, bricks[1], code=7)
        self.assertEqual(stopped.stdout, "brick/a configured\n")
        self.assertIn("applied 1 of 3 documents and stopped at `brick/a`", stopped.stderr)

    def test_a_status_that_the_schema_does_not_declare_is_free_form(self):
        self.define("Closed", {"properties": {"spec": SIZED}, "additionalProperties": False})
        self.put("closed/c")
        self.resource("set-status", "closed/c", "--status", "phase: Ready")
        self.assertEqual(self.first.http("PUT", "/v1/resources/closed/c", {"other": 1})[0], 422)

    def test_import_kube_takes_crds_and_their_objects(self):
        crd = (
            (EXAMPLE / "website-crd.yaml")
            .read_text()
            .replace("example.com", "example.org")
            .replace("ebsite", "ebshop")
            .replace("[site]", "[]")
        )
        crd = crd.replace("- {name: Replicas", "- {name: Status, jsonPath: .spec.image}\n        - {name: Replicas")
        shop = "apiVersion: example.org/v1\nkind: Webshop\nmetadata: {name: %s, uid: from-elsewhere}\nspec: {image: x, replicas: %s}\n"
        self.assertIn(
            "at most 10", self.first.cli("import", "kube", "-", stdin=f"{shop % ('a', 11)}---\n{crd}", code=2).stderr
        )
        self.assertEqual(self.status("resource-definitions/webshops"), 404)
        self.first.cli("import", "kube", "-", stdin=f"{shop % ('a', 2)}---\n{crd}")
        self.first.cli("import", "kube", "-", stdin=f"{shop % ('b', 1)}---\n{shop % ('c', 11)}", code=2)
        self.first.cli("import", "kube", "-", stdin=shop % ("d", 4))
        self.assertRegex(
            self.resource("ls", "webshops").stdout, r"REPLICAS.*\ndefault +a +x +2 .*\ndefault +d +x +4 .*\n$"
        )

    def test_the_example_operator_runs_an_app_for_each_website(self):
        start(self, self.first, sys.executable, "-B", EXAMPLE / "website_operator.py")
        self.apply(website("blog", image="nginx", replicas=2))
        eventually(lambda: re.search("Deploying|Ready", self.resource("get", "site/blog").stdout), "a status")
        self.assertEqual(self.first.json("resource", "own", "site/blog")["items"][0]["name"], "site-blog")
        self.assertEqual(self.status("configs/sites/blog"), 200)
        self.resource("delete", "website", "blog", "--yes")
        self.assertEqual(self.status("configs/sites/blog"), 404)
        eventually(lambda: self.status("apps/site-blog") == 404, "the app to go")


class Watches(NodeTest):
    def test_a_watch_loses_nothing_when_the_leader_dies(self):
        cluster = self.cluster()
        leader, (one, other) = cluster.leader(), cluster.followers()
        one.api("PUT", "/v1/resource-definitions/ticks", {"kind": "Tick", "schema": {}})

        def write(numbers):
            for n in numbers:
                eventually(lambda n=n: one.api("PUT", "/v1/resources/ticks/t", {"spec": {"n": n}}), "a write")

        write([0])
        printed = start(self, leader, leader.programs / "hivemind", "resource", "watch", "ticks", "-o", "json")
        eventually(printed.read_text, "the first event")
        with watching(
            leader, f"/v1/resources/ticks?watch=true&after={one.api('GET', '/v1/resources/ticks')['index']}"
        ) as events:
            write(range(1, 10))
            seen = [next(events) for _ in range(5)]
            leader.kill()
        write(range(10, 50))
        eventually(lambda: one.http("DELETE", "/v1/resources/ticks/t")[0] in (200, 404), "the deletion")
        with watching(other, f"/v1/resources/ticks?watch=true&after={seen[-1]['index']}") as events:
            seen += [next(events) for _ in range(45)]
        expected = [("MODIFIED", n) for n in range(1, 50)] + [("DELETED", 49)]
        self.assertEqual([(event["type"], event["object"]["spec"]["n"]) for event in seen], expected)
        leader.start()
        eventually(lambda: printed.read_text().endswith('"DELETED"}\n'), "the CLI to resume")
        self.assertEqual(list(map(json.loads, printed.read_text().splitlines()))[1:], seen)
        eventually(lambda: one.http("GET", "/v1/resources/ticks?watch=true&after=99999999")[0] == 410, "`compacted`")
