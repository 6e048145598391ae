# SPDX-License-Identifier: Apache-2.0
"""Divides all tests into named parts, and those into classes. Decides which part of `make test` starts next."""

import dataclasses
import enum
import re
from dataclasses import dataclass
from pathlib import Path

from .imports import Importers, users

SLOW_LIST = "Tests/slow.txt"


class Load(enum.Enum):
    COMPUTES = enum.auto()
    WAITS = enum.auto()
    ALONE = enum.auto()


@dataclass(frozen=True)
class SwiftPart:
    """The tests of the bundle whose identifier starts with `pattern`, and with that of no earlier part."""

    name: str
    load: Load
    pattern: str
    is_parallel: bool = True
    tests_at_once: int | None = None
    locks: tuple[str, ...] = ()


@dataclass(frozen=True)
class PythonPart:
    """Test modules below `folder`, which holds their harness. Jobs that have a lock in common never run together."""

    name: str
    load: Load
    folder: str
    modules: tuple[str, ...]
    through_server: bool = False
    only_class: str | None = None
    test_count: int | None = None
    locks: tuple[str, ...] = ()

    def path(self, module: str) -> str:
        return f"{self.folder}/{module.replace('.', '/')}.py"


Part = SwiftPart | PythonPart


def suites(names: str) -> str:
    return rf"IntegrationTests\.BlackBox/({'|'.join(names.split())})/"


