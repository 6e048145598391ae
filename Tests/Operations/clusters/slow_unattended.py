# SPDX-License-Identifier: Apache-2.0
"""A server with 1 GB that nobody looks after. `SEED=n` replays an order of faults, and `FAULTS="NAME..."` chooses some."""

import contextlib
import http.client
import json
import os
import random
import resource
import shutil
import signal
import socket
import ssl
import time
from pathlib import Path

from assembled_images import busybox_image
from manual.images import Mirror
from nodes import CHECKOUT, NodeTest, eventually
from why.support import apply_fix, explain

from clusters.small_server import SmallServer, Visitors, set_clock

IMAGE = "test/shell:1"
SITE = ["--stop-signal", "KILL", "--", "sh", "-c", "echo hello >/tmp/index.html; exec httpd -f -p 80 -h /tmp"]
# It holds 300 MB, as the cache of a database does.
CACHE = "mkfifo /tmp/pipe$$; sleep 9999 </tmp/pipe$$ & exec dd if=/dev/zero bs=300M count=2 of=/tmp/pipe$$"
HOG = (
    "while :; do dd if=/dev/zero bs=1M >>/tmp/large; dd if=/dev/zero bs=512 >>/tmp/small; sleep 0.05; done 2>/dev/null"
)


def get(address, host, source=None):
    connection = http.client.HTTPConnection(address, timeout=10, source_address=source)
    with contextlib.closing(connection):
        connection.request("GET", "/", headers={"Host": host})
        reply = connection.getresponse()
        assert (reply.status, reply.read()) == (200, b"hello\n"), reply.status
    return True


