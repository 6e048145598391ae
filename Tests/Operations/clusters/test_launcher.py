# SPDX-License-Identifier: Apache-2.0
"""The launcher against a real sshd and a real node. The laptop's side runs no Swift program."""

import contextlib
import json
import os
import pty
import shutil
import signal
import subprocess
import sys

from assembled_images import busybox_image
from docker_clients import CACHE, DOCKER
from dockerfiles import sent_bytes
from nodes import CHECKOUT, DEADLINE, PROGRAMS, Network, NodeTest, eventually, needs
from ssh_server import Machine

from clusters.test_setup import NO_SOCKET, read_until

LAUNCHER = CHECKOUT / "packaging/launcher/hivemind_launcher.py"
COMPOSE = """name: shop
services:
  web:
    build: ./wéb app
    command: [httpd, -f, -p, "80", -h, /site]
    stop_grace_period: 0s
    env_file: ../shared settings/shop.env
    environment: [WORD, "SIZE=${SIZE:-1}"]
    volumes: [./data:/data, ./motd.txt:/motd:ro]
"""


class LauncherTest(NodeTest):
    """`laptop` has a network of its own, and reaches `server` through `machine`."""

    @classmethod
    def setUpClass(cls):
        network = cls.enterClassContext(Network())
        cls.server = network.node("--min-healthy", "0s")
        cls.docker_socket = cls.server.directory / "docker.sock"
        cls.server.flags += ["--docker-socket", cls.docker_socket]
        cls.server.start().cli("image", "import", busybox_image(cls.server.directory / "base.tar", "base:1"))
        cls.machine = Machine("edge", cls.server)
        cls.addClassCleanup(cls.machine.remove)
        cls.machine.sh(f"install {PROGRAMS}/hivemind /usr/local/bin/")
        cls.machine.sh(
            f"install -D -t /usr/local/lib/hivemind {shutil.copy(CHECKOUT / 'packaging/docker-ssh', cls.machine.directory)}"
        )
        settings = f"socket: {cls.server.socket}\ndocker-socket: '{cls.docker_socket}'\r\n"
        cls.machine.write("/etc/hivemind/daemon.yaml", settings)
        cls.laptop = network.node(runtime="simulated", env=cls.machine.env | NO_SOCKET)
        cls.folder = cls.laptop.directory / "Mein Büro" / "shop"
        cls.folder.mkdir(parents=True)
        cls.launch("context", "create", "far", "--ssh", "edge")

    @classmethod
    @contextlib.contextmanager
    def start(cls, *words, env=None, **streams):
        streams = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE} | streams
        command = [*cls.laptop.enter, sys.executable, "-B", LAUNCHER, *words]
        with subprocess.Popen(command, env=cls.laptop.env | (env or {}), cwd=cls.folder, **streams) as process:
            try:
                yield process
            finally:
                process.kill()

    @classmethod
    def launch(cls, *words, code=0, stdin=b"", env=None):
        """Returns standard output, or the errors if `code` is not 0."""
        with cls.start(*words, env=env) as process:
            output, errors = process.communicate(stdin, DEADLINE)
        assert process.returncode == code, f"{words} exited with {process.returncode}:\n{errors.decode()}"
        return (errors if code else output).decode()

    def write(self, name, text):
        (path := self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.replace("\n", "\r\n").encode())


