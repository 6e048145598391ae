// SPDX-License-Identifier: Apache-2.0

/// Decides when the leader appends the proposals that have gathered. A batch shares one sync on each member, one message
/// to each member and one transaction, which cost far more than an entry.
///
/// Proposals wait for the batch before them to be applied. That alone would split busy clients into groups that take
/// turns, so with many clients a batch also waits until most of them have sent their next write. One client never waits.
///
/// Times are milliseconds of a monotonic clock.
struct BatchPace: Sendable {
    /// The longest wait, from the start of the previous batch.
    static let waitMilliseconds: Int64 = 6
    private static let manyClients: Int = 16
    /// The other clients are served while the batch is on its way to the disks.
    private static let awaitedPercent: Int = 75

    /// No proposal waits beyond this time.
    private(set) var deadline: Int64 = 0
    /// The most writes that were in progress at a time since the previous batch started.
    private var clients: Int = 0

    mutating func startBatch(at now: Int64) {
        deadline = now + Self.waitMilliseconds
        clients = 0
    }

    mutating func note(writesInProgress count: Int) { clients = max(clients, count) }

    /// - Parameter isBusy: whether an earlier batch is not applied yet.
    func holds(_ gathered: Int, isBusy: Bool, at now: Int64) -> Bool {
        guard now < deadline else { return false }
        return isBusy || (clients >= Self.manyClients && gathered * 100 < clients * Self.awaitedPercent)
    }
}
