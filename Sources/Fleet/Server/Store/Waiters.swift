// SPDX-License-Identifier: Apache-2.0
internal import Synchronization

/// The requests that wait for a change: long polling.
package final class Waiters: Sendable {
    package enum Key: Hashable, Sendable {
        /// A cluster has a new command, or lost its token.
        case cluster(String)
        case commandEnded(String)
        case rolloutEnded(String)
    }

    /// A subscription. Take it before or while you read the state, so that you cannot miss a change.
    package final class Ticket: Sendable {
        fileprivate let key: Key
        fileprivate let since = ContinuousClock.now
        fileprivate let seconds: Atomic<Int>
        fileprivate let signal = AsyncStream<Void>.makeStream()

        fileprivate init(key: Key, seconds: Int) {
            self.key = key
            self.seconds = Atomic(seconds)
        }

        package func shorten(toSeconds limit: Int) { seconds.min(limit, ordering: .relaxed) }

        package func wait() async { for await _ in signal.stream {} }
    }

    /// One more request for a key releases the oldest, so a cluster cannot use up the connections by waiting.
    private static let ticketsPerKeyMax = 8
    private let tickets = Mutex<[Key: [Ticket]]>([:])
    private let isClosed = Atomic(false)

    package func subscribe(to key: Key, seconds: Int) -> Ticket {
        let ticket = Ticket(key: key, seconds: seconds)
        let oldest: Ticket? = tickets.withLock { tickets in
            tickets[key, default: []].append(ticket)
            return tickets[key, default: []].count > Self.ticketsPerKeyMax ? tickets[key]?.removeFirst() : nil
        }
        oldest?.signal.continuation.finish()
        if isClosed.load(ordering: .sequentiallyConsistent) { release([ticket]) }
        return ticket
    }

    package func unsubscribe(_ ticket: Ticket) {
        tickets.withLock { tickets in
            tickets[ticket.key]?.removeAll { $0 === ticket }
            if tickets[ticket.key]?.isEmpty == true { tickets[ticket.key] = nil }
        }
    }

    func wake(_ keys: Set<Key>) {
        guard !keys.isEmpty else { return }
        release(tickets.withLock { tickets in keys.flatMap { tickets[$0] ?? [] } })
    }

    /// Releases the requests whose time is over. One periodic sweep is cheaper than a timer for each request.
    package func releaseOverdue() {
        let now = ContinuousClock.now
        release(all.filter { now - $0.since >= .seconds($0.seconds.load(ordering: .relaxed)) })
    }

    /// Releases all requests, and lets no later one wait.
    package func close() {
        isClosed.store(true, ordering: .sequentiallyConsistent)
        release(all)
    }

    private var all: [Ticket] { tickets.withLock { Array($0.values.joined()) } }

    private func release(_ tickets: [Ticket]) { for ticket in tickets { ticket.signal.continuation.finish() } }
}