class Faults(NodeTest):
    def setUp(self):
        network = self.network()
        self.server = self.keep(SmallServer(network, "--listen", "127.0.0.1", has_fake_clock=True))
        self.one = self.server.start()
        self.one.cli("image", "import", busybox_image(self.one.directory / "image.tar", IMAGE))
        for name in ("site", "other"):
            self.one.cli("deploy", name, "--image", IMAGE, *SITE)
            self.one.cli("route", "create", f"{name}.test", "--app", name, "--port", "80")
        cache = ["--memory", "400m", "--reserve-memory", "400m", "--stop-signal", "KILL", "--", "sh", "-c", CACHE]
        self.one.cli("deploy", "cache", "--image", IMAGE, *cache)
        eventually(self.visit, "the site")

    def visit(self, name="site"):
        return get(self.one.address, f"{name}.test")

    def test_the_node_recovers_from_each_fault_under_requests(self):
        seed = int(os.environ.get("SEED") or random.SystemRandom().randrange(10**6))
        faults = os.environ.get("FAULTS", "").split() or [name[6:] for name in dir(self) if name.startswith("fault_")]
        random.Random(seed).shuffle(faults)
        for name in faults:
            print(f"SEED={seed}: {name}", flush=True)
            with Visitors(self.visit) as self.visitors:
                getattr(self, f"fault_{name}")()
            self.assertEqual(self.visitors.failures, [], name)
            self.assertEqual(self.task("cache")["restarts"], 0, name)
            eventually(lambda: self.one.cli("doctor"), f"no problem after {name}")

    def task(self, app):
        return self.one.json("ps", app)["items"][0]

    def events(self, text):
        return sum(text in (item.get("detail") or "") for item in self.one.json("timeline")["items"])

    @contextlib.contextmanager
    def event(self, text, within=30):
        before, start = self.events(text), time.monotonic()
        yield
        eventually(lambda: self.events(text) > before, f"the event `{text}`", within - (time.monotonic() - start))

    @contextlib.contextmanager
    def outage(self):
        """Requests may fail until the site answers again."""
        self.assertEqual(self.visitors.failures, [])
        yield
        eventually(self.visit, "the site", 30)
        count = self.visitors.count
        eventually(lambda: self.visitors.count > count + 1, "the next visitor")
        self.visitors.failures.clear()

    def build(self, step, **options):
        (folder := self.one.directory / "code").mkdir(exist_ok=True)
        (folder / "Dockerfile").write_text(f"FROM {IMAGE}\nRUN {step} # {time.time()}\n")
        return self.one.cli("build", "-t", "code:1", folder, timeout=400, **options)

    def is_current(self, name):
        pids = self.server.pids(name)
        return pids and not any(".so" in line and "(deleted)" in line for pid in pids for line in self.maps(pid))

    @staticmethod
    def maps(pid):
        return Path(f"/proc/{pid}/maps").read_text().splitlines()

    def fault_hung_containerd(self):
        with self.event("containerd was not responding"):
            os.kill(*self.server.pids("containerd"), signal.SIGSTOP)
        self.one.cli("run", "--rm", IMAGE, "true")

    def fault_hung_proxy(self):
        with self.outage(), self.event("HAProxy was not responding"):
            for pid in self.server.pids("haproxy"):
                os.kill(pid, signal.SIGSTOP)

    def fault_hung_builder(self):
        self.build("true")
        with self.event("the builder was not responding"):
            os.kill(*self.server.contained_pids("dockerd"), signal.SIGSTOP)
        self.build("true")

    def fault_updated_containerd(self):
        before = self.server.pids("containerd")
        with self.event("containerd or one of its libraries was updated", within=60):
            self.server.update("$(command -v containerd)")
            self.one.cli("run", "--rm", IMAGE, "true")
        self.assertNotEqual(self.server.pids("containerd"), before)

    def fault_updated_openssl(self):
        with self.event("HAProxy or one of its libraries was updated"):
            self.server.update("/usr/lib/*/libssl.so.3")
        eventually(lambda: self.is_current("haproxy") and self.is_current("hivemindd"), "the new library")

    def fault_updated_library_of_the_daemon(self):
        with Visitors(lambda: self.one.api("GET", "/v1/apps")) as clients:
            with self.event("the daemon or one of its libraries was updated", within=60):
                self.server.update("/usr/lib/*/libnftables.so.1")
            eventually(lambda: self.is_current("hivemindd"), "the new library")
            self.one.wait_ready()
        self.assertEqual(clients.failures, [])

    def fault_greedy_build(self):
        greedy = "for i in 1 2 3 4 5 6; do dd if=/dev/zero bs=150M count=2 | sleep 10 & done; wait"
        self.build(f"grep -x 1000 /proc/self/oom_score_adj || exit 9; {greedy}", code=None)
        self.build("grep -x 1000 /proc/self/oom_score_adj")

    def fault_greedy_app(self):
        # Each of its processes is smaller than the app with the reservation.
        greedy = "for i in 1 2 3 4; do dd if=/dev/zero bs=200M count=2 | sleep 10 & done; wait"
        self.one.cli("run", "--rm", IMAGE, "sh", "-c", greedy, code=None)

    def fault_greedy_client(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        with contextlib.ExitStack() as held, self.outage():
            for _ in range(5_000):
                # The proxy resets the connections that exceed this client's share.
                with contextlib.suppress(ConnectionResetError):
                    held.enter_context(socket.create_connection((self.one.address, 80), timeout=5))
            # This request has another source address.
            self.one.run("curl", "-sSf", "--max-time", "3", "-H", "Host: site.test", "http://127.0.0.1/")
            held.close()

    def fault_full_disk(self):
        self.one.cli("deploy", "hog", "--image", IMAGE, "--stop-timeout", "2s", "--", "sh", "-c", f"sleep 3; {HOG}")
        eventually(lambda: self.server.free_megabytes() == 0, "a full disk")
        found = explain(self.one, "node1", code="node_disk_full")
        self.assertIn("app `hog` has written", found["text"])
        crashed = self.task("other")["pid"]
        os.kill(crashed, signal.SIGKILL)
        eventually(
            lambda: self.task("other").get("pid") not in (None, crashed) and self.visit("other"), "the crashed site"
        )
        with self.outage():
            for pid in self.server.pids("haproxy"):
                os.kill(pid, signal.SIGKILL)
        eventually(lambda: self.server.free_megabytes() == 0, "the writer to continue")
        apply_fix(self.one, found)
        self.assertIn("hivemind app delete hog", explain(self.one, "node1", code="node_disk_full")["text"])
        self.one.cli("app", "delete", "hog", "--yes")
        eventually(lambda: self.server.free_megabytes() > 300, "free space")

    def fault_wrong_clock(self):
        token = self.one.json("auth", "token", "create", "--role", "viewer", "--ttl", "1h")["id"]
        for days in (70, -400):
            set_clock(self.one, days)
            self.assertIn("days", explain(self.one, "node1", code="clock_apart")["message"])
            self.one.cli("app", "restart", "other")
        set_clock(self.one, 0)
        self.assertIn(token, json.dumps(self.one.json("auth", "token", "ls")))


class TheTutorial(NodeTest):
    def test_a_large_build_disturbs_neither_the_app_nor_its_backups(self):
        network = self.network()
        mirror = self.keep(Mirror(network.gateway))
        server = self.keep(SmallServer(network, *mirror.flags, disk_megabytes=6_000))
        node, host = server.start(), "guestbook.apps.example.com"
        node.cli("cluster", "set", "--domain", "apps.example.com")
        node.cli("up", shutil.copytree(CHECKOUT / "examples/guestbook", node.directory / "guestbook"), timeout=600)
        node.cli("cluster", "backup", "--to", node.directory / "backups", "--schedule", "@hourly", timeout=600)
        tls = ssl.create_default_context(cadata=node.cli("route", "acme", "--pem").stdout)

        def visit():
            with contextlib.closing(http.client.HTTPConnection(host)) as connection:
                plain = socket.create_connection((node.address, 443), timeout=10)
                connection.sock = tls.wrap_socket(plain, server_hostname=host)
                connection.request("GET", "/")
                assert (status := connection.getresponse().status) == 200, status
            return samples.append(server.used_megabytes()) or True

        samples, code = [], node.directory / "code"
        for number in range(100_000):
            (folder := code / str(number // 100)).mkdir(parents=True, exist_ok=True)
            (folder / f"{number}.js").write_text(f"module.exports = {number}\n")
        (code / "Dockerfile").write_text("FROM busybox\nCOPY . /app\nRUN find /app -type f | wc -l >/count\n")
        eventually(visit, "the guestbook")
        with Visitors(visit) as visitors:
            node.cli("build", "-t", "large:1", code, timeout=1_200)
            node.cli("cluster", "backup", timeout=600)
        print(f"memory: {samples[0]} MB before, at most {max(samples)} MB; {visitors.count} requests", flush=True)
        self.assertEqual(visitors.failures, [])
        self.assertEqual({task["restarts"] for task in node.json("ps", "guestbook")["items"]}, {0})
