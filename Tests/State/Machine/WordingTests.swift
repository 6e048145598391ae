// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Raft
import Store
import Testing

/// Refusals are stored and compared between members, so their text depends on the feature level.
@Suite struct WordingTests {
    private static let released = "`hivemind app ls` shows what there is"
    private static let current = "run `hivemind app ls` to list the apps"
    private static let stop = Change.stopApp(AppChange(app: ObjectKey(name: "absent")))

    @Test func `the wording changes at the entry that raises the level, in a batch or alone`() throws {
        let fixture = try StateFixture(withNode: false)
        var node = StateFixture.node("node1", subnet: "10.210.0.0/24")
        node.version = BuildInfo.version
        try fixture.apply(.putNode(node))
        try fixture.apply(.raiseLevel(RaiseLevel(level: .level5)))
        try fixture.apply(Self.stop, request: "before")
        try fixture.apply(.raiseLevel(RaiseLevel(level: .level6)))
        try fixture.apply(Self.stop, request: "after")

        let batched = try StateMachine(path: nil)
        var hints: [String?] = []
        for result in try batched.apply(fixture.log).results {
            if case .refused(let problem) = result.outcome { hints.append(problem.hint) }
        }
        expectEqual(hints, [Self.released, Self.current])
        try expectEqual(batched.digest(), fixture.state.digest())
    }
}
