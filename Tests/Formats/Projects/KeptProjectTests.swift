// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FeatureAPI
import Foundation
import Model
import TestSupport
import Testing

@testable import Projects

/// Tests the kept files of a project, and edits that deploy them again without the project's folder.
@Suite struct KeptProjectTests {
    private static let compose = """
        services:
          db: {image: postgres, ports: ["5432"], env_file: db.env, secrets: [key, token]}
          web:
            build: .
            expose: [3000]
            environment: ["TITLE=${TITLE:-Shop}", "PASSWORD=${PASSWORD:?choose one}", REGION]
            volumes: ["./site:/site:ro", "./nginx.conf:/etc/nginx.conf:ro"]
        secrets: {key: {file: key.txt}, token: {environment: TOKEN}}
        """
    private static let env = "PASSWORD=sesame\nREGION=eu\nTOKEN=t0ken-value\nUNUSED=other-value"

    private func translate(env: String = Self.env, _ change: (inout ProjectJob) -> Void = { _ in }) async throws
        -> ProjectTranslation
    {
        try await withTemporaryDirectory { directory in
            var job = ProjectJob(app: ObjectKey(name: "shop"), origin: .commit, directory: directory.path)
            try FileManager.default.createDirectory(atPath: "\(job.folder)/site", withIntermediateDirectories: true)
            let files = [
                "compose.yaml": Self.compose, "db.env": "A=1", "key.txt": "key-value", "Dockerfile": "FROM scratch",
                "nginx.conf": "events {}", "site/index.html": "hello",
            ]
            for (path, text) in files { try Data(text.utf8).write(to: URL(filePath: "\(job.folder)/\(path)")) }
            job.env = Secret(env)
            change(&job)
            return try ReceivedProject.translate(job)
        }
    }

    @Test func `an image has the name that up gives it, except in a preview`() async throws {
        try await expectEqual(translate().builds.map(\.image), ["shop-web"])
        let preview = try await translate { $0.previewDomain = "cart.example.com" }
        expectEqual(preview.builds.map(\.image), ["git.hive.internal/default/shop/web:latest"])
        expectEqual(preview.request.services[1].image, preview.builds[0].image)
    }

    @Test func `services with the same build share it`() async throws {
        let result = try await translate { job in
            let text = "services: {a: {build: .}, b: {build: {context: ., target: b}}, c: {build: ., image: 'c:1'}}"
            try? Data(text.utf8).write(to: URL(filePath: "\(job.folder)/compose.yaml"))
        }
        expectEqual(result.builds.map(\.names), [["shop-a", "c:1"], ["shop-b"]])
    }

    @Test(arguments: [
        ("FROM a\nEXPOSE 80\nFROM b\nexpose 9000/tcp \\\r\n\t8080 53/udp", [UInt16(8080), 9000]),
        ("FROM a\nEXPOSE 80 $PORT", []), ("FROM a", []),
    ])
    func `a lone Dockerfile publishes the ports of its last stage on loopback`(text: String, ports: [UInt16])
        async throws
    {
        let result = try await translate { job in
            try? FileManager.default.removeItem(atPath: "\(job.folder)/compose.yaml")
            try? Data(text.utf8).write(to: URL(filePath: "\(job.folder)/Dockerfile"))
        }
        let service = try #require(result.request.services.first)
        expectEqual(service.ports.map(\.containerPort), ports)
        #expect(service.publishesExposedPorts && service.ports.allSatisfy { $0.hostAddress == IPAddress("127.0.0.1") })
    }

    private func edit(_ first: ProjectTranslation, replacing old: String, by new: String) throws -> ProjectTranslation {
        let kept = try #require(first.request.project)
        var edit = ProjectEdit(version: 1)
        edit.files = [KeptProject.File(path: "compose.yaml", text: Secret(Self.compose.replacing(old, with: new)))]
        var job = ProjectJob(app: ObjectKey(name: "shop"), origin: .edit, directory: "")
        (job.kept, job.edit, job.cluster.services) = (kept, try edit.applied(to: kept), first.request.services)
        return try ReceivedProject.translate(job)
    }

