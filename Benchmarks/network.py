#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures names, web routes and policies, each on nodes of its own. Started by `Benchmarks/run dns spread routes policy`."""
import contextlib
import ctypes
import functools
import http.client
import itertools
import json
import os
import re
import socket
import statistics
import struct
import sys
import time

from measuring import (DIRECTORY, IMAGE, ROUNDS, begin_table, cluster, eventually, in_turns, processor_seconds,
                       program, row, run, single_node)

NAMES = int(os.environ.get("NAMES", "10000"))
MEMBERS = 10_000
NAME_SERVER, ZONE = ("169.254.20.10", 53), "default.hive.internal"
LIBC = ctypes.CDLL(None, use_errno=True)


def write(name, text):
    with open(f"{DIRECTORY}/{name}", "w") as file:
        file.write(text)
    return file.name


def sleeper(name, replicas):
    return {"name": name, "image": IMAGE, "replicas": replicas, "entrypoint": [], "command": ["/bin/sleep", "100000"],
            "stop_signal": "SIGKILL"}


def put(node, app, services):
    node.call("PUT", f"/v1/apps/{app}", {"services": services, "pull": {one["name"]: "never" for one in services}})


@contextlib.contextmanager
def inside(netns):
    """Sockets that are made meanwhile belong to this network namespace, and stay there."""

    def enter(file):
        if LIBC.setns(file.fileno(), 0):
            raise OSError(ctypes.get_errno(), f"cannot enter {file.name}")

    with open("/proc/thread-self/ns/net") as own, open(netns) as other:
        enter(other)
        try:
            yield
        finally:
            enter(own)


class Resolver:
    """Asks one name server for addresses."""

    def __init__(self, server=NAME_SERVER):
        self.socket, self.numbers = socket.socket(type=socket.SOCK_DGRAM), itertools.cycle(range(1 << 16))
        self.socket.settimeout(1)
        self.socket.connect(server)

    def addresses(self, name):
        """Sorted; None without an answer, or with one that says neither what there is nor that there is nothing."""
        question = struct.pack("!6H", next(self.numbers), 0x100, 1, 0, 0, 0)
        question += b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0\0\1\0\1"
        try:
            self.socket.send(question)
            while (reply := self.socket.recv(4096))[:2] != question[:2]:
                pass
        except OSError:
            return None
        if reply[3] & 15 not in (0, 3):
            return None
        # Each record: a pointer to the question's name, ten bytes about it, and the address.
        ends = (len(question) + 16 * (number + 1) for number in range(int.from_bytes(reply[6:8], "big")))
        return sorted(socket.inet_ntoa(reply[end - 4:end]) for end in ends)


def until_right(resolvers, name, is_right, change):
    """Milliseconds from the beginning of a change, or from the `time.monotonic()` that it returns, until the last of the name servers
    answers accordingly."""

    def has_it(resolver):
        found = resolver.addresses(name)
        return found is not None and is_right(found)

    if any(map(has_it, resolvers)):
        sys.exit(f"error: {name} is right before its change")
    began = time.monotonic()
    if isinstance(later := change(), float):
        began = later
    for resolver in resolvers:
        eventually(f"{name} is right", lambda: has_it(resolver), pause=0.001)
    return (time.monotonic() - began) * 1000


