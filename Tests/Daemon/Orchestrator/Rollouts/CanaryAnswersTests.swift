// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// Canaries that run well and answer badly.
@Suite struct CanaryAnswersTests {
    private let key = ObjectKey(name: "web")

    /// Release 2 is on one of four replicas.
    private func canary(_ update: UpdateRules? = nil) throws -> Ground {
        var ground = try Ground(nodes: 4)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        for image in ["web:1", "web:2"] {
            let spec = ServiceSpec(name: "web", image: image, replicas: 4, update: update)
            let share: CanaryShare? = image == "web:2" ? try CanaryShare("25%") : nil
            try ground.apply(.putApp(PutApp(spec: AppSpec(key: key, services: [spec]), canary: share)))
            _ = try ground.settle(key)
        }
        return ground
    }

    private func picture(_ ground: Ground) throws -> AppPicture {
        try #require(try ground.state.read { try AppPicture($0, key) })
    }

    private func isJudged(_ ground: Ground) throws -> Bool {
        CanaryAnswers(try picture(ground), now: ground.now) != nil
    }

    /// What becomes of the release after each replica has answered so many requests.
    private func change(
        _ ground: Ground, new: (status: Int, milliseconds: Int64), old: (status: Int, milliseconds: Int64),
        requests: Int = 50
    ) throws -> Change? {
        let picture = try picture(ground)
        let canary = try #require(CanaryAnswers(picture, now: ground.now))
        let service = try #require(canary.services.first)
        var answers: [CanaryAnswers.Answer] = []
        for task in picture.tasks where task.goal == .run {
            let one = task.spec.image == "web:2" ? new : old
            let answer = CanaryAnswers.Answer(task: task.id, status: one.status, milliseconds: one.milliseconds)
            answers += Array(repeating: answer, count: requests)
        }
        return canary.change(after: answers, of: service)
    }

    @Test func `a canary that answers with errors goes back`() throws {
        var ground = try canary()
        let end = try #require(try change(ground, new: (500, 5), old: (200, 5)))
        try ground.apply(end)
        _ = try ground.settle(key)
        let after = try picture(ground)
        #expect(after.tasks.filter { $0.goal == .run }.allSatisfy { $0.spec.image == "web:1" })
        expectEqual(after.rollout?.state, .rolledBack)
        let reason = after.rollout?.reason?.message ?? ""
        #expect(
            reason.contains(
                "returned a server error for 100 % of 50 requests, compared with 0 % for the previous release"))
    }

    @Test func `few requests, or errors that both releases have, say nothing against it`() throws {
        let ground = try canary()
        try expectEqual(change(ground, new: (500, 5), old: (200, 5), requests: 49), nil)
        try expectEqual(change(ground, new: (503, 5), old: (500, 5)), nil)
        try expectEqual(change(ground, new: (404, 5), old: (200, 5)), nil)
    }

    @Test func `a canary that takes more than twice the time goes back unless it is quick all the same`() throws {
        let ground = try canary()
        #expect(try change(ground, new: (200, 201), old: (200, 100)) != nil)
        try expectEqual(change(ground, new: (200, 200), old: (200, 100)), nil)
        try expectEqual(change(ground, new: (200, 100), old: (200, 5)), nil)
    }

    @Test func `the rules of its service say what becomes of it`() throws {
        var rules = UpdateRules()
        rules.failureAction = .pause
        var ground = try canary(rules)
        let rest = try #require(try change(ground, new: (500, 5), old: (200, 5)))
        try ground.apply(rest)
        try expectEqual(picture(ground).guide?.rest, .paused)
        #expect(try !isJudged(ground), "somebody looks at it")

        rules.failureAction = .continue
        #expect(try !isJudged(try canary(rules)))
    }
}
