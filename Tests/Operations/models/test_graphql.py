# SPDX-License-Identifier: Apache-2.0
"""/graphql, with graphql-core as an independent client and as the reference for validation."""

import contextlib
import http.client
import json
import os
import ssl
import subprocess
import sys
from pathlib import Path
from urllib.parse import urlencode

from nodes import DEADLINE, Node, NodeTest, eventually

from models.model_hub import CHAT, EMBEDDING, IMAGE, ModelHub

# scripts/setup installs the package there. It is pure Python, so it serves any interpreter.
TOOLS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "hivemind/hops-tools"
sys.path += [str(path) for path in TOOLS.glob("lib/*/site-packages")]
import graphql  # noqa: E402

VALID = [
    "{ a: models { id } a: models { name } }",
    "\ufeff# comment\r\nquery Q, { __typename, ... { hfCache { count } } ... on Query { __typename } }",
    "{ ...A ...A } fragment A on Query { models { ...B } } fragment B on Model { id replicas { ready } }",
    'query($n: Int = 1, $id: ID! = "x") { jobs(limit: $n) { id } job(id: $id) { id } }',
    'query($id: ID = "chat") { model(id: $id) { id } }',
    "{ model(id: 5) { id } jobs(status: null, limit: null) { id } }",
    r'{ hfModels(query: "\u00e9\n\"&=+% \\") { id } }',
    '{ hfModels(query: """ a "b" \\""" """) { id } }',
    "{ models @skip(if: true) { id } }",
    '{ __type(name: "Job") { fields(includeDeprecated: true) { name } } }',
]
INVALID = [
    *["", "{", "{}", "{ models { id } } }", "{ models() { id } }", "{ é }", "{ ..on }", "type A { a: Int }"],
    *[
        f"{{ jobs(limit: {value}) {{ id }} }}"
        for value in ["01", "1.", "1x", "-", "1.5", '"1"', "ONE", "[1]", "{a: 1}"]
    ],
    *[f"{{ jobs({arguments}) {{ id }} }}" for arguments in ["limit: 2147483648", "size: 1", "limit: 1, limit: 1"]],
    *[f"{{ job(id: {value}) {{ id }} }}" for value in ['"open', r'"\x"', '"""open', "null", "true", "$id"]],
    *[
        "{ nothing }",
        "{ models }",
        "{ models { id { a } } }",
        "{ job { id } }",
        "{ models { __schema { description } } }",
    ],
    *[f"{{ __typename {mark} }}" for mark in ["@skip", "@skip(if: 1)", "@cached", "@skip(if: true) @skip(if: true)"]],
    "{ nothing @skip(if: true) }",
    "{ a: models { id } a: jobs { id } }",
    "{ jobs(limit: 1) { id } jobs(limit: 2) { id } }",
    "{ models { a: id } models { a: name } }",
    "{ ...A }",
    "{ ... on Job { id } }",
    "{ __typename } fragment A on Query { __typename }",
    "{ ...A } fragment A on Query { ...B } fragment B on Query { ...A }",
    "{ ...A } fragment A on Query { __typename } fragment A on Query { __typename }",
    '{ __type(name: "Job") { ...A } } fragment A on __Type { ofType { ...A } }',
    "query($n: Int) { __typename }",
    "query($n: String) { jobs(limit: $n) { id } }",
    "query($n: Int, $n: Int) { jobs(limit: $n) { id } }",
    'query($n: Int = "a") { jobs(limit: $n) { id } }',
    "query($id: ID) { job(id: $id) { id } }",
    "query A { __typename } query A { __typename }",
    "query A { __typename } { __typename }",
    "subscription { models { id } jobs { id } }",
    "subscription { __typename }",
    "subscription { ... on Query { models { id } } }",
]


