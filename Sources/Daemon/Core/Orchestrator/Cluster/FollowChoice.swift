// SPDX-License-Identifier: Apache-2.0
public import Model
public import Raft

/// Which member an observer follows. Pure; times are milliseconds of a clock that never jumps.
///
/// Observers spread evenly: each has an order of its own, by a hash of node and member. One that does not answer, errs or
/// is behind is left alone for a while; one the state calls down is asked last.
public struct FollowChoice: Sendable {
    public static let pauseFirst: Int64 = 250
    /// Above the time after which a node that does not answer is called down.
    public static let pauseLast: Int64 = 8_000

    /// With this many members, the others serve the observers, so that the leader's traffic does not grow with them.
    private static let sparingMembers: Int = 5

    private struct Fault {
        var count: Int
        var at: Int64
        var until: Int64
    }

    private let seed: UInt64
    private var faults: [MemberID: Fault] = [:]

    public init(node: NodeID) {
        seed = StableHash.of(node.raw.utf8)
    }

    /// - Parameters:
    ///   - members: all that could be followed; others are forgotten.
    ///   - down: of them, those that probably do not answer.
    ///   - leader: asked after the other members that are up, if there are enough members.
    /// - Returns: nil when each of them was tried just now.
    public mutating func next(
        _ members: [MemberID], down: Set<MemberID> = [], leader: MemberID? = nil, at now: Int64
    ) -> MemberID? {
        let spared: MemberID? = members.count >= Self.sparingMembers ? leader : nil
        // A timeout outlasts the first pauses. If only those counted, two lost members would be asked in turns.
        let isSearching = faults.values.contains { now - $0.at < Self.pauseLast }
        let failures = isSearching ? faults.mapValues(\.at) : [:]
        func rank(_ member: MemberID) -> (Int64, Int, UInt64, MemberID) {
            let failedAt = failures[member] ?? .min
            return down.contains(member)
                ? (.max, 0, order(member), member) : (failedAt, member == spared ? 1 : 0, order(member), member)
        }
        let known = Set(members)
        faults = faults.filter { known.contains($0.key) }
        return members.filter { (faults[$0]?.until ?? now) <= now }.min { rank($0) < rank($1) }
    }

    public mutating func failed(_ member: MemberID, at now: Int64) {
        let count = faults[member]?.count ?? 0
        let pause = min(Self.pauseFirst << Int64(min(count, 16)), Self.pauseLast)
        faults[member] = Fault(count: count + 1, at: now, until: now + pause)
    }

    public mutating func answered(_ member: MemberID) { faults[member] = nil }

    private func order(_ member: MemberID) -> UInt64 {
        var random = SplitMix64(seed: seed ^ member &* 0x9E37_79B9_7F4A_7C15)
        return random.next()
    }
}
