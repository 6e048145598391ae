# SPDX-License-Identifier: Apache-2.0
"""`cluster upgrade` with real containers and packages, with dpkg, and with nodes that die."""

import functools
import http.client
import http.server
import os
import shutil
import signal
import ssl
import subprocess
import threading
import time
from pathlib import Path

from nodes import CHECKOUT, DEADLINE, PROGRAMS, Node, eventually, run
from upgrades import VERSION, Load, UpgradeTest, api_calls, fetch, on_trial, sha256, tasks, web_call


def tls_call(test, node, token):
    """Reuses its connection until the node closes it."""
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    connection = http.client.HTTPSConnection(node.address, node.api_port, timeout=DEADLINE, context=context)
    test.addCleanup(connection.close)
    return lambda: fetch(connection, "/v1/apps", {"Authorization": f"Bearer {token}"})


class RealPackages(UpgradeTest):
    @classmethod
    def setUpClass(cls):
        # The next version is the built programs with another number.
        programs, cls.out = cls.directory(), cls.directory()
        following = VERSION[:-1] + str((int(VERSION[-1]) + 1) % 10)
        for name in ("hivemind", "hivemindd", "hivemind-log", "swift-backtrace"):
            shutil.copy(PROGRAMS / name, programs)
        for path in (programs / "hivemind", programs / "hivemindd"):
            path.write_bytes(path.read_bytes().replace(VERSION.encode(), following.encode()))
        cls.version = run(programs / "hivemind", "--version").stdout.split()[1]
        environment = os.environ | {"PACKAGE_DIR": str(cls.out)}
        run(CHECKOUT / "packaging/build", programs, "--quick", env=environment, timeout=900)
        [cls.archive], [cls.deb] = cls.out.glob("hivemind-[0-9]*.tar.gz"), cls.out.glob("hivemind_*.deb")

    def test_containers_keep_running_and_no_request_fails(self):
        # Two nodes share their programs, as in `dev cluster up`.
        cluster = self.real_cluster(2, "--min-healthy", "1s", programs=self.programs())
        cluster.join(cluster.new_node(programs=self.programs()).start())
        cluster.wait_healthy()
        first, image = cluster[0], cluster.import_image()
        health = ["--health-cmd", "true", "--health-interval", "2s", "--health-timeout", "20s"]
        first.cli("deploy", "web", "--image", image, "--replicas", "3", "--domain", "web.example.com", *health)
        first.cli("deploy", "single", "--image", image, "--port", "8080:8080")
        # Resolves a name and calls another node, and exits on the first failure.
        caller = "while wget -q -O /dev/null http://single:8080/; do sleep 0.3; done"
        first.cli("deploy", "caller", "--image", image, "--replicas", "3", "--", "sh", "-c", caller)
        token = first.json("auth", "token", "create", "--name", "load", "--role", "admin")["token"]
        calls = api_calls(cluster)
        for node in cluster:
            calls[f"port of {node.name}"] = web_call(node, 8080)
            calls[f"route of {node.name}"] = web_call(node, 80, {"Host": "web.example.com"})
            calls[f"TLS API of {node.name}"] = tls_call(self, node, token)
            eventually(lambda n=node: calls[f"route of {n.name}"]() or True, "the route")
        before = tasks(first)

        with Load(calls, pause=0.2) as load:
            hanging = self.package(on_trial(cluster.followers()[0].name, "exec sleep 600"))
            self.assert_fails(first, [hanging, "--timeout", "15s"], 8, "rolled back: .* not healthy within 15s")
            for package in (self.archive, self.deb):
                leader, started = cluster.leader(), time.monotonic()
                statuses = self.upgrade(first, package, "--timeout", "2m")
                self.assertEqual(list(statuses.values()), ["upgraded"] * 3)
                self.assertEqual(list(statuses)[-1], leader.name)
                print(f"{package.name}: {time.monotonic() - started:.0f} s")
        print(f"{sum(load.counts.values())} calls; the slowest, in seconds: {load.slowest}")
        self.assertEqual(tasks(first), before)
        self.assertEqual({row["version"] for row in first.api("GET", "/v1/nodes")["items"]}, {self.version})
        self.assert_clean(cluster)
        # The new daemons start containers, and keep their logs.
        first.cli("app", "restart", "single")
        self.assertIn("listens on 8080", first.cli("logs", "single").stdout)

    def test_a_node_that_install_sh_installed_gets_all_files(self):
        prefix = self.directory()
        run(CHECKOUT / "packaging/tree", PROGRAMS, "/", prefix)
        (prefix / "lib/hivemind/check").write_text("outdated")
        node = self.node("--min-healthy", "1s", programs=prefix / "bin")
        self.assertEqual(self.upgrade(node, self.archive, "--timeout", "2m"), {"node1": "upgraded"})
        self.assertIn(self.version, node.run(prefix / "bin/mllm", "--version").stdout)
        self.assertIn("ARCHITECTURE", (prefix / "lib/hivemind/check").read_text())
        self.assertIn(f"ExecStart={prefix}/bin/hivemind ", (prefix / "lib/systemd/system/hivemind.service").read_text())

    def test_dpkg_upgrades_a_node_that_it_installed(self):
        # The overlays of a private mount namespace take all changes. An empty /run hides systemd.
        layers, old = self.directory(), self.package(deb=True)
        mounts = "mount -t tmpfs none /run; mount -t tmpfs none $0; for d in usr var etc; do mkdir $0/$d $0/$d.work; "
        mounts += "mount -t overlay none -o lowerdir=/$d,upperdir=$0/$d,workdir=$0/$d.work /$d; done; "
        mounts += "echo ready; read x"
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        holder = self.enterContext(subprocess.Popen(["unshare", "--mount", "sh", "-ec", mounts, layers], **pipes))
        self.assertEqual(holder.stdout.readline(), b"ready\n")

        class Installed(Node):
            enter = ("nsenter", f"--mount=/proc/{holder.pid}/ns/mnt", "--")

        node = self.keep(Installed("--min-healthy", "1s", programs="/usr/bin"))
        node.run("dpkg", "--install", old)
        node.run("cp", PROGRAMS / "hivemindd", "/usr/bin/built")
        node.start()
        self.assert_fails(node, [self.archive], 7, "cannot use an archive")
        with Load(api_calls([node])):
            self.assertEqual(self.upgrade(node, self.archive, self.deb, "--timeout", "2m"), {"node1": "upgraded"})
        status = node.run("dpkg-query", "--show", "--showformat", "${Version} ${db:Status-Status}", "hivemind").stdout
        self.assertEqual(status, f"{self.version} installed")
        self.assertEqual(node.api("GET", "/version")["version"], self.version)
        self.assertFalse(Path("/usr/bin/built").exists())


