// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Glibc
internal import Model
internal import Parse

struct AdminProfile: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "profile", abstract: "Write CPU and memory profiles of a daemon as flame graphs.",
        discussion: """
            Samples the running daemon and writes three graphs: `cpu` shows CPU time,
            `memory` shows allocations during the profile, and `retained` shows which of
            those were not freed. Each graph is written as an SVG file for a browser and
            as folded stacks for other tools. Requires the admin role. A node records one
            profile at a time.
            """,
        examples: "admin profile", "admin profile profiles --node node2 --duration 30s --type cpu")

    enum Kind: String, CaseIterable, ExpressibleByArgument { case cpu, memory }

    @Argument(help: "Directory for the files (default: the current directory).", completion: .directory)
    var directory: String?
    @Option(
        "Node to profile (default: the node that the CLI connects to).", valueName: "name",
        completion: .custom(completeNodeNames))
    var node: String?
    @Option("How long to sample, from 1s to 2m.", valueName: "time")
    var duration: String = "\(ProfileRequest.secondsDefault)s"
    @Option(help: "Record only this profile (default: both).")
    var type: Kind?
    @OptionGroup var global: GlobalOptions

    private struct Written: Encodable {
        struct Graph: Encodable {
            var name: String
            var unit: String
            var total: Int64
            var svg: String
            var folded: String
        }

        var node: String
        var seconds: Int
        var graphs: [Graph]
    }

    func run() async throws {
        let output = try global.result()
        let milliseconds: Int64 = Int64(try DurationParser.milliseconds(duration, flag: "--duration"))
        guard milliseconds >= 1000, milliseconds <= Int64(ProfileRequest.secondsMax) * 1000 else {
            throw CLIError.usage("invalid --duration \(Validation.shown(duration))", hint: "use a time from 1s to 2m")
        }
        let seconds: Int = Int((milliseconds + 999) / 1000)
        let folder: String = output.terminal.absolutePath(directory ?? ".")
        var created: [String] = []
        // This removes only the directories that are still empty.
        defer { for path in created.reversed() { rmdir(path) } }
        // Checked first, so that no profile is recorded in vain.
        var parent: String = ""
        for part in folder.split(separator: "/") {
            parent += "/\(part)"
            if access(parent, F_OK) == 0 { continue }
            guard mkdir(parent, 0o755) == 0 || errno == EEXIST else { throw Self.fault("write to", folder, errno) }
            created.append(parent)
        }
        guard access(folder + "/.", W_OK) == 0 else { throw Self.fault("write to", folder, errno) }
        let client: Client = global.client()
        var name: String = node ?? ""
        if node == nil { name = try await client.call(SystemAPI.status).value.node }
        output.note("profiling node \(Validation.shown(name)) for \(seconds)s")
        let request = ProfileRequest(
            seconds: seconds, type: type.flatMap { ProfileRequest.Kind(rawValue: $0.rawValue) })
        let profile: ProfileView = try await client.call(
            ProfileAPI.record, name, body: request,
            timeout: .seconds(seconds + ProfileRequest.processingSecondsMax + 10)
        ).value
        let time: String = String(profile.startedAt.description.filter(\.isNumber).prefix(14))
        var written = Written(node: profile.node, seconds: profile.seconds, graphs: [])
        for graph in profile.graphs {
            // The names come from the server, and must not lead out of the directory.
            let file: String = "hivemind-\(profile.node)-\(time)-\(graph.name)".filter {
                $0.isLetter || $0.isNumber || $0 == "-"
            }
            let stem: String = output.terminal.absolutePath(directory == nil ? file : "\(folder)/\(file)")
            try Self.write(graph.svg, to: stem + ".svg")
            try Self.write(graph.folded, to: stem + ".folded")
            written.graphs.append(
                Written.Graph(
                    name: graph.name, unit: graph.unit, total: graph.total, svg: stem + ".svg", folded: stem + ".folded"
                ))
        }
        let paths: [String] = written.graphs.flatMap { [$0.svg, $0.folded] }
        try output.show(encoding: written, names: paths) { _ in
            paths.joined(separator: "\n") + "\n"
        }
    }

    private static func write(_ text: String, to path: String) throws {
        try NewFile(path, fault: fault).finish(with: Array(text.utf8))
    }

    private static let fault = NewFile.fault(hint: "check that the directory is writable and has free space")
}
