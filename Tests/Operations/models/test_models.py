# SPDX-License-Identifier: Apache-2.0
"""The model manager's events, metrics, library, hub settings and runtime proposals, against a mock hub."""

import contextlib
import http.client
import json
import re
import socket
import ssl
import threading

from nodes import Node, NodeTest, eventually

from models.model_hub import CHAT, EMBEDDING, GATED, GGUF, IMAGE, TOKEN, ModelHub, model

CUSTOM = "name: {name}\nruntime: custom\nimage: server:{version}\nport: 80\nhealth: /\ncommand: [{command}]\n"


class Stream:
    """Collects the server-sent events of a path as (name, id, data), from the moment that it is live."""

    def __init__(self, node, path):
        self.frames, self.socket = [], socket.socket(socket.AF_UNIX)
        self.socket.connect(str(node.socket))
        self.socket.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        threading.Thread(target=self.read, daemon=True).start()
        eventually(lambda: any(name == "live" for name, _, _ in self.frames), "the live mark")

    def read(self):
        with contextlib.suppress(OSError, ValueError), self.socket.makefile("rb") as reply:
            while reply.readline().strip():
                pass
            text = b""
            while size := int(reply.readline(), 16):
                *frames, text = (text + reply.read(size + 2)[:-2]).split(b"\n\n")
                for frame in frames:
                    fields = dict(line.partition(": ")[::2] for line in frame.decode().splitlines())
                    if "event" in fields:
                        self.frames.append((fields["event"], fields.get("id"), json.loads(fields.get("data", "{}"))))

    def close(self):
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()

    def events(self, prefix, name=None):
        found = [data for _, _, data in self.frames if "type" in data and data["type"].startswith(prefix)]
        return [event for event in found if name in (None, event.get("name"))]

    def wait(self, prefix, name=None, count=1):
        eventually(lambda: len(self.events(prefix, name)) >= count, f"event {count} of type {prefix}")
        return self.events(prefix, name)[count - 1]

    def steps(self, name):
        return [event["type"][6:] for event in self.events("model.", name) if "status" not in event["type"]]


class ModelTest(NodeTest):
    def stream(self, node, path):
        return self.enterContext(contextlib.closing(Stream(node, path)))

    def apply(self, node, text, *flags, **options):
        return node.cli("model", "apply", "-f", "-", *flags, stdin=text, **options)

    def metric(self, node, series):
        return float(re.search(rf"^{re.escape(series)} (\S+)$", node.api("GET", "/metrics"), re.MULTILINE)[1])


class SharedNodeTest(ModelTest):
    @classmethod
    def setUpClass(cls):
        cls.hub = cls.enterClassContext(ModelHub())
        cls.host = cls.enterClassContext(Node("--min-healthy", "0s", env={"HF_ENDPOINT": cls.hub.url}))

    def check(self, text, query=""):
        report = self.host.api("POST", f"/v1/models/check{query}", {"text": text})
        return {item["check"]: item["verdict"] for item in report["items"]}


