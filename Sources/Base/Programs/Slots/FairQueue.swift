// SPDX-License-Identifier: Apache-2.0

/// Decides who gets one of a fixed number of slots, and who waits. A share is a namespace or a caller.
package struct FairQueue: Sendable {
    package struct Limits: Sendable {
        package var slots: Int
        /// Keep it below `slots`, so that one share cannot make another wait.
        package var slotsPerShare: Int
        package var waitingPerShare: Int
        /// For all shares together. The first waiter of a share is always accepted, so that others cannot lock it out.
        package var waiting: Int

        package init(slots: Int, slotsPerShare: Int, waitingPerShare: Int = 16, waiting: Int = 256) {
            self.slots = slots
            self.slotsPerShare = slotsPerShare
            self.waitingPerShare = waitingPerShare
            self.waiting = waiting
        }
    }

    package struct Ticket: Hashable, Sendable {
        package let share: String
        fileprivate let number: UInt64
    }

    package enum Entry: Hashable, Sendable {
        case running(Ticket)
        case waiting(Ticket)
        case rejected
    }

    private struct Share {
        var running: Set<Ticket> = []
        var waiting: [Ticket] = []
        /// When the share last got a slot, or arrived. The lowest value goes first.
        var turn: UInt64
    }

    package let limits: Limits
    private var shares: [String: Share] = [:]
    private var counter: UInt64 = 0

    package private(set) var runningCount: Int = 0
    package private(set) var waitingCount: Int = 0

    package init(limits: Limits) { self.limits = limits }

    func runningCount(of share: String) -> Int { shares[share]?.running.count ?? 0 }

    /// Pass each ticket to `leave` in the end, whether it runs or still waits.
    package mutating func enter(_ name: String) -> Entry {
        counter += 1
        let ticket = Ticket(share: name, number: counter)
        var share: Share = shares[name] ?? Share(turn: counter)
        if runningCount < limits.slots, share.running.count < limits.slotsPerShare {
            share.running.insert(ticket)
            share.turn = counter
            shares[name] = share
            runningCount += 1
            return .running(ticket)
        }
        guard share.waiting.count < limits.waitingPerShare, share.waiting.isEmpty || waitingCount < limits.waiting
        else { return .rejected }
        share.waiting.append(ticket)
        shares[name] = share
        waitingCount += 1
        return .waiting(ticket)
    }

    /// Frees the ticket's slot or its place in the queue. A second call does nothing.
    /// - Returns: the ticket that gets the slot. It belongs to the waiting share that holds the fewest.
    package mutating func leave(_ ticket: Ticket) -> Ticket? {
        guard var share = shares[ticket.share] else { return nil }
        if share.running.remove(ticket) != nil { runningCount -= 1 }
        if let index = share.waiting.firstIndex(of: ticket) {
            share.waiting.remove(at: index)
            waitingCount -= 1
        }
        shares[ticket.share] = share.running.isEmpty && share.waiting.isEmpty ? nil : share
        return runningCount < limits.slots ? startNext() : nil
    }

    private mutating func startNext() -> Ticket? {
        let ready: [Share] = shares.values.filter { !$0.waiting.isEmpty && $0.running.count < limits.slotsPerShare }
        guard var share = ready.min(by: { ($0.running.count, $0.turn) < ($1.running.count, $1.turn) }) else {
            return nil
        }
        let ticket: Ticket = share.waiting.removeFirst()
        counter += 1
        share.running.insert(ticket)
        share.turn = counter
        shares[ticket.share] = share
        waitingCount -= 1
        runningCount += 1
        return ticket
    }
}
