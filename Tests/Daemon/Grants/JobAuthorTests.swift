// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import Backend
@testable import DaemonSupport

/// A job that a limited token stored stays within its limits.
@Suite struct JobAuthorTests {
    private static func store(_ origin: String, by client: TokenClient, _ scene: WorkScene) async throws {
        let job = JobSpec(service: ServiceSpec(name: "report", image: "report:1", mounts: [WorkScene.data]))
        let spec = String(decoding: try JSON.encode(job), as: UTF8.self)
        if origin == "job" {
            try await scene.send(client, "POST", "/v1/jobs", #"{"name":"report","spec":\#(spec)}"#)
            return
        }
        try await scene.send(client, "PUT", "/v1/crons/report", #"{"schedule":"@yearly","spec":\#(spec)}"#)
        try await scene.send(client, "POST", "/v1/crons/report/trigger")
        if origin == "deleted schedule" { try await scene.send(client, "DELETE", "/v1/crons/report") }
    }

    /// Ends the newest job, and returns the status of an admin's retry.
    private static func retry(_ scene: WorkScene) async throws -> Int {
        _ = try await scene.admin.send("POST", "/v1/jobs/report/cancel?namespace=team")
        return try await eventually("the job's tasks have ended") { () -> Int? in
            let status = try await scene.admin.send("POST", "/v1/jobs/report/retry?namespace=team").status
            return status == 409 ? nil : status
        }
    }

    @Test(arguments: ["job", "schedule", "deleted schedule"], [true, false])
    func `an admin's retry gives a team's job no volume that has become protected`(origin: String, byTeam: Bool)
        async throws
    {
        try await WorkScene.run { scene in
            try await Self.store(origin, by: byTeam ? scene.team : scene.admin, scene)
            try await expectEqual(Self.retry(scene), 201)
            try await scene.deploy(WorkScene.web(onNode: true), by: scene.admin)
            try await expectEqual(Self.retry(scene), (byTeam ? 403 : 201))
            let later = Clock.now() + 3_600_000
            let unused = try await scene.backend.state.read {
                try GrantSweeper.unused(in: $0, namespace: "team", now: later)
            }
            #expect(unused.isEmpty)
        }
    }

    @Test func `the run of a paused schedule can be retried only after a take-over`() async throws {
        try await WorkScene.run { scene in
            try await Self.store("schedule", by: scene.team, scene)
            try await scene.revokeTeam()
            try await expectEqual(Self.retry(scene), 403)
            try await expectEqual(scene.takeOver("schedule", "report", by: scene.admin), 200)
            try await expectEqual(Self.retry(scene), 201)
        }
    }

    @Test func `a team cannot list the files of a protected volume`() async throws {
        try await WorkScene.run { scene in
            for onNode in [false, true] {
                try await scene.deploy(WorkScene.web(onNode: onNode), by: scene.admin)
                try await expectEqual(scene.team.send("GET", "/v1/volumes/data/files").status, (onNode ? 403 : 200))
            }
        }
    }
}
