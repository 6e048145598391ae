#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Times everyday jobs through each interface, at the usual size and at ten times that: `Benchmarks/run everyday`.

JOBS chooses among GROUPS, and WITHOUT="launcher,web UI" leaves out interfaces. A group prepares one size, and yields its
jobs one after the other.
"""

import contextlib
import csv
import importlib
import itertools
import json
import os
import random
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any

import engine
import tables
from measuring import BINARIES, DIRECTORY, IMAGE, Node, eventually, run, single_node
from page import Browser, new_link

ROOT: Path = Path(__file__).resolve().parents[1]
sys.path.append(str(ROOT / "Tests/Operations"))
ROUNDS: int = int(os.environ.get("ROUNDS", "5"))
# A job gets no further round after this time.
SECONDS_EACH: float = float(os.environ.get("SECONDS_EACH", "2"))
SCALE: float = float(os.environ.get("SCALE", "1"))
SEED: str = os.environ.get("SEED", "1")
WITHOUT: list[str] = os.environ.get("WITHOUT", "").split(",")
CACHE: Path = engine.CLIENTS.parents[1]
HOPS_PYTHON: Path = CACHE / "hops-tools/bin/python3"
WORDS: list[str] = ["api", "auth", "billing", "cart", "db", "eu-west", "index", "mail", "search", "v2", "web", "worker"]
ODD_WORDS: list[str] = [*WORDS, "Größe", "my notes", "日本語", "@types", "a+b", "README (copy)"]
TURNS: Iterator[int] = itertools.count(1)


class Inputs(random.Random):
    """Most things are small and a few are large. Names vary in length, and share their beginnings."""

    def skewed(self, usual: int, most: int) -> int:
        return min(most, int(usual * self.lognormvariate(0, 1.2)))

    def names(self, count: int) -> list[str]:
        return ["-".join([*self.choices(WORDS, k=self.randint(1, 3)), str(number)]) for number in range(count)]

    def text(self, words: int) -> str:
        return " ".join(self.choices(ODD_WORDS, k=1 + self.skewed(words, 50 * words)))

    def variables(self) -> dict[str, str]:
        return {name.upper().replace("-", "_"): self.text(2) for name in self.names(self.skewed(5, 60))}

    def tree(self, top: Path, files: int) -> Path:
        """Like installed packages: deep folders, a few crowded ones, empty files and links."""
        folders = [top]
        top.mkdir(parents=True)
        for number in range(files):
            if self.random() < 0.12:
                folders.append(self.choice(folders) / f"{self.choice(ODD_WORDS)}{number}")
                folders[-1].mkdir()
            folder = folders[self.skewed(2, len(folders) - 1)] if self.random() < 0.15 else folders[-1]
            path = folder / f"{self.choice(ODD_WORDS)}{number}{self.choice(['.js', '.d.ts', '.json', '.md', ''])}"
            if self.random() < 0.01:
                path.symlink_to("index.js")
            else:
                path.write_bytes(self.randbytes(self.skewed(400, 200_000)) if self.random() < 0.97 else b"")
        return top

    def log(self, lines: int) -> Iterator[str]:
        for number in range(lines):
            level = "ERROR timeout" if self.random() < 0.002 else self.choice(["INFO", "INFO", "\x1b[33mWARN\x1b[0m"])
            plain = f"{level} request={self.getrandbits(48):x} {self.text(3)}"
            yield (json.dumps({"n": number, "message": plain}) if self.random() < 0.3 else plain) + "\n"

    def rows(self, count: int) -> Iterator[list[object]]:
        """Unsorted, with gaps, and with some customers in many rows."""
        yield ["id", "at", "customer", "amount", "note"]
        for number in self.sample(range(count), count):
            at = datetime(2024, 1, 1, tzinfo=UTC) + timedelta(seconds=self.randrange(30_000_000))
            amount = "" if self.random() < 0.05 else self.skewed(2000, 10**7) / 100
            yield [number, f"{at:%F %T}", f"c{self.skewed(100, count)}", amount, self.text(1)]


@dataclass(frozen=True)
class Job:
    """`helper` starts a lasting process, once, and returns its ID. Its CPU time belongs to the client."""

    title: str
    interface: str
    work: Callable[[], object]
    helper: Callable[[], int] | None = None
    before: Callable[[], object] = int
    is_once: bool = False


def family_seconds(pid: int) -> float:
    total = 0.0
    # A process or a thread can end while it is read.
    with contextlib.suppress(OSError):
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        total = time.clock_gettime(~pid << 3 | 2) + (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(OSError):
                total += sum(family_seconds(int(child)) for child in (thread / "children").read_text().split())
    return total


class Bench:
    """The inputs, the node and the interfaces for one group at one size."""

    def __init__(self, stack: contextlib.ExitStack, size: int) -> None:
        self.stack, self.size, self.inputs = stack, size, Inputs(f"{SEED} {size}")
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.node: Node | None = None
        self.machine: Any = None
        self.browser: Browser | None = None
        self.address = ""

    def start(self, is_simulated: bool = True) -> Node:
        flags = ["--min-healthy", "0s", "--docker-socket", f"{DIRECTORY}/docker.sock"]
        node: Node = self.stack.enter_context(single_node(is_simulated, flags))
        if not is_simulated:
            node.import_image()
        self.node = node
        return node

    def put_all(self, bodies: dict[str, object]) -> None:
        """Also waits for the work that follows, which would count for the next job."""
        node = self.node
        assert node
        with ThreadPoolExecutor(8) as several:
            list(several.map(partial(node.call, "PUT"), bodies, bodies.values()))

        def is_quiet() -> bool:
            before: float = node.seconds()
            time.sleep(0.3)
            return bool(node.seconds() - before < 0.03)

        eventually("the daemon is quiet", is_quiet, 120)

    def command(self, *words: str, **settings: str) -> Callable[[], object]:
        """Output goes to a file, so that no reader competes with the client."""

        def work() -> None:
            with open(f"{DIRECTORY}/output", "wb") as output:
                filled = [word.replace("{turn}", str(next(TURNS))) if "{turn}" in word else word for word in words]
                streams: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": subprocess.PIPE}
                done = subprocess.run(filled, cwd=self.folder, env=os.environ | settings, check=False, **streams)
            if done.returncode:
                sys.exit(f"error: {' '.join(filled)}: exit code {done.returncode}: {done.stderr.decode()[-2000:]}")

        return work

    def cli(self, title: str, line: str, program: str = f"{BINARIES}/hivemind") -> Job:
        return Job(title, "CLI", self.command(program, *line.split(), HIVEMIND_SOCKET=f"{DIRECTORY}/s"))

    def mllm(self, title: str, line: str) -> Job:
        return replace(self.cli(title, line, f"{DIRECTORY}/mllm"), interface="`mllm`")

    def docker(self, title: str, line: str) -> Job:
        return Job(
            title, "Docker's API", self.command("docker", "-H", f"unix://{DIRECTORY}/docker.sock", *line.split())
        )

    def api(self, title: str, path: str, method: str = "GET", body: Callable[[], object] = lambda: None) -> Job:
        def work() -> None:
            assert self.node
            status, text = self.node.exchange(method, path, body())
            if status >= 300:
                sys.exit(f"error: {method} {path}: {status} {text.decode()}")

        return Job(title, "API", work)

    def launch(self, line: str) -> None:
        program = str(ROOT / "packaging/launcher/hivemind_launcher.py")
        settings = self.machine.env | {"HIVEMIND_CONFIG_DIR": str(self.machine.directory / "contexts")}
        self.command(sys.executable, program, *line.split(), **settings)()

    def start_sshd(self) -> int:
        if not self.machine:
            self.machine = importlib.import_module("ssh_server").Machine()
            self.stack.callback(self.machine.remove)
            # The machine has its own /root and /usr/local.
            for source, target in (Path(BINARIES, "hivemind"), "bin"), (CACHE / "docker-buildx", "lib/hivemind"):
                self.machine.sh(f"install -D -t /usr/local/{target} {shutil.copy(source, self.machine.directory)}")
            self.machine.write("/etc/hivemind/daemon.yaml", f"socket: {DIRECTORY}/s\n")
            self.launch("context create far --ssh edge")
        return int(self.machine.process.pid)

    def launcher(self, title: str, line: str) -> Job:
        return Job(title, "launcher", partial(self.launch, line), self.start_sshd)

    def both(self, title: str, line: str) -> list[Job]:
        return [self.cli(title, line), self.launcher(title, line)]

    def start_browser(self) -> int:
        if not self.browser:
            self.browser = Browser()
            self.stack.callback(self.browser.process.wait)
            self.stack.callback(self.browser.process.terminate)
            link = new_link(self.node)
            self.browser.load(link)
            self.address = link.split("/page/")[0]
        return self.browser.process.pid

    def page(self, title: str, place: str, selector: str = "[data-row]") -> Job:
        """Loads the page anew, until it has drawn `selector` and waits for nothing else."""
        shown = f"""new Promise(done => (function look() {{
            if (document.querySelector('{selector}') && !document.querySelector('.wait')) setTimeout(done);
            else requestAnimationFrame(look);
        }})())"""

        def work() -> None:
            assert self.browser
            self.browser.call("Page.navigate", url=f"{self.address}/#/{place}")
            self.browser.run(shown)

        return Job(title, "web UI", work, self.start_browser, self.leave_page)

    def leave_page(self) -> None:
        if self.browser:
            self.browser.call("Page.navigate", url="about:blank")

    def measure(self, job: Job) -> list[float]:
        """The medians of the elapsed time, the client's CPU time and the daemon's, in milliseconds."""
        helper = job.helper and job.helper()

        def client() -> float:
            usage = resource.getrusage(resource.RUSAGE_CHILDREN)
            return usage.ru_utime + usage.ru_stime + (family_seconds(helper) if helper else 0)

        clocks = [client, partial(family_seconds, self.node.process.pid) if self.node else float, time.monotonic]
        rounds: list[list[float]] = []
        while len(rounds) < (1 if job.is_once else ROUNDS) and sum(one[0] for one in rounds) < SECONDS_EACH:
            job.before()
            began = [clock() for clock in clocks]
            job.work()
            elapsed, daemon, own = (clock() - first for clock, first in zip(clocks[::-1], began[::-1], strict=True))
            rounds.append([elapsed, own, daemon])
        # An open page would add to the daemon's time in other jobs.
        self.leave_page()
        return [statistics.median(values) * 1000 for values in zip(*rounds, strict=True)]


def app_of(inputs: Inputs, replicas: int = 1) -> dict[str, object]:
    return {"services": [{"name": "main", "image": IMAGE, "replicas": replicas, "env": inputs.variables()}]}


def apps(bench: Bench) -> Iterator[Job]:
    node, names = bench.start(), bench.inputs.names(bench.size)
    # A node has addresses for about 250 containers.
    counts = [1, *bench.inputs.choices([0, 1, 2, 4], [68, 26, 5, 1], k=bench.size - 1)]
    bench.put_all({f"/v1/apps/{name}": app_of(bench.inputs, count) for name, count in zip(names, counts, strict=True)})
    eventually("all tasks run", lambda: node.call("GET", "/v1/status")["tasks_running"] == sum(counts), 120, 0.2)
    name, task = names[0], node.running(names[0], 1)[0]["id"]
    yield from bench.both(title := "List apps", "app ls")
    yield from [bench.api(title, "/v1/apps"), bench.page(title, "apps")]
    yield from bench.both(title := "List containers", "ps")
    yield from [bench.api(title, "/v1/tasks"), bench.docker(title, "ps")]
    yield bench.cli(title := "Inspect an app", f"inspect {name}")
    yield from [bench.api(title, f"/v1/apps/{name}"), bench.page(title, f"apps/default/{name}", "[data-test=sentence]")]
    yield bench.cli(title := "Inspect a container", f"inspect {task}")
    container = run("docker", "-H", f"unix://{DIRECTORY}/docker.sock", "ps", "-q").split()[0]
    yield from [bench.api(title, f"/v1/tasks/{task}"), bench.docker(title, f"inspect {container}")]
    yield from [bench.cli("`why`", f"why {name}"), bench.api("`why`", f"/v1/why/app/{name}")]
    yield from [bench.cli(title := "`doctor`", "doctor"), bench.api(title, "/v1/findings")]
    yield bench.page(title, "checkup", "[data-test=checkup]")
    yield bench.cli(title := "Past events", "events --since 1h --until 0s")
    yield from [bench.api(title, "/v1/timeline?limit=1000"), bench.docker(title, "events --since 1h --until 0s")]
    yield from [bench.cli(title := "List the audit log", "audit ls"), bench.api(title, "/v1/audit")]
    yield from [bench.cli(title := "Export the audit log", "audit export"), bench.api(title, "/v1/audit/export")]


def compose(bench: Bench) -> Iterator[Job]:
    node, inputs = bench.start(), bench.inputs
    # The simulated runtime derives a digest from the name, which Docker's API completes.
    image = f"docker.io/{IMAGE}"
    services: dict[str, object] = {}
    for name in inputs.names(bench.size):
        # Most services need the same few.
        needs = inputs.sample(list(services)[:4], min(len(services), inputs.skewed(1, 3)))
        services[name] = {"image": image, "command": ["serve"], "environment": inputs.variables(), "depends_on": needs}
    (bench.folder / "compose.yaml").write_text(json.dumps({"services": services}, indent=2, ensure_ascii=False))

    def remove() -> None:
        node.exchange("DELETE", "/v1/apps/shop")
        eventually("the app is deleted", lambda: node.exchange("GET", "/v1/apps/shop")[0] == 404)

    # A freed address is not used again at once, so the node's 253 allow only three deploys of the large project.
    for job in bench.both("First `up`", "up -p shop"):
        yield replace(job, before=remove, is_once=True)
    yield from bench.both("`up` without a change", "up -p shop")
    remove()
    yield replace(bench.docker("First `up`", line := "compose -p store up -d --pull=never"), is_once=True)
    yield bench.docker("`up` without a change", line)


def build(bench: Bench) -> Iterator[Job]:
    bench.start(is_simulated=False)
    steps = [f"FROM {IMAGE}", "COPY version /version"]
    (bench.folder / "Dockerfile").write_text("\n".join(steps))
    (bench.folder / ".dockerignore").write_text(".git\n**/*.log\n**/.cache\ncoverage\n.env*\n!.env.example\n")
    service = {"build": ".", "stop_signal": "SIGKILL"}
    (bench.folder / "compose.yaml").write_text(json.dumps({"name": "shop", "services": {"web": service}}))

    def edit() -> None:
        (bench.folder / "version").write_text(str(next(TURNS)))

    # This starts the builder.
    edit()
    bench.cli("", "up --build").work()
    bench.inputs.tree(bench.folder / "vendor", bench.size)
    (bench.folder / "Dockerfile").write_text("\n".join([steps[0], "COPY vendor /vendor", steps[1]]))
    yield replace(bench.cli("First `up --build`", "up --build"), is_once=True)
    yield replace(bench.cli("`up --build` after an edit", "up --build"), before=edit)
    yield replace(bench.launcher("First `up --build`", "up --build"), is_once=True)
    yield replace(bench.launcher("`up --build` after an edit", "up --build"), before=edit)


def start_box(bench: Bench, options: str = "") -> str:
    """Returns Docker's ID of the container of the app `box`."""
    bench.cli("", f"deploy box --image {IMAGE} --stop-timeout 0s {options}").work()
    return str(run("docker", "-H", f"unix://{DIRECTORY}/docker.sock", "ps", "-q")).split()[0]


