// SPDX-License-Identifier: Apache-2.0
internal import Model
package import Replication
package import Store

extension NodeBackend {
    private static let updatePatience: Duration = .seconds(10)
    /// A slow cluster needs more time for the same number of concurrent writers.
    private static let updateAttemptsMin: Int = 16

    /// Decides a conditional change of records from the current state, and again whenever another write came first.
    /// - Parameters:
    ///   - object: names what is changed, for the error of a write that never gets its turn.
    ///   - duty: proposes the change as this node's own work. Nil writes it with the running task's authority.
    ///   - decide: returns the change, or nil if there is nothing to write. Its errors end the update.
    /// - Returns: the result of the last decision, and the index of its write.
    @discardableResult
    package func updateRecords<Result>(
        of object: @autoclosure () -> String, as duty: Authority? = nil,
        _ decide: () async throws -> (change: ChangeRecords?, result: Result)
    ) async throws -> (result: Result, index: UInt64?) {
        let end = ContinuousClock.now + Self.updatePatience
        var (attempts, pauseMax) = (0, 2)
        while true {
            try await catchUp()
            let (records, result) = try await decide()
            guard let records else { return (result, nil) }
            do {
                guard let duty else { return (result, try await write(.changeRecords(records)).index) }
                let written = try await core.propose(.changeRecords(records), as: duty, deadline: Self.writeDeadline)
                return (result, written.index)
            } catch let problem as Problem where problem.code == .preconditionFailed {
                attempts += 1
                guard ContinuousClock.now < end || attempts < Self.updateAttemptsMin else {
                    throw Problem(.busy, "other writes keep changing \(object())", hint: "try again")
                }
                try await Task.sleep(for: .milliseconds(Int.random(in: 0...pauseMax)))
                pauseMax = min(2 * pauseMax, 200)
            }
        }
    }
}

extension Change {
    package static func records(_ items: [ChangeRecords.Item]) -> Change { .changeRecords(ChangeRecords(items)) }
}
