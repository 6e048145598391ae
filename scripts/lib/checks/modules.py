# SPDX-License-Identifier: Apache-2.0
"""Rules for imports and dependencies.

The compiler accepts the import of any module that happens to be built already, so these rules hold each file below
Sources to the dependencies that Package.swift declares for its module, directly or through them.
"""

from collections.abc import Iterator

from .manifest import Manifest
from .swift_source import SwiftSource
from .tree import Violation

USUAL = {"FoundationEssentials", "Glibc", "Synchronization"}
# The system modules that a folder may import. The longest matching prefix decides.
SYSTEM_MODULES: dict[str, set[str]] = {
    "Sources/": USUAL,
    "Sources/Model/": {"FoundationEssentials"},
    "Sources/API/Core/": {"FoundationEssentials"},
    "Sources/API/Client/": USUAL | {"Dispatch"},
    "Sources/Base/Text/": set(),
    "Sources/Base/Text/Bytes/": {"FoundationEssentials"},
    # A cancelled timer of Dispatch frees its memory immediately.
    "Sources/Base/Programs/": {"Glibc", "Dispatch", "Synchronization"},
    "Sources/Raft/Consensus/": set(),
    # It waits for GRDB's reads, which use Dispatch anyway.
    "Sources/State/Reading/ReadGate.swift": USUAL | {"Dispatch"},
    "Sources/Daemon/Core/Orchestrator/": {"FoundationEssentials"},
    # A serial queue of Dispatch has a thread only while it has work.
    "Sources/Daemon/Core/Support/CPUShare.swift": USUAL | {"Dispatch"},
    "Sources/Base/Archive/": {"Glibc", "Synchronization"},
    "Sources/Runtime/ContainerdAPI/": {"Foundation", "FoundationEssentials"},
    # gRPC loads CoreFoundation anyway, which declares C structs. Dispatch runs a bounded pool of threads for file trees.
    "Sources/Runtime/ContainerRuntime/": USUAL | {"CoreFoundation", "Dispatch"},
    "Sources/Runtime/TaskLogs/": USUAL | {"CoreFoundation", "Dispatch"},
    "Sources/Runtime/Workers/": USUAL | {"Dispatch"},
    "Sources/Executables/hivemind-log/": {"Glibc"},
    # Dispatch delivers Ctrl-C as an event, because a signal handler may not call our code.
    "Sources/CLI/": USUAL | {"Dispatch"},
    "Sources/Executables/": USUAL | {"Dispatch"},
    "Sources/Formats/Compose/": set(),
    "Sources/Hops/": USUAL | {"Dispatch"},
    "Sources/Hops/Model/": set(),
}
# Modules whose types appear in the interface of a product.
COMPANIONS = {
    "GRDB": {"GRDBSQLite"},
    "GRPCNIOTransportHTTP2": {"GRPCNIOTransportCore", "GRPCNIOTransportHTTP2Posix"},
    "HummingbirdCore": {"NIOHTTPTypes"},
    "NIOWebSocket": {"NIOHTTP1"},
    "X509": {"SwiftASN1"},
    # Its libyaml, whose events Yams does not expose.
    "Yams": {"CYaml"},
}
# Libraries that stay behind one module's interface. A module that imports one must declare it itself.
NOT_INHERITED = ("GRDB", "GRPC", "Hummingbird", "JWTKit", "SwiftProtobuf", "Yams")

CLIENT = "hivemind"
SERVER_FOLDERS = ("Sources/Daemon/", "Sources/Raft/", "Sources/State/", "Sources/Network/")
SERVER_PACKAGES = ("swift-nio", "hummingbird", "grdb", "grpc")
HOPS = "hops"
HOPS_FOLDER = "Sources/Hops/"
HUB = "hivemind-fleet"
CORE_FOLDER = "Sources/Daemon/Core/"
FEATURE_FOLDERS = ("Sources/Daemon/Apps/", "Sources/Daemon/Data/", "Sources/Daemon/Monitoring/")


