// SPDX-License-Identifier: Apache-2.0
package import Model

/// Suspends the containers of this node that use a volume. Backups and standbys share one implementation, because neither
/// may thaw a container that the other has frozen.
package protocol VolumeFreezing: Sendable {
    /// False for the simulated runtime.
    var hasProcesses: Bool { get }

    /// Runs `body` while no container can write to the volumes. They are thawed shortly after `limit` even if the daemon
    /// hangs or is killed.
    /// - Parameter body: gets the time at which `limit` is over.
    /// - Returns: the length of the freeze in milliseconds.
    /// - Throws: `busy` if a container did not stay frozen, which is worth another attempt.
    func freezing(
        _ volumes: [ObjectKey], within limit: Duration, _ body: (ContinuousClock.Instant) async throws -> Void
    ) async throws -> Int64
}
