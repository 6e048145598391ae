# SPDX-License-Identifier: Apache-2.0
"""Nodes and clusters of the built programs, for the tests in this folder.

    class Example(NodeTest):
        def test_something(self):
            node = self.node()                      # standalone, simulated runtime
            cluster = self.cluster()                # three simulated nodes on loopback
            real = self.real_cluster(2)             # containerd, each node in a network namespace
            real[0].cli("deploy", "web", "--image", real.import_image(), "--port", "8080:8080")

To share them between the tests of a class, write `cls.nodes = cls.enterClassContext(Cluster())` in `setUpClass`.
"""

import atexit
import contextlib
import functools
import http.client
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[2]
sys.path.append(str(CHECKOUT / "Tests/Harness"))
from reserved import free_port

PROGRAMS = (CHECKOUT / os.environ.get("HIVEMIND_BUILD_DIR", ".build/release")).resolve()
DEADLINE = 120
# A dead proxy keeps a daemon in this machine's network from reaching a default registry or model hub.
NO_INTERNET = {"HTTPS_PROXY": "http://127.0.0.1:1", "NO_PROXY": "localhost,127.0.0.0/8,::1,198.19.0.0/16"}
RANDOM = random.SystemRandom()
# The feature level that each release opens. The tests of migrations let the old ones write their data.
LEVELS = {(0, 1): 4, (0, 2): 5, (0, 3): 6, (0, 4): 7, (0, 5): 8, (0, 6): 9}
# A run that is terminated still removes its nodes.
signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))


def eventually(look, what="the condition", within=DEADLINE):
    """Calls `look` until it returns a true value. A failed assertion or connection counts as false."""
    end, pause = time.monotonic() + within, 0.05
    while True:
        try:
            if last := look():
                return last
        except (AssertionError, OSError, http.client.HTTPException) as error:
            last = error
        assert time.monotonic() < end, f"waited {within} s for {what}; last result: {last!r}"
        time.sleep(pause)
        pause = min(pause * 1.3, 0.5)


def run(*words, code=0, stdin="", timeout=DEADLINE, **options):
    """Runs a program and checks its exit code, unless `code` is None."""
    words = [str(word) for word in words]
    done = subprocess.run(words, input=stdin, capture_output=True, text=True, timeout=timeout, **options)
    assert code in (None, done.returncode), f"{words} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done


def needs(program, name):
    """Skips the test if a program from outside Debian and PyPI is missing. `make test-all` fails on such a skip."""
    if not (program and Path(program).exists()):
        raise unittest.SkipTest(f"needs {name}, which scripts/setup test installs if micromamba is in PATH")
    return program


def level_of(version):
    numbers = tuple(int(number) for number in version.split(".")[:2])
    return max((level for release, level in LEVELS.items() if release <= numbers), default=0)


def temporary_directory():
    # scripts/sweep --tests finds this prefix, should the run be killed.
    return Path(tempfile.mkdtemp(prefix="hmt-ops-"))


@functools.cache
def image_archive(kind="hello", tag="1.0"):
    """An archive of hivemind/KIND:TAG. `hello` answers "hello TAG from HOSTNAME" on port 8080."""
    directory = temporary_directory()
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    run(sys.executable, CHECKOUT / "scripts/demo-image", "--kind", kind, "--tag", tag, "--output", directory / "i.tar")
    return directory / "i.tar"


@functools.cache
def released(version):
    """The directory with the programs of a release, for `programs=`. Skips the test if they are missing."""
    if given := os.environ.get("HIVEMIND_RELEASED"):
        place = CHECKOUT / given
        if (place / version / "hivemind").exists():
            return place / version
        if archives := list((place / version).glob("*.xz")):
            directory = temporary_directory()
            atexit.register(shutil.rmtree, directory, ignore_errors=True)
            for archive in archives:
                run("xz", "--decompress", shutil.copy(archive, directory))
                (directory / archive.stem).chmod(0o755)
            return directory
    raise unittest.SkipTest(f"needs the released programs: HIVEMIND_RELEASED=DIR with DIR/{version}/hivemind")


