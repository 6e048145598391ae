// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import TestSupport
import Testing

@testable import Routes

/// Tests the results that the daemon computes for both the web UI's forms and the CLI.
@Suite struct AppFormTests {
    private struct RollbackPreview: Decodable {
        var release: Int
        var losses: [DeployLoss]
        var specChanges: [SpecChange]
        var warnings: [Reason]
    }

    private static func app(_ fields: String) -> String { #"{"services":[{"name":"web",\#(fields)}]}"# }

    @Test func `the dry run of a rollback lists changes and losses, and hides values`() async throws {
        try await withServer { server async throws in
            let first: String = #""image":"nginx:1","environment":{"KEY":"one"}"#
            let second: String =
                #""image":"nginx:2","replicas":2,"environment":{"KEY":"two"},"#
                + #""mounts":[{"type":"volume","source":"data-{replica}","target":"/data"}]"#
            for fields in [first, second] {
                try await server.expect([("PUT", "/v1/apps/web", Self.app(fields), 202)])
                try await server.node.waitForRollout(of: "web")
            }
            let answer = try await server.request("POST", "/v1/apps/web/rollback?dry_run=true")
            let preview: RollbackPreview = try answer.json(RollbackPreview.self)
            expectEqual(preview.release, 1)
            #expect(preview.warnings.isEmpty)
            expectEqual(preview.losses.map(\.kind), [.volume])
            expectEqual(preview.specChanges.map(\.field), ["env KEY", "image", "volume /data"])
            #expect(!answer.text.contains("two"))
            try await expectEqual(server.request("GET", "/v1/apps/web").json(AppView.self).release, 2)
        }
    }

    @Test func `a job gets the settings of a service, without its ports and replicas`() async throws {
        try await withServer { server async throws in
            let fields: String =
                #""image":"shop:1","replicas":3,"environment":{"A":"b"},"ports":[{"container_port":80}]"#
            try await server.expect([("PUT", "/v1/apps/web", Self.app(fields), 202)])
            let job: JobSpec = try await server.request("GET", "/v1/apps/web/job-spec").json(JobSpec.self)
            expectEqual(job.service.environment, ["A": "b"])
            #expect(job.service.ports.isEmpty)
            expectEqual(job.service.replicas, 1)
            expectEqual(RunOf(job.service), RunOf(app: "web", service: "web"))
            expectEqual(job.declaringService, nil)
        }
    }

    @Test func `passwords are stored as hashes that a route accepts, and a path below it inherits them`()
        async throws
    {
        try await withServer { server async throws in
            try await server.expect([
                ("PUT", "/v1/apps/web", Self.app(#""image":"shop:1""#), 202),
                ("PUT", "/v1/secrets/users", #"{"data":"ann:a b:c\r\nbob:x\n","encoding":"passwords"}"#, 201),
                ("PUT", "/v1/routes/shop.test", #"{"app":"web","port":80,"users":"users"}"#, 201),
            ])
            let path = try await server.request("PUT", "/v1/routes/shop.test/api", body: #"{"app":"web","port":80}"#)
            try expectEqual(path.json(WebRouteView.self).inherited?.usersFrom, "shop.test")
        }
    }

    @Test(arguments: ["", "ann", "ann:", ":secret", "a n:secret", "#ann:secret", "ann:secret\nann:secret"])
    func `a faulty list of passwords is rejected without its content`(text: String) async {
        let problem: Problem? = await #expect(throws: Problem.self) {
            try await PasswordHashes.file(of: SecretBytes(Array(text.utf8)))
        }
        expectEqual(problem?.detail.contains("secret"), false)
    }
}