def dns():
    """Services without replicas, as a node has room for 250 containers: their names and addresses are like any other's."""
    with single_node() as node, contextlib.ExitStack() as peers:
        node.import_image()
        names = []
        for first in range(0, NAMES, 100):
            services = [f"service-{number}" for number in range(first, min(first + 100, NAMES))]
            put(node, f"app-{first}", [sleeper(name, 0) for name in services])
            names += [f"{name}.app-{first}.{ZONE}" for name in services]
        ours = Resolver()
        known = {name: eventually(f"{name} is known", lambda: ours.addresses(name))[0] for name in names}
        hosts = write("hosts", "".join(f"{address} {name}\n" for name, address in known.items()))
        dnsmasq = peers.enter_context(program(
            "dnsmasq", "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts",
            "--port=5354", "--listen-address=127.0.0.1", "--bind-interfaces", f"--addn-hosts={hosts}", "--pid-file=",
            "--user=root"))
        settings = ["interface: 127.0.0.1@5355", 'username: ""', 'chroot: ""', 'pidfile: ""', "use-syslog: no",
                    f"num-threads: {os.cpu_count()}", 'module-config: "iterator"', f'local-zone: "{ZONE}." static']
        settings += [f'local-data: "{name}. A {address}"' for name, address in known.items()]
        unbound = peers.enter_context(program(
            "unbound", "unbound", "-d", "-c", write("unbound.conf", "\n".join(["server:", *settings, ""]))))
        processes = {"ours": node.process, "dnsmasq": dnsmasq, "unbound": unbound}
        servers = {"ours": NAME_SERVER, "dnsmasq": ("127.0.0.1", 5354), "unbound": ("127.0.0.1", 5355)}
        for peer, server in servers.items():
            resolver = Resolver(server)
            eventually(f"{peer} knows the names", lambda: resolver.addresses(names[-1]) == [known[names[-1]]])
        questions = write("questions", "".join(f"{name} A\n" for name in names))

        def rate(name):
            """Answers in a second, and in a second of the server's processor time: the client takes as much beside it."""
            (address, port), before = servers[name], processor_seconds(processes[name])
            text = run("dnsperf", "-s", address, "-p", str(port), "-d", questions, "-l", "1", "-c", "4", "-q", "64")
            if not re.search(r"Queries lost: +0 ", text) or not re.search(r"codes: +NOERROR \d+ \(100.00%\)\n", text):
                sys.exit(f"error: not every question to {address}:{port} was answered: {text}")
            taken = processor_seconds(processes[name]) - before
            return (float(re.search(r"Queries per second: +([\d.]+)", text)[1]),
                    int(re.search(r"Queries completed: +(\d+)", text)[1]) / taken)

        rates = in_turns({name: functools.partial(rate, name) for name in servers})
        for index, (what, aim) in enumerate([(f"DNS answers, {NAMES:,} names, 64 outstanding", "≥ 1.3 x"),
                                             ("the same by the server's processor time", "")]):
            for peer in ("dnsmasq", "unbound"):
                ours_of, theirs = ([pair[index] for pair in rates[name]] for name in ("ours", peer))
                row(what, "1/s", ours_of, (peer, theirs), aim)
        times = [until_right([ours], f"new-{number}.{ZONE}", bool, lambda: put(node, f"new-{number}", [sleeper("new", 0)]))
                 for number in range(11)]
        row(f"one more service among {NAMES:,}: request -> its name is answered", "ms", times[1:])


def spread():
    with cluster(5, 5) as nodes:
        resolvers = []
        for node in nodes:
            node.import_image()
            with inside(node.netns):
                resolvers.append(Resolver())
        put(nodes[0], "web", [sleeper("web", 3)])
        nodes[0].running("web", 3)
        times = {}
        for number in range(ROUNDS + 1):
            # Whether it leads or not.
            node, app = nodes[number % len(nodes)], f"new-{number}"

            def measure(what, name, is_right, change):
                times.setdefault(what, []).append(until_right(resolvers, f"{name}.{ZONE}", is_right, change))

            def scale(replicas):
                node.call("POST", "/v1/apps/web/scale", {"replicas": replicas})

            def grow():
                """The last moment at which the state was seen without the new replica being ready: its start is not the names' time."""
                scale(4)
                looks = [time.monotonic()]

                def is_ready():
                    asked = time.monotonic()
                    if sum(task["ready"] for task in node.call("GET", "/v1/tasks?app=web")["items"]) == 4:
                        return True
                    looks.append(asked)

                eventually("four replicas are ready", is_ready, pause=0.01)
                return looks[-1]

            measure("an app is made", app, bool, lambda: put(node, app, [sleeper(app, 0)]))
            measure("an app is deleted", app, lambda found: not found, lambda: node.call("DELETE", f"/v1/apps/{app}"))
            measure("a replica more is ready", "tasks.web", lambda found: len(found) == 4, grow)
            node.running("web", 4)
            measure("a replica less", "tasks.web", lambda found: len(found) == 3, lambda: scale(3))
            left = sorted(task["address"] for task in node.running("web", 3))
            if any(resolver.addresses(f"tasks.web.{ZONE}") != left for resolver in resolvers):
                sys.exit(f"error: not every node names the replicas that are left, {left}")
        for what, values in times.items():
            row(f"{what} -> names right on each of 5 nodes", "ms", values[1:], aim="< 200")