class Node:
    """A daemon with its own directory, which is also the HOME of the daemon and of its CLI.

    `flags`, `env`, `programs` and `wrapper`, the words before the daemon's command, may be changed between starts.
    `config` is the daemon's configuration file. With
    `tls=True` the API also listens on 127.0.0.1:`api_port`. `with Node() as node` starts it and removes it afterwards.
    """

    def __init__(self, *flags, name="node1", runtime="simulated", programs=PROGRAMS, env=None, tls=False):
        self.name, self.runtime, self.programs, self.flags = name, runtime, Path(programs), list(flags)
        self.directory, self.process, self.netns, self.wrapper = temporary_directory(), None, None, []
        self.data, self.socket, self.config = (self.directory / name for name in ("data", "api.sock", "daemon.yaml"))
        self.address, self.api_port, self.peer_port = "127.0.0.1", free_port(), free_port()
        self.flags += ["--listen", f"127.0.0.1:{self.api_port}"] if tls else []
        self.env = {"PATH": os.environ["PATH"], "HOME": str(self.directory), "HIVEMIND_SOCKET": str(self.socket)}
        self.env |= {"NO_COLOR": "1", "SWIFT_BACKTRACE": "enable=no", **(env or {})}
        self.env |= {name: value for name, value in os.environ.items() if name == "HIVEMIND_PAGE_DIR"}
        self.config.write_text("{}\n")
        atexit.register(self.remove)

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.remove()

    @property
    def enter(self):
        """The words that run a program in the node's network."""
        return ["nsenter", f"--net=/run/netns/{self.netns}", "--"] if self.netns else []

    @property
    def log(self):
        path = self.directory / "daemon.log"
        return path.read_text(errors="replace") if path.exists() else ""

    def start(self, wait=True):
        """Starts the daemon. A member is not ready without a leader, so start a whole cluster with `wait=False`.

        The first start waits until the node has settled. A restart does not, so that a test can watch it recover.
        """
        wait_for = self.wait_ready if self.process else self.settled
        command = [*self.wrapper, *self.enter, self.programs / "hivemind", "daemon", "--data-dir", self.data]
        command += [
            "--socket",
            self.socket,
            "--node-name",
            self.name,
            "--runtime",
            self.runtime,
            "--config",
            self.config,
            *self.flags,
        ]
        with (self.directory / "daemon.log").open("a") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            env = ({} if self.netns else NO_INTERNET) | self.env
            self.process = subprocess.Popen(list(map(str, command)), env=env, start_new_session=True, **streams)
        return wait_for() if wait else self

    def wait_ready(self):
        def is_ready():
            # Releases up to 0.2.0 are ready a moment before they have registered, which `cluster init` and `join` need.
            return self.http("GET", "/ready")[0] == 200 and self.api("GET", "/v1/nodes?consistency=local")["items"]

        eventually(lambda: self.process.poll() is not None or is_ready(), f"{self.name} ready")
        assert self.process.poll() is None, f"{self.name} exited with {self.process.returncode}:\n{self.log[-2000:]}"
        return self

    def settled(self, index=0):
        """Waits until the node is ready and has nothing left to do that could surprise a test.

        It has applied the log up to `index`, the feature level has risen, and no controller has a key that is due.
        """

        def look():
            assert self.api("GET", "/v1/status")["applied_index"] >= index, f"entry {index} is not applied"
            rows, view = self.api("GET", "/v1/nodes?consistency=local")["items"], self.api("GET", "/v1/cluster")
            # The level rises only while all nodes are ready. Release 0.1.0 does not report it.
            if all(row["state"] == "ready" for row in rows) and view.get("feature_level"):
                level = min((level_of(row.get("version") or "0.1") for row in rows), default=0)
                assert view["feature_level"] >= level, f"the feature level is not yet {level}"
            lines = str(self.http("GET", "/metrics")[1]).splitlines()
            due = [
                line for line in lines if line.startswith("hivemind_controller_due_keys") and float(line.split()[-1])
            ]
            assert not due, due
            return True

        self.wait_ready()
        eventually(look, f"{self.name} to settle")
        return self

    def stop(self, number=signal.SIGTERM):
        """Ends the daemon and returns its exit code. Real containers keep running."""
        if self.process:
            self.process.send_signal(number)
            return self.process.wait(DEADLINE)

    def kill(self):
        self.stop(signal.SIGKILL)

    def restart(self, wait=True):
        self.stop()
        return self.start(wait)

    def remove(self):
        if not self.directory.exists():
            return
        self.kill()
        if self.netns:
            scope = ["--data-dir", self.directory, "--netns", f"/run/netns/{self.netns}", "--delete-data", "--quiet"]
            run(sys.executable, CHECKOUT / "scripts/sweep", *scope, code=None)
            run("ip", "netns", "delete", self.netns, code=None)
        shutil.rmtree(self.directory, ignore_errors=True)

    def run(self, *words, env=None, **options):
        """Runs any program in the node's network, directory and environment. Takes the options of `run`."""
        return run(*self.enter, *words, env=self.env | (env or {}), cwd=self.directory, **options)

    def cli(self, *words, **options):
        return self.run(self.programs / "hivemind", *words, **options)

    def discard(self, *words):
        """Runs a command that deletes something during clean-up. Exit code 6 means that it is gone already."""
        done = self.cli(*words, code=None)
        assert done.returncode in (0, 6), f"{words} exited with {done.returncode}:\n{done.stderr}"

    def json(self, *words, **options):
        return json.loads(self.cli(*words, "-o", "json", **options).stdout)

    def http(self, method, path, body=None, headers=None):
        """Sends a request to the node's socket. Returns the status and the body, decoded if it is JSON."""
        if isinstance(body, dict | list):
            body, headers = json.dumps(body), {"Content-Type": "application/json", **(headers or {})}
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(DEADLINE)
            connection.sock.connect(str(self.socket))
            connection.request(method, path, body, headers or {})
            reply = connection.getresponse()
            text = reply.read().decode(errors="replace")
        is_json = text and reply.getheader("Content-Type", "").split(";")[0].endswith(("/json", "+json"))
        return reply.status, json.loads(text) if is_json else text

    def api(self, method, path, body=None, headers=None):
        """The body of a request that must succeed."""
        status, reply = self.http(method, path, body, headers)
        assert status < 300, f"{method} {path} on {self.name}: {status} {reply}"
        return reply

    def get(self, url):
        """Fetches a URL from inside the node's network."""
        return self.run("curl", "-sSf", "--max-time", "5", "--noproxy", "*", url).stdout


