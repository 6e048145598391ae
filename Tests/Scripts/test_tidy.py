# SPDX-License-Identifier: Apache-2.0
"""A rule that finds nothing in planted text would find nothing in the tree either."""

import unittest

import planted

# isort: split
from checks import architecture, folders, modules, tidy
from checks.manifest import Manifest, Module
from checks.swift_source import SwiftSource

HEAD = "// SPDX-License-Identifier: Apache-2.0\n"


def manifest_of(*listed):
    return Manifest({module.name: module for module in listed}, {"hivemind": ["CLI"]})


MANIFEST = manifest_of(
    Module("Model", "Sources/Model"),
    Module("Raft", "Sources/Raft/Consensus"),
    Module("RaftLog", "Sources/Raft/Log", ["Raft"]),
    Module("Store", "Sources/State", ["Model", "Raft"], {"GRDB": "GRDB.swift"}),
    Module("Orchestrator", "Sources/Daemon/Core/Orchestrator", ["Model", "Raft", "Store"]),
    Module("HTTPClient", "Sources/Base/HTTPClient"),
    Module("ContainerRuntime", "Sources/Runtime/ContainerRuntime", ["Model", "HTTPClient"]),
    Module("LogCapture", "Sources/Executables/hivemind-log"),
    Module("ContainerNetwork", "Sources/Network", ["Model"]),
    Module("Volumes", "Sources/Volumes", ["Model"]),
    Module("Discovery", "Sources/Discovery", ["Model"]),
    Module("Daemon", "Sources/Daemon", ["Volumes"], {"Hummingbird": "hummingbird"}, excluded=["Core"]),
    Module("CLI", "Sources/CLI", ["Model"], excluded=["Commands/Offline", "Commands/DaemonCommand.swift"]),
    Module("DaemonCommands", "Sources/CLI/Commands", ["Daemon"], sources=["Offline", "DaemonCommand.swift"]),
)


def lines(path, code):
    """The lines that any rule objects to. The code begins on line 2."""
    file = SwiftSource(path, HEAD + code)
    return sorted(found.line for found in [*tidy.check(file), *modules.undeclared_imports(file, MANIFEST)])


def messages(violations):
    return [violation.message for violation in violations]


class ImportTests(unittest.TestCase):
    def test_a_forbidden_import_is_found(self):
        for path, code in [
            ("Sources/Raft/Consensus/A.swift", "import FoundationEssentials"),
            ("Sources/Raft/Consensus/A.swift", "internal import Model"),
            ("Sources/Model/A.swift", "public import Foundation"),
            ("Sources/Model/A.swift", "import Glibc"),
            ("Sources/State/A.swift", "internal import Orchestrator"),
            ("Sources/Daemon/Core/Orchestrator/A.swift", "@testable import NIOCore"),
            ("Sources/Daemon/Core/Orchestrator/A.swift", "import Volumes"),
            ("Sources/Daemon/Core/Orchestrator/A.swift", "import GRDB"),
            ("Sources/Network/A.swift", "private import struct Volumes.Volume"),
            ("Sources/Volumes/A.swift", "@preconcurrency internal import ContainerNetwork"),
            ("Sources/Volumes/A.swift", "@_spi(Testing) import Store"),
            ("Sources/Discovery/A.swift", "import Store"),
            ("Sources/Runtime/ContainerRuntime/A.swift", "internal import GRDB"),
            ("Sources/Executables/hivemind-log/main.swift", "import FoundationEssentials"),
            ("Sources/Daemon/A.swift", "internal import ArgumentParser"),
            ("Sources/Daemon/A.swift", "import Dispatch"),
            ("Sources/Daemon/A.swift", "import GRDBSQLite"),
            ("Sources/CLI/A.swift", "import Store"),
            ("Sources/CLI/Commands/App/AppDeploy.swift", "import Daemon"),
            ("Sources/CLI/Commands/Node/DaemonNode.swift", "import Daemon"),
            ("Tests/Model/A.swift", "import FoundationNetworking"),
        ]:
            with self.subTest(path=path, code=code):
                self.assertEqual(lines(path, code), [2])

    def test_a_file_outside_every_module_is_found(self):
        self.assertEqual(lines("Sources/Elsewhere/A.swift", ""), [1])

    def test_an_allowed_import_passes(self):
        for path, code in [
            ("Sources/State/A.swift", "internal import GRDB\npublic import Model\nimport Raft"),
            ("Sources/State/A.swift", "import GRDBSQLite"),
            ("Sources/Daemon/Wiring/Services.swift", "internal import Model"),
            ("Sources/CLI/Commands/DaemonCommand.swift", "internal import Daemon"),
            ("Sources/Daemon/Wiring/Services.swift", "internal import Hummingbird\ninternal import Volumes"),
            ("Sources/CLI/Commands/Offline/ClusterRecover.swift", "internal import Daemon"),
            ("Sources/Runtime/ContainerRuntime/A.swift", "internal import HTTPClient\n// import GRDB"),
        ]:
            with self.subTest(path=path, code=code):
                self.assertEqual(lines(path, code), [])


