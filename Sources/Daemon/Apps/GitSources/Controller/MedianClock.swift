// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Model
internal import Replication
internal import Store

/// The median time of a few nodes. An expired preview loses its data, so one wrong clock must not decide that.
actor MedianClock {
    private static let nodesMax: Int = 5
    private static let refreshMilliseconds: Int64 = 30_000

    private var last: (time: Timestamp, at: Int64)?

    func now(_ calls: NodeCalls) async throws -> Timestamp {
        let start: Int64 = Clock.monotonic()
        if let last, start - last.at < Self.refreshMilliseconds { return last.time + (start - last.at) }
        let ready: [NodeRow] = try await calls.state.read { try $0.nodes() }.filter { $0.liveness == .ready }
        var times: [Timestamp] = []
        for (_, answer) in await calls.answers(
            to: SourceCall.sourceClock, of: Array(ready.prefix(Self.nodesMax)), deadline: .seconds(1))
        {
            if case .success(let reply) = answer, let time: Timestamp = reply.now { times.append(time) }
        }
        // Of two clocks, the earlier one deletes nothing too soon.
        let time: Timestamp = times.isEmpty ? Clock.now() : times.sorted()[(times.count - 1) / 2]
        last = (time, Clock.monotonic())
        return time
    }
}
