// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import TestSupport
import Testing

extension BlackBox {
    /// Runs every verb of the programs that are shipped. Some faults exist only in optimised code, or only for one kind of output.
    @Suite struct Verbs {
        @Test func `every verb does its work, into a pipe and on a terminal`() async throws {
            try await runTwice(try VerbScript())
        }

        @Test(.enabled(if: HelmProgram.path != nil, "\(HelmProgram.needs)"))
        func `every verb of helm does its work, into a pipe and on a terminal`() async throws {
            try await runTwice(try VerbScript(VerbScript.helmPath))
        }

        private func runTwice(_ script: VerbScript) async throws {
            async let piped = run(script, into: .pipe)
            async let shown = run(script, into: .terminal)
            for failure in try await piped + shown { Issue.record("\(failure)") }
        }

        private func run(_ script: VerbScript, into destination: WatchedProcess.Destination) async throws -> [String] {
            try await withTestDaemon("verbs", ["--min-healthy", "100ms"]) { daemon in
                let registry = try await TestRegistry(in: daemon.node, directory: daemon.directory)
                let hub = try await ModelHub(in: daemon.node, directory: daemon.directory)
                let work = try daemon.directory.subdirectory("work")
                let files = "\(Repository.root)/Tests/Verbs"
                let helm = HelmProgram.path.map { ":\($0.dropLast("/helm".count))" } ?? ""
                let environment = [
                    "PATH": "\(files)/bin:\(Repository.programs)\(helm):\(Host.environment("PATH") ?? "/usr/bin:/bin")",
                    "HOME": work.path, "TERM": "xterm", "HIVEMIND_PAGER": "cat", "HIVEMIND_BUILDER": "buildctl",
                    "HIVEMIND_SOCKET": daemon.socket, "HIVEMIND_CONFIG_DIR": work.file("config"),
                    "HIVEMIND_DATA_DIR": work.file("unused"), "HIVEMIND_MIN_HEALTHY": "100ms",
                    "HF_ENDPOINT": ModelHub.address, "MODEL": ModelHub.model, "STALLED_MODEL": ModelHub.stalledModel,
                    "REGISTRY": registry.address,
                    "IMAGE": try await registry.push(.hello), "FILES": files, "PROGRAMS": Repository.programs,
                    "ADDRESS": TestDaemon.nodeAddress, "DATA": daemon.dataDirectory, "DAEMON": "\(daemon.pid ?? -1)",
                    "PREFIX": "tdev-" + daemon.directory.path.suffix(6).lowercased(),
                ]
                let failures = try await script.run(
                    on: daemon, environment: environment, directory: work.path, into: destination)
                // The steps remove their development cluster, unless they stopped early.
                if !failures.isEmpty { _ = try await daemon.cli("dev", "cluster", "down", "--dir", work.file("dev")) }
                try await hub.stop()
                try await registry.stop()
                return failures
            }
        }
    }
}

/// Checks of the shipped programs that need neither root nor containerd.
@Suite struct ShippedPrograms {
    @Test func `every verb has a step, and so has every flag that keeps a verb running`() async throws {
        let help = try await Shell.run([Repository.binary, "--experimental-dump-help"]).checked().stdout
        let verbs = try JSONDecoder().decode(Help.self, from: Data(help.utf8)).command.verbs(path: [])
        #expect(verbs.count > 200, "the help lists too few verbs")
        let lines = try (VerbScript().steps + VerbScript(VerbScript.helmPath).steps).map(\.words)
        for verb in verbs {
            let own = lines.filter { $0.starts(with: verb.path) }
            let name = verb.path.joined(separator: " ")
            if own.isEmpty { Issue.record("`hivemind \(name)` has no step; add one to \(VerbScript.path)") }
            for flag in ["--watch", "--follow"] where verb.flags.contains(flag) && !own.joined().contains(flag) {
                Issue.record("`hivemind \(name) \(flag)` has no step; add one to \(VerbScript.path)")
            }
        }
    }

    @Test func `hivemind daemon keeps its pid and runs as hivemindd`() async throws {
        try await withTemporaryDirectory("exec") { directory in
            let socket = directory.file("s")
            let daemon = try ChildProcess(
                [
                    Repository.binary, "daemon", "--runtime", "simulated", "--data-dir", directory.file("data"),
                    "--socket", socket,
                ], log: directory.file("log"))
            defer { daemon.signalGroup(9) }
            try await eventually("the daemon answers") {
                try await Shell.run([Repository.binary, "status", "--socket", socket]).checked().succeeded
            }
            let program = try await Shell.run(["readlink", "/proc/\(daemon.pid)/exe"]).checked().text
            #expect(program.hasSuffix("/hivemindd"))
            daemon.signal(15)
            try await expectEqual(daemon.wait(within: .seconds(60)), 0)
        }
    }
}

/// The part of `--experimental-dump-help` that names verbs and flags.
private struct Help: Decodable {
    struct Name: Decodable {
        var name: String
    }

    struct Argument: Decodable {
        var names: [Name]?
    }

    struct Command: Decodable {
        var commandName: String
        var subcommands: [Command]?
        var arguments: [Argument]?

        /// The commands without subcommands, each with the names of its flags.
        func verbs(path: [String]) -> [(path: [String], flags: [String])] {
            guard let subcommands, !subcommands.isEmpty else {
                return [(path, (arguments ?? []).flatMap { $0.names ?? [] }.map { "--\($0.name)" })]
            }
            return subcommands.flatMap { $0.verbs(path: path + [$0.commandName]) }
        }
    }

    var command: Command
}
