# SPDX-License-Identifier: Apache-2.0
"""What the scripts of `Benchmarks/run` share: nodes to measure on, and the table."""
import contextlib
import http.client
import json
import os
import socket
import statistics
import subprocess
import sys
import time

ROUNDS = max(3, int(os.environ.get("ROUNDS", "15")))
DIRECTORY, BINARIES = os.environ["DIRECTORY"], os.environ["BINARIES"]
IMAGE = "hivemind/hello:1.0"


def run(*words, **options):
    """What a program printed. Its failure ends the benchmark."""
    done = subprocess.run(words, capture_output=True, text=True, **options)
    if done.returncode:
        sys.exit(f"error: {' '.join(words)}: {done.stderr or done.stdout}")
    return done.stdout


def eventually(what, look, seconds=60, pause=0.05):
    end = time.monotonic() + seconds
    while not (found := look()):
        if time.monotonic() > end:
            sys.exit(f"error: not within {seconds} s: {what}")
        time.sleep(pause)
    return found


def processor_seconds(process):
    """Of all threads that it has or had, by the clock of clock_getcpuclockid(3)."""
    return time.clock_gettime(~process.pid << 3 | 2)


class Node:
    """A daemon, by its socket."""

    def __init__(self, path, netns=None, process=None):
        self.socket, self.netns, self.process = path, netns, process

    def exchange(self, method, path, body=None):
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(120)
            connection.sock.connect(self.socket)
            connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
            reply = connection.getresponse()
            return reply.status, reply.read()

    def call(self, method, path, body=None):
        status, text = self.exchange(method, path, body)
        if status >= 300:
            sys.exit(f"error: {method} {path}: {status} {text.decode()}")
        return json.loads(text or "{}")

    def is_ready(self):
        try:
            return self.exchange("GET", "/ready")[0] == 200
        except OSError:
            return False

    def run(self, *words):
        """Seconds that a command took."""
        began = time.monotonic()
        run(f"{BINARIES}/hivemind", *words, env={**os.environ, "HIVEMIND_SOCKET": self.socket})
        return time.monotonic() - began

    def import_image(self):
        self.run("image", "import", f"{DIRECTORY}/image.tar")

    def running(self, app, count):
        """The tasks of an app, once it has these and no others."""

        def look():
            tasks = self.call("GET", f"/v1/tasks?app={app}")["items"]
            return len(tasks) == count and all(task["state"] == "running" for task in tasks) and tasks

        return eventually(f"{count} tasks of {app} run", look)

    def peak(self):
        """Megabytes that the daemon has had in memory at most."""
        return self.kibibytes("VmHWM") / 1024

    def megabytes(self):
        """In memory now."""
        return self.kibibytes("VmRSS") * 1024 / 1e6

    def kibibytes(self, field):
        with open(f"/proc/{self.process.pid}/status") as file:
            return next(int(line.split()[1]) for line in file if line.startswith(field))

    def seconds(self):
        return processor_seconds(self.process)


@contextlib.contextmanager
def program(name, *words, own_session=True, **options):
    """Runs meanwhile, with its output in NAME.log. In a session of its own, as the kernel shares processors among those."""
    with open(f"{DIRECTORY}/{name}.log", "wb") as log:
        process = subprocess.Popen(words, stdout=log, stderr=log, start_new_session=own_session, **options)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def single_node(is_simulated=False, flags=()):
    """A new one in this network namespace. Containers that are simulated cost no processor time beside it."""
    data, path = f"{DIRECTORY}/d", f"{DIRECTORY}/s"
    # What was measured before may have left a node there.
    run("scripts/sweep", "--data-dir", data, "--delete-data", "--quiet")
    with program("daemon", f"{BINARIES}/hivemind", "daemon", "--data-dir", data, "--socket", path, "--node-name",
                 "bench", *["--runtime", "simulated"] * is_simulated, *flags) as process:
        node = Node(path, process=process)
        eventually("the node is ready", node.is_ready)
        yield node


@contextlib.contextmanager
def cluster(count, number, binaries=BINARIES):
    """Nodes in network namespaces of their own; `number` tells clusters apart."""
    place, words = f"{DIRECTORY}/c{number}", [f"{binaries}/hivemind", "dev", "cluster"]
    try:
        run(*words, "up", "--nodes", str(count), "--dir", place, "--prefix", f"bench{number}", "--network",
            f"198.18.{number}")
        yield [Node(f"{place}/{one}.sock", f"/run/netns/bench{number}-{one}") for one in range(1, count + 1)]
    finally:
        subprocess.run([*words, "down", "--dir", place], capture_output=True)


def in_turns(ways, rounds=ROUNDS):
    """What each of `ways` gave in each round. They take turns to go first, and one round before only warms up."""
    names, values = list(ways), {name: [] for name in ways}
    for number in range(rounds + 1):
        first = number % len(names)
        for name in names[first:] + names[:first]:
            values[name].append(ways[name]())
    return {name: some[1:] for name, some in values.items()}


def begin_table():
    print(f"commit {os.environ.get('COMMIT', 'unknown')}; load average {os.getloadavg()[0]:.2f}\n")
    print("| what | unit | n | Hivemind: median (min - max) | peer: median (min - max) | ratio | aim |")
    print("|---|---|---|---|---|---|---|", flush=True)


def row(what, unit, values, peer=None, aim=""):
    """`peer` is a name and its values."""

    def figures(values):
        shown = [f"{value:.0f}" if value >= 100 else f"{value:.3g}"
                 for value in (statistics.median(values), min(values), max(values))]
        return f"{shown[0]} ({shown[1]} - {shown[2]})"

    beside = f"{peer[0]}: {figures(peer[1])}" if peer else "-"
    ratio = f"{statistics.median(values) / statistics.median(peer[1]):.3f}" if peer else "-"
    print(f"| {what} | {unit} | {len(values)} | {figures(values)} | {beside} | {ratio} | {aim} |", flush=True)
