// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import Foundation
import Model
import TestSupport
import Testing

struct AdminBundleTests {
    private static let daemon = FakeDaemon().on("GET /v1/status", .ok(Sample.status))
        .on("GET /version", .ok(VersionView(version: "1.2.3", api: "v1")))
        .on("GET /v1/apps", .ok(Sample.list(Sample.app())))
        .on("GET /v1/timeline?", .ok(ItemList<TimelineView>(items: [], index: 1)))

    private func text(_ path: String) async throws -> String {
        try await Shell.run(["tar", "-xzOf", path]).checked().stdout
    }

    @Test func `a bundle has what helps, names of variables without their values, and says what is missing`()
        async throws
    {
        try await withTemporaryDirectory("bundle") { directory in
            let path = directory.file("fault.tar.gz")
            let made = await hivemind("admin", "bundle", path, daemon: Self.daemon)
            #expect(made.status == 0 && made.out == "\(path)\n", "\(made)")
            #expect(made.err.contains("skipped nodes.json") && made.err.contains("skipped alerts.json"), "\(made)")
            let rights = try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
            expectEqual(rights, 0o600)
            let content = try await text(path)
            for word in ["LEVEL", "tier", "nginx:1.27", "1.2.3", "a line of the log", "alerts.json"] {
                #expect(content.contains(word), "\(word)")
            }
            #expect(!content.contains("\"info\"") && !content.contains("front"), "\(content)")

            let again = await hivemind("admin", "bundle", path, daemon: Self.daemon)
            #expect(again.status == 7 && again.err.contains("already exists"), "\(again)")
            await expectEqual(hivemind("admin", "bundle", path, "--force", daemon: Self.daemon).status, 0)
            try expectEqual(FileManager.default.contentsOfDirectory(atPath: directory.path), ["fault.tar.gz"])
        }
    }

    @Test func `of a daemon that does not answer there is its log`() async throws {
        try await withTemporaryDirectory("bundle") { directory in
            let path = directory.file("fault.tar.gz")
            let daemon = FakeDaemon().fail("GET /v1/status", CLIError(.connection, "nobody answers"))
            await expectEqual(hivemind("admin", "bundle", path, daemon: daemon).status, 0)
            expectEqual(daemon.log, ["GET /v1/status"], "it is asked once")
            let content = try await text(path)
            #expect(content.contains("a line of the log"))
        }
    }
}
