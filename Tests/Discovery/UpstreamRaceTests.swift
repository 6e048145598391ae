// SPDX-License-Identifier: Apache-2.0
import Expectations
import NIOCore
import Testing

@testable import Discovery

@Suite struct UpstreamRaceTests {
    private let start = NIODeadline.now()
    private let limits = Upstream.Limits()

    /// A race at its start, with the first server asked.
    private func race(_ count: Int) -> UpstreamRace {
        var race = UpstreamRace(count: count, limits: limits)
        expectEqual(race.next(at: start), .ask(0))
        expectEqual(race.next(at: start), .wait(until: start + (count > 1 ? limits.patience : limits.silence)))
        return race
    }

    @Test func `one server after the other is asked while none answers, and the first with records counts`() {
        var race = race(3)
        expectEqual(race.next(at: start + limits.patience), .ask(1))
        expectEqual(race.next(at: start + limits.patience * 2), .ask(2))
        race.note(.records, from: 1)
        expectEqual(race.next(at: start + limits.patience * 2), .take(1))
    }

    @Test func `a failure is followed by the next server at once, and the last failure ends it`() {
        var race = race(2)
        race.note(.failure, from: 0)
        expectEqual(race.next(at: start), .ask(1))
        race.note(.failure, from: 1)
        expectEqual(race.next(at: start), .giveUp)
    }

    @Test func `that there is no such name is not believed while a server in front may know it`() {
        var race = race(2)
        let later = start + limits.patience
        expectEqual(race.next(at: later), .ask(1))
        race.note(.nothing, from: 1)
        expectEqual(race.next(at: later), .wait(until: start + limits.silence))
        var late = race
        race.note(.records, from: 0)
        expectEqual(race.next(at: later), .take(0))
        expectEqual(late.next(at: start + limits.silence), .take(1))
    }

    @Test func `silence of all ends at the deadline`() {
        var race = race(1)
        expectEqual(race.next(at: start + limits.silence), .wait(until: start + limits.deadline))
        expectEqual(race.next(at: start + limits.deadline), .giveUp)
    }
}