class Queries(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.hub = cls.enterClassContext(ModelHub())
        cls.host = cls.enterClassContext(Node("--min-healthy", "100ms", tls=True, env={"HF_ENDPOINT": cls.hub.url}))
        for name, model, namespace in [("chat", CHAT, "default"), ("embed", EMBEDDING, "team")]:
            cls.host.cli("model", "install", model, "--name", name, "--namespace", namespace)
            definition = f"name: {name}\nruntime: vllm\nimage: vllm:1\nweights: {name}\n"
            cls.host.cli("model", "apply", "-f", "-", "--namespace", namespace, stdin=definition)
        cls.host.cli("model", "search", "tiny")
        options = dict.fromkeys(["specified_by_url", "directive_is_repeatable", "schema_description"], True)
        query = graphql.get_introspection_query(input_value_deprecation=True, **options)
        cls.schema = graphql.build_client_schema(cls.host.api("POST", "/graphql", {"query": query})["data"])

    def send(self, query, **parameters):
        return self.host.api("POST", "/graphql", {"query": query, **parameters})

    def data(self, query, **parameters):
        self.assertEqual(graphql.validate(self.schema, graphql.parse(query)), [])
        reply = self.send(query, **parameters)
        self.assertEqual(list(reply), ["data"], reply)
        return reply["data"]

    def rejected(self, query, **parameters):
        reply = self.send(query, **parameters)
        self.assertEqual(list(reply), ["errors"], reply)
        return reply["errors"][0]

    def everything(self, kind):
        """A selection of all fields of a type, and of their types."""
        fields = getattr(graphql.get_named_type(kind), "fields", {})
        arguments = {"model": '(id: "chat")', "job": '(id: "chat.install")'} if kind is self.schema.query_type else {}
        parts = [name + arguments.get(name, "") + self.everything(field.type) for name, field in fields.items()]
        return " { " + " ".join(parts) + " }" if parts else ""

    def test_every_field_has_a_value_of_its_declared_type(self):
        self.assertEqual(graphql.validate_schema(self.schema), [])
        self.assertIsNone(self.schema.mutation_type)
        query, requests = self.everything(self.schema.query_type), len(self.hub.requests)
        data = self.data(query)
        reference = graphql.graphql_sync(self.schema, query, root_value=data)
        self.assertEqual((reference.errors, json.dumps(reference.data)), (None, json.dumps(data)))
        self.assertEqual([name for name, value in data.items() if not value], [])
        self.assertEqual((data["model"]["hfModelId"], data["model"]["replicas"]["ready"]), (CHAT, 1))
        self.assertEqual((data["job"]["status"], data["job"]["payload"]["hfModelId"]), ("completed", CHAT))
        self.assertEqual(data["jobs"][1], data["job"])
        self.assertEqual(data["runtimeStatus"]["inferenceService"]["ready"], "True")
        self.assertEqual(data["weights"][0]["sizeBytes"], self.host.api("GET", "/v1/weights/chat")["size_bytes"])
        self.assertEqual((data["hfModels"][0]["id"], data["hfCache"]["count"]), (CHAT, len(data["hfModels"])))
        self.assertEqual(len(self.hub.requests), requests)

    def test_variables_fragments_aliases_and_directives(self):
        query = """
            query Other { __typename }
            query Page($count: Int = 5, $space: String, $long: Boolean!) {
              newest: jobs(limit: $count, type: "weight_install") { ...Short status @include(if: $long) }
              models(namespace: $space) { kind: __typename ... @skip(if: $long) { id } }
              missing: job(id: "absent") { id } empty: job(id: "") { id } model(id: "embed") { id }
              hfModels(query: "diffusion") { id } none: hfModels(query: "diffusion", compatibleOnly: true) { id }
            }
            fragment Short on Job { id }"""
        expected = {"newest": [{"id": "embed.install"}], "models": [{"kind": "Model", "id": "embed"}]}
        expected |= {"missing": None, "empty": None, "model": None, "hfModels": [{"id": IMAGE}], "none": []}
        variables = {"count": 1, "space": "team", "long": False}
        self.assertEqual(self.data(query, operationName="Page", variables=variables), expected)
        target = urlencode({"query": query, "operationName": "Page", "variables": json.dumps(variables)})
        self.assertEqual(self.host.api("GET", f"/graphql?{target}"), {"data": expected})
        data = self.data(query, operationName="Page", variables={"long": True})
        self.assertEqual((data["newest"][1]["status"], data["models"]), ("completed", [{"kind": "Model"}] * 2))
        for name, variables in [
            (None, {}),
            ("Third", {}),
            ("Page", {}),
            ("Page", {"long": None}),
            ("Page", {"long": 1}),
        ]:
            self.rejected(query, operationName=name, variables=variables)

    def test_validation_agrees_with_the_reference(self):
        for query in VALID:
            with self.subTest(query):
                self.data(query)
        for query in INVALID:
            with self.subTest(query):
                with contextlib.suppress(graphql.GraphQLSyntaxError):
                    self.assertTrue(graphql.validate(self.schema, graphql.parse(query)))
                self.assertIn("locations", self.rejected(query))
        error = self.rejected("{\n  models { nmae }\n}")
        self.assertEqual(error["locations"], [{"line": 2, "column": 12}])
        self.assertIn("`nmae`", error["message"])
        self.assertIn("read-only", self.rejected("mutation { models { id } }")["message"])

    def events(self, query):
        """Yields the name and the data of each server-sent event."""
        command = ["curl", "-sN", "-m", str(DEADLINE), "--unix-socket", self.host.socket, "http://localhost/graphql"]
        command += ["-H", "Accept: text/event-stream", "-d", json.dumps({"query": query})]
        process = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        for line in process.stdout:
            if line.startswith("event: "):
                yield line[7:].strip(), json.loads(next(process.stdout)[5:].strip() or "null")

    def test_a_subscription_sends_each_new_result(self):
        query = 'subscription { now: models(namespace: "live") { id } }'
        self.assertEqual(graphql.validate(self.schema, graphql.parse(query)), [])
        self.assertIn("text/event-stream", self.rejected(query)["extensions"]["hint"])
        events = self.events(query)
        self.assertEqual(next(events), ("next", {"data": {"now": []}}))
        definition = "name: late\nruntime: vllm\nimage: vllm:1\nfetch: acme/late\n"
        self.addCleanup(self.host.discard, "model", "undeploy", "late", "--yes", "--namespace", "live")
        self.host.cli("model", "apply", "-f", "-", "--namespace", "live", stdin=definition)
        self.assertEqual(next(events), ("next", {"data": {"now": [{"id": "late"}]}}))
        self.host.cli("model", "undeploy", "late", "--yes", "--namespace", "live")
        self.assertEqual(next(events), ("next", {"data": {"now": []}}))
        single = [("next", {"data": {"__typename": "Query"}}), ("complete", None)]
        self.assertEqual(list(self.events("{ __typename }")), single)
        (_, reply), end = self.events("subscription { nothing }")
        self.assertEqual((list(reply), end), (["errors"], ("complete", None)))

    def test_a_failed_field_leaves_the_others(self):
        for arguments in ["limit: 0", "limit: -1", "limit: 1001", 'status: "asleep"', 'namespace: "a&b=c"']:
            reply = self.send(f"{{ bad: jobs({arguments}) {{ id }} __typename }}")
            self.assertEqual(
                (reply["data"], reply["errors"][0]["path"]), ({"bad": None, "__typename": "Query"}, ["bad"])
            )

    def test_limits(self):
        def nested(levels):
            return '{ __type(name: "Job") ' + "{ ofType " * (levels - 2) + "{ name" + " }" * levels

        def aliases(count, field):
            return " ".join(f"a{number}: {field}" for number in range(count))

        def fragments(count, copies):
            parts = [f"fragment F{number} on Query {{ {f'...F{number + 1} ' * copies}}}" for number in range(count)]
            return f"{{ ...F0 }} {' '.join(parts)} fragment F{count} on Query {{ __typename }}"

        long_names = "types { fields { " + "a" * 60_000 + ": name } }"
        self.data(nested(20))
        self.data(f"{{ {aliases(20, 'jobs { id }')} }}")
        for query, word in [
            (nested(21), "depth"),
            (nested(5000), "depth"),
            ("{ jobs(limit: " + "[" * 50_000, "depth"),
            (fragments(1000, 1), "depth"),
            (fragments(40, 2), "fields and fragments"),
            (f"{{ {aliases(25, 'models { id }')} }}", "cost"),
            (f"{{ jobs(limit: 1000) {{ {aliases(100, 'id')} }} }}", "cost"),
            ("{ __schema { types { " + "fields { type { " * 8 + "name" + " }" * 19, "cost"),
            (f"{{ {aliases(3, '__schema { ...S }')} }} fragment S on __Schema {{ {long_names} }}", "the response"),
        ]:
            with self.subTest(query[:60]):
                error = self.rejected(query)
                self.assertEqual(error["extensions"]["code"], "query_too_complex")
                self.assertIn(word, error["message"])
        self.assertEqual(self.host.http("POST", "/graphql", {"query": "{ __typename }" + " " * 65_536})[0], 413)

    def test_http(self):
        body = json.dumps({"query": "{ models { id } jobs(limit: 1) { id status } }"})
        curl = ["curl", "-sS", "--unix-socket", self.host.socket, "-X", "POST", "http://localhost/graphql", "-d", body]
        expected = {
            "models": [{"id": "chat"}, {"id": "embed"}],
            "jobs": [{"id": "embed.install", "status": "completed"}],
        }
        self.assertEqual(json.loads(self.host.run(*curl).stdout), {"data": expected})
        self.assertIn(
            "data", self.host.api("POST", "/graphql", "{ __typename }", {"Content-Type": "application/graphql"})
        )
        strict = {"Accept": "application/graphql-response+json, application/json;q=0.9"}
        self.assertEqual(self.host.http("POST", "/graphql", {"query": "{ nothing }"}, strict)[0], 400)
        for body in ["", "{", b"\xff", [], {"query": 1}, {"query": "{ __typename }", "variables": [1]}]:
            status, reply = self.host.http("POST", "/graphql", body)
            self.assertEqual((status, list(reply)), (400, ["errors"]))
        self.assertEqual(self.host.http("GET", "/graphql")[0], 400)

    def test_a_token_sees_only_its_namespace(self):
        token = self.host.json("auth", "token", "create", "--role", "viewer", "--namespace", "team")["token"]
        trust = ssl.create_default_context(cadata="".join(self.host.api("GET", "/v1/authority")["authorities"]))
        trust.check_hostname = False

        def remote(query, headers):
            connection = http.client.HTTPSConnection("127.0.0.1", self.host.api_port, context=trust, timeout=DEADLINE)
            with contextlib.closing(connection):
                connection.request("POST", "/graphql", json.dumps({"query": query}), headers)
                reply = connection.getresponse()
                return reply.status, json.load(reply)

        self.assertEqual(remote("{ __typename }", {})[0], 401)
        bearer = {"Authorization": f"Bearer {token}"}
        stream = http.client.HTTPSConnection("127.0.0.1", self.host.api_port, context=trust, timeout=DEADLINE)
        with contextlib.closing(stream):
            target = "/graphql?" + urlencode({"query": "subscription { models { id } }"})
            stream.request("GET", target, headers=bearer | {"Accept": "text/event-stream"})
            first = next(line for line in stream.getresponse() if line.startswith(b"data: "))
            self.assertEqual(json.loads(first[6:]), {"data": {"models": [{"id": "embed"}]}})
        reply = remote(self.everything(self.schema.query_type), bearer)[1]
        self.assertNotIn("errors", reply)
        own = json.dumps({name: value for name, value in reply["data"].items() if not name.startswith("hf")})
        self.assertEqual(("embed" in own, "chat" in own), (True, False))
        reply = remote(
            '{ models(namespace: "default") { id } job(id: "chat.install", namespace: "default") { id } }', bearer
        )[1]
        self.assertEqual(reply["data"], {"models": None, "job": None})
        self.assertEqual([error["extensions"]["code"] for error in reply["errors"]], ["forbidden"] * 2)
        eventually(lambda: "may not read jobs" in self.host.cli("audit", "ls", "-o", "json").stdout, "the audit record")
