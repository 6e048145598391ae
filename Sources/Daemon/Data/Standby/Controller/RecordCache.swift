// SPDX-License-Identifier: Apache-2.0
internal import StandbyPlan
internal import Store
internal import Synchronization

/// Several loops on every node read all records, which change far less often.
final class RecordCache: Sendable {
    private let last: Mutex<(index: UInt64, all: [StoredStandby])> = Mutex((0, []))

    func all(_ view: StateView) throws -> [StoredStandby] {
        let index: UInt64 = try view.meta().appliedIndex
        if let known = last.withLock({ $0.index == index ? $0.all : nil }) { return known }
        let all: [StoredStandby] = try StoredStandby.all(view)
        last.withLock { $0 = (index, all) }
        return all
    }
}
