# SPDX-License-Identifier: Apache-2.0
"""Divides all tests into named parts, and decides which part starts next."""

import enum
import re
from dataclasses import dataclass
from pathlib import Path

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


@dataclass(frozen=True)
class PythonPart:
    """Test modules below `folder`, which holds their harness."""

    name: str
    load: Load
    folder: str
    modules: tuple[str, ...]
    through_server: bool = False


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
# These modules are parts of their own, because their folder would take more than an hour with them.
LONG_MODULES = ("postgres.slow_administration", "postgres.slow_backups", "postgres.slow_rounds")
ALIASES = {
    "unit": ("logic", "commands", "fuzz", "threads"),
    "effects": ("network", "runtime"),
    "integration": ("nodes", "verbs", "upgrades"),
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
    for folder, load in PYTHON_FOLDERS.items():
        by_name: dict[str, list[str]] = {}
        for module in modules(folder, "test", *["slow"] * runs_slow):
            *path, file = module.split(".")
            if module in LONG_MODULES:
                path.append(file.removeprefix("slow_"))
            by_name.setdefault("/".join([Path(folder).name.lower(), *path]), []).append(module)
        parts += [PythonPart(name, load, folder, tuple(found)) for name, found in by_name.items()]
    if runs_slow:
        # The commands must behave the same when the store is behind a server.
        again = tuple(modules("Tests/Hops", "test"))
        parts.append(PythonPart("hops/through-server", Load.COMPUTES, "Tests/Hops", again, through_server=True))
        # `make check` runs the other tests of this folder.
        parts.append(PythonPart("scripts", Load.COMPUTES, "Tests/Scripts", tuple(modules("Tests/Scripts", "slow"))))
    return parts


def all_parts(root: Path, runs_slow: bool) -> list[Part]:
    """In the order in which they start."""
    parts: list[Part] = [*SWIFT_PARTS, *python_parts(root, runs_slow)]
    return sorted(parts, key=lambda part: LONGEST.index(part.name) if part.name in LONGEST else len(LONGEST))


def named(name: str, parts: list[Part]) -> list[Part]:
    """The parts that a part's name, its first components or an alias selects."""
    names = ALIASES.get(name, (name,))
    return [part for part in parts if any(f"{part.name}/".startswith(f"{each}/") for each in names)]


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
