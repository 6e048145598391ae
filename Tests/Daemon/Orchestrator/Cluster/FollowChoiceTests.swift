// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Testing

@Suite struct FollowChoiceTests {
    private func next(
        _ choice: inout FollowChoice, _ members: [MemberID], down: Set<MemberID> = [], at now: Int64
    ) -> MemberID? { choice.next(members, down: down, at: now) }

    @Test func `observers spread evenly over the members, each always in the same order`() {
        let members: [MemberID] = [1, 2, 3, 4, 5, 6, 7]
        var counts: [MemberID: Int] = [:]
        for number in 0..<700 {
            var choice = FollowChoice(node: NodeID("node\(number)"))
            var again = FollowChoice(node: NodeID("node\(number)"))
            let chosen = choice.next(members, at: 0)
            let same = again.next(members.reversed(), at: 5)
            expectEqual(chosen, same)
            if let chosen { counts[chosen, default: 0] += 1 }
        }
        #expect(counts.count == 7 && counts.values.allSatisfy { (60...140).contains($0) }, "\(counts)")
    }

    @Test func `who fails is left alone, longer each time, and asked again once it answers`() {
        var choice = FollowChoice(node: NodeID("a"))
        let first = choice.next([1, 2], at: 0) ?? 0
        choice.failed(first, at: 0)
        let second = choice.next([1, 2], at: 1) ?? 0
        expectEqual(Set([first, second]), [1, 2])
        choice.failed(second, at: 1)
        expectEqual(next(&choice, [1, 2], at: 2), nil, "each was tried just now")
        expectEqual(next(&choice, [1, 2], at: FollowChoice.pauseFirst), first)
        choice.failed(first, at: 1_000)
        expectEqual(next(&choice, [first], at: 1_000 + FollowChoice.pauseFirst), nil)
        expectEqual(next(&choice, [first], at: 1_000 + 2 * FollowChoice.pauseFirst), first)
        for _ in 0..<80 { choice.failed(first, at: 2_000) }
        expectEqual(next(&choice, [first], at: 2_000 + FollowChoice.pauseLast), first)
        choice.failed(first, at: 20_000)
        choice.answered(first)
        expectEqual(next(&choice, [1, 2], at: 20_000), first)
    }

    @Test func `the leader serves observers only when few other members can`() {
        let members: [MemberID] = [1, 2, 3, 4, 5]
        var choice = FollowChoice(node: NodeID("a"))
        let first = choice.next(members, at: 0) ?? 0
        let others = members.filter { $0 != first }
        let chosen = [
            choice.next(members, leader: first, at: 0),
            choice.next(members, down: Set(others), leader: first, at: 0),
            choice.next([first] + others.prefix(2), leader: first, at: 0),
        ]
        #expect(others.contains(chosen[0] ?? 0) && chosen[1] == first && chosen[2] == first)
    }

    @Test func `one that is called down is asked last`() {
        var choice = FollowChoice(node: NodeID("a"))
        let first = choice.next([1, 2, 3], at: 0) ?? 0
        let second = choice.next([1, 2, 3], down: [first], at: 0)
        #expect(second != first && second != nil)
        expectEqual(next(&choice, [first], down: [first], at: 0), first)
        expectEqual(next(&choice, [], at: 0), nil)
    }

    @Test(arguments: [2_000, 9_000])
    func `an observer asks each lost member only once before it finds a running one`(timeout: Int64) {
        for number in 0..<50 {
            var choice = FollowChoice(node: NodeID("node\(number)"))
            var asked: [MemberID] = [], now: Int64 = 0
            while let member = next(&choice, [1, 2, 3, 4, 5, 6, 7], at: now), member <= 3, asked.count < 10 {
                asked.append(member)
                now += timeout
                choice.failed(member, at: now)
            }
            expectEqual(Set(asked).count, asked.count, "\(asked)")
        }
    }
}
