// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import CReplica
internal import ContainerRuntime
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Logging
internal import Model
internal import NodeAgent
internal import Programs
internal import Replication

/// Assembles the image with Patroni and pgBackRest from this node's packages. Other nodes fetch it like any imported image.
actor ToolsImage {
    private let directory: String
    private var running: Task<Void, any Error>?

    init(dataDirectory: String) { directory = "\(dataDirectory)/postgres-tools" }

    /// The files of the Python package.
    private static var sources: [(name: String, text: String)] {
        (0..<replica_file_count()).map {
            (String(cString: replica_file_name($0)), String(cString: replica_file_text($0)))
        }
    }

    /// A second tag shows which version of the package an image has.
    private static let versioned: String =
        "\(DatabaseService.toolsImage)-\(StableHash.short(sources.map(\.text).joined()))"

    func ensure(_ backend: NodeBackend) async throws {
        guard backend.effects.runtime is ContainerdRuntime else { return }
        if let running { return try await running.value }
        // Concurrent deploys share one run, which a cancelled request does not interrupt.
        let task: Task<Void, any Error> = Task { try await update(backend) }
        running = task
        defer { running = nil }
        try await task.value
    }

    private func update(_ backend: NodeBackend) async throws {
        let isPresent: Bool = try await backend.effects.runtime.resolve(stored: DatabaseService.toolsImage) != nil
        if isPresent, try await backend.effects.runtime.resolve(stored: Self.versioned) != nil { return }
        defer { try? FileManager.default.removeItem(atPath: directory) }
        guard let fault = await Thread.value({ [directory] in Self.assemble(in: directory) }) else {
            _ = try await backend.importImages(archive: "\(directory)/image.tar", name: nil) { $0 }
            _ = try await backend.tagImage(DatabaseService.toolsImage, as: Self.versioned)
            return
        }
        guard !isPresent else {
            return backend.log.info("using the existing database tools", metadata: ["reason": "\(fault)"])
        }
        throw Problem(
            .conflict, "node `\(backend.identity.name)` cannot assemble the database tools: \(fault)",
            hint: "on Debian 12, run `sudo apt-get install patroni pgbackrest` on that node; on other systems, run "
                + "`hivemind image import hivemind-postgres-tools.tar` with the file from `make database-tools`")
    }

    /// - Returns: the reason for a failure.
    private static func assemble(in directory: String) -> String? {
        do {
            try FileManager.default.createDirectory(atPath: "\(directory)/replica", withIntermediateDirectories: true)
            for file in sources {
                try Data(file.text.utf8).write(to: URL(filePath: "\(directory)/replica/\(file.name)"))
            }
            let start: ProgramStart = ProgramStart(
                "/usr/bin/python3", ["-IB", "\(directory)/replica/assemble.py", "\(directory)/image.tar"],
                environment: ["PATH": "/usr/local/bin:/usr/bin:/bin"])
            guard let outcome = try start.run(bytesMax: 16_384, within: .seconds(300)) else {
                return "it took over 5 minutes"
            }
            return outcome.status == 0 ? nil : String(outcome.text.split(separator: "\n").last ?? "python3 failed")
        } catch let fault as ProgramFault {
            return "cannot run /usr/bin/python3: \(fault)"
        } catch {
            return failureText(error)
        }
    }
}