class TextTests(unittest.TestCase):
    def test_a_kernel_table_that_is_read_by_its_first_page_is_found(self):
        code = 'let text = String(contentsOfFile: "/proc/self/mounts")'
        self.assertEqual(lines("Sources/Volumes/A.swift", code), [2])
        self.assertEqual(lines("Sources/Volumes/A.swift", code.replace("mounts", "stat")), [])

    def test_an_effect_that_runs_twice_is_found(self):
        code = "let text = pids.prefix(3).lazy.compactMap { read($0) }.first"
        self.assertEqual(lines("Sources/Runtime/ContainerRuntime/A.swift", code), [2])
        self.assertEqual(lines("Sources/Daemon/Core/Orchestrator/A.swift", code), [])

    def test_an_effect_in_a_pure_module_is_found(self):
        for code in [
            *("func run() async {}", "let x = await y()", "Task { work() }", "Task.detached { work() }"),
            *("actor Cell {}", "Task(priority: .high) { work() }", "Task<Void, Never> { work() }"),
            *("let now = Date()", "let now = Date.now", "let clock = ContinuousClock()", "let t = time(nil)"),
            *("let id = UUID()", "let n = Int.random(in: 0..<3)", "let s = list.shuffled()", "list.shuffle()"),
            *("let e = list.randomElement()", "let n = Int.random(\n    in: f(3)\n)"),
            *("var g = SystemRandomNumberGenerator()", "let state = Mutex(0)", "let l = NSLock()", "print(x)"),
            *("    debugPrint(x)", "let e = ProcessInfo.processInfo", 'let e = getenv("A")'),
            *("let f = FileManager.default", "let log: Logger", r'let text = "\(Date())"'),
            *(r'let text = #"\#(f(")")) \#(Date())"#', r'let pair = ("\\", Date())'),
        ]:
            with self.subTest(code=code):
                for folder in ["Raft/Consensus", "State", "Daemon/Core/Orchestrator"]:
                    self.assertEqual(lines(f"Sources/{folder}/A.swift", code), [2], folder)
                self.assertEqual(lines("Sources/Daemon/Node/Agent/A.swift", code), [])

    def test_code_that_only_looks_like_an_effect_passes(self):
        for code in [
            *("let n = Int.random(in: 0..<3, using: &random)", "let s = list.shuffled(using: &random)"),
            *("let n = Int.random(\n    in: f(3),\n    using: &random\n)", "// print(x)"),
            *("/* await /* Date() */ UUID() */", 'let s = "await Date()"', r'let s = #"UUID() \(x)"#'),
            *('let s = """\n  async Task { }\n  """', "let awaited = asyncName", "struct TaskView {}"),
            *("let task = Task(id: 3)", "sprint(x)", "self.print(x)", "case date(Date)", r'let s = "\"" + "Date()"'),
            r'let s = "\(f(x)) Date()"',
        ]:
            with self.subTest(code=code):
                self.assertEqual(lines("Sources/State/A.swift", code), [])

    def test_only_the_log_and_snapshots_may_have_effects(self):
        self.assertEqual(lines("Sources/State/Snapshots/SnapshotFile.swift", "let m = Mutex(0)"), [])
        self.assertEqual(lines("Sources/Raft/Log/Segment.swift", "let m = Mutex(0)"), [])
        self.assertEqual(lines("Sources/State/LogicalClock.swift", "let m = Mutex(0)"), [2])

    def test_a_shortcut_is_found_anywhere(self):
        for code in [
            *("let x = try! f()", 'fatalError("no")', "do { try f() } catch {}", "do { try f() } catch { }"),
            *("// TODO: later", "let x = 1  // FIXME", "final class PeerManager {}", "enum StringUtils {}"),
        ]:
            for path in ["Sources/Volumes/A.swift", "Tests/Volumes/A.swift"]:
                with self.subTest(path=path, code=code):
                    self.assertEqual(lines(path, code), [2])

    def test_a_task_local_closure_is_found(self):
        for path in ["Sources/CLI/A.swift", "Tests/CLI/A.swift"]:
            self.assertEqual(lines(path, "@TaskLocal static var hook: (@Sendable () -> Void)?"), [2])
            self.assertEqual(lines(path, "@TaskLocal static var hook = { true }"), [2])
            self.assertEqual(lines(path, "@TaskLocal static var hook: Hook?"), [])

    def test_a_closure_that_is_directly_in_a_mutex_is_found(self):
        shared = SwiftSource("Sources/Model/A.swift", "public typealias Login =\n    @Sendable () -> Int")
        code = [
            "    typealias Source = @Sendable () -> Int",
            "    let a = Mutex<(isOn: Bool, changed: @Sendable () -> Void)>((false, {}))",
            "    let b: Mutex<Source?> = Mutex(nil)",
            "    let c = Mutex<Login>({ 1 })",
            "    let d = Mutex<[@Sendable () -> Void]>([])",
            "    let e: Mutex<State> = Mutex(State())",
        ]
        found = tidy.closures_in_locks([shared, SwiftSource("Sources/Daemon/B.swift", "\n".join(code))])
        self.assertEqual([violation.line for violation in found], [2, 3, 4])

    def test_a_simd_vector_is_found_outside_the_exempt_files(self):
        code = "var slots = SIMD16<Double>()"
        self.assertEqual(lines("Sources/Daemon/Monitoring/Metrics/MetricTick.swift", code), [2])
        self.assertEqual(lines("Sources/Daemon/Monitoring/Metrics/MetricFrames.swift", code), [])

    def test_comments_and_literals_do_not_shift_the_line(self):
        code = (
            'struct A {\n    /* one\n       two */\n    let text = """\n        x\n        """\n    let d = Date()\n}'
        )
        self.assertEqual(lines("Sources/State/A.swift", code), [8])

    def test_a_missing_licence_line_is_found(self):
        found = tidy.check(SwiftSource("Sources/Model/A.swift", "struct A {}\n"))
        self.assertEqual(list(map(str, found)), ["Sources/Model/A.swift:1: the first line is not the SPDX line"])

    def test_a_vague_file_name_is_found(self):
        for name in ["PeerManager", "PathHelper", "StringUtils"]:
            self.assertEqual(lines(f"Sources/Model/{name}.swift", "struct A {}"), [1], name)
        self.assertEqual(lines("Sources/Model/Utility.swift", "struct A {}"), [])