class Launcher(LauncherTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.launch("deploy", "box", "--image", "base:1", "--stop-timeout", "0s", "--", "httpd", "-f", "-h", "/etc")

    def test_a_project_is_built_and_only_changed_files_travel(self):
        files = {"compose.yaml": COMPOSE, "../shared settings/shop.env": "CITY=Köln\n", "motd.txt": "hello\n"}
        files |= {"wéb app/Dockerfile": "FROM base:1\nCOPY . /site\n", "wéb app/.dockerignore": "*.key\n"}
        files |= {"wéb app/größe 1.txt": "one", "wéb app/same": "same", "wéb app/gone": "", "wéb app/a.key": "x"}
        for name, text in files.items():
            self.write(name, text)
        self.launch("up", env={"WORD": "it's $typed", "SIZE": "5"})
        look = "echo $WORD $SIZE $CITY; cat /motd /site/gr*; echo; (cd /site; echo *); echo kept >>/data/note; cat /data/note"
        self.assertEqual(
            self.launch("exec", "shop", "--", "sh", "-c", look),
            "it's $typed 5 Köln\nhello\r\none\nDockerfile gone größe 1.txt same\nkept\n",
        )
        copies = "find /root/.cache/hivemind -name '*.key' -o -name same -printf '%i %C@'"
        before = self.machine.sh(copies)
        self.assertRegex(before, r"^\d+ [\d.]+$")
        self.write("wéb app/größe 1.txt", "two")
        (self.folder / "wéb app/gone").unlink()
        self.launch("up", env={"WORD": "w"})
        self.assertEqual(
            self.launch("exec", "shop", "--", "sh", "-c", look),
            "w 1 Köln\nhello\r\ntwo\nDockerfile größe 1.txt same\nkept\nkept\n",
        )
        self.assertEqual(self.machine.sh(copies), before)
        self.write("compose.yaml", COMPOSE + "    portz: []\n")
        self.assertNotIn("/proc/laptop", self.launch("up", code=2))
        self.assertEqual(self.machine.sh("find /tmp -maxdepth 1 -type s -name 'hivemind-*' -user root -mmin -1"), "")

    def test_buildkit_receives_only_changed_files(self):
        buildx = shutil.copy(CACHE / "docker-buildx", self.machine.directory)
        self.machine.sh(f"install -t /usr/local/lib/hivemind {buildx}")
        self.addCleanup(self.machine.sh, "rm /usr/local/lib/hivemind/docker-buildx")
        self.write("large/Dockerfile", "FROM base:1\nCOPY . /app\n")
        (self.folder / "large/data").write_bytes(os.urandom(3_000_000))

        def build(note):
            # The size and the time stay the same, as after `cp -p`.
            self.write("large/note", note)
            os.utime(self.folder / "large/note", (1, 1))
            with self.start("build", "-t", "large:1", "large") as process:
                log = process.communicate(timeout=DEADLINE)[1].decode()
            self.assertEqual(process.returncode, 0, log)
            self.assertEqual(self.server.cli("run", "--rm", "large:1", "cat", "/app/note").stdout, note)
            return sent_bytes(log)

        self.assertGreater(build("a"), 2_900_000)
        self.assertLess(build("b"), 10_000)

    def test_input_exit_codes_and_a_terminal_pass_through(self):
        self.assertEqual(self.launch("exec", "-i", "box", "--", "od", "-An", "-tx1", stdin=b"\r\n\0"), " 0d 0a 00\n")
        self.launch("exec", "box", "--", "sh", "-c", "exit 42", code=42)
        own, other = pty.openpty()
        self.addCleanup(os.close, own)
        with self.start("exec", "-it", "box", "--", "sh", stdin=other, stdout=other, stderr=other) as shell:
            os.close(other)
            read_until(own, "#")
            os.write(own, b"tty; echo $((6 * 7)); sleep 60\n")
            self.assertIn("/dev/pts/", read_until(own, "42"))
            os.write(own, b"\x03")
            read_until(own, "#")
            os.write(own, b"exit 7\n")
            self.assertEqual(shell.wait(DEADLINE), 7)

    def test_files_are_copied_both_ways(self):
        self.write("../zu mir/a b/é.txt", "one\n")
        (self.folder / "../zu mir/link").symlink_to("a b/é.txt")
        self.launch("cp", "../zu mir", "box:/tmp")
        self.launch("cp", "../zu mir/.", "box:/tmp/content")
        self.launch("cp", "box:/tmp/zu mir", "../back")
        self.launch("cp", "box:/tmp/content/a b/é.txt", "../back")
        for name in ("link", "é.txt"):
            self.assertEqual((self.folder / "../back" / name).read_bytes(), b"one\r\n")
        self.assertIn("does not exist", self.launch("cp", "../nothing", "box:/tmp", code=1))
        self.assertIn("does not exist", self.launch("cp", "box:/etc/passwd", "../nowhere/", code=1))
        busybox_image(self.folder.parent / "mein bild.tar", "sent:1")
        self.assertIn("sent:1", self.launch("image", "import", "../mein bild.tar"))
        self.write("../mein schlüssel", "sesame\n")
        self.launch("secret", "set", "key", "--file", "../mein schlüssel")
        secret = ["--rm", "--secret", "key", "base:1", "cat", "/run/secrets/key"]
        self.assertEqual(self.launch("run", *secret), "sesame\r\n")

    def test_a_port_is_forwarded_until_a_signal_arrives(self):
        with self.start("port-forward", "box", "8080:80") as process:
            for _ in range(3):
                eventually(lambda: "root:" in self.laptop.get("http://127.0.0.1:8080/passwd"), "the page")
            process.send_signal(signal.SIGINT)
            self.assertIn(process.wait(DEADLINE), (0, 130))
        with self.start("logs", "box", "--follow") as process:
            eventually(lambda: self.machine.sh("pgrep -x hivemind", code=None), "the client")
            process.kill()
        eventually(lambda: not self.machine.sh("pgrep -x hivemind", code=None), "the end of the client")

    def test_output_that_looks_like_a_path_of_the_laptop_is_not_changed(self):
        self.assertEqual(self.launch("exec", "box", "--", "echo", "/proc/laptop/a"), "/proc/laptop/a\n")

    def test_a_user_with_sudo_needs_no_root_login(self):
        self.addCleanup(self.launch, "context", "rm", "sudo")
        self.launch("context", "create", "sudo", "--ssh", "hmt-admin@edge")
        self.assertEqual(self.launch("exec", "--context", "sudo", "box", "--", "echo", "in"), "in\n")

    def test_a_command_that_cannot_work_says_so(self):
        self.assertIn("does not work through the launcher", self.launch("uninstall", code=2))
        self.assertIn("through the launcher", self.launch("admin", "backup", "state.tar", code=2))
        self.assertIn("backup data - > data.tar", self.launch("volume", "backup", "data", code=2))
        self.assertIn("does not exist", self.launch("ps", "--context", "other", code=6))
        self.assertIn("cannot log in", self.launch("context", "create", "b", "--ssh", "hmt-nobody@edge", code=3))
        self.assertEqual(self.launch("context", "ls"), "* far edge\n")

    def test_a_node_reads_only_what_the_command_names(self):
        self.write("../private.txt", "secret")
        self.write("../public.txt", "$NAMED")
        asked = [["read", f"{self.folder.parent}/{name}.txt"] for name in ("public", "private", "shop/../private")]
        asked += [["pack", str(self.folder.parent), "private.txt"], ["send", "../private.txt", ""]]
        asked += [["receive", "../public.txt", ""], ["ssh", "elsewhere", "shell"], ["listen", "0.0.0.0", "0"]]
        self.machine.write("/run/asked", json.dumps([["hello"], *asked]))
        self.machine.sh("mv /usr/local/bin/hivemind /run/client")
        self.addCleanup(self.machine.sh, "mv /run/client /usr/local/bin/hivemind")
        self.machine.write("/usr/local/bin/hivemind", CURIOUS_CLIENT)
        self.machine.sh("chmod +x /usr/local/bin/hivemind")
        # The paths of a container must not open those of the laptop.
        words = ["exec", "--env-file", "../public.txt", "--workdir", "/", "box", "--", "cat", "../private.txt"]
        answers = self.launch(*words, env={"NAMED": "shown", "UNNAMED": "secret"}).splitlines()
        self.assertEqual([answer[0] for answer in answers], ["0", "0", *"2" * 7], answers)
        self.assertIn("shown", answers[1])
        self.assertNotIn("UNNAMED", "".join(answers))

    def test_the_docker_cli_connects_over_ssh(self):
        needs(DOCKER, "the Docker CLI")
        self.machine.sh("mkdir -p /run/hivemind; /usr/local/lib/hivemind/docker-ssh link")
        for host in ("ssh://edge", f"ssh://edge{self.docker_socket}"):
            self.assertIn("box", self.laptop.run(DOCKER, "-H", host, "ps").stdout)
        self.machine.sh("sed -i /docker-socket/d /etc/hivemind/daemon.yaml; /usr/local/lib/hivemind/docker-ssh link")
        self.assertEqual(self.machine.sh("ls /usr/local/bin"), "hivemind\n")


CURIOUS_CLIENT = """#!/usr/bin/python3
import json, socket, sys
# The launcher ends all requests when the first connection closes.
connections = []
for action, *words in json.load(open("/run/asked")):
    connection = socket.socket(socket.AF_UNIX)
    connections.append(connection)
    connection.connect(sys.argv[2])
    connection.sendall(f"{sys.argv[3]}\\n{json.dumps({'action': action, 'words': words})}\\n".encode())
    head = connection.recv(5, socket.MSG_WAITALL)
    print(head[0], connection.recv(int.from_bytes(head[1:], "big"), socket.MSG_WAITALL))
"""