# The log goes to a file, which is the cheapest way to keep it.
BY_HAND = """
defaults
    mode http
    timeout connect 5s
    timeout client 1m
    timeout server 1m
listen same
    bind 127.0.0.1:8001
    log stdout format raw local0
    log-format "%[date(0,ms)] %Ta %ST %ts %B %U %b %si:%sp %ci %HM %[var(txn.host),url_enc] %HPO"
    http-request set-var(txn.host) req.hdr(host),lower
    http-request set-header X-Forwarded-For %[src]
    http-request set-header X-Real-IP %[src]
    http-request set-header X-Forwarded-Host %[req.hdr(host)]
    http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)]
    http-request del-header Forwarded
    http-request del-header X_Forwarded_For
    http-request del-header X-Forwarded-Port
    http-request del-header X-Forwarded-Prefix
    server one {backend}
listen plain
    bind 127.0.0.1:8002
    server one {backend}
"""


def routes():
    """All proxies call the same container. One HAProxy sets a route's headers and logs its fields; the other only forwards."""
    domain = "shop.example.com"
    os.makedirs(f"{DIRECTORY}/server", exist_ok=True)
    run("cc", "-O2", "-static", "-pthread", "-o", f"{DIRECTORY}/server/server", "Benchmarks/Server/server.c")
    with single_node() as node, contextlib.ExitStack() as peers:
        node.import_image()
        node.run("app", "deploy", "shop", "--image", IMAGE, "--mount",
                 f"type=bind,source={DIRECTORY}/server,target=/server,readonly", "--", "/server/server", "8080", "0", "abrupt")
        node.run("route", "add", domain, "--app", "shop", "--port", "8080", "--https", "off")
        backend = f"{node.running('shop', 1)[0]['address']}:8080"
        peers.enter_context(program("haproxy", "haproxy", "-db", "-f", write("haproxy.cfg", BY_HAND.format(backend=backend))))
        ports = {"ours": 80, "HAProxy with the same headers and log": 8001, "plain HAProxy": 8002, "Caddy": 8003}
        caddyfile = write("Caddyfile", f"{{\n\tadmin off\n}}\nhttp://{domain}:8003 {{\n\treverse_proxy {backend}\n}}\n")
        peers.enter_context(program(
            "caddy", "caddy", "run", "--config", caddyfile,
            env={**os.environ, "XDG_DATA_HOME": DIRECTORY, "XDG_CONFIG_HOME": DIRECTORY}))

        def answers(port):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=5)) as connection:
                with contextlib.suppress(OSError):
                    connection.request("GET", "/", headers={"Host": domain})
                    return connection.getresponse().read() == b"ok"

        def rate(port):
            text = run("h2load", "--h1", "-c", "32", "-D", "1", "-H", f":authority: {domain}", f"http://127.0.0.1:{port}/",
                       timeout=60)
            if " 0 failed, 0 errored, 0 timeout" not in text or " 0 3xx, 0 4xx, 0 5xx" not in text:
                sys.exit(f"error: not every request to port {port} was answered: {text}")
            return float(re.search(r"([\d.]+) req/s", text)[1])

        for name, port in ports.items():
            eventually(f"{name} answers", lambda: answers(port))
        # A route reuses no connection to a service for 15 s after its replicas have changed.
        time.sleep(15)
        rates = in_turns({name: functools.partial(rate, port) for name, port in ports.items()})
        for peer in list(ports)[1:]:
            row("requests through a route, 32 kept connections", "1/s", rates["ours"], (peer, rates[peer]),
                "≥ 0.95 x" if peer.startswith("HAProxy") else "")