class GraphTests(unittest.TestCase):
    def test_the_manifest_is_read_without_resolving_its_dependencies(self):
        text = """// swift-tools-version: 6.1
            import PackageDescription
            let package = Package(
                name: "p", products: [.executable(name: "hivemind", targets: ["A"])],
                dependencies: [.package(path: "missing")],
                targets: [
                    .executableTarget(name: "A", dependencies: ["B", .product(name: "X", package: "missing")], exclude: ["B"]),
                    .target(name: "B", path: "Sources/A/B"),
                    .testTarget(name: "T", dependencies: [.target(name: "A")]),
                ])"""
        manifest = Manifest.load(planted.tree_of(self, {"Package.swift": text}).root)
        self.assertEqual(
            manifest.shipped, [Module("A", "Sources/A", ["B"], {"X": "missing"}, ["B"]), Module("B", "Sources/A/B")]
        )
        self.assertEqual(manifest.modules["T"], Module("T", "Tests/T", ["A"]))
        self.assertEqual(manifest.module_of("Sources/A/B/File.swift").name, "B")
        self.assertEqual(manifest.module_of("Sources/A/Beside.swift").name, "A")

    def test_an_unused_dependency_is_found_unless_it_is_written_in_c(self):
        manifest = manifest_of(
            Module("CLI", "Sources/CLI", ["Used", "Unused", "CShim"]),
            *(Module(name, f"Sources/{name}") for name in ["Used", "Unused", "CShim"]),
        )
        files = [SwiftSource(f"Sources/{name}/A.swift", "") for name in ["Used", "Unused"]]
        files.append(SwiftSource("Sources/CLI/A.swift", "import Used\n// import Unused"))
        self.assertEqual(
            messages(modules.unused_dependencies(files, manifest)),
            ["no file of CLI imports Unused; remove the dependency"],
        )

    def test_server_code_in_the_client_is_found_through_other_modules(self):
        def found(module):
            client = [Module("CLI", "Sources/CLI", ["Via"]), Module("Via", "Sources/Via", [module.name])]
            return messages(modules.server_code_in_client(manifest_of(*client, module)))

        for folder in ["Sources/Daemon", "Sources/Daemon/Server/Page", "Sources/State", "Sources/Network/CNetlink"]:
            self.assertEqual(found(Module("M", folder)), ["`hivemind` must not link M: CLI -> Via -> M"])
        for product, package in [("NIOCore", "swift-nio"), ("GRDB", "GRDB.swift"), ("GRPCCore", "grpc-swift-2")]:
            self.assertEqual(
                found(Module("M", "Sources/M", products={product: package})),
                [f"`hivemind` must not link {product}: CLI -> Via -> M -> {product}"],
            )
        self.assertEqual(found(Module("CLinux", "Sources/Base/CLinux")), [])
        self.assertEqual(found(Module("M", "Sources/M", products={"Yams": "Yams"})), [])

    def test_links_between_hops_and_the_other_programs_are_found(self):
        listed = [
            Module("CLI", "Sources/CLI", ["HopsModel"]),
            Module("HopsModel", "Sources/Hops/Model"),
            Module("Hops", "Sources/Hops/Executable", ["HopsModel", "Logs"]),
            Module("Logs", "Sources/Daemon/Monitoring/Logs"),
        ]
        manifest = Manifest({module.name: module for module in listed}, {"hivemind": ["CLI"], "hops": ["Hops"]})
        self.assertEqual(
            messages(modules.feature_store_links(manifest)),
            ["`hivemind` must not link HopsModel: CLI -> HopsModel", "`hops` must not link Logs: Hops -> Logs"],
        )

    def test_code_of_the_daemon_in_the_hub_is_found(self):
        listed = [
            Module("Hub", "Sources/Executables/hivemind-fleet", ["Logs"]),
            Module("Logs", "Sources/Daemon/Monitoring/Logs"),
        ]
        manifest = Manifest({module.name: module for module in listed}, {"hivemind-fleet": ["Hub"]})
        self.assertEqual(
            messages(modules.daemon_code_in_hub(manifest)), ["`hivemind-fleet` must not link Logs: Hub -> Logs"]
        )

    def test_code_of_the_cli_in_the_daemon_is_found(self):
        manifest = manifest_of(
            Module("Routes", "Sources/Daemon/Routes", ["API"]),
            Module("API", "Sources/API", ["Parse"]),
            Module("Parse", "Sources/CLI/Parse"),
        )
        self.assertEqual(
            messages(modules.cli_code_in_daemon(manifest)), ["the daemon must not use Parse: Routes -> API -> Parse"]
        )

    def test_a_feature_in_the_core_is_found(self):
        manifest = manifest_of(
            Module("Backend", "Sources/Daemon/Core/Backend", ["Images"]),
            Module("Images", "Sources/Daemon/Node/Images", ["Builds"]),
            Module("Builds", "Sources/Daemon/Apps/Builds"),
            Module("Standby", "Sources/Daemon/Data/Standby", ["Backend"]),
        )
        self.assertEqual(
            messages(modules.features_in_core(manifest)),
            ["the core must not use the feature Builds: Backend -> Images -> Builds"],
        )

    def test_a_folder_that_does_not_fit_on_a_screen_is_found(self):
        files = {f"Sources/A/{number}/File.swift": "" for number in range(folders.ENTRIES_MAX)}
        self.assertEqual(list(folders.crowded(planted.tree_of(self, files))), [])
        found = folders.crowded(planted.tree_of(self, {**files, "Sources/A/File.swift": ""}))
        self.assertEqual([violation.path for violation in found], ["Sources/A"])

    def test_a_module_that_benchmarks_declares_differently_is_found(self):
        manifest = manifest_of(Module("A", "Sources/A", ["B"], excluded=["B"]))
        for dependencies, excluded, count in [(["B"], ["B"], 0), ([], ["B"], 1), (["B"], [], 1)]:
            copy = manifest_of(Module("A", "Links/A", dependencies, excluded=excluded), Module("Bench", "Bench"))
            self.assertEqual(len(messages(modules.outdated_copies(copy, manifest))), count)


