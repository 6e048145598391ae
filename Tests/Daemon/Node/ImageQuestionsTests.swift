// SPDX-License-Identifier: Apache-2.0
import Expectations
import Synchronization
import Testing

@testable import Backend

struct ImageQuestionsTests {
    private struct Refusal: Error {}

    /// None is answered before all are asked: one after the other would wait for ever.
    @Test(.timeLimit(.minutes(1))) func `images are asked for at the same time, each once`() async throws {
        let asked = Mutex<[String]>([])
        let answers = try await ImageQuestions.answers(to: ["web", "db", "web", "cache"]) { name in
            asked.withLock { $0.append(name) }
            while asked.withLock({ $0.count }) < 3 { await Task.yield() }
            return name.count
        }
        expectEqual(answers, ["web": 3, "db": 2, "cache": 5])
        expectEqual(asked.withLock { $0.sorted() }, ["cache", "db", "web"])
    }

    @Test func `more than may be asked at once are all answered`() async throws {
        let names = (0..<ImageQuestions.most * 2 + 1).map { "app:\($0)" }
        let now = Mutex(0)
        let peak = Mutex(0)
        let answers = try await ImageQuestions.answers(to: names) { name in
            let count = now.withLock { now in
                now += 1
                return now
            }
            peak.withLock { $0 = max($0, count) }
            await Task.yield()
            now.withLock { $0 -= 1 }
            return name
        }
        #expect(answers.count == names.count && peak.withLock { $0 } <= ImageQuestions.most)
    }

    @Test(.timeLimit(.minutes(1))) func `the first refusal ends all of them`() async {
        await #expect(throws: Refusal.self) {
            try await ImageQuestions.answers(to: ["silent", "refused"]) { name in
                if name == "refused" { throw Refusal() }
                try await Task.sleep(for: .seconds(3600))
            }
        }
    }
}
