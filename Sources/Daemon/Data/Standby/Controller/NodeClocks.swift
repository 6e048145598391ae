// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
internal import Model
internal import Replication
internal import StandbyPlan
internal import Store

/// Follows the clocks of the nodes that have copies, so that every node reports the same ages.
actor NodeClocks {
    private static let boot: String =
        (try? String(contentsOfFile: "/proc/sys/kernel/random/boot_id", encoding: .utf8))?.split(separator: "\n").first
        .map { String($0) } ?? newID()

    static var own: ClockReading { ClockReading(boot: boot, uptimeMilliseconds: Clock.monotonic(), wall: Clock.now()) }

    private var known: [NodeID: (reading: ClockReading, at: Int64)] = [:]
    private var askedAt: [NodeID: Int64] = [:]

    func readings(for copies: [StandbyRecord.Copy], _ calls: NodeCalls) async throws -> [NodeID: ClockReading] {
        let now: Int64 = Clock.monotonic()
        let outdated: [StandbyRecord.Copy] = copies.filter { (copy: StandbyRecord.Copy) -> Bool in
            let pause: Int64 = known[copy.node]?.reading.boot == copy.taken.boot ? 60_000 : 3000
            return askedAt[copy.node].map { now - $0 > pause } ?? true
        }
        let due: Set<NodeID> = Set(outdated.map(\.node))
        if !due.isEmpty {
            let nodes: [NodeRow] = try await calls.state.read { try $0.nodes() }
                .filter { due.contains($0.id) && $0.liveness == .ready }
            for (node, answer) in await calls.answers(to: StandbyCall.standbyClock, of: nodes, deadline: .seconds(1)) {
                askedAt[node.id] = Clock.monotonic()
                if case .success(let reply) = answer, let clock = reply.clock { known[node.id] = (clock, now) }
            }
        }
        return known.mapValues { $0.reading.advanced(by: Clock.monotonic() - $0.at) }
    }
}
