// SPDX-License-Identifier: Apache-2.0
import APIModel
import DaemonSupport
import Expectations
import FeatureAPI
import HTTPAPI
import HTTPClient
import Model
import Testing

@testable import Backend
@testable import Builds
@testable import GitSources
@testable import ProjectDeploys

/// Limits on the data that one caller's projects and builds leave on a node.
struct BuildShareTests {
    @Test func `only the files of a project may be large`() throws {
        var service = ServiceSpec(name: "web", image: "web:1")
        #expect(try !ProjectTranslator.answer(ProjectTranslation(request: PutAppRequest(services: [service]))).isEmpty)
        service.environment = ["A": String(repeating: "a", count: 5 << 20)]
        let large = ProjectTranslation(request: PutAppRequest(services: [service]))
        #expect(throws: Problem.self) { try ProjectTranslator.answer(large) }
    }

    @Test func `the child gets the SHA-256 of a stored config`() {
        let expected: String = "2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824"
        expectEqual(ProjectDeploy.digest(ofConfig: "hello"), expected)
    }

    @Test func `a large project reaches the daemon only in its namespace's turn`() async throws {
        var large = ProjectTranslation(request: PutAppRequest(services: []))
        #expect(try !ProjectTranslator.answer(large, mayBeLarge: false).isEmpty)
        let content = SecretBytes([UInt8](repeating: 97, count: 1 << 20))
        large.request.files = ["a", "b"].map { AppFile(kind: .config, name: $0, data: content) }
        #expect(try ProjectTranslator.answer(large, mayBeLarge: false).isEmpty)
        let answer: [UInt8] = Array(try ProjectTranslator.answer(large, mayBeLarge: true))
        try expectEqual(ProjectTranslator.decode(answer).request.files, large.request.files)

        let turns: [ProjectTranslator.Turn] = ["a", "b", "a"].map { ProjectTranslator.Turn(for: $0) }
        defer { for turn in turns { turn.end() } }
        try await turns[0].begin()
        try await turns[1].begin()
        turns[1].end()
        let waiting = Task { try await turns[2].begin() }
        waiting.cancel()
        await #expect(throws: CancellationError.self) { try await waiting.value }
        turns[0].end()
        try await turns[2].begin()
        expectEqual(turns.map(\.isHeld), [false, false, true])
    }

    @Test func `the tasks of a namespace share a cache that is not that of the admins`() {
        let keys = ["a", "b"].map {
            Builder.cacheKey(for: Caller(kind: .task, name: $0, token: $0, role: .operator, namespace: "team"))
        }
        #expect(keys[0] == keys[1] && keys[0] != Builder.cacheKey(for: .root))
    }

    @Test func `only the recent checkouts of live branches are kept`() {
        var idle = ["deleted": 1, "old": 15 * 86_400]
        for number in 1...33 { idle["live\(number)"] = number }
        let wanted = Set(idle.keys).subtracting(["deleted"])
        expectEqual(KeptCheckouts.unused(idleSeconds: idle, wanted: wanted), ["deleted", "live33", "old"])
    }

    @Test func `deploys without a caller's share do not wait for the registries of other namespaces`() async throws {
        try await withSimulatedNode { node in
            let shares = Noted<[String?]>([])
            for namespace in ["team", "shop"] {
                let service = ServiceSpec(name: "web", image: "web:1")
                let spec = AppSpec(key: ObjectKey(namespace: namespace, name: "web"), services: [service])
                _ = try await ImageChoice(node.backend).chooseImages(of: spec, pull: [:]) { _ in
                    shares.update { $0.append(HTTPClient.share) }
                    return nil
                }
            }
            expectEqual(shares.value, ["deploys of team", "deploys of shop"])
        }
    }

    @Test func `the base images of a git source are downloaded in its namespace's share`() {
        expectEqual(BuildTerms(names: ["web:1"], caller: .root, namespace: "team").downloadShare, "builds of team")
    }

    @Test func `the builds of one namespace do not push out the build log of another`() async throws {
        try await withSimulatedNode { node in
            let shop = ObjectKey(namespace: "shop", name: "web")
            let team: [ObjectKey] = (0..<100).map { ObjectKey(namespace: "team", name: "a\($0)") }
            for app in [shop] + team { _ = ProjectDeploys.BuildLog.begin(for: app, on: node.backend, hiding: []) }
            let kept: [Bool] = [shop, team[0], team[99]].map {
                ProjectDeploys.BuildLog.latest(of: $0, on: node.backend) != nil
            }
            expectEqual(kept, [true, false, true])
        }
    }
}