def undeclared_imports(file: SwiftSource, manifest: Manifest) -> Iterator[Violation]:
    if not file.path.startswith("Sources/"):
        return
    module = manifest.module_of(file.path)
    if module is None:
        yield Violation(file.path, 1, "this file belongs to no module; add its folder to Package.swift")
        return
    system = SYSTEM_MODULES[max(filter(file.path.startswith, SYSTEM_MODULES), key=len)]
    below = manifest.chains_from([module.name])
    inherited = {p for name in below for p in manifest.modules[name].products if not p.startswith(NOT_INHERITED)}
    products = inherited.union(module.products)
    allowed = system.union(below, products, *(COMPANIONS.get(p, ()) for p in products))
    for line, name in file.imports:
        if name not in allowed:
            yield Violation(
                file.path,
                line,
                f"{module.name} may not import {name}: Package.swift does not declare that dependency, "
                f"and the system modules allowed here are: {', '.join(sorted(system)) or 'none'}",
            )


def unused_dependencies(files: list[SwiftSource], manifest: Manifest) -> Iterator[Violation]:
    """A module without Swift files is written in C. It may be linked without being imported."""
    imports: dict[str, set[str]] = {}
    for file in files:
        if owner := manifest.module_of(file.path):
            imports.setdefault(owner.name, set()).update(name for _, name in file.imports)
    for module in manifest.shipped:
        for dependency in module.dependencies:
            if module.name in imports and dependency in imports and dependency not in imports[module.name]:
                message = f"no file of {module.name} imports {dependency}; remove the dependency"
                yield Violation("Package.swift", 1, message)


def server_code_in_client(manifest: Manifest) -> Iterator[Violation]:
    """The client starts quickly and runs without the daemon's libraries only while it links none of this."""
    for name, chain in manifest.chains_from(manifest.programs[CLIENT]).items():
        module = manifest.modules[name]
        links = [[*chain, p] for p, package in module.products.items() if package.lower().startswith(SERVER_PACKAGES)]
        if f"{module.folder}/".startswith(SERVER_FOLDERS):
            links = [chain]
        for link in links:
            yield Violation("Package.swift", 1, f"`{CLIENT}` must not link {link[-1]}: {' -> '.join(link)}")


def feature_store_links(manifest: Manifest) -> Iterator[Violation]:
    """`hops` is a program of its own: no other product links its modules, and it links none of the daemon's."""
    for program, roots in manifest.programs.items():
        forbidden = SERVER_FOLDERS if program == HOPS else (HOPS_FOLDER,)
        for name, chain in manifest.chains_from(roots).items():
            if f"{manifest.modules[name].folder}/".startswith(forbidden):
                yield Violation("Package.swift", 1, f"`{program}` must not link {name}: {' -> '.join(chain)}")


def daemon_code_in_hub(manifest: Manifest) -> Iterator[Violation]:
    """The hub knows clusters only through the fleet protocol."""
    for name, chain in manifest.chains_from(manifest.programs.get(HUB, [])).items():
        if f"{manifest.modules[name].folder}/".startswith(SERVER_FOLDERS):
            yield Violation("Package.swift", 1, f"`{HUB}` must not link {name}: {' -> '.join(chain)}")


def cli_code_in_daemon(manifest: Manifest) -> Iterator[Violation]:
    """What the daemon and the CLI share belongs in Sources/API or Sources/Formats."""
    for module in manifest.shipped:
        if module.folder.startswith("Sources/Daemon/"):
            for name, chain in manifest.chains_from([module.name]).items():
                if manifest.modules[name].folder.startswith("Sources/CLI/"):
                    yield Violation("Package.swift", 1, f"the daemon must not use {name}: {' -> '.join(chain)}")


def features_in_core(manifest: Manifest) -> Iterator[Violation]:
    """A feature imports the core, and `Services` registers it there."""
    core = [module.name for module in manifest.shipped if f"{module.folder}/".startswith(CORE_FOLDER)]
    for name, chain in manifest.chains_from(core).items():
        if f"{manifest.modules[name].folder}/".startswith(FEATURE_FOLDERS):
            yield Violation("Package.swift", 1, f"the core must not use the feature {name}: {' -> '.join(chain)}")


def outdated_copies(benchmarks: Manifest, manifest: Manifest) -> Iterator[Violation]:
    """Benchmarks compiles some of our modules through symbolic links. No test builds it, so it could break unnoticed."""
    for name in sorted(benchmarks.modules.keys() & manifest.modules.keys()):
        copy, module = benchmarks.modules[name], manifest.modules[name]
        if (set(copy.dependencies), set(copy.excluded)) != (set(module.dependencies), set(module.excluded)):
            message = f"give {name} the same dependencies and excluded folders as in the top-level Package.swift"
            yield Violation("Benchmarks/Package.swift", 1, message)
