#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Measures how the costs of a cluster grow with its nodes. Start it as `Benchmarks/run hundred-nodes` or `node-counts`."""

import contextlib
import os
import shutil
import statistics
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

from measuring import BINARIES, DIRECTORY, IMAGE, Node, begin_table, eventually, program, row, run

SIZES = [int(word) for word in os.environ.get("SIZES", "20 100").split()]
IDLE_SECONDS = float(os.environ.get("IDLE_SECONDS", "10"))
DEPLOYS = int(os.environ.get("UPDATES", "1"))
TASKS_PER_NODE = 50
# Five voters and two standbys. They are the first nodes that join.
MEMBERS = 7
# All nodes share the CPUs. If all apps started together, the daemons would miss their heartbeats.
APPS_AT_A_TIME = 5
BRIDGE = "many"
PATIENCE = 600
# The leader counts failures within this time together, and waits longer if they reach a third of the nodes.
FAILURE_WINDOW_SECONDS = 30


def address(number: int, network: int = 0) -> str:
    """The first network is public, and the second private."""
    return f"{('198.18.100', '10.9.0')[network]}.{number}"


def mac(number: int, network: int) -> str:
    return f"02:00:00:00:0{network}:{number:02x}"


def ip(commands: list[str], *options: str) -> None:
    run("ip", *options, "-batch", "-", input="\n".join(commands))