class Network:
    """A bridge with a /24 of its own. This machine is `gateway` on it; the namespaces have no other route."""

    def __init__(self):
        # Creating the bridge reserves its number, also against other test runs.
        for number in RANDOM.sample(range(1, 255), 254):
            self.name, self.prefix = f"tdev-ops{number}", f"198.19.{number}"
            if (made := run("ip", "link", "add", self.name, "type", "bridge", code=None)).returncode == 0:
                break
        assert made.returncode == 0, f"cannot create a bridge (these tests need root): {made.stderr}"
        self.gateway, self.nodes, self.exists = f"{self.prefix}.254", [], True
        atexit.register(self.remove)
        run("ip", "address", "add", f"{self.gateway}/24", "dev", self.name)
        # Otherwise the bridge takes the lowest MAC address of its ports, which changes as nodes come and go.
        run("ip", "link", "set", self.name, "address", f"02:00:00:00:00:{number:02x}", "up")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.remove()

    def node(self, *flags, runtime="containerd", **options):
        """A node in a new namespace, with the next address on `eth0`. Its daemon is not started yet."""
        number = len(self.nodes) + 1
        node = Node(*flags, runtime=runtime, **{"name": f"node{number}", **options})
        self.nodes.append(node)
        node.netns, node.address = f"{node.directory.name}-node", f"{self.prefix}.{number}"
        node.api_port, node.peer_port, port = 4483, 4484, f"{self.name}p{number}"
        run("ip", "netns", "add", node.netns)
        run("ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", node.netns)
        run("ip", "link", "set", port, "master", self.name, "up")
        setup = f"address add {node.address}/24 dev eth0\nlink set lo up\nlink set eth0 up\n"
        run("ip", "-n", node.netns, "-batch", "-", stdin=setup)
        return node

    def remove(self):
        if self.exists:
            self.exists = False
            for number, node in enumerate(self.nodes, 1):
                run("ip", "link", "delete", f"{self.name}p{number}", code=None)
                node.remove()
            run("ip", "link", "delete", self.name, code=None)


