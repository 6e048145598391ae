// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Store

@Suite struct ObjectEditTests {
    private func put(_ data: String) -> Change {
        .putConfig(PutConfig(config: ObjectKey(name: "a"), data: data, condition: .none))
    }

    @Test func `of two edits that were checked at the same index only the first applies`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        let edit = ObjectEdit(object: "a", checkedAt: UInt64(fixture.log.count))
        let first = try fixture.apply(put("1"), as: edit)
        expectEqual(first.outcome, .done(.created))
        guard case .refused(let problem) = try fixture.apply(put("2"), as: edit).outcome else {
            Issue.record("the second edit was applied")
            return
        }
        expectEqual(problem.code, .preconditionFailed)
        expectEqual(problem.cause, .editedMeanwhile)
        try expectEqual(fixture.state.read { try $0.lastEdit(of: "a") }, first.index)

        let others = [
            ObjectEdit(object: "b", checkedAt: edit.checkedAt), ObjectEdit(object: "a", checkedAt: first.index),
            ObjectEdit(object: "a", checkedAt: nil),
        ]
        for (number, other) in others.enumerated() {
            try expectEqual(fixture.apply(put("other \(number)"), as: other).outcome, .done(.changed))
        }
    }
}