    @Test func `the files and used variables are kept, but no content of a secret`() async throws {
        let kept = try #require(try await translate().request.project)
        expectEqual(kept.files.map(\.path), ["compose.yaml", "db.env"])
        expectEqual(kept.variables.map(\.name), ["PASSWORD", "REGION"])
        expectEqual(kept.hidesVariables, true)
        #expect(!String(decoding: try JSON.encodeExact(kept), as: UTF8.self).contains("-value"))
    }

    @Test func `a service keeps its old mounts if the SHA-256 of its stored config matches`() async throws {
        func run(_ cluster: ProjectJob.Cluster) async throws -> ProjectTranslation {
            try await translate { job in
                let text: String = "services: {web: {image: a, volumes: ['./site:/site:ro']}}"
                try? Data(text.utf8).write(to: URL(filePath: "\(job.folder)/compose.yaml"))
                job.cluster = cluster
            }
        }
        var cluster: ProjectJob.Cluster = ProjectJob.Cluster()
        var old: ServiceSpec = try await run(cluster).request.services[0]
        old.mounts = []
        cluster.services = [try Validation.service(old)]
        let compared: Set<String> = try await run(cluster).comparedConfigs
        let name: String = try #require(compared.first)
        cluster.configs = [name: "2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824"]
        #expect(try await run(cluster).request.services[0].mounts.isEmpty)
        cluster.configs = [name: ProjectRelease.digest(Array("other".utf8))]
        try await expectEqual(run(cluster).request.services[0].mounts.count, 1)
    }

    @Test func `an edit reuses the built image, the mounted files and the secrets`() async throws {
        let first = try await translate()
        let second = try edit(first, replacing: ":-Shop", by: ":-Store")
        var expected = first.request.services
        expected[1].environment["TITLE"] = "Store"
        expectEqual(second.request.services, expected)
        #expect(second.builds.isEmpty)
        expectEqual(second.request.files, nil)
        try expectEqual(edit(second, replacing: "none", by: "").request.services, first.request.services)
    }

    @Test(arguments: [("build: .", "build: ./other"), ("./site:", "./other:"), ("key.txt", "other.txt")])
    func `an edit that needs a file of the folder is rejected`(old: String, new: String) async throws {
        let first = try await translate()
        #expect(throws: Problem.self) { try edit(first, replacing: old, by: new) }
    }

    @Test func `a review lists the variables of a project that cannot be read without them`() async throws {
        let empty = try await translate(env: "") { $0.isReview = true }
        let variables = try #require(empty.inputs?.variables)
        #expect(empty.problem != nil && empty.inputs?.faults.first?.line == 6)
        expectEqual(variables.map(\.name), ["TITLE", "PASSWORD", "REGION"])
        #expect(variables[0].fallback == "Shop" && variables[1].required && variables[1].message == "choose one")
        let next = try await translate(env: "PASSWORD=x") { $0.isReview = true }
        expectEqual(next.inputs?.variables.filter { $0.isSecret && !$0.isSet }.map(\.name), ["TOKEN"])
        expectEqual(next.inputs?.services.map(\.name), ["web", "db"])
    }

    @Test func `a domain goes to the web service unless it names another`() async throws {
        let result = try await translate { $0.domains = ["shop.example.com", "db.example.com=db:8008"] }
        let routes = result.request.services.flatMap { $0.routes ?? [] }
        expectEqual(
            routes.map { "\($0.address) \($0.spec.port ?? 0)" }, ["db.example.com 8008", "shop.example.com 3000"])
        expectEqual(result.request.project?.domains.count, 2)
        for domain in ["shop.example.com=none", "shop.example.com=web:0", "a b"] {
            await #expect(throws: Problem.self) { try await translate { $0.domains = [domain] } }
        }
    }
}
