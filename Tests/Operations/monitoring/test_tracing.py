# SPDX-License-Identifier: Apache-2.0
"""Web routes create and continue W3C traces: a real node and HAProxy, with OpenTelemetry's SDK as the app."""

import glob
import json
import os
import secrets
import subprocess
from pathlib import Path

from nodes import Network, NodeTest, eventually, image_archive

TOOLS = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "hivemind/tracing-tools"
PEER = Path(__file__).parent / "telemetry_peer.py"
CALLER = "b7ad6b7169203331"


class TracedNode(NodeTest):
    """A node with the app `shop` behind `shop.test`, and a collector that is not yet a log target."""

    @classmethod
    def setUpClass(cls):
        assert (TOOLS / "bin/python3").exists(), "run scripts/setup test"
        cls.net = cls.enterClassContext(Network())
        cls.one = cls.net.node("--min-healthy", "100ms").start(wait=False)
        cls.file = cls.one.directory / "spans"
        cls.file.touch()
        cls.start_collector()
        cls.addClassCleanup(cls.stop_collector)
        cls.one.wait_ready().cli("image", "import", image_archive())
        python = (TOOLS / "bin/python3").resolve().parents[1]
        mounts = [
            f"--volume={path}:{path}:ro" for path in {"/usr", "/lib", *glob.glob("/lib64"), str(python), TOOLS, PEER}
        ]
        command = [TOOLS / "bin/python3", PEER, "app", f"http://{cls.one.address}:4318/v1/traces"]
        cls.one.cli("deploy", "shop", "--image", "hivemind/hello:1.0", *mounts, "--", *command)
        cls.route("shop.test")

    @classmethod
    def start_collector(cls):
        cls.collector = subprocess.Popen([*cls.one.enter, TOOLS / "bin/python3", PEER, "collector", cls.file])

    @classmethod
    def stop_collector(cls):
        cls.collector.kill()
        cls.collector.wait()

    @classmethod
    def route(cls, name, *flags):
        view = cls.one.json("route", "add", name, "--app", "shop", "--port", "8080", "--https", "off", *flags)
        eventually(lambda: cls.ask(name), name)
        return view

    @classmethod
    def ask(cls, host, *headers, path="/", times=1):
        """What the app received, for each of the requests."""
        flags = [f"-H{header}" for header in (f"Host: {host}", *headers)]
        urls = [f"http://127.0.0.1{path}"] * times
        text = cls.one.run("curl", "-sS", "--max-time", "30", "-w", "\n", *flags, *urls).stdout
        assert text.startswith("{"), text
        return [json.loads(line) for line in text.splitlines()]

    def add_target(self):
        url = "otlp+http://127.0.0.1:4318"
        eventually(lambda: self.one.cli("log-target", "create", "traces", "--to", url, "--traces"), "the collector")
        eventually(lambda: "traceparent" in self.ask("shop.test")[0], "tracing")
        eventually(lambda: self.ask("shop.test") and any(s["name"] == "GET shop.test/" for s in self.spans()), "a span")

    def spans(self, trace=None):
        spans = map(json.loads, self.file.read_text().split("\n")[:-1])
        return [span for span in spans if trace in (None, span["trace"])]

    def trace(self, trace, count=2):
        eventually(lambda: len(self.spans(trace)) >= count, f"{count} spans of {trace}")
        return {span["name"]: span for span in self.spans(trace)}