# An identifier is MODULE.SUITE/SUITE/`name`(). The last pattern matches all, so that a new module cannot be left out.
SWIFT_PARTS = [
    # These measure how long a cluster has no leader.
    SwiftPart("clusters", Load.ALONE, r"IntegrationTests\.Clusters"),
    SwiftPart("nodes/maintenance", Load.WAITS, suites("Maintenance Installation")),
    SwiftPart("verbs", Load.WAITS, suites("Verbs")),
    SwiftPart("nodes/web", Load.WAITS, suites("WebRoutes Surface")),
    SwiftPart("nodes/sessions", Load.WAITS, suites("Sessions Page")),
    SwiftPart("upgrades", Load.WAITS, r"IntegrationTests\.BlackBox/\w*Upgrade\w*/"),
    SwiftPart(
        "nodes/membership",
        Load.WAITS,
        suites("TokenCluster Observers CertificateLife EncryptedCluster OverlayPort ClusterNetwork RemoteAccess"),
    ),
    SwiftPart("nodes/recovery", Load.WAITS, suites("Disaster LostVolumes LostAddress Crash Databases FileCopies")),
    SwiftPart("nodes/apps/a-l", Load.WAITS, r"IntegrationTests\.BlackBox/[A-L]"),
    SwiftPart("nodes/apps/m-z", Load.WAITS, r"IntegrationTests\."),
    # These modules use no clock.
    SwiftPart("logic", Load.COMPUTES, r"(Compose|Feature|Format|Model|Orchestrator|Raft|Store)Tests\."),
    # Without a limit all tests start at once, and one that awaits a socket resumes last, after its request's deadline.
    # The excepted suites have much shorter deadlines.
    SwiftPart("commands", Load.COMPUTES, r"CLITests\.(?!APIClientTests|SocketExchangeTests)", tests_at_once=4),
    SwiftPart("simulate", Load.COMPUTES, r"SimulationTests\."),
    # A fault ends the process, and the watchdog measures the CPU time of the whole process.
    SwiftPart("fuzz", Load.COMPUTES, r"FuzzTests\.", is_parallel=False),
    # These need their own process: a pool thread that starts in a test's network namespace stays there.
    SwiftPart("network", Load.WAITS, r"NetworkTests\.", is_parallel=False),
    # These count descriptors, mounts and processes, or need programs that `scripts/setup test` installs.
    SwiftPart("runtime", Load.WAITS, r"RuntimeTests\.|DiscoveryTests\.ClientAgreement", is_parallel=False),
    # These have deadlines that they would miss if all ran concurrently. They mostly wait, so several processes share them.
    SwiftPart("threads/a-c", Load.WAITS, r"DaemonTests\.[A-C]", is_parallel=False),
    SwiftPart("threads/d-o", Load.WAITS, r"DaemonTests\.[D-O]", is_parallel=False),
    SwiftPart("threads/p-z", Load.WAITS, r"DaemonTests\.", is_parallel=False),
    SwiftPart("threads/other", Load.WAITS, r".", is_parallel=False),
]
PYTHON_FOLDERS = {"Tests/Operations": Load.WAITS, "Tests/Fleet": Load.WAITS, "Tests/Hops": Load.COMPUTES}
# These modules are parts of their own, such as hops/views/feast.
OWN_PARTS = (
    *("postgres.slow_administration", "postgres.slow_backups", "postgres.slow_rounds"),
    *("services.slow_hdfs", "spark.slow_spark", "views.slow_feast", "slow_build"),
)
# `make test-extra`: comparisons with other products, and the build script. They run only if they are named.
EXTRA = ("hops/services/hdfs", "hops/spark/spark", "hops/views/feast", "scripts/build")
# This starts one cluster for the whole process, so the classes of a module that uses it stay together.
MODULE_FIXTURE = "Tests/Hops/cluster.py"
# The users of such a file share something on the host, and run one at a time. This one creates a disk at a fixed path.
# All other tests reserve their ports, subnets and names, or have namespaces.
LOCKS = ("Tests/Operations/debian_server.py",)
ALONE = (
    # A hundred daemons would make other tests miss their deadlines.
    "operations/clusters/slow_providers.Growth",
    # They read up to 600,000 files at a low priority, and one of them must do so within a freeze.
    "operations/security/slow_large_files.LargeFiles",
    "operations/security/slow_large_files.LargeStandby",
)
ALIASES = {
    "unit": ("logic", "commands", "fuzz", "threads"),
    "effects": ("network", "runtime"),
    "integration": ("nodes", "verbs", "upgrades"),
    "extra": EXTRA,
}
# These start first, so that no lane is still busy with a long part when the others have ended.
LONGEST = (
    *("logic", "simulate", "threads/p-z", "threads/a-c", "threads/d-o", "nodes/apps/m-z", "nodes/apps/a-l", "verbs"),
    *("nodes/maintenance", "operations/apps", "operations/security", "nodes/membership", "network"),
    *("runtime", "nodes/sessions", "nodes/web", "operations/volumes", "operations/clusters", "operations/models"),
)


def python_parts(root: Path, runs_slow: bool) -> list[PythonPart]:
    """One part for each subfolder with tests. Only `runs_slow` includes the files slow_*.py."""

    def modules(folder: str, *prefixes: str) -> list[str]:
        paths = sorted(path for prefix in prefixes for path in (root / folder).rglob(f"{prefix}_*.py"))
        return [".".join(path.relative_to(root / folder).with_suffix("").parts) for path in paths]

    parts = []
    for folder, load in {**PYTHON_FOLDERS, "Tests/Scripts": Load.COMPUTES}.items():
        by_name: dict[str, list[str]] = {}
        # `make check` runs the quick tests of Tests/Scripts.
        for module in modules(folder, *["test"] * (folder in PYTHON_FOLDERS), *["slow"] * runs_slow):
            *path, file = module.split(".")
            if module in OWN_PARTS:
                path.append(file.removeprefix("slow_"))
            by_name.setdefault("/".join([Path(folder).name.lower(), *path]), []).append(module)
        parts += [PythonPart(name, load, folder, tuple(found)) for name, found in by_name.items()]
    if runs_slow:
        # The commands must behave the same when the store is behind a server.
        again = tuple(modules("Tests/Hops", "test"))
        parts.append(PythonPart("hops/through-server", Load.COMPUTES, "Tests/Hops", again, through_server=True))
    return parts


