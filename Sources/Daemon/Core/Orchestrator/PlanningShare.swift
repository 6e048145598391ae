// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Spaces out the planning of a tenant's slow apps, because the same thread applies the changes of all namespaces.
struct PlanningShare {
    /// An app that takes less CPU time never waits.
    static let usualMilliseconds: Int64 = 10
    private static let factor: Int64 = 8
    private static let pauseMillisecondsMax: Int64 = 15_000

    private var pauseEnds: [ObjectKey: Timestamp] = [:]

    /// Nil if the app may be planned now.
    func pauseEnd(of app: ObjectKey, now: Timestamp) -> Timestamp? { pauseEnds[app].flatMap { $0 > now ? $0 : nil } }

    /// Queues the app behind the other slow apps of its namespace, so that each gets its turn.
    mutating func spend(milliseconds: Int64, on app: ObjectKey, now: Timestamp) {
        pauseEnds = pauseEnds.filter { $0.value > now }
        let last = pauseEnds.filter { $0.key.namespace == app.namespace }.values.max() ?? now
        pauseEnds[app] = min(last + milliseconds * Self.factor, now + Self.pauseMillisecondsMax)
    }
}
