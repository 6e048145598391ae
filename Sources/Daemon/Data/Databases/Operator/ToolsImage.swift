// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import CReplica
internal import ClusterAdmin
internal import ContainerRuntime
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import NodeAgent
internal import Orchestrator
internal import Programs
internal import Replication
internal import Store

/// Assembles the tools image from the shipped Patroni and pgBackRest and our Python package. Other nodes fetch it like any
/// imported image.
actor ToolsImage {
    /// Only clusters of mixed architectures send it.
    enum Call: NodeCall {
        case ensureDatabaseTools

        struct Answer: Codable, Sendable { var digest: String? }
    }

    private let directory: String
    private var running: Task<String?, any Error>?

    init(dataDirectory: String) { directory = "\(dataDirectory)/postgres-tools" }

    /// The files of the Python package. One of them names the version of the archive.
    private static var sources: [(name: String, text: String)] {
        (0..<replica_file_count()).map {
            (String(cString: replica_file_name($0)), String(cString: replica_file_text($0)))
        }
    }

    private static let version: String = StableHash.short(sources.map(\.text).joined())
    /// A second tag shows which version an image has.
    private static let versioned: String = "\(DatabaseService.toolsImage)-\(version)"

    /// Whether databases may move to this node's tools. Until then, a node of the previous release may lead them.
    static func mayUpdate(_ view: StateView) throws -> Bool {
        try Set(view.nodes().map(\.version)).count == 1
    }

    /// Gives the cluster a tools image, which is this node's version once the cluster has finished its upgrade.
    /// - Parameter service: the database that is being deployed.
    /// - Returns: the digest of `DatabaseService.toolsImage`; nil on a simulated node.
    @discardableResult
    func ensure(_ backend: NodeBackend, for service: ServiceSpec? = nil) async throws -> String? {
        let other: NodeRow? = try await backend.state.read { view in
            let nodes: [NodeRow] = try view.nodes()
            guard nodes.contains(where: { $0.platform ?? NodePlatform.own != NodePlatform.own }) else { return nil }
            return Self.assembler(
                among: nodes, services: try view.services().filter { !$0.removed }.map(\.spec), new: service)
        }
        guard let other else { return try await ensureHere(backend) }
        return try await backend.calls.ask(Call.ensureDatabaseTools, of: other, deadline: .seconds(330), isLong: true)
            .digest
    }

    /// The image has the architecture of the node that assembles it, and so keeps all replicas on that architecture:
    /// PostgreSQL's files are not portable. The constraints of the first database choose it.
    /// - Returns: nil for this node.
    static func assembler(among nodes: [NodeRow], services: [ServiceSpec], new: ServiceSpec?) -> NodeRow? {
        let used: [String]? = services.filter(DatabaseService.isDatabase).compactMap(\.architectures).first
        let fitting: [NodeRow] = nodes.filter { node in
            guard let platform = node.platform else { return false }
            return used?.contains(NodePlatform.architecture(of: platform)) ?? new.map { Scheduler.suits($0, node) }
                ?? true
        }
        if fitting.contains(where: { $0.platform == NodePlatform.own }) { return nil }
        return fitting.first { $0.liveness == .ready } ?? fitting.first
    }

    func ensureHere(_ backend: NodeBackend) async throws -> String? {
        guard backend.effects.runtime is ContainerdRuntime else { return nil }
        if let running { return try await running.value }
        // Concurrent deploys share one run, which a cancelled request does not interrupt.
        let task: Task<String?, any Error> = Task { try await update(backend) }
        running = task
        defer { running = nil }
        return try await task.value
    }

    private func update(_ backend: NodeBackend) async throws -> String? {
        let found: ResolvedImage? = try await backend.effects.runtime.resolve(stored: DatabaseService.toolsImage)
        if let present = found?.digest, found?.architectures?.contains(NodePlatform.ownArchitecture) ?? true {
            guard try await backend.state.read({ try Self.mayUpdate($0) }),
                try await backend.effects.runtime.resolve(stored: Self.versioned)?.digest != present
            else { return present }
        }
        defer { removeIfPossible(directory) }
        if let fault = await Thread.value({ [directory] in Self.assemble(in: directory) }) {
            throw Problem(
                .conflict, "node `\(backend.identity.name)` cannot assemble the database tools: \(fault)",
                hint: "install Hivemind's package on every node; in a checkout, run: packaging/postgres-tools")
        }
        let imported = try await ImageLibrary(backend).importImages(archive: "\(directory)/image.tar", name: nil) { $0 }
        _ = try await ImageLibrary(backend).tagImage(DatabaseService.toolsImage, as: Self.versioned)
        return imported.items.first?.digest
    }

    /// - Returns: the reason for a failure.
    private static func assemble(in directory: String) -> String? {
        guard let archive = ShippedArchive.path(of: "postgres-tools.tar.gz") else {
            return "lib/hivemind/postgres-tools.tar.gz is missing"
        }
        do {
            // An interrupted run of another version may have left files.
            removeIfPossible(directory)
            try createDirectories("\(directory)/replica")
            for file in sources {
                try Data(file.text.utf8).write(to: URL(filePath: "\(directory)/replica/\(file.name)"))
            }
            let architecture: String = NodePlatform.ownArchitecture
            let start: ProgramStart = ProgramStart(
                "/bin/sh", ["\(directory)/replica/assemble.sh", archive, directory, architecture, version],
                environment: ["PATH": "/usr/local/bin:/usr/bin:/bin", "LC_ALL": "C"])
            guard let outcome = try start.run(bytesMax: 16_384, within: .seconds(300)) else {
                return "it took over 5 minutes"
            }
            return outcome.status == 0 ? nil : String(outcome.text.split(separator: "\n").last ?? "it failed")
        } catch let fault as ProgramFault {
            return "cannot run /bin/sh: \(fault)"
        } catch {
            return failureText(error)
        }
    }
}