class Pair:
    """Sockets in two containers of a node. One thread has both ends, so what is timed is the kernel's way between them."""

    def __init__(self, node, **fields):
        node.import_image()
        put(node, "pair", [sleeper(name, 1) | fields for name in ("client", "server", "stranger")])
        self.tasks = {task["service"]: task for task in node.running("pair", 3)}
        self.goal = (self.tasks["server"]["address"], 9000)
        with self.inside("server"):
            self.listener = socket.create_server(self.goal)

    def inside(self, service):
        return inside(f"/proc/{self.tasks[service]['pid']}/ns/net")

    def is_refused(self, service):
        with self.inside(service), socket.socket() as client:
            client.settimeout(5)
            try:
                client.connect(self.goal)
            except ConnectionRefusedError:
                return True
            self.listener.accept()[0].close()
            return False

    def packet(self, count=200):
        """Microseconds, the median."""
        with self.inside("client"), socket.create_connection(self.goal) as client, self.listener.accept()[0] as server:
            times = []
            for _ in range(count):
                began = time.perf_counter_ns()
                client.send(b"x")
                server.send(server.recv(1))
                client.recv(1)
                times.append(time.perf_counter_ns() - began)
        return statistics.median(times) / 2000

    def connection(self, count=50):
        """Microseconds of a handshake, the median."""
        with self.inside("client"):
            times = []
            for _ in range(count):
                with socket.socket() as client:
                    # Ends by a reset, so that no port stays taken.
                    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    began = time.perf_counter_ns()
                    client.connect(self.goal)
                    times.append(time.perf_counter_ns() - began)
                    server = self.listener.accept()[0]
                server.close()
        return statistics.median(times) / 1000


def add_members(node):
    """Guarded containers and callers, as the node has those of other nodes in its maps: it would take 40 to run them."""
    nft = ["nsenter", f"--net={node.netns}", "nft"]

    def elements(kind, name):
        return json.loads(run(*nft, "-j", "list", kind, "inet", "hivemind", name))["nftables"][1][kind]["elem"]

    chain, number = elements("map", "guards")[0][1]["goto"]["target"], elements("set", "callers")[0]["concat"][0]
    addresses = [f"10.210.{100 + one // 250}.{2 + one % 250}" for one in range(MEMBERS)]
    run(*nft, "-f", write("members", "".join(
        f"add element inet hivemind guards {{ {address} : goto {chain} }}\n"
        f"add element inet hivemind callers {{ {number} . {address} }}\n" for address in addresses)))
    return lambda: min(len(elements("map", "guards")), len(elements("set", "callers"))) > MEMBERS


def policy():
    """Two nodes that are alike but for the policy."""
    with cluster(1, 6) as (guarded,), cluster(1, 7) as (free,):
        pairs = {"ours": Pair(guarded), "no policy": Pair(free)}
        guarded.call("PUT", "/v1/network-policies/server", {"to": "pair/server", "from": ["pair/client"]})
        eventually("the policy refuses a stranger", lambda: pairs["ours"].is_refused("stranger"))
        has_members = add_members(guarded)
        # Many short turns: what is looked for is smaller than what the machine drifts in a second.
        packets = in_turns({name: pair.packet for name, pair in pairs.items()}, ROUNDS * 20)
        connections = in_turns({name: pair.connection for name, pair in pairs.items()}, ROUNDS * 20)
        if not has_members():
            sys.exit("error: the members left the node's maps while it was measured")
        for what, times, aim in ("a packet of an open connection", packets, "< 1.02 x"), ("a new connection", connections, ""):
            row(f"{what}, {MEMBERS:,} members of a policy", "us", times["ours"], ("no policy", times["no policy"]), aim)


if __name__ == "__main__":
    parts = {"dns": dns, "spread": spread, "routes": routes, "policy": policy}
    begin_table()
    for word in sys.argv[1:] or parts:
        parts[word]()
