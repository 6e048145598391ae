# SPDX-License-Identifier: Apache-2.0
"""`context create --ssh`, `node add` and `daemon config init`, against a real sshd."""

import json
import os
import pty
import select
import signal
import subprocess
import tarfile

from nodes import DEADLINE, PROGRAMS, Cluster, Node, NodeTest, eventually, free_port
from ssh_server import Machine

NO_SOCKET = {"HIVEMIND_SOCKET": ""}


def start(node, *words, env=None, **streams):
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **streams}
    command = [str(word) for word in (*node.enter, PROGRAMS / "hivemind", *words)]
    return subprocess.Popen(command, env=node.env | (env or {}), cwd=node.directory, start_new_session=True, **streams)


def read_until(descriptor, wanted):
    text = ""
    while wanted not in text:
        assert select.select([descriptor], [], [], DEADLINE)[0], f"no {wanted!r} in {text!r}"
        assert (piece := os.read(descriptor, 4096)), f"no {wanted!r} in {text!r}"
        text += piece.decode()
    return text


class Contexts(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Node("--min-healthy", "100ms"))
        cls.machine = Machine()
        cls.addClassCleanup(cls.machine.remove)
        cls.machine.sh(f"install {PROGRAMS}/hivemind /usr/local/bin/")
        cls.machine.write("/etc/hivemind/daemon.yaml", f"socket: '{cls.server.socket}' # of the test\n")

    def setUp(self):
        self.user = self.keep(Node(env=self.machine.env | NO_SOCKET))

    def test_commands_need_no_token_and_log_in_once(self):
        self.user.cli("context", "create", "far", "--ssh", "edge", "--namespace", "blue")
        saved = self.user.json("context", "ls")["items"][0]
        self.assertEqual(
            (saved["addresses"], saved["namespace"], saved.get("token_id")), (["ssh://edge"], "blue", None)
        )
        before = len(self.machine.calls)
        self.user.cli("deploy", "web", "--image", "example/web:1")
        self.assertEqual(len(self.machine.calls), before + 1)
        self.assertEqual(self.server.json("app", "info", "web", "--namespace", "blue")["status"], "running")
        self.user.cli("app", "info", "web", "--namespace", "default", code=6)
        exported = self.user.cli("context", "export", "far").stdout
        self.assertEqual(exported, "hivemind context create far --ssh edge --namespace blue\n")
        self.assertIn("ssh -N -L 127.0.0.1:", self.user.cli("ui").stderr)
        self.user.cli("status", "--token", "hm_x", code=4)

    def test_a_stream_ends_with_its_command(self):
        self.user.cli("login", "--ssh", f"ssh://hmt-admin@127.0.0.1:{self.machine.port}")
        self.server.cli("config", "set", "streamed", stdin="1")
        with start(self.user, "events", "-o", "json") as events:
            self.addCleanup(events.kill)
            eventually(
                lambda: (
                    self.server.cli("config", "set", "streamed", stdin=str(free_port()))
                    and select.select([events.stdout], [], [], 0.2)[0]
                )
            )
            read_until(events.stdout.fileno(), "streamed")
            events.kill()
        eventually(lambda: not self.machine.sh("pgrep -f 'ssh-rela[y]'", code=None), "the end of the relay")

    def test_a_node_without_the_relay_is_reached_by_forwarding(self):
        self.machine.sh("chmod -x /usr/local/bin/hivemind")
        self.addCleanup(self.machine.sh, "chmod +x /usr/local/bin/hivemind")
        self.user.cli("context", "create", "far", "--ssh", f"root@127.0.0.1:{self.machine.port}{self.server.socket}")
        self.assertEqual(self.user.json("status")["node"], "node1")
        self.assertIn(" -L ", self.machine.calls[-1])

    def test_an_unknown_or_changed_host_key_is_an_error_whatever_the_configuration_allows(self):
        self.user.cli("context", "create", "far", "--ssh", "edge")
        self.addCleanup(self.machine.trust, (self.machine.directory / "host.pub").read_text())
        other = (self.machine.directory / "user.pub").read_text()
        for key, message in (("", "unknown SSH host key"), (other, "host key of edge has changed")):
            self.machine.trust(key)
            known = self.machine.known_hosts.read_text()
            for words in (["status"], ["context", "create", "new", "--ssh", "edge"], ["node", "add", "edge"]):
                env = {"HIVEMIND_SOCKET": str(self.server.socket)} if words[0] == "node" else {}
                self.assertIn(message, self.user.cli(*words, env=env, code=3).stderr)
            self.assertEqual(self.machine.known_hosts.read_text(), known)
        self.assertEqual(self.user.cli("context", "ls", "-o", "name").stdout, "far\n")

    def test_a_failure_names_its_cause_and_saves_nothing(self):
        for words, code, message in (
            (["hmt-guest@edge"], 5, "permission denied on the daemon's socket"),
            (["hmt-missing@edge"], 4, "SSH login to hmt-missing@edge failed"),
            ([f"root@127.0.0.1:{free_port()}"], 3, "Connection refused"),
            (["ssh://edge/run/none.sock"], 3, "the daemon is not running"),
            (["root@-v"], 2, "invalid SSH destination"),
            (["root@edge:0"], 2, "invalid SSH destination"),
            (["root@a b"], 2, "invalid SSH destination"),
            (["root@"], 2, "invalid SSH destination"),
            (["edge", "--token-stdin"], 2, "cannot use --ssh with"),
            (["edge", "--namespace", "A B"], 2, "namespace"),
        ):
            self.assertIn(message, self.user.cli("context", "create", "far", "--ssh", *words, code=code).stderr)
        missing = self.user.cli("context", "create", "far", "--ssh", "edge", env={"PATH": "/none"}, code=1)
        self.assertIn("cannot run `ssh`", missing.stderr)
        self.assertEqual(self.user.json("context", "ls")["items"], [])