class Proposals(SharedNodeTest):
    def test_an_embedding_model_is_served_as_proposed_without_a_gpu(self):
        done = self.host.cli("model", "install", EMBEDDING)
        self.assertIn("tei on the CPU", done.stderr)
        self.assertNotIn("vllm", done.stdout + done.stderr)
        self.assertIsNone(self.host.api("GET", "/v1/weights/tiny-embed").get("last_used_at"))
        definition = self.host.cli("model", "init", "--weights", "tiny-embed").stdout
        self.assertNotIn("gpus", definition)
        self.assertNotIn("warn", self.host.cli("model", "validate", "-f", "-", stdin=definition).stdout)
        self.apply(self.host, definition)
        service = self.host.api("GET", "/api/k8s/services")["items"][0]["spec"]
        self.assertEqual((service["type"], [port["port"] for port in service["ports"]]), ("ClusterIP", [80]))
        for kind in ("services", "deployments", "pods"):
            self.assertNotIn("hivemind.model", str(self.host.api("GET", f"/api/k8s/{kind}")))
        self.assertEqual([item["runtime"] for item in self.host.api("GET", "/v1/models")["items"]], ["tei"])

        def last_use():
            return self.host.api("GET", "/v1/weights")["items"][-1]["last_used_at"]

        started = last_use()
        query = "SELECT kind FROM feature_records"
        eventually(lambda: "weights_use" in self.host.cli("query", query).stdout, "the record of the use")
        self.host.cli("model", "deactivate", "tiny-embed")
        eventually(lambda: last_use() == last_use(), "the end of the use")
        self.assertGreater(last_use(), started)

    def test_each_kind_of_model_gets_its_runtime_and_a_valid_definition(self):
        keys = set(self.host.api("GET", "/v1/schema/model")["properties"])
        table = [(CHAT, "vllm", None), (GGUF, "llama.cpp", "tiny-Q4_K_M.gguf"), (IMAGE, "custom", None)]
        for name, runtime, file in table:
            with self.subTest(name):
                before = self.host.api("POST", "/v1/hub/model", {"model": name, "endpoint": self.hub.url})["proposal"]
                installed = self.host.json("model", "install", name)
                proposal = installed["proposal"]
                self.assertEqual(proposal, before)
                self.assertEqual((proposal["runtime"], proposal.get("file"), proposal["gpus"]), (runtime, file, 0))
                self.assertEqual(self.check(proposal["definition"]), {"file": "pass", "weights": "pass"})
                report = self.host.cli("model", "validate", "-f", "-", stdin=proposal["definition"])
                self.assertNotIn("warn", report.stdout)
                self.assertLessEqual(set(re.findall(r"^(\w+):", proposal["definition"], re.MULTILINE)), keys)

    def test_text_from_the_hub_stays_text(self):
        path = "a\" #: [é\u2028'.gguf"
        self.hub.models["acme/123"] = model({path: b"g"}, "text-generation", architecture="X\nimage: evil")
        self.hub.models["acme/odd"] = model({"m.gguf": b"g"}) | {"config": {"architectures": 7}}
        definition = self.host.json("model", "install", "acme/123")["proposal"]["definition"]
        service = self.host.api("POST", "/v1/models/check", {"text": definition})["service"]
        self.assertIn(f"/models/{path}", service["command"])
        self.assertNotIn("evil", definition)
        self.assertEqual(self.host.json("model", "install", "acme/odd")["proposal"]["runtime"], "llama.cpp")

    def test_the_check_looks_at_the_weights(self):
        self.host.cli("model", "install", GGUF, "--name", "checked")
        for lines, lenient, strict in [
            ("runtime: llama.cpp\nweights: checked\nfile: tiny-Q8_0.gguf", "pass", "pass"),
            ("runtime: llama.cpp\nweights: checked\nfile: other.gguf", "warn", "fail"),
            ("runtime: vllm\nweights: absent", "warn", "fail"),
            ("runtime: tei\nweights: checked", "warn", "warn"),
        ]:
            verdicts = [self.check(f"name: a\n{lines}\n", query)["weights"] for query in ("", "?strict=true")]
            self.assertEqual(verdicts, [lenient, strict], lines)

    def test_the_schema_has_the_keys_that_the_parser_accepts(self):
        report = self.host.api("POST", "/v1/models/check", {"text": "zzzzzzzzzz: 1"})
        accepted = report["items"][0]["hint"].removeprefix("use one of: ").split(", ")
        self.assertEqual(set(self.host.api("GET", "/v1/schema/model")["properties"]), set(accepted))