class ArchitectureTests(unittest.TestCase):
    manifest = manifest_of(Module("A", "Sources/A", ["B"]), Module("B", "Sources/A/B"), Module("T", "Tests/T"))
    text = (
        "## Modules\n\n| module | folder | job | must not know | depends on |\n|---|---|---|---|---|\n"
        "| `A` | `Sources/A` | one job | `Z` | `B` |\n| `B` | `Sources/A/B` | another | A | none |\n\n"
        "## Other\n\n| `C` | a | b | c | d |\n"
    )

    def lines(self, text):
        return [violation.line for violation in architecture.check(text, self.manifest)]

    def test_a_table_that_matches_passes(self):
        self.assertEqual(self.lines(self.text), [])

    def test_a_wrong_folder_or_dependency_is_found_and_rewritten(self):
        for old, new, line in [("`Sources/A` ", "`Sources` ", 5), ("`B` |\n", "none |\n", 5), ("none", "`A`", 6)]:
            with self.subTest(new=new):
                self.assertEqual(self.lines(self.text.replace(old, new)), [line])
                self.assertEqual(architecture.refreshed(self.text.replace(old, new), self.manifest), self.text)

    def test_a_missing_or_unknown_module_is_found(self):
        self.assertEqual(self.lines(self.text.replace("| `A` |", "| `Gone` |")), [5, 1])
        self.assertEqual(self.lines(self.text.replace("## Modules", "## Parts")), [1, 1])