class Tracing(TracedNode):
    def test_routes_and_the_api_trace_requests_once_there_is_a_collector(self):
        self.assertEqual(
            self.ask("shop.test", "traceparent: nonsense"), [{"traceparent": "nonsense", "recorded": True}]
        )
        self.assertNotIn("trace_state", self.one.json("route", "ls")["items"][0])
        self.add_target()
        self.assertEqual(self.one.json("route", "ls")["items"][0]["trace_state"], "exporting")
        for check in (self.check_new, self.check_continued, self.check_invalid, self.check_rate, self.check_api):
            with self.subTest(check.__name__):
                check()

    def check_new(self):
        version, trace, parent, flags = self.ask("shop.test", path="/cart?key=secret")[0]["traceparent"].split("-")
        self.assertEqual((version, flags), ("00", "01"))
        spans = self.trace(trace)
        proxy, app = spans["GET shop.test/"], spans["app"]
        self.assertEqual((proxy["id"], proxy["parent"], app["parent"]), (parent, "", parent))
        self.assertEqual((proxy["kind"], proxy["failed"]), ("SPAN_KIND_SERVER", False))
        # HAProxy reads the clock once for each turn of its event loop, so its end may be early on a busy machine.
        self.assertTrue(proxy["start"] <= min(app["start"], proxy["end"]), spans)
        self.assertLess(abs(proxy["end"] - app["end"]), 60e9, spans)
        wanted = {"http.response.status_code": 200, "url.path": "/cart", "url.scheme": "http", "hivemind.app": "shop"}
        self.assertLessEqual(wanted.items(), proxy["attributes"].items())
        self.assertNotIn("secret", json.dumps(proxy))
        line = eventually(lambda: self.one.cli("route", "logs", "--grep", trace).stdout, "the access log")
        self.assertRegex(line, f"GET shop.test/cart 200 .* trace_id={trace}\n$")
        self.assertEqual(self.one.json("route", "logs", "--grep", trace)["request"]["trace_id"], trace)

    def check_continued(self):
        unsampled, trace = secrets.token_hex(16), secrets.token_hex(16)
        seen = self.ask("shop.test", f"traceparent: 00-{unsampled}-{CALLER}-00")[0]
        self.assertRegex(seen["traceparent"], f"^00-{unsampled}-(?!{CALLER})[0-9a-f]{{16}}-00$")
        self.assertFalse(seen["recorded"])
        headers = [f"TraceParent: 01-{trace}-{CALLER}-ff-later", "tracestate: a=1,b=2"]
        seen = self.ask("shop.test", *headers, path="/fail")[0]
        proxy = self.trace(trace)["GET shop.test/"]
        self.assertEqual(
            seen, {"traceparent": f"00-{trace}-{proxy['id']}-03", "tracestate": "a=1,b=2", "recorded": True}
        )
        self.assertEqual((proxy["parent"], proxy["failed"]), (CALLER, True))
        self.assertEqual(self.spans(unsampled), [])

    def check_invalid(self):
        trace = "ab" * 16
        valid = f"00-{trace}-{CALLER}-01"
        values = ["x y %s", valid.upper(), f"{valid}-more", f"ff{valid[2:]}", valid[:-1], f"{valid},{valid}"]
        values += [valid.replace(trace, "0" * 32), valid.replace(CALLER, "0" * 16)]
        for headers in [[f"traceparent: {value}"] for value in values] + [[f"traceparent: {valid}"] * 2]:
            seen = self.ask("shop.test", "tracestate: a=1", *headers)[0]
            self.assertRegex(seen["traceparent"], f"^00-(?!{trace}|0{{32}})[0-9a-f]{{32}}-[0-9a-f]{{16}}-01$")
            self.assertNotIn("tracestate", seen, headers)

    def check_rate(self):
        self.assertNotIn("trace_state", self.route("off.test", "--no-tracing"))
        self.assertEqual(self.ask("off.test"), [{"recorded": True}])
        self.assertEqual(
            self.one.json("route", "add", "off.test", "--trace-sample-rate", "1")["trace_state"], "exporting"
        )
        self.assertEqual(self.route("some.test", "--trace-sample-rate", "0.25")["trace_sample_rate"], 0.25)
        headers = [seen["traceparent"].split("-") for seen in self.ask("some.test", times=200)]
        sampled = {trace for _, trace, _, flags in headers if flags == "01"}
        self.assertTrue(15 < len(sampled) < 90, len(sampled))
        self.route("none.test", "--trace-sample-rate", "0")
        self.assertFalse(self.ask("none.test")[0]["recorded"])
        self.ask("none.test", f"traceparent: 00-{(last := secrets.token_hex(16))}-{CALLER}-01")
        self.trace(last)
        asked = {trace for _, trace, _, _ in headers}
        exported = [span["trace"] for span in self.spans() if span["name"] != "app" and span["trace"] in asked]
        self.assertEqual(sorted(exported), sorted(sampled))
        for rate in ("1.5", "-0.1", "nan", "half"):
            self.one.cli("route", "add", "some.test", f"--trace-sample-rate={rate}", code=2)
        self.assertEqual(self.one.http("PUT", "/v1/routes/x.test", {"app": "shop", "trace_sample_rate": 2})[0], 422)

    def check_api(self):
        unsampled, trace = secrets.token_hex(16), secrets.token_hex(16)
        self.one.api("PUT", "/v1/configs/a", {"data": "1"}, {"traceparent": f"00-{unsampled}-{CALLER}-00"})
        self.one.api("GET", "/v1/apps", headers={"traceparent": f"00-{trace}-{CALLER}-01"})
        self.assertEqual(self.trace(trace, 1)["GET /v1/apps"]["parent"], CALLER)
        self.assertEqual(self.spans(unsampled), [])
