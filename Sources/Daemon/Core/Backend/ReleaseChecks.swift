// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Synchronization

/// How far one part of a release is in effect after its rollout.
package struct ReleaseStatus: Hashable, Sendable {
    /// Completes "waiting for"; nil once the part is in effect or has failed.
    package var waitsFor: String?
    /// Each message completes "the app is deployed, but".
    package var failures: [Reason]
    package var warnings: [Reason] = []
    package var notes: [String] = []

    package init(waitsFor: String? = nil, failures: [Reason] = []) {
        self.waitsFor = waitsFor
        self.failures = failures
    }
}

/// The parts of a release that take effect after its rollout. The operation of a deploy waits for them.
package final class ReleaseChecks: Sendable {
    private let features = Mutex<[@Sendable (ObjectKey) async throws -> ReleaseStatus]>([])

    /// Lets a feature report on the objects that it writes after an app's rollout.
    package func register(_ check: @escaping @Sendable (ObjectKey) async throws -> ReleaseStatus) {
        features.withLock { $0.append(check) }
    }

    package func statuses(of app: ObjectKey) async throws -> [ReleaseStatus] {
        var parts: [ReleaseStatus] = []
        for check in features.withLock({ $0 }) { parts.append(try await check(app)) }
        return parts
    }
}