def logs(bench: Bench) -> Iterator[Job]:
    node = bench.start(is_simulated=False)
    container = start_box(bench)
    (bench.folder / "lines").write_text("".join(bench.inputs.log(bench.size)) + "the end\n")
    node.run("cp", str(bench.folder / "lines"), "box:/lines")
    node.run("exec", "box", "--", "sh", "-c", "cat /lines >/proc/1/fd/1")
    eventually("the log is written", lambda: b"the end" in node.exchange("GET", "/v1/apps/box/logs?tail=1")[1])
    yield from bench.both(title := "The last 100 lines", "logs box --tail 100")
    yield from [bench.api(title, "/v1/apps/box/logs?tail=100"), bench.docker(title, f"logs --tail 100 {container}")]
    yield bench.page(title, "apps/default/box/logs", "[data-test=log-lines] .text")
    yield from bench.both(title := "All lines", "logs box")
    yield from [bench.api(title, "/v1/apps/box/logs"), bench.docker(title, f"logs {container}")]
    yield bench.cli(title := "Search a log", "logs box --grep error|timeout")
    yield bench.api(title, "/v1/logs?target=box&grep=error%7Ctimeout")


def files(bench: Bench) -> Iterator[Job]:
    bench.start(is_simulated=False)
    bench.inputs.tree(bench.folder / "tree", bench.size)
    yield bench.cli("`volume import`", "volume import data{turn} tree")
    bench.cli("", "volume import data tree").work()
    container = start_box(bench, "--volume data:/data")
    yield from bench.both(title := "Export a volume with `cp`, as tar", "cp box:/data -")
    yield bench.docker(title, f"cp {container}:/data -")
    yield from bench.both(title := "`cp` into a container", "cp tree box:/tree{turn}")
    yield bench.docker(title, f"cp tree {container}:/tree{{turn}}")
    yield from bench.both(title := "`cp` out of a container", "cp box:/data copy{turn}")
    yield bench.docker(title, f"cp {container}:/data copy{{turn}}")