class NodeAdd(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1))

    def setUp(self):
        self.machine = Machine()
        self.addCleanup(self.machine.remove)
        self.machine.write("/etc/hivemind/daemon.yaml", f"runtime: simulated\ndata-dir: {self.machine.data}\n")
        self.ports = ["--advertise", "127.0.0.1", "--peer-port", free_port(), "--api-port", free_port()]

    def add(self, *words, **options):
        return self.nodes[0].cli("node", "add", *words, *self.ports, env=self.machine.env, **options)

    def is_untouched(self):
        files = self.machine.sh(f"find /usr/local {self.machine.data} /etc/default/hivemind ! -type d", code=None)
        self.assertEqual(files + self.machine.sh("pgrep -a hivemind", code=None), "")
        self.assertEqual(self.nodes[0].json("cluster", "token", "ls")["items"], self.tokens)
        return True

    def test_a_machine_is_installed_and_joined_once(self):
        self.tokens = self.nodes[0].json("cluster", "token", "ls")["items"]
        self.assertIn("would install, start, join", self.add("edge", "--dry-run").stdout)
        self.assertIn("sudo", self.add("hmt-guest@edge", code=5).stderr)
        self.assertIn("the installation was undone", self.add("edge", "--name", "node1", code=7).stderr)
        eventually(self.is_untouched)

        added = self.add("hmt-admin@edge", "--name", "second", "--role", "observer")
        self.assertIn("node `second` joined", added.stdout)
        self.assertIn("will not start at boot", added.stderr)
        self.assertIn("registry-mirror are not copied", added.stderr)
        node = self.nodes[0].json("node", "info", "second")
        self.assertEqual((node["state"], node["role"]), ("ready", "observer"))
        self.assertNotIn("hmj_", "".join(self.machine.calls) + added.stdout + added.stderr)
        self.assertEqual(self.nodes[0].json("cluster", "token", "ls")["items"], self.tokens)

        self.assertEqual(json.loads(self.add("edge", "-o", "json").stdout)["steps"], [])
        self.machine.sh("pid=$(pgrep -x hivemindd); kill $pid; while kill -0 $pid; do sleep 0.1; done")
        self.assertEqual(json.loads(self.add("edge", "-o", "json").stdout)["steps"], ["start"])
        other = self.node()
        self.assertIn("another cluster", other.cli("node", "add", "edge", env=self.machine.env, code=7).stderr)

    def test_a_bad_package_changes_nothing(self):
        self.tokens = self.nodes[0].json("cluster", "token", "ls")["items"]
        directory = self.machine.directory
        (directory / "text").write_text("no package")
        with tarfile.open(directory / "foreign.tar.gz", "w:gz") as archive:
            for name in ("hivemind", "hivemindd"):
                archive.add(directory / "text", f"hivemind-9/bin/{name}")
        (directory / "deb/DEBIAN").mkdir(parents=True)
        control = "Package: hivemind\nVersion: 9\nArchitecture: s390x\nMaintainer: x\nDescription: x\n"
        (directory / "deb/DEBIAN/control").write_text(control)
        self.nodes[0].run("dpkg-deb", "--build", directory / "deb", directory / "foreign.deb")
        for words, code, message in (
            (["missing"], 6, "cannot read the package"),
            (["text"], 2, "is not a Hivemind package"),
            (["foreign.tar.gz", "--sha256", "0" * 64], 1, "checksum mismatch"),
            (["foreign.tar.gz"], 1, "do not run on this machine"),
            (["foreign.deb"], 1, "architecture s390x"),
        ):
            self.assertIn(message, self.add("edge", "--package", directory / words[0], *words[1:], code=code).stderr)
        self.machine.write("/usr/bin/uname", '#!/bin/sh\n[ "$1" = -s ] && echo Linux || echo riscv64\n')
        self.assertIn("architecture is riscv64", self.add("edge", code=1).stderr)
        self.is_untouched()

    def test_a_daemon_that_does_not_start_is_removed(self):
        self.tokens = self.nodes[0].json("cluster", "token", "ls")["items"]
        alone = self.node().cli("node", "add", "edge", env=self.machine.env, code=7)
        self.assertIn("cluster init", alone.stderr)
        self.machine.write("/etc/hivemind/daemon.yaml", f"log-level: loud\ndata-dir: {self.machine.data}\n")
        failed = self.add("edge", "--name", "third", code=1)
        self.assertRegex(failed.stderr, r"the daemon failed to start[^`]*unknown --log-level `loud`")
        eventually(self.is_untouched)

    def test_an_interrupted_installation_is_undone(self):
        self.tokens = self.nodes[0].json("cluster", "token", "ls")["items"]
        with start(self.nodes[0], "node", "add", "edge", *self.ports, env=self.machine.env) as command:
            read_until(command.stderr.fileno(), "installing")
            eventually(lambda: self.machine.sh("find /usr/local -type f"), "the first file")
            command.send_signal(signal.SIGINT)
            self.assertEqual(command.wait(DEADLINE), 130)
        eventually(self.is_untouched)