class Events(SharedNodeTest):
    def test_a_model_reports_its_life_and_the_events_can_be_replayed(self):
        start = self.host.api("GET", "/v1/models")["index"]
        stream, overview = self.stream(self.host, "/events"), self.stream(self.host, "/v1/events?overview=true")
        other = self.stream(self.host, "/v1/events?namespace=other")
        self.host.cli("deploy", "plain", "--image", "server:1")
        self.apply(self.host, CUSTOM.format(name="life", version=1, command="serve"))
        data = stream.wait("model.activation.completed", "life")["data"]
        self.assertEqual((data["modelId"], data["state"], data["readyReplicas"]), ("life", "running", 1))
        self.host.cli("scale", "life", "2")
        eventually(lambda: stream.events("model.status.updated", "life")[-1]["data"]["readyReplicas"] == 2)
        self.host.cli("model", "deactivate", "life")
        stream.wait("model.deactivation.completed", "life")
        self.host.cli("model", "activate", "life")
        stream.wait("model.activation.completed", "life", 2)
        self.host.cli("model", "undeploy", "life", "--yes")
        eventually(lambda: stream.events("model.", "life")[-1]["data"]["state"] == "deleted")
        cycle = ["activation.started", "activation.completed", "deactivation.started", "deactivation.completed"]
        self.assertEqual(stream.steps("life"), cycle * 2)
        self.assertEqual(stream.events("model.", "plain") + other.events("model."), [])
        self.assertIn("model.status.updated", [name for name, _, _ in stream.frames])
        eventually(lambda: overview.events("model.", "life") == stream.events("model.", "life"))

        replay = self.stream(self.host, f"/events?kind=model&after={start}")
        names = [name for name, _, _ in replay.frames]
        self.assertEqual(names[:1] + names[-2:], ["stream.seed.start", "stream.seed.complete", "live"])
        self.assertEqual(replay.events("model."), stream.events("model."))
        # The first event is in the middle of its log entry.
        rest = self.stream(self.host, f"/v1/events?kind=model&after={replay.frames[1][1]}")
        self.assertEqual(rest.events("model."), replay.events("model.")[1:])

    def test_a_failed_update_is_reported_once(self):
        stream = self.stream(self.host, "/v1/events?kind=model")
        self.apply(self.host, CUSTOM.format(name="bad", version=1, command="serve"))
        stream.wait("model.activation.completed", "bad")
        self.apply(self.host, CUSTOM.format(name="bad", version=2, command="missing"), code=None)
        self.assertIn("missing", stream.wait("model.activation.failed", "bad")["data"]["error"])
        self.host.cli("model", "deactivate", "bad")
        stream.wait("model.deactivation.completed", "bad")
        self.host.cli("model", "activate", "bad", code=None)
        stream.wait("model.activation.completed", "bad", 2)
        self.assertEqual(stream.steps("bad").count("activation.failed"), 1)

    def test_installations_and_jobs_have_events_and_metrics(self):
        streams = [self.stream(self.host, path) for path in ("/events", "/v1/events?overview=true")]
        self.hub.downloads.clear()
        self.addCleanup(self.hub.downloads.set)
        job = self.host.api("POST", "/weights/install", {"hfModelId": CHAT, "endpoint": self.hub.url})["job"]["id"]
        self.assertIn(job, [item["id"] for item in self.host.json("job", "ls")["items"]])
        for stream in streams:
            stream.wait("job.started", job)
            stream.wait("job.progress", job)
        self.hub.downloads.set()
        streams[0].wait("job.completed", job)
        self.host.cli("job", "run", "--name", "fails", "--image", "server:1", "--", "exit", "3", code=None)
        for labels in ('{type="weight_install",result="completed"}', '{type="job",result="failed"}'):
            eventually(
                lambda labels=labels: self.metric(self.host, f"hivemind_job_duration_seconds_count{labels}") == 1
            )
            self.assertEqual(self.metric(self.host, f"hivemind_jobs_ended_total{labels}"), 1)
            self.assertLess(self.metric(self.host, f"hivemind_job_duration_seconds_sum{labels}"), 120)
        self.assertGreaterEqual(self.metric(self.host, "hivemind_api_connections"), 3)


class Policies(SharedNodeTest):
    def test_a_host_rule_judges_the_host_and_not_the_path(self):
        self.host.api("PUT", "/v1/admission-policies/a", {"images": {"allow": ["*.corp.test", "*.team.test/*"]}})
        for image, code in [
            ("r.corp.test/a", 0),
            ("r.team.test/a/b:1", 0),
            ("other.test/a.corp.test", 5),
            ("other.test/a.team.test/b", 5),
        ]:
            with self.subTest(image):
                self.host.cli("deploy", "web", "--image", image, code=code)


