# SPDX-License-Identifier: Apache-2.0
"""Tracing without a collector, profiles of packaged and stopping daemons, their web UI, and the sidecar example."""

import concurrent.futures
import re
import runpy
import shutil
import signal
import sys
import time
from pathlib import Path

from nodes import CHECKOUT, PROGRAMS, Node, NodeTest, eventually, image_archive, run, temporary_directory
from page.support import Page

from monitoring import test_profile, test_tracing


class CollectorOutage(test_tracing.TracedNode):
    def test_requests_succeed_and_only_the_newest_spans_wait(self):
        self.add_target()
        self.one.cli("route", "add", "moved.test", "--app", "shop", "--https", "off", "--redirect", "http://shop.test")
        self.stop_collector()
        self.assertEqual(len(self.ask("shop.test", times=20)), 20)
        for _ in range(8):
            flags = ["-sS", "-H", "Host: moved.test", "-w", "%{http_code}\n"]
            self.assertEqual(self.one.run("curl", *flags, "http://127.0.0.1/[1-1000]").stdout, "308\n" * 1000)
        self.start_collector()
        last = self.ask("shop.test")[0]["traceparent"].split("-")[1]
        self.trace(last)
        exported = sum(span["name"] == "GET moved.test/" for span in self.spans())
        self.assertTrue(4000 < exported <= 5500, exported)
        eventually(lambda: self.one.json("log-target", "ls")["items"][0]["nodes"][0]["lost_lines"] >= 2500, "the count")


DENY_PERF = """
import ctypes, errno, os, sys
ALLOW, FAIL = 0x7FFF0000, 0x50000
seccomp = ctypes.CDLL("libseccomp.so.2")
seccomp.seccomp_init.restype = ctypes.c_void_p
rules = ctypes.c_void_p(seccomp.seccomp_init(ALLOW))
call = seccomp.seccomp_syscall_resolve_name(b"perf_event_open")
assert seccomp.seccomp_rule_add(rules, FAIL | errno.EACCES, call, 0) == 0 and seccomp.seccomp_load(rules) == 0
os.execv(sys.argv[1], sys.argv[1:])
"""


class NodeWithoutPerf(Node):
    enter = (sys.executable, "-c", DENY_PERF)


class Profiles(NodeTest):
    def test_a_daemon_without_perf_event_open_still_records_memory(self):
        node = self.keep(NodeWithoutPerf()).start()
        self.assertIn("perf_event_paranoid", node.cli("admin", "profile", code=7).stderr)
        graphs = node.json("admin", "profile", "--duration", "1s", "--type", "memory")["graphs"]
        self.assertEqual([graph["name"] for graph in graphs], ["memory", "retained"])

    def test_short_threads_appear_in_the_cpu_profile(self):
        node = self.node()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            command = pool.submit(node.json, "admin", "profile", "--duration", "10s", "--type", "cpu")
            while not command.done():
                node.api("POST", "/v1/query", {"sql": "select 1"})
        graph = command.result()["graphs"][0]
        self.assertGreater(test_profile.amount(graph, "Runner.supervise"), graph["total"] / 50)

    def test_the_packaged_programs_have_function_names(self):
        directory = temporary_directory()
        self.addCleanup(shutil.rmtree, directory)
        run(CHECKOUT / "packaging/tree", PROGRAMS, directory, "/usr", "--strip", timeout=600)
        node = self.node(programs=directory / "usr/bin")
        # As after an upgrade of the package.
        (directory / "usr/bin/hivemindd").unlink()
        # A later profile must have the names too.
        for _ in range(2):
            test_profile.check_load_appears(self, node, node)

    def test_a_daemon_stops_during_a_profile(self):
        cluster = self.cluster(3)
        for asked, profiled in [(cluster[0], cluster[2]), (cluster[0], cluster[0])]:
            with concurrent.futures.ThreadPoolExecutor() as pool:
                flags = ["--node", profiled.name, "--duration", "2m"]
                command = pool.submit(asked.cli, "admin", "profile", *flags, code=None)
                eventually(lambda node=profiled: test_profile.is_sampling(node), "sampling")
                start = time.monotonic()
                self.assertEqual(profiled.stop(signal.SIGTERM), 0)
                self.assertLess(time.monotonic() - start, 30)
                self.assertIn("error: ", command.result().stderr)
        self.assertIn("cannot get a profile", cluster[1].cli("admin", "profile", "--node", "node3", code=None).stderr)

    def test_the_web_ui_shows_flame_graphs_and_the_tracing_of_a_route(self):
        node = self.node()
        node.cli("deploy", "shop", "--image", "shop:1")
        node.cli("route", "add", "shop.test", "--app", "shop", "--port", "80", "--trace-sample-rate", "0.1")
        page = self.enterContext(Page(node.directory))
        page.log_in(node)
        page.go("routes/default/shop.test")
        page.shows("tracing", "10% of new traces", "not exported")
        page.go("nodes/node1")
        page.press("profile")
        page.fill("seconds", "2")
        with test_profile.load(node):
            page.press("confirm")
            page.shows("profile-total", "samples in 2 seconds")
        page.fill("graph", "memory")
        eventually(lambda: page.run("document.querySelector('.flame').naturalWidth") > 0, "the picture")
        page.inspect("profile")
        self.assertEqual(page.problems, [])

        with test_profile.load(node):
            graph = node.json("admin", "profile", "--duration", "1s", "--type", "memory")["graphs"][0]
        page.open(Path(graph["svg"]).as_uri())
        innermost = "[...document.querySelectorAll('svg svg')].at(-1)"
        zoomed = f"(e => (e.dispatchEvent(new Event('click')), parseFloat(e.getAttribute('width'))))({innermost})"
        self.assertAlmostEqual(page.run(zoomed), 100, places=3)


