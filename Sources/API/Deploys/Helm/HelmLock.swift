// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Synchronization

/// The lock that keeps two commands from changing one release at the same time.
final class HelmLock: Sendable {
    let id: String = UUID().uuidString
    private let cluster: ReleaseObjects
    private let host: ManifestHost
    /// From then on, a renewal that is rejected does not mean that the lock was lost.
    private let isEnding: Mutex<Bool> = Mutex(false)

    init(cluster: ReleaseObjects, _ host: ManifestHost) {
        self.cluster = cluster
        self.host = host
    }

    @discardableResult
    func begin(_ request: HelmBegin) async throws -> HelmRelease {
        var request: HelmBegin = request
        request.appliesLimits = true
        return try await cluster.client(nil).call(HelmAPI.begin, cluster.key.name, body: request).value
    }

    /// Renews the lock while `work` runs, and cancels the work if another command has taken the lock.
    func holding(_ work: @escaping @Sendable () async throws -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await work() }
            group.addTask { [self] in
                while true {
                    try await cluster.terminal.sleep(.milliseconds(HelmRelease.lockMilliseconds / 5))
                    let renewal = HelmRenew(id: id, detached: host.isDetached() ? true : nil)
                    do {
                        _ = try await cluster.client(nil).send(
                            HelmAPI.renew, cluster.key.name, body: renewal, timeout: .seconds(10))
                    } catch let error as CLIError where error.exit != .conflict || isEnding.withLock({ $0 }) {
                        // The cluster may be electing a leader. The work reports an outage that lasts.
                    }
                }
            }
            try await group.next()
        }
    }

    func end(_ request: HelmEnd) async throws {
        isEnding.withLock { $0 = true }
        for attempt in 1...10 {
            do {
                _ = try await cluster.client(nil).send(HelmAPI.end, cluster.key.name, body: request)
                return
            } catch let error as CLIError {
                // An earlier attempt was applied, and only its reply was lost.
                if attempt > 1, error.exit == .conflict { return }
                guard attempt < 10, [.connection, .timeout, .general].contains(error.exit) else { throw error }
                try await cluster.terminal.sleep(.seconds(1))
            }
        }
    }
}
