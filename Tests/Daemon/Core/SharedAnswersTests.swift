// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import DaemonSupport

@Suite struct SharedAnswersTests {
    private struct Refused: Error {}

    @Test func `who asks the same gets the first answer, as far as there is room`() async throws {
        let shared = SharedAnswers<String, Int>(countMax: 2, kept: .seconds(600))
        var answers: [Int] = []
        for (turn, question) in ["a", "a", "b", "c", "c", "b"].enumerated() {
            answers.append(try await shared.answer(to: question) { turn })
        }
        expectEqual(answers, [0, 0, 2, 3, 4, 2])
    }

    @Test func `a failure is not kept`() async throws {
        let shared = SharedAnswers<String, Int>(countMax: 2, kept: .seconds(600))
        await #expect(throws: Refused.self) { _ = try await shared.answer(to: "a") { throw Refused() } }
        let next: Int = try await shared.answer(to: "a") { 1 }
        expectEqual(next, 1)
    }

    @Test func `an answer goes when its time is over`() async throws {
        let shared = SharedAnswers<String, Int>(countMax: 2, kept: .milliseconds(1))
        _ = try await shared.answer(to: "a") { 1 }
        let isGone = await eventually { () async -> Bool in
            let next: Int? = try? await shared.answer(to: "a") { 2 }
            return next == 2
        }
        #expect(isGone)
    }
}