class Machine(Node):
    """A daemon with the simulated runtime, in a network namespace of its own."""

    def __init__(self, number: int, size: int, networks: int, stack: contextlib.ExitStack) -> None:
        self.name, self.address = f"node{number}", address(number)
        self.port = f"{BRIDGE}{size}-{number}"
        ip([f"netns add {self.port}"])
        stack.callback(ip, [f"netns delete {self.port}"])
        for network in range(networks):
            port, own = self.port + "p" * network, f"eth{network}"
            pair = f"link add {port} type veth peer name {own} address {mac(number, network)} netns {self.port}"
            ip([pair, f"link set {port} master {BRIDGE}{network} addrgenmode none up"])
            stack.callback(ip, [f"link delete {port}"])
            setup = [f"address add {address(number, network)}/24 dev {own}", f"link set {own} addrgenmode none"]
            setup += [f"link set {own} up", "link set lo up"]
            # All namespaces share the kernel's limit of 1,024 learned neighbours. Permanent ones do not count.
            for other in range(1, size + 1):
                setup.append(f"neighbor add {address(other, network)} lladdr {mac(other, network)} dev {own}")
            ip(setup, "-n", self.port)
        data, socket = f"{DIRECTORY}/{self.port}", f"{DIRECTORY}/{self.port}.sock"
        stack.callback(shutil.rmtree, data, ignore_errors=True)
        words = ["nsenter", f"--net=/run/netns/{self.port}", f"{BINARIES}/hivemind", "daemon", "--data-dir", data]
        words += ["--socket", socket, "--node-name", self.name, "--runtime", "simulated", "--min-healthy", "0s"]
        # The first daily snapshot would fall into a different measurement for each size.
        words += ["--snapshot-interval", "off"]
        # A real leader has its own CPUs. With an equal share of these, it would get a hundredth.
        words = ["nice", "-n", "-10" if number <= MEMBERS else "0", *words]
        # The observers share one session, so that the priorities of their threads count between them.
        process = stack.enter_context(program(self.port, *words, own_session=number <= MEMBERS))
        super().__init__(socket, process=process)
        if number <= MEMBERS:
            self.set_session_priority()

    def set_session_priority(self) -> None:
        """Where the kernel shares CPUs among sessions, a member gets half as much as all observers together.

        With more, seven busy members would leave the observers no time for their heartbeats.
        """
        with contextlib.suppress(FileNotFoundError):
            Path(f"/proc/{self.process.pid}/autogroup").write_text("3")

    def apply_in_background(self) -> None:
        """All nodes apply each change at the same moment. On their own CPUs, that would not delay their heartbeats."""
        is_found = False
        for thread in Path(f"/proc/{self.process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if (thread / "comm").read_text() == "state-apply\n":
                    os.setpriority(os.PRIO_PROCESS, int(thread.name), 19)
                    is_found = True
        if not is_found:
            sys.exit(f"error: {self.name} has no thread `state-apply`\nhint: build the programs of this commit")

    def get(self, path: str) -> Any:
        return self.call("GET", path)

    def is_in(self, cluster: str) -> bool:
        """The daemon restarts when it founds or joins a cluster, so its socket may be closed."""
        if self.process.poll() is not None:
            sys.exit(f"error: {self.name} exited with {self.process.returncode}:\n{self.log()}")
        try:
            is_member = self.is_ready() and self.get("/v1/cluster")["id"] == cluster
            return bool(is_member and self.get("/v1/authority?consistency=local")["authorities"])
        except OSError:
            return False

    def has_items(self, path: str, state: str, count: int) -> bool:
        return sum(item["state"] == state for item in self.get(path)["items"]) >= count

    def usage(self) -> tuple[float, float]:
        """Milliseconds of CPU time, and kilobytes sent and received, so far."""
        lines = Path(f"/proc/{self.process.pid}/net/dev").read_text().splitlines()
        counters = next(line.split() for line in lines if "eth0:" in line)
        return 1000 * self.seconds(), (int(counters[1]) + int(counters[9])) / 1000

    def connections(self) -> int:
        return sum(line.split()[3] == "01" for line in Path(f"/proc/{self.process.pid}/net/tcp").open())

    def opened(self) -> int:
        """The TCP connections that it has opened or accepted so far."""
        lines = Path(f"/proc/{self.process.pid}/net/snmp").read_text().splitlines()
        counters = [line.split() for line in lines if line.startswith("Tcp:")][1]
        return int(counters[5]) + int(counters[6])

    def log(self) -> str:
        return Path(f"{DIRECTORY}/{self.port}.log").read_text()


class Cluster:
    def __init__(self, machines: list[Machine], spare: Machine) -> None:
        self.size, self.machines, self.spare = len(machines), machines, spare
        self.lost: list[Machine] = []
        first = machines[0]
        self.id = first.call("POST", "/v1/cluster/init", {"advertise": first.address})["id"]
        eventually("the first node leads", partial(first.is_in, self.id))
        self.token = first.call("POST", "/v1/cluster/tokens", {"uses": self.size + 1})["token"]
        for machine in machines[1:MEMBERS]:
            self.join(machine)
        with ThreadPoolExecutor(4) as joins:
            list(joins.map(self.join, machines[MEMBERS:]))
        # A node counts as silent until its first report.
        eventually("all nodes report", partial(first.has_items, "/v1/nodes", "ready", self.size), PATIENCE, pause=0.25)
        for machine in machines[MEMBERS:]:
            machine.apply_in_background()
        self.log_starts = {machine: len(machine.log()) for machine in machines}
        # Clients call a voter that is not measured.
        self.client = machines[1]

    def join(self, machine: Machine) -> None:
        machine.call("POST", "/v1/cluster/join", {"token": self.token, "advertise": machine.address})
        eventually(f"{machine.name} has joined", partial(machine.is_in, self.id), PATIENCE, pause=0.1)

    def report(self, what: str, unit: str, values: list[float], aim: str = "") -> None:
        row(f"{self.size} nodes: {what}", unit, values, aim=aim)

    def leader(self) -> Machine:
        name = eventually("a leader", lambda: self.client.get("/v1/cluster").get("leader"), PATIENCE)
        return next(machine for machine in self.machines if machine.name == name)

    def measured(self) -> dict[str, list[Machine]]:
        """Clusters of more than seven nodes have observers, and most of their nodes are such."""
        leader = self.leader()
        others = [machine for machine in self.machines if machine not in (leader, self.client)]
        return {"leader": [leader], "follower": others[MEMBERS - 2 :] or others}

    def put(self, app: str, replicas: int, release: int = 0) -> Any:
        service = {"name": app, "image": IMAGE, "replicas": replicas, "hostname": f"release-{release}"}
        return self.client.call("PUT", f"/v1/apps/{app}", {"services": [{**service, "update": {"parallelism": 0}}]})

    def deploy(self, app: str, replicas: int, release: int = 0) -> float:
        """Seconds until the operation has ended. It waits until every node serves the release."""
        start = time.monotonic()
        reply = self.put(app, replicas, release)

        def ended() -> Any:
            operation = self.client.get(f"/v1/operations/{reply['rollout']['id']}")
            return operation["rollout"]["state"] != "running" and operation

        operation = eventually(f"{app} is deployed", ended, PATIENCE, pause=0.1)
        if operation["rollout"]["state"] != "succeeded" or operation.get("failures") or operation.get("warnings"):
            sys.exit(f"error: the deploy of {app} ended with {operation}")
        return time.monotonic() - start

    def is_complete(self, count: int) -> bool:
        """Whether so many tasks run on the nodes that are left."""
        lost = ", ".join(f"'{machine.name}'" for machine in self.lost)
        query = f"""SELECT count(*) FROM tasks t JOIN nodes n ON n.id = t.node
            WHERE t.state = 'running' AND t.goal = 'run' AND n.name NOT IN ({lost})"""
        return bool(self.client.call("POST", "/v1/query", {"sql": query})["rows"] == [[count]])

    def wait_for_tasks(self, count: int) -> None:
        """Each query starts a process and reads all tasks, so a larger cluster is asked less often."""
        eventually("all tasks run", partial(self.is_complete, count), PATIENCE, pause=max(0.25, self.size / 100))

    def lose(self, machines: list[Machine]) -> None:
        """As in a power cut, their connections fall silent and are not closed."""
        # Otherwise the bridge would copy each packet for a lost node to all nodes.
        ip([f"link set {machine.port} type bridge_slave flood off" for machine in self.machines])
        ip([f"link set {machine.port} down" for machine in machines])
        for machine in machines:
            machine.process.kill()
        self.lost += machines
        self.machines = [machine for machine in self.machines if machine not in machines]


@contextlib.contextmanager
def cluster_of(size: int, networks: int = 1) -> Iterator[Cluster]:
    with contextlib.ExitStack() as stack:
        for bridge in [f"{BRIDGE}{network}" for network in range(networks)]:
            ip([f"link add {bridge} type bridge mcast_snooping 0", f"link set {bridge} addrgenmode none up"])
            stack.callback(ip, [f"link delete {bridge}"])
        machines = [Machine(number, size + 1, networks, stack) for number in range(1, size + 2)]
        for machine in machines:
            # All end first. Otherwise the remaining ones would replace the tasks of each node that is removed.
            stack.callback(machine.process.kill)
            eventually(f"{machine.name} has started", machine.is_ready, PATIENCE)
        start = time.monotonic()
        cluster = Cluster(machines[:-1], machines[-1])
        cluster.report("form the cluster", "s", [time.monotonic() - start])
        yield cluster


class Costs:
    """The CPU time and traffic of the leader and of the median follower, for each measured interval."""

    def __init__(self, cluster: Cluster, when: str) -> None:
        self.cluster, self.when, self.nodes = cluster, when, len(cluster.machines)
        self.values: dict[tuple[str, str, str], list[float]] = {}
        self.seconds: list[float] = []

    @contextlib.contextmanager
    def interval(self) -> Iterator[None]:
        roles = self.cluster.measured()
        before = {machine: machine.usage() for machines in roles.values() for machine in machines}
        start = time.monotonic()
        yield
        self.seconds.append(time.monotonic() - start)
        for role, machines in roles.items():
            for index, (name, unit) in enumerate([("CPU", "ms"), ("traffic", "kB")]):
                used = statistics.median(one.usage()[index] - before[one][index] for one in machines)
                self.values.setdefault((role, name, unit), []).append(used)

    def rates(self) -> dict[tuple[str, str, str], float]:
        return {key: sum(values) / sum(self.seconds) for key, values in self.values.items()}

    def report(self, idle: "Costs") -> None:
        """More nodes on the same CPUs take longer, and send more heartbeats meanwhile. So idle costs do not count."""
        for (role, name, unit), rate in idle.rates().items():
            # Lost nodes send the leader nothing.
            share = self.nodes / idle.nodes if role == "leader" else 1
            intervals = zip(self.values[role, name, unit], self.seconds, strict=True)
            values = [used - share * rate * seconds for used, seconds in intervals]
            self.cluster.report(f"{role}'s {name} {self.when}", unit, values)


def fill(cluster: Cluster) -> Costs:
    """One app for each node."""
    start, costs = time.monotonic(), Costs(cluster, "for starting the tasks")
    with costs.interval():
        for first in range(0, cluster.size, APPS_AT_A_TIME):
            apps = [f"app-{number}" for number in range(first, min(first + APPS_AT_A_TIME, cluster.size))]
            for app in apps:
                cluster.put(app, TASKS_PER_NODE)
            runs = partial(cluster.client.has_items, f"/v1/tasks?app={apps[-1]}", "running", TASKS_PER_NODE)
            eventually(f"{apps[-1]} runs", runs, PATIENCE, pause=0.25)
        cluster.wait_for_tasks(cluster.size * TASKS_PER_NODE)
    cluster.report(f"start {cluster.size * TASKS_PER_NODE:,} tasks", "s", [time.monotonic() - start])
    return costs


def report_memory(cluster: Cluster) -> None:
    for role, machines in cluster.measured().items():
        readings = []
        for _ in range(5):
            readings.append(statistics.median(machine.megabytes() for machine in machines))
            time.sleep(0.2)
        cluster.report(f"{role}'s memory (RSS)", "MB", readings, aim="≤ 100")


def idle(cluster: Cluster) -> Costs:
    costs = Costs(cluster, "when idle")
    with costs.interval():
        time.sleep(IDLE_SECONDS)
    for (role, name, unit), rate in costs.rates().items():
        cluster.report(f"{role}'s {name} {costs.when}", f"{unit}/s", [rate])
    for role, machines in cluster.measured().items():
        cluster.report(f"{role}'s connections", "", [machine.connections() for machine in machines])
    return costs


def updates(cluster: Cluster, app: str, replicas: int, what: str) -> Costs:
    """Each update replaces all replicas at once. Its costs include the removal of the old tasks."""
    cluster.deploy(app, replicas)
    costs, times = Costs(cluster, f"for an update of {what}"), []

    def is_settled() -> bool:
        tasks = cluster.client.get(f"/v1/tasks?app={app}")["items"]
        return sum(task["state"] not in ("stopped", "failed") for task in tasks) == replicas

    for release in range(1, DEPLOYS + 1):
        with costs.interval():
            times.append(cluster.deploy(app, replicas, release))
            eventually("the old tasks have stopped", is_settled, PATIENCE, pause=0.2)
    cluster.report(f"update of {what}, until it is in force on every node", "s", times)
    return costs


def lose_leader(cluster: Cluster, tasks: int) -> None:
    leader = cluster.leader()
    if cluster.client is leader:
        cluster.client = cluster.machines[0]
    cluster.lose([leader])
    start = time.monotonic()
    write = partial(cluster.client.exchange, "PUT", "/v1/configs/probe", {"data": "probe"})
    eventually("a write succeeds", lambda: write()[0] < 300, PATIENCE)
    cluster.report("loss of the leader, until a write succeeds", "s", [time.monotonic() - start])
    cluster.wait_for_tasks(tasks)
    cluster.report("loss of the leader, until all tasks run again", "s", [time.monotonic() - start])


def lose_many(cluster: Cluster, tasks: int) -> Costs:
    """The nodes that joined last, and one voter if a majority remains."""
    leader, count = cluster.leader(), cluster.size * 3 // 10
    roles = {member["name"]: member["role"] for member in cluster.client.get("/v1/cluster")["members"]}
    others = [machine for machine in reversed(cluster.machines) if machine not in (leader, cluster.client)]
    voters = [machine for machine in others if roles[machine.name] == "voter"]
    chosen = (voters[: len(voters) // 2] + [machine for machine in others if machine not in voters])[:count]
    cluster.lose(chosen)
    start, what = time.monotonic(), f"loss of {len(chosen)} nodes at once"
    costs = Costs(cluster, f"for the {what}")
    with costs.interval():
        cluster.wait_for_tasks(tasks)
    cluster.report(f"{what}, until all tasks run again", "s", [time.monotonic() - start])
    return costs


def report_false_alarms(cluster: Cluster) -> None:
    """If the daemons lacked CPU time, the times above include the repair of failures that did not happen."""
    names = {f"node={machine.name}" for machine in cluster.machines}
    lines = [line for machine, start in cluster.log_starts.items() for line in machine.log()[start:].splitlines()]
    for state in ("suspect", "down"):
        count = sum(f"node is {state}" in line and not names.isdisjoint(line.split()) for line in lines)
        cluster.report(f"times that a running node was marked {state}", "", [count], aim="≤ 0")


def measure(size: int) -> None:
    with cluster_of(size) as cluster:
        work = [
            fill(cluster),
            updates(cluster, "small", 3, "3 replicas"),
            updates(cluster, "wide", size, "one replica per node"),
        ]
        report_memory(cluster)
        idle_costs = idle(cluster)
        for costs in work:
            costs.report(idle_costs)
        tasks = size * TASKS_PER_NODE + 3 + size
        lose_leader(cluster, tasks)
        time.sleep(FAILURE_WINDOW_SECONDS)
        lose_many(cluster, tasks).report(idle_costs)
        report_false_alarms(cluster)


def counts(size: int, networks: int) -> dict[str, int]:
    with cluster_of(size, networks) as cluster:
        client, spare = cluster.client, cluster.spare
        before = client.opened()
        cluster.deploy("small", 3)
        found = {"connections of the node that takes a deploy": client.opened() - before}
        before = client.get("/v1/cluster")["commit_index"]
        cluster.join(spare)
        eventually("the new node reports", partial(client.has_items, "/v1/nodes", "ready", size + 1), PATIENCE)
        found["connections of a joining node"] = spare.opened()
        found["writes of a join"] = client.get("/v1/cluster")["commit_index"] - before
        query = "SELECT avg(length(value)) FROM feature_records WHERE kind = 'node_addresses'"
        found["bytes of a node's address record"] = int(client.call("POST", "/v1/query", {"sql": query})["rows"][0][0])
        peers = [len(node.get("private_peers", [])) for node in client.get("/v1/nodes")["items"]]
        if set(peers) != {size * (networks - 1)}:
            sys.exit(f"error: with {networks} networks, the nodes have so many private peers: {peers}")
    for what, count in found.items():
        row(f"{size} nodes: {what}, {('one network', 'two networks')[networks - 1]}", "", [count])
    return found


def compare_counts() -> None:
    """A count that grew with the nodes would be five times as high. Retries and background work add a little."""
    for networks in (1, 2):
        small, large = (counts(size, networks) for size in (min(SIZES), max(SIZES)))
        if grown := [what for what in small if large[what] > 1.5 * small[what] + 10]:
            sys.exit(f"error: these counts grow with the cluster: {', '.join(grown)}")


if __name__ == "__main__":
    if not all(5 <= size < 250 for size in SIZES):
        sys.exit("error: each number in SIZES must be from 5 to 249")
    begin_table()
    if "node-counts" in sys.argv:
        compare_counts()
    for size in SIZES if "hundred-nodes" in sys.argv else []:
        measure(size)
