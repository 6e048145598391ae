// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import FoundationEssentials
internal import Idioms
internal import Model
internal import Replication

/// Ends the containers that a stopped daemon left running, as a machine does that goes down.
public struct ContainerStop: Encodable, Sendable {
    /// Ended by themselves.
    public var stopped: [String]
    /// Had to be ended by force.
    public var killed: [String]
    /// Run on.
    public var left: [String]

    /// - Parameter limit: the longest time any container gets.
    /// - Throws: `DaemonError` when the daemon runs: it would start them again.
    public static func run(dataDirectory: String, within limit: Duration) async throws -> ContainerStop {
        guard pathExists(dataDirectory) else {
            return ContainerStop(stopped: [], killed: [], left: [])
        }
        let lock = try DirectoryLock(dataDirectory)
        let halt = try ContainerHalt(dataDirectory: dataDirectory)
        let outcome = await halt.run(within: limit)
        // Nobody is left who would ask for names.
        if let standIn = await FormerStandIn.find(dataDirectory: dataDirectory) {
            standIn.sockets.close()
            standIn.dismiss()
        }
        return withExtendedLifetime(lock) {
            ContainerStop(
                stopped: outcome.stopped.sorted(), killed: outcome.killed.sorted(), left: outcome.left.sorted())
        }
    }
}
