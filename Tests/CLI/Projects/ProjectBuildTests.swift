// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FeatureAPI
import Foundation
import Glibc
import Model
import TestSupport
import Testing

@testable import CommandSupport
@testable import Projects

/// `hivemind app build`, or `compose build`, with a builder that writes down what it is asked for.
struct ProjectBuildTests {
    private static let file = """
        services:
          web: {build: ., image: shop:1}
          worker: {build: {context: ., target: worker}, image: "shop-worker:1"}
          db: {image: postgres}
        """
    private static let builder = """
        #!/bin/sh
        echo "$@" >>"${0%/*}/asked"
        case $1 in push) archive=${4#docker-archive:}; echo image >"${archive%%:*}" ;; esac
        """

    @Test func `the images of a Compose file are built and brought in, all or those of a service`() async throws {
        let directory = try TemporaryDirectory("build")
        defer { directory.remove() }
        try directory.write(Self.file, to: "compose.yaml")
        try await directory.writeProgram(Self.builder, to: "buildah")
        func run(_ words: String...) async throws -> (result: RunResult, asked: [Substring], sent: [String]) {
            unlink("\(directory.path)/asked")
            let image = ImageSummary(name: "shop:1", digest: "sha256:1", sizeBytes: 1, createdAt: Sample.start)
            let daemon = FakeDaemon().on("POST /v1/images/import?", .ok(Sample.list(image)))
            let result = await hivemind(
                words, daemon: daemon, options: .init(environment: ["PWD": directory.path, "PATH": directory.path]))
            let asked = FileManager.default.contents(atPath: "\(directory.path)/asked") ?? Data()
            let lines = String(decoding: asked, as: UTF8.self).split(separator: "\n")
            return (result, lines.filter { $0.hasPrefix("build ") }, daemon.log.filter { $0.hasPrefix("POST") })
        }
        let all = try await run("compose", "build", "--no-cache")
        #expect(all.result.status == 0 && all.asked.count == 2, "\(all)")
        #expect(all.asked.allSatisfy { $0.contains(" --no-cache ") && $0.hasSuffix(" \(directory.path)") }, "\(all)")
        expectEqual(
            all.sent,
            ["shop:1", "shop-worker:1"].map { "POST /v1/images/import?name=\(percentEncoded($0))&built=true" })

        let one = try await run("app", "build", "worker", "--build-arg", "LEVEL=2")
        #expect(one.asked.count == 1 && one.asked[0].contains("--target worker --build-arg LEVEL=2"), "\(one)")

        let none = try await run("app", "build", "db")
        #expect(none.result.status == 0 && none.result.err.contains("nothing to build") && none.sent.isEmpty, "\(none)")
        let unknown = try await run("app", "build", "wroker")
        #expect(unknown.result.status == 2 && unknown.result.err.contains("use one of: "), "\(unknown)")
    }

    @Test func `an image gets all its names, or that of its directory`() async throws {
        let directory = try TemporaryDirectory("build")
        defer { directory.remove() }
        try await directory.writeProgram(Self.builder, to: "buildah")
        func summary(_ name: String) -> ImageSummary {
            ImageSummary(name: name, digest: "sha256:1", sizeBytes: 1, createdAt: Sample.start)
        }
        let options = FakeTerminal.Options(environment: ["PWD": directory.path, "PATH": directory.path])
        let daemon = FakeDaemon().on("POST /v1/images/import?", .ok(Sample.list(summary("shop:1"))))
            .on("POST /v1/images/tag", .ok(summary("shop:latest")))
        let result = await hivemind(
            "build", "-t", "shop:1", "-t", "shop:latest", "-o", "name", ".", daemon: daemon, options: options)
        #expect(result.status == 0 && result.out == "shop:1\nshop:latest\n", "\(result)")
        let request = try #require(daemon.requests.last?.body)
        guard case .bytes(let bytes) = request else { throw CLIError(.general, "no body was sent") }
        try expectEqual(
            JSON.decode(TagImageRequest.self, from: Data(bytes)),
            TagImageRequest(image: "shop:1", target: "shop:latest"))

        let unnamed = FakeDaemon().on("POST /v1/images/import?", .ok(Sample.list(summary("my-shop:latest"))))
        let named = await hivemind("build", "./My _Shop/", daemon: unnamed, options: options)
        #expect(named.status == 0 && named.err.contains("`my-shop:latest`"), "\(named)")
        expectEqual(
            unnamed.log,
            [
                "GET /v1/images/builder", "POST /v1/images/import?name=\(percentEncoded("my-shop:latest"))&built=true",
            ])
        let nameless = await hivemind("build", "https://example.com/shop.git", daemon: unnamed, options: options)
        #expect(nameless.status == 2 && nameless.err.contains("add -t"), "\(nameless)")
    }

    @Test(arguments: ["buildah", "podman", "docker"])
    func `builders use the image format that keeps HEALTHCHECK and SHELL`(builder: String) async throws {
        let directory = try TemporaryDirectory("build")
        defer { directory.remove() }
        try await directory.writeProgram(Self.builder, to: builder)
        let environment = ["PWD": directory.path, "PATH": directory.path, "HIVEMIND_BUILDER": builder]
        _ = await hivemind("build", "-t", "shop:1", ".", daemon: FakeDaemon(), options: .init(environment: environment))
        let build = try #require(try directory.read("asked").split(separator: "\n").first)
        expectEqual(build.contains(" --format docker "), (builder != "docker"), "\(build)")
    }

    @Test func `a docker without its daemon gives way to another builder`() {
        expectEqual(ImageBuild.Builder.choose(among: [.docker, .buildah], hasDocker: false), .buildah)
        expectEqual(ImageBuild.Builder.choose(among: [.docker, .buildah], hasDocker: true), .docker)
        expectEqual(ImageBuild.Builder.choose(among: [.docker], hasDocker: false), .docker, "it says what it lacks")
        expectEqual(ImageBuild.Builder.choose(among: [], hasDocker: true), nil)
    }
}