def settings(bench: Bench) -> Iterator[Job]:
    bench.start()
    inputs, names = bench.inputs, bench.inputs.names(bench.size)
    for kind, words in ("secret", 5), ("config", 200):
        bench.put_all({f"/v1/{kind}s/{name}": {"data": inputs.text(words)} for name in names})
        yield bench.cli(title := f"List {kind}s", f"{kind} ls")
        yield from [bench.api(title, f"/v1/{kind}s"), bench.page(title, f"{kind}s")]
        (bench.folder / "value").write_text(inputs.text(words))
        yield from bench.both(title := f"Set a {kind}", f"{kind} set new{{turn}} --file value")
        yield bench.api(title, f"/v1/{kind}s/{names[0]}", "PUT", lambda: {"data": str(next(TURNS))})


def routes(bench: Bench) -> Iterator[Job]:
    bench.start()
    inputs, names = bench.inputs, bench.inputs.names(bench.size)
    bench.put_all({f"/v1/apps/{name}": app_of(inputs, 0) for name in names[::5]})
    places = [inputs.choice([f"{name}.example.org", f"{inputs.choice(WORDS)}.example.com/{name}"]) for name in names]
    bench.put_all({f"/v1/routes/{place}": {"app": inputs.choice(names[::5]), "port": 8080} for place in places})
    yield bench.cli(title := "List routes", "route ls")
    yield from [bench.api(title, "/v1/routes"), bench.page(title, "routes")]
    yield bench.cli("Add a route", f"route create new{{turn}}.example.com --app {names[0]} --port 8080")


