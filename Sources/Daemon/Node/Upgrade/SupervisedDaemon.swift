// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import Glibc
internal import Model
package import Programs
internal import Store

/// The daemon for the supervisor. After an update of its libraries, it restarts as for an upgrade, and keeps its sockets.
/// systemd's watchdog replaces a daemon that hangs.
package struct SupervisedDaemon: SupervisedProgram {
    /// Nodes get their updates at the same time, and take turns.
    private static let turn: Duration = .seconds(20)
    private static let idleWait: Duration = .seconds(6 * 3_600)

    package let name: String = "the daemon"
    private let upgrades: UpgradeAgent
    private let isBusy: @Sendable () async -> Bool

    /// - Parameter isBusy: whether a restart would interrupt a build or a user's session.
    package init(_ upgrades: UpgradeAgent, isBusy: @escaping @Sendable () async -> Bool) {
        (self.upgrades, self.isBusy) = (upgrades, isBusy)
    }

    package func process() async -> ProcessIdentity? { UpgradeProcess.isOnTrial ? nil : ProcessIdentity(pid: getpid()) }
    package func answers() async -> Bool { true }
    package func replace(_ process: ProcessIdentity) async {}

    /// Only an upgrade or the package may start another version of the program itself.
    package func isOutdated(_ process: ProcessIdentity) -> Bool {
        process.replacedFiles.contains { $0.contains(".so") }
    }

    package func waitUntilIdle() async throws {
        let backend: NodeBackend = upgrades.backend
        let own: NodeID = backend.identity.id
        let earlier: Int = try await backend.nodeRows().count { $0.id < own }
        try await Task.sleep(for: Self.turn * earlier)
        let deadline: ContinuousClock.Instant = .now + Self.idleWait
        while ContinuousClock.now < deadline {
            let copiesData: Bool = try await backend.state.read { view in
                try view.volumeBackups().contains { $0.runningSince != nil } || !view.volumeMoves().isEmpty
            }
            if !copiesData, await !isBusy() { return }
            try await Task.sleep(for: .seconds(1))
        }
    }

    package func refresh(_ process: ProcessIdentity) async throws {
        // A daemon that cannot load the new libraries would not come back.
        _ = try await blocking { try HostTool.run("/proc/\(process.pid)/exe", ["--version"], seconds: 30) }
        try await upgrades.restart()
    }
}
