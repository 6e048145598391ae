// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Raft

extension ConsensusOwner {
    /// Runs a request to the leader, and cancels it when another member leads. The connection to a leader that lost power
    /// takes seconds to fail.
    /// - Returns: nil if the leader has changed. The request may still take effect.
    package func whileLeads<Value: Sendable>(
        _ leader: MemberID, _ request: @escaping @Sendable () async throws -> Value
    ) async rethrows -> Value? {
        try await withThrowingTaskGroup(of: Value?.self) { group in
            group.addTask { try await request() }
            group.addTask {
                while await Clock.tick(every: .milliseconds(100)), self.status.leader ?? leader == leader {}
                return nil
            }
            for try await value in group {
                group.cancelAll()
                if let value { return value }
            }
            return nil
        }
    }
}