def all_parts(root: Path, runs_slow: bool) -> list[Part]:
    """In the order in which they start."""
    parts: list[Part] = [*SWIFT_PARTS, *python_parts(root, runs_slow)]
    return sorted(parts, key=lambda part: LONGEST.index(part.name) if part.name in LONGEST else len(LONGEST))


def named(name: str, parts: list[Part]) -> list[Part]:
    """The parts that a part's name, its first components or an alias selects."""
    names = ALIASES.get(name, (name,))
    return [part for part in parts if any(f"{part.name}/".startswith(f"{each}/") for each in names)]


def chosen_by(name: str, parts: list[Part]) -> list[Part]:
    """Like `named`, but a part of EXTRA needs its full name or the alias."""
    return [part for part in named(name, parts) if part.name not in EXTRA or name in (part.name, "extra")]


def is_test(name: str) -> bool:
    return name.startswith(("test_", "slow_"))


def classes_of(part: PythonPart, counts: dict[str, dict[str, int]], importers: Importers) -> list[PythonPart]:
    """Divides a part into jobs, with names such as operations/apps/slow_build.Builds.

    `counts` has the number of tests of each class of each module. A module that it lacks is one job.
    """
    together, locked = users(MODULE_FIXTURE, importers), {lock: users(lock, importers) for lock in LOCKS}
    jobs = []
    for module in part.modules:
        *package, file = module.split(".")
        name = "/".join([part.name, "-".join([file, *package * part.through_server])])
        locks = tuple(lock for lock, paths in locked.items() if part.path(module) in paths)
        job = dataclasses.replace(part, name=name, modules=(module,), locks=locks)
        if module not in counts or (counts[module] and part.path(module) in together):
            jobs.append(job)
        else:
            for each, count in counts[module].items():
                load = Load.ALONE if f"{name}.{each}" in ALONE else job.load
                jobs.append(
                    dataclasses.replace(job, name=f"{name}.{each}", load=load, only_class=each, test_count=count)
                )
    return jobs


def part_name(job: str) -> str:
    part, _, last = job.rpartition("/")
    return part if is_test(last) else job


def slow_prefixes(root: Path) -> list[str]:
    lines = (root / SLOW_LIST).read_text(encoding="utf-8").splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def swift_selection(part: SwiftPart, skipped: list[str]) -> tuple[str, str]:
    """The expressions for the bundle's --filter and --skip. `skipped` are prefixes of identifiers."""
    earlier = [other.pattern for other in SWIFT_PARTS[: SWIFT_PARTS.index(part)]]
    # Python and Swift escape differently. Punctuation becomes a dot, which both understand.
    prefixes = [re.sub(r"[^\w /]", ".", prefix) for prefix in skipped if re.match(r"\w+Tests\.", prefix)]
    return f"^({part.pattern})", f"^({'|'.join(earlier + prefixes) or '$'})"


def selected_identifiers(part: SwiftPart, skipped: list[str], identifiers: list[str]) -> list[str]:
    wanted, unwanted = map(re.compile, swift_selection(part, skipped))
    return [name for name in identifiers if wanted.search(name) and not unwanted.search(name)]


def next_part(pending: list[Part], running: list[Part], lanes: int) -> Part | None:
    """Real nodes mostly wait for containers, disks and timers, so several such parts run beside one that computes.

    A second computing part starts only when no other part is left. Parts that need an idle machine run last.
    """
    if len(running) >= lanes or any(part.load is Load.ALONE for part in running):
        return None
    computing = sum(part.load is Load.COMPUTES for part in running)
    loads = [Load.COMPUTES] * (computing == 0) + [Load.WAITS] + [Load.COMPUTES] * (computing == 1)
    loads += [Load.ALONE] * (not running)
    return next((part for load in loads for part in pending if part.load is load), None)
