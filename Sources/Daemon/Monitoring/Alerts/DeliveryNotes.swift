// SPDX-License-Identifier: Apache-2.0
internal import Replication
internal import Store

extension CoreOwner {
    /// Stores which notifications were delivered. A delivery is a fact and not a decision, so this write outlives the
    /// leader's term and its cancellation: without it, the next leader would send them again.
    func noteDeliveries(_ change: ChangeAlerts) async throws {
        let write = Task.detached {
            try await self.propose(.changeAlerts(change), as: .duty("delivered notifications"), deadline: .seconds(5))
        }
        _ = try await write.value
    }
}
