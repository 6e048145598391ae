// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

extension StateMachine {
    /// What is there now, and what would be if these changes were the next to be applied. The state stays as it is: they are applied
    /// in a transaction that is taken back.
    ///
    /// Blocks the calling thread while others write; the reads should be short, as nothing is applied meanwhile.
    /// - Throws: the `Problem` of the first change that the state refuses.
    public func preview<Before, After>(
        _ changes: [Change], now: Timestamp, before: (StateView) throws -> Before, after: (StateView) throws -> After
    ) throws -> (before: Before, after: After) {
        try database.writeWithoutTransaction { db in
            var read: (before: Before, after: After)?
            try db.inTransaction(.immediate) {
                let present = try before(StateView(db: db))
                let meta = try StateMachine.meta(db)
                let applier = Applier(db: db)
                var index = meta.appliedIndex
                for change in changes {
                    index += 1
                    applier.begin(index: index, now: max(now, meta.logTime))
                    if case .refused(let problem) = try applier.applyWithinQuota(change) { throw problem }
                }
                read = (present, try after(StateView(db: db)))
                return .rollback
            }
            guard let read else { throw CorruptRow("meta", "nothing was read") }
            return read
        }
    }
}