class Library(ModelTest):
    def setUp(self):
        self.hub = self.enterContext(ModelHub())

    def test_a_refresh_fills_the_cache_that_searches_use_first(self):
        node, endpoint = self.node(), f"endpoint={self.hub.url}"
        stream = self.stream(node, "/events")

        def search(query):
            return [item["id"] for item in node.api("GET", f"/huggingface/search?{endpoint}&{query}")["results"]]

        collections = node.api("GET", "/v1/hub/collections")["items"]
        self.assertTrue(collections and all(item["runtimes"] for one in collections for item in one["models"]))
        self.assertEqual(node.api("GET", "/v1/hub/cache")["count"], 0)
        self.assertEqual(node.api("GET", "/v1/hub/settings")["sync_interval"], "off")

        self.assertEqual(node.api("POST", f"/huggingface/refresh?{endpoint}")["count"], 4)
        self.assertEqual(stream.wait("hf.refresh.completed")["data"]["count"], 4)
        self.assertEqual(node.api("GET", "/v1/hub/collections")["items"][-1]["models"][0]["model"], CHAT)
        self.hub.requests.clear()
        self.assertEqual(search("q=Chat&limit=3"), [CHAT, GGUF, GATED])
        self.assertEqual(self.hub.requests, [])
        self.assertEqual(search("q=diffusion"), [IMAGE])
        self.assertEqual(search("q=diffusion&compatibleOnly=true"), [])
        self.assertEqual(len(self.hub.requests), 1)
        self.assertIn(IMAGE, search("q=tiny"))  # It is not among the most downloaded models.
        runtimes = {item["model"]: item["runtimes"] for item in node.api("GET", "/v1/hub/cache?q=tiny")["items"]}
        self.assertEqual(runtimes, {CHAT: ["vllm", "tgi"], GGUF: ["llama.cpp"], EMBEDDING: ["vllm", "tei"], IMAGE: []})

        self.hub.status = 400
        status, problem = node.http("POST", f"/huggingface/refresh?{endpoint}")
        self.assertGreaterEqual(status, 500)
        self.assertEqual(stream.wait("hf.refresh.failed")["data"]["error"], problem["detail"])
        steps = [event["type"].rpartition(".")[2] for event in stream.events("hf.")]
        self.assertEqual(steps, ["started", "completed", "started", "failed"])
        self.assertEqual(search("q=Chat"), [CHAT, GGUF, GATED])
        for result in ("completed", "failed"):
            self.assertEqual(self.metric(node, f'hivemind_hub_refresh_duration_seconds_count{{result="{result}"}}'), 1)

    def test_the_stored_token_goes_only_to_its_hub(self):
        node, other = self.node(), self.enterContext(ModelHub())
        settings = {"endpoint": self.hub.url, "sync_interval": "off"}
        for wrong in ({"endpoint": "ftp://a"}, {"sync_interval": "1s"}, {"token": "a\nb"}):
            self.assertEqual(node.http("PUT", "/v1/hub/settings", settings | wrong)[0], 400, wrong)
        node.api("PUT", "/v1/hub/settings", settings | {"token": TOKEN})
        self.assertTrue(node.api("PUT", "/v1/hub/settings", settings)["has_token"])
        self.assertEqual(self.hub.requests, [])
        node.cli("model", "install", GATED)
        self.assertNotEqual(node.cli("model", "info", GATED, "--endpoint", other.url, code=None).returncode, 0)
        self.assertEqual({authorization for _, authorization in other.requests}, {None})
        self.assertNotIn(TOKEN, f"{node.api('GET', '/v1/hub/settings')}{node.api('GET', '/v1/audit')}{node.log}")
        files = [path for path in node.data.rglob("*") if path.is_file()]
        self.assertEqual([path for path in files if TOKEN.encode() in path.read_bytes()], [])
        self.assertFalse(node.api("PUT", "/v1/hub/settings", settings | {"endpoint": other.url})["has_token"])
        node.api("DELETE", "/v1/hub/settings")
        self.assertFalse(node.api("GET", "/v1/hub/settings")["is_configured"])

    def test_a_namespace_token_uses_the_default_hub_and_sees_no_searches_of_others(self):
        node = self.node(tls=True)
        node.api("PUT", "/v1/hub/settings", {"endpoint": self.hub.url, "sync_interval": "off"})
        token = node.json("auth", "token", "create", "--role", "operator", "--namespace", "team")["token"]
        trust = ssl.create_default_context(cadata=node.api("GET", "/v1/authority")["authorities"][0])
        trust.check_hostname = False

        def remote(method, path, body=None):
            headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
            connection = http.client.HTTPSConnection("127.0.0.1", node.api_port, context=trust)
            with contextlib.closing(connection):
                connection.request(method, path, body and json.dumps(body), headers)
                reply = connection.getresponse()
                return reply.status, json.load(reply)

        node.cli("model", "search", "tiny")
        self.assertEqual(
            (node.api("GET", "/v1/hub/cache")["count"], remote("GET", "/v1/hub/cache")[1]["count"]), (4, 0)
        )
        for path in ("/v1/hub/refresh", "/huggingface/refresh"):
            status, reply = remote("POST", path, {"endpoint": self.hub.url})
            self.assertEqual(status, 200)
            self.assertNotIn("tiny", [item["question"] for item in reply["items"]])
        self.assertEqual(remote("POST", "/v1/hub/search", {"query": "a", "endpoint": self.hub.url})[0], 200)
        self.assertEqual(remote("POST", "/huggingface/refresh", {"endpoint": f"{self.hub.url}/other"})[0], 403)
        self.assertEqual(remote("PUT", "/v1/hub/settings", {"endpoint": self.hub.url})[0], 403)

    def test_the_sync_and_the_events_survive_a_change_of_leader(self):
        cluster = self.cluster(3, "--min-healthy", "0s")
        leader, (first, second) = cluster.leader(), cluster.followers()
        start = first.api("GET", "/v1/models")["index"]
        stream = self.stream(first, f"/events?after={start}")
        first.api("PUT", "/v1/hub/settings", {"endpoint": self.hub.url, "token": TOKEN})
        stream.wait("hf.refresh.completed")
        eventually(lambda: second.api("GET", "/v1/hub/cache")["count"] == 4, "the top models on another node")
        self.apply(first, CUSTOM.format(name="chat", version=1, command="serve"))
        stream.wait("model.activation.completed")
        leader.cli("cluster", "transfer-leader", second.name)
        eventually(lambda: cluster.leader() is second)
        first.cli("model", "deactivate", "chat")
        stream.wait("model.deactivation.completed")
        self.assertEqual(len(stream.steps("chat")), 4, stream.steps("chat"))
        replay = self.stream(leader, f"/events?after={start}")
        eventually(lambda: replay.events("model.") == stream.events("model."))
        self.assertEqual([authorization for _, authorization in self.hub.requests], [f"Bearer {TOKEN}"] * 3)