class Cluster:
    """Nodes that have formed a cluster; `cluster[0]` is `node1`, which ran `cluster init` with the flags in `init`.

    By default they are simulated and share 127.0.0.1. With `real=True` they run containerd in the namespaces of
    `network`; add `runtime="simulated"` for namespaces without containers. Other arguments go to each `Node`.
    """

    def __init__(self, count=3, *flags, real=False, init=(), **options):
        self.nodes, self.flags, self.options = [], flags, options
        self.network = Network() if real else None
        try:
            self.form([self.new_node() for _ in range(count)], init)
        except BaseException as error:
            error.add_note(log_tails(self.nodes))
            self.remove()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.remove()

    def __getitem__(self, index):
        return self.nodes[index]

    def form(self, nodes, init=()):
        for node in [node.start(wait=False) for node in nodes]:
            node.wait_ready()
        self.init_output = nodes[0].cli("cluster", "init", *self.address_flags(nodes[0]), *init).stdout
        for node in nodes[1:]:
            self.join(node)
        return self.settled()

    def new_node(self, **options):
        """One more node, neither started nor joined."""
        options = {"name": f"node{len(self.nodes) + 1}", **self.options, **options}
        self.nodes.append((self.network.node if self.network else Node)(*self.flags, **options))
        return self.nodes[-1]

    @staticmethod
    def address_flags(node):
        return ["--advertise", node.address, "--peer-port", node.peer_port, "--api-port", node.api_port]

    def join(self, node, *flags):
        token = eventually(lambda: self.leader().api("POST", "/v1/cluster/tokens", {})["token"], "a join token")
        node.cli("cluster", "join", token, *self.address_flags(node), *flags)
        return node.wait_ready()

    def running(self):
        return [node for node in self.nodes if node.process and node.process.poll() is None]

    def leader(self):
        """Waits until a running node reports that it leads."""

        def look():
            for node in self.running():
                with contextlib.suppress(OSError, AssertionError):
                    view = node.api("GET", "/v1/cluster")
                    if view.get("leader") == node.name and (node is self[0] or view["nodes"] > 1):
                        return node

        return eventually(look, "a leader")

    def followers(self):
        leader = self.leader()
        return [node for node in self.running() if node is not leader]

    def wait_healthy(self):
        """Waits until every running node is ready, and three or more nodes have at least three voters."""

        def look():
            rows = {row["name"]: row for row in self.leader().api("GET", "/v1/nodes")["items"]}
            voters = sum(row["role"] == "voter" for row in rows.values())
            is_ready = all(rows.get(node.name, {}).get("state") == "ready" for node in self.running())
            assert is_ready and (len(rows) < 3 or voters >= 3), rows
            return all(node.http("GET", "/ready")[0] == 200 for node in self.running())

        eventually(look, "a healthy cluster")

    def settled(self):
        """Waits until the cluster is healthy, and every running node has caught up with the leader and settled."""
        self.wait_healthy()
        index = eventually(lambda: self.leader().api("GET", "/v1/cluster")["commit_index"], "the commit index")
        for node in self.running():
            node.settled(index)
        return self

    def import_image(self, kind="hello", tag="1.0"):
        """Imports an image of scripts/demo-image on every real node, and returns its reference."""
        for node in self.running():
            node.cli("image", "import", image_archive(kind, tag))
        return f"hivemind/{kind}:{tag}"

    def remove(self):
        for part in [self.network] if self.network else self.nodes:
            part.remove()


def log_tails(nodes):
    def tail(node):
        code = node.process and node.process.poll()
        title = f"--- log of {node.name}" + ("" if code is None else f", which exited with {code}")
        return "\n".join([title, *node.log.splitlines()[-25:]])

    return "\n".join(map(tail, nodes))


class NodeTest(unittest.TestCase):
    """Removes what a test started. A failure shows the end of the logs of those nodes, and of the class's own."""

    def node(self, *flags, **options):
        return self.keep(Node(*flags, **options)).start()

    def cluster(self, count=3, *flags, **options):
        return self.keep(Cluster(count, *flags, **options))

    def real_cluster(self, count=3, *flags, **options):
        return self.cluster(count, *flags, real=True, **options)

    def network(self):
        return self.keep(Network())

    def keep(self, part):
        self.addCleanup(part.remove)
        vars(self).setdefault("parts", []).append(part)
        return part

    def _callTestMethod(self, method):
        try:
            super()._callTestMethod(method)
        except Exception as error:
            parts = [*vars(self).get("parts", []), *vars(type(self)).values()]
            nodes = [node for part in parts if hasattr(part, "remove") for node in getattr(part, "nodes", [])]
            error.add_note(log_tails(nodes + [part for part in parts if isinstance(part, Node)]))
            raise