class Failures(UpgradeTest):
    def setUp(self):
        self.nodes = self.cluster(3, "--min-healthy", "1s", programs=self.programs())
        self.leader, (self.first, self.second) = self.nodes.leader(), self.nodes.followers()

    def assert_stopped(self, process, text):
        output = process.communicate(timeout=DEADLINE)[0]
        self.assertNotEqual(process.returncode, 0)
        self.assertRegex(output, rf"error: .*{text}.*\nhint: ")

    def assert_continues(self, package):
        self.nodes.wait_healthy()
        self.upgrade(self.leader, package)
        self.assertEqual(set(self.installed(self.leader).values()), {sha256(package)})
        self.assert_clean(self.nodes)

    def test_a_node_dies_during_its_restart(self):
        with Load(api_calls([self.leader, self.second])):
            with self.paused_upgrade(self.leader, self.first, "--timeout", "10s") as (process, package):
                self.first.kill()
            self.assert_stopped(process, f"`{self.first.name}` is (down|not responding)")
            eventually(lambda: self.assert_fails(self.leader, [package], 7, f"`{self.first.name}` is down") or True)
        self.first.start()
        self.assertEqual(set(self.installed(self.leader).values()), {None})
        self.assert_continues(package)

    def test_a_node_is_stopped_and_started_during_its_restart(self):
        with self.paused_upgrade(self.leader, self.first) as (process, package):
            self.assertEqual(self.first.stop(), 0)
        self.first.start()
        self.assert_stopped(process, "rolled back: the daemon was stopped")
        self.assert_continues(package)

    def test_the_leader_dies_while_another_node_restarts(self):
        with self.paused_upgrade(self.second, self.first) as (process, package):
            self.leader.kill()
        self.assert_stopped(process, f"`{self.leader.name}` is down")
        self.assertNotIn("restarting for an upgrade", self.second.log)
        self.leader.start()
        self.assert_continues(package)

    def test_a_node_freezes_while_it_tests_the_package(self):
        code = f'case "$0" in {self.first.data}/*) kill -STOP {self.first.process.pid} ;; esac'
        self.assert_fails(self.leader, [self.package(code)], 7, f"`{self.first.name}` is (down|not responding)")
        self.assertEqual([node for node in self.nodes if "restarting for an upgrade" in node.log], [])

    def test_ctrl_c_releases_the_lock(self):
        with self.paused_upgrade(self.leader, self.first) as (process, package):
            process.send_signal(signal.SIGINT)
            self.assert_stopped(process, "interrupted")
            self.assertFalse((self.leader.data / "upgrade/lock.json").exists())
        self.assert_continues(package)

    def test_a_remote_client_needs_the_admin_role(self):
        package, server = self.package(), f"127.0.0.1:{self.first.api_port}"
        for role in ("operator", "admin"):
            made = self.leader.json("auth", "token", "create", "--name", role, "--role", role)
            flags = ["--address", server, "--ca-digest", made["authority_digest"], "--token-stdin"]
            self.first.cli("context", "create", role, *flags, stdin=made["token"])
        self.assert_fails(self.first, [package, "--context", "operator"], 5, "admin")
        self.assertEqual(list(self.upgrade(self.first, package, "--context", "admin").values()), ["upgraded"] * 3)


class OtherSizes(UpgradeTest):
    def test_a_standalone_node_takes_a_deb_from_a_url(self):
        node, package = self.node("--min-healthy", "100ms", programs=self.programs()), self.package(deb=True)
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=package.parent)
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        url = f"http://127.0.0.1:{server.server_port}/{package.name}"
        self.assert_fails(node, [url], 2, "needs a checksum")
        self.assert_fails(node, [url + ".gone", "--sha256", sha256(package)], 1, "cannot download")
        with Load(api_calls([node])):
            self.assertEqual(self.upgrade(node, url, "--sha256", sha256(package)), {"node1": "upgraded"})
        self.assertEqual(node.stop(), 0)
        self.assertFalse(node.socket.exists())
        self.assertEqual(self.installed(node.start()), {"node1": sha256(package)})

    def test_a_cluster_with_one_voter_upgrades_it_last(self):
        cluster = self.cluster(2, "--min-healthy", "1s", programs=self.programs())
        cluster.join(cluster.new_node().start(), "--role", "observer")
        # The other nodes wait only five seconds for a leader, which a busy machine may exceed.
        with Load(api_calls([cluster[0]])):
            self.assertEqual(list(self.upgrade(cluster[2], self.package())), ["node2", "node3", "node1"])