def releases(bench: Bench) -> Iterator[Job]:
    node = bench.start()
    for _ in range(bench.size):
        variables = bench.inputs.variables() | {"BUILD": str(next(TURNS))}
        flags = [f"--env={name}={value}" for name, value in variables.items()]
        # With replicas, each release would wait for the previous one to drain.
        node.run("deploy", "web", "--image", IMAGE, "--replicas", "0", *flags)
    yield from [bench.cli("History", "app history web"), bench.api("History", "/v1/apps/web/releases")]
    yield bench.page("History", "apps/default/web/releases", "[data-test^=release-]")
    yield from bench.both("`rollback`", "rollback web --yes")


def models(bench: Bench) -> Iterator[Job]:
    """There are a tenth as many installed models as one model has files."""
    node, inputs, hubs = bench.start(), bench.inputs, importlib.import_module("models.model_hub")

    def model(count: int) -> object:
        shards = {f"{name}.safetensors": inputs.randbytes(inputs.skewed(50_000, 10**7)) for name in inputs.names(count)}
        return hubs.model(shards | {"config.json": b"{}"}, "text-generation", "transformers", "LlamaForCausalLM")

    small = {f"acme/{name}": model(3) for name in inputs.names(max(1, bench.size // 10))}
    hub = bench.stack.enter_context(hubs.ModelHub(dict(small)))
    with ThreadPoolExecutor(8) as several:
        list(several.map(lambda name: node.run("model", "install", name, "--endpoint", hub.url), small))
    yield from [bench.cli(title := "List models", "model ls"), bench.mllm(title, "weights list")]
    yield from [bench.api(title, "/v1/weights"), bench.page(title, "weights")]

    def renew() -> None:
        """The node would copy the files that it already has."""
        hub.models["acme/large"] = model(bench.size)

    line = f"install acme/large --name large{{turn}} --endpoint {hub.url}"
    yield replace(bench.cli("Install a model", f"model {line}"), before=renew)
    yield replace(bench.mllm("Install a model", f"weights {line} --watch"), before=renew)


# Runs each line of its input, and answers with a line.
HOPS_CLIENT: str = """
import random, sys, hivemind_hops, pandas
store = hivemind_hops.login(store="store").get_feature_store()
view, rows = store.get_feature_view("orders"), pandas.read_csv("rows.csv", parse_dates=["at"])
for line in sys.stdin:
    exec(line)
    print(flush=True)
"""


def hops(bench: Bench) -> Iterator[Job]:
    with (bench.folder / "rows.csv").open("w") as file:
        csv.writer(file).writerows(bench.inputs.rows(bench.size))

    def cli(title: str, line: str) -> Job:
        return Job(title, "`hops`", bench.command(f"{BINARIES}/hops", "--store", "store", *line.split()))

    features = "id:bigint,at:timestamp,customer:string,amount:double,note:string"
    for name in "orders", "copy":
        cli("", f"fg create {name} --primary-key id --event-time at --online --features {features}").work()
    cli("", "fv create orders --feature-group orders").work()
    yield replace(cli("Insert rows", "fg insert orders --file rows.csv"), is_once=True)
    yield cli("Read all rows", "fv read orders --output read.parquet")
    yield cli("One online lookup", "fv get orders --entry id=7")
    variables = os.environ | {"HOPS_PROGRAM": f"{BINARIES}/hops", "PYTHONPATH": str(ROOT / "Sources/Python")}
    pipes: dict[str, Any] = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen([HOPS_PYTHON, "-c", HOPS_CLIENT], cwd=bench.folder, env=variables, **pipes) as client:

        def ask(line: str) -> None:
            assert client.stdin and client.stdout
            print(line, file=client.stdin, flush=True)
            if not client.stdout.readline():
                sys.exit(f"error: the Python client failed in `{line}`")

        def python(title: str, line: str) -> Job:
            return Job(title, "Python", partial(ask, line), lambda: client.pid)

        ask("group = store.get_feature_group('copy')")
        yield replace(python("Insert rows", "group.insert(rows)"), is_once=True)
        yield python("Read all rows", "view.get_batch_data()")
        lookup = f"view.get_feature_vector({{'id': random.randrange({bench.size})}})"
        yield python("100 online lookups", f"for _ in range(100): {lookup}")


# Each group with its usual size, and what that counts.
GROUPS: list[tuple[Callable[[Bench], Iterator[Job]], int, str]] = [
    (apps, 50, "apps"),
    (compose, 8, "services"),
    (build, 10_000, "files"),
    (logs, 10_000, "lines"),
    (files, 1000, "files"),
    (settings, 50, "of each"),
    (routes, 20, "routes"),
    (releases, 10, "releases"),
    (models, 20, "files"),
    (hops, 20_000, "rows"),
]


def measure(group: Callable[[Bench], Iterator[Job]], size: int) -> dict[tuple[str, str], list[float]]:
    began, times = time.monotonic(), {}
    with contextlib.ExitStack() as stack:
        bench = Bench(stack, size)
        for job in (job for job in group(bench) if job.interface not in WITHOUT):
            times[job.title, job.interface] = bench.measure(job)
            figures = " ".join(f"{value:.0f}" for value in times[job.title, job.interface])
            place = f"{group.__name__} at {size:,}, after {time.monotonic() - began:.0f} s"
            print(f"bench: {place}: {job.title}, {job.interface}: {figures}", file=sys.stderr)
    return times


def main() -> None:
    known = [group.__name__ for group, _, _ in GROUPS]
    chosen = os.environ.get("JOBS", "").split() or known
    if unknown := [name for name in chosen if name not in known]:
        sys.exit(f"error: there is no group of jobs `{unknown[0]}`\nhint: set JOBS to some of: {' '.join(known)}")
    # A disk can need minutes to delete the trees. The mount ends with the namespace of Benchmarks/run.
    image = Path(DIRECTORY, "image.tar").read_bytes()
    run("mount", "-t", "tmpfs", "-o", "mode=700", "everyday", DIRECTORY)
    Path(DIRECTORY, "image.tar").write_bytes(image)
    tempfile.tempdir = DIRECTORY
    engine.prepare_clients()
    Path(DIRECTORY, "mllm").symlink_to(f"{BINARIES}/hivemind")
    print("| Job | Interface | Usual size | Elapsed, ms | Client's CPU, ms | Daemon's CPU, ms |\n" + "|---" * 6 + "|")
    for group, count, unit in GROUPS:
        if group.__name__ in chosen:
            size = int(count * SCALE)
            usual, large = measure(group, size), measure(group, 10 * size)
            titles = [title for title, _ in usual]
            for key in sorted(usual, key=lambda key: titles.index(key[0])):
                cells = tables.tenfold(usual[key], large[key])
                print(f"| {' | '.join([*key, f'{size:,} {unit}', *cells])} |", flush=True)


if __name__ == "__main__":
    main()