class ConfigInit(NodeTest):
    def setUp(self):
        self.user = self.keep(Node())
        self.file = self.user.directory / "etc/daemon.yaml"

    def init(self, *words, **options):
        return self.user.cli("daemon", "config", "init", "--config", self.file, *words, **options)

    def test_the_daemon_starts_with_the_file(self):
        flags = ["--runtime", "simulated", "--data-dir", "it's: #1", "--socket", self.user.socket, "--node-name", "007"]
        self.init(*flags, "--snapshot-interval", "off", "--insecure-registry", "a:5000", "--insecure-registry", "b")
        self.user.process = start(self.user, "daemon", "--config", self.file, stdout=None, stderr=subprocess.DEVNULL)
        self.assertEqual(self.user.wait_ready().json("status")["node"], "007")
        self.assertTrue((self.user.directory / "it's: #1/node.json").exists())

    def test_a_file_is_replaced_only_with_force(self):
        text = self.init("--dry-run").stdout
        self.assertFalse(self.file.exists())
        self.init()
        self.assertIn("--force", self.init("--ipv6", code=7).stderr)
        self.init("--force", "--log-level", "loud", code=2)
        self.assertEqual(self.file.read_text(), text)
        self.assertNotIn(str(self.user.socket), text)
        self.init("--ipv6", "--force")
        self.assertEqual(self.file.read_text(), text + "ipv6: true\n")

    def test_conflicts_with_the_addresses_of_the_machine_are_warnings(self):
        node = self.network().node(runtime="simulated")
        subnet = node.address.rpartition(".")[0] + ".0/24"
        for flag, value, warns in (
            ("--advertise", node.address, False),
            ("--advertise", "192.0.2.99", True),
            ("--container-subnet", subnet, True),
            ("--container-subnet", "172.29.0.0/16", False),
        ):
            done = node.cli("daemon", "config", "init", "--dry-run", flag, value)
            self.assertEqual("warning:" in done.stderr, warns, (value, done.stderr))

    def test_invalid_settings_write_nothing(self):
        for words in (
            ["--listen", "here"],
            ["--node-name", "Two Words"],
            ["--data-dir", self.user.config],
            ["--data-dir", "/a\nipv6: true"],
            ["--socket", "/" + "s" * 200],
            ["--virtual-subnet", "10.210.0.0/16"],
            ["--registry-ca", "registry.example=missing.pem"],
            ["--peers", "missing.json"],
            ["--runtime", ""],
        ):
            self.assertIn("hint:", self.init(*words, code=2).stderr)
        self.assertFalse(self.file.parent.exists())

    def test_a_terminal_is_asked_until_the_answer_is_valid(self):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        with start(
            self.user, "daemon", "config", "init", "--config", self.file, stdin=theirs, stderr=theirs
        ) as command:
            self.addCleanup(command.kill)
            read_until(ours, "Node name")
            os.write(ours, b"edge1\n\n10.0.0.999\n10.0.0.9\n\njson\n")
            read_until(ours, "invalid --advertise")
            self.assertEqual(command.wait(DEADLINE), 0)
        self.assertIn("node-name: edge1\nlog-format: json\nadvertise: 10.0.0.9\n", self.file.read_text())
