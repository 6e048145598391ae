// SPDX-License-Identifier: Apache-2.0
import APIModel
import FeatureAPI
import HTTPAPI
import Model
import Testing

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

    @Test func `a large project reaches the daemon only in its namespace's turn`() async throws {
        var large = ProjectTranslation(request: PutAppRequest(services: []))
        #expect(try !ProjectTranslator.answer(large, mayBeLarge: false).isEmpty)
        let content = SecretBytes([UInt8](repeating: 97, count: 1 << 20))
        large.request.files = ["a", "b"].map { AppFile(kind: .config, name: $0, data: content) }
        #expect(try ProjectTranslator.answer(large, mayBeLarge: false).isEmpty)
        #expect(try !ProjectTranslator.answer(large, mayBeLarge: true).isEmpty)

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
        #expect(turns.map(\.isHeld) == [false, false, true])
    }

    @Test func `the tasks of a namespace share a cache that is not that of the admins`() {
        let keys = ["a", "b"].map {
            Builder.cacheKey(for: Caller(kind: .task, name: $0, token: $0, role: .operator, namespace: "team"))
        }
        #expect(keys[0] == keys[1] && keys[0] != Builder.cacheKey(for: .root))
    }

    @Test func `uploads share a cache only among callers with equal rights`() {
        let keys = [("a", APIRole.operator), ("b", .operator), ("a", .admin)].map { name, role in
            ProjectRoutes.cacheKey(for: Caller(kind: .token, name: name, token: name, role: role))
        }
        #expect(keys[0] == keys[1] && keys[0] != keys[2])
    }

    @Test func `a namespace keeps its newest caches and those that may be in use`() {
        let (hour, month) = (3_600, 30 * 86_400)
        var idle = ["b_upload1": month, "b_api1": 9 * hour, "b_docker": month, "b_git1": month, "a_apiold": 4 * hour]
        for number in 1...5 { idle["a_api\(number)"] = number }
        #expect(Workspace.staleClientCaches(idleSeconds: idle) == ["a_apiold", "b_upload1"])
    }
}