FLAKY = r"""#!/bin/sh
printf . >>/tmp/count
if [ $(($(wc -c </tmp/count) % 2)) = 0 ]; then printf 'Status: 503 Busy\r\n'; fi
printf 'Content-Type: text/plain\r\n\r\n%s\n' "$HTTP_TRACEPARENT"
"""


class Sidecar(NodeTest):
    """Runs the example with Debian's HAProxy. Neither Debian, conda-forge nor Envoy's makers have a package of Envoy."""

    def test_the_sidecar_of_the_mesh_page_retries_failed_calls(self):
        tool = runpy.run_path(str(CHECKOUT / "scripts/demo-image"))
        files = [*tool["program_files"](shutil.which("haproxy"), "haproxy"), tool["entry"]("www/", 0o755)]
        files += [tool["entry"]("www/cgi-bin/", 0o755), tool["entry"]("www/cgi-bin/index.cgi", 0o755, FLAKY.encode())]
        tool["Image"].__init__.__globals__["kind_layer"] = lambda *_: (tool["layer"](files), {"User": "nobody"})
        node = self.network().node().start()
        tool["write_oci"](tool["Image"]("proxy", "1"), "docker.io/hivemind/proxy:1", node.directory / "proxy.tar")
        for archive in (node.directory / "proxy.tar", image_archive()):
            node.cli("image", "import", archive)
        node.cli("deploy", "api", "--image", "hivemind/proxy:1", "--", "httpd", "-f", "-p", "8080", "-h", "/www")

        page = (CHECKOUT / "docs/guides/network.md").read_text().split("\n## Service mesh")[1]
        manifest = re.search(r"```yaml\n(.*?)```", page, re.S)[1]
        manifest = manifest.replace("haproxy:2.6", "hivemind/proxy:1").replace("example/shop:1.0", "hivemind/hello:1.0")
        (node.directory / "shop.yaml").write_text(manifest)
        node.cli("import", "kube", "shop.yaml")
        node.cli("network", "policy", "create", "api", "--to", "api:8080", "--from", "shop")

        def calls(replica, url):
            script = f"for i in 1 2 3 4 5 6; do wget -qO- --header 'traceparent: kept' {url} || echo failed; done"
            return node.cli("exec", f"shop.{replica}", "--", "sh", "-c", script).stdout.split()

        self.assertEqual(sorted(calls(1, "http://api:8080/")), ["failed"] * 3 + ["kept"] * 3)
        for replica in (1, 2):
            eventually(lambda replica=replica: "kept" in calls(replica, "http://127.0.0.1:9000/"), "the sidecar")
            self.assertEqual(calls(replica, "http://127.0.0.1:9000/"), ["kept"] * 6)
        eventually(lambda: " 200 " in node.cli("logs", "shop/proxy").stdout, "the sidecar's access log")
