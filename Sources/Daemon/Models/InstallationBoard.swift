// SPDX-License-Identifier: Apache-2.0
internal import Model

/// How far installations are, for streams of events: those ask every second, and must not wait for a node that keeps silent.
actor InstallationBoard {
    private static let interval = Duration.milliseconds(500)
    /// What was seen longer ago is not told any more.
    private static let ageMax = Duration.seconds(10)

    private var known: [JobView] = []
    private var lookedAt: ContinuousClock.Instant?
    private var isLooking = false

    /// What the last look found. Never waits.
    /// - Parameter look: ends by itself; begun when it is time and nobody looks yet.
    func current(_ look: @escaping @Sendable () async throws -> [JobView]) -> [JobView] {
        let age = lookedAt.map { ContinuousClock.now - $0 } ?? Self.ageMax
        if age >= Self.ageMax { known = [] }
        guard !isLooking, age >= Self.interval else { return known }
        isLooking = true
        Task {
            // Without an answer nothing is told until the next look.
            known = (try? await look()) ?? []
            (lookedAt, isLooking) = (.now, false)
        }
        return known
    }
}
