// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Testing

@testable import Routes

/// What clients of a model manager send, and the names they read.
@Suite struct ManagerShapeTests {
    private func object(_ answer: RawConnection.Answer) throws -> [String: Any] {
        try #require(try JSONSerialization.jsonObject(with: answer.body) as? [String: Any], "\(answer.text)")
    }

    @Test(arguments: [#""hfModelId":"a/m","target":"a/m","overwrite":false"#, #""model":"a/m""#])
    func `an installation is a job that can be asked for`(fields: String) async throws {
        try await withModelHub { hub in
            try await withServer { server async throws in
                let answer = try await server.request(
                    "POST", "/weights/install", body: #"{\#(fields),"endpoint":"\#(hub)"}"#)
                expectEqual(answer.status, 202)
                try expectEqual(answer.json(WeightsView.self).name, "m")
                let begun = try object(answer)
                let job = try #require(begun["job"] as? [String: Any])
                expectEqual(job["id"] as? String, "m.install")
                expectEqual(begun["jobUrl"] as? String, "/jobs/m.install")
                let found = try await server.request("GET", "/jobs/m.install")
                try expectEqual(found.json(JobView.self).state, .running)
                let theirs = try object(found)
                expectEqual(theirs["status"] as? String, "running")
                expectEqual(theirs["type"] as? String, "weight_install")
                expectEqual((theirs["payload"] as? [String: Any])?["hfModelId"] as? String, "a/m")
                expectEqual(theirs["createdAt"] as? String, theirs["created_at"] as? String)
            }
        }
    }

    @Test func `installations stand among the jobs, for both kinds of clients`() async throws {
        try await withModelHub { hub in
            try await withServer { server async throws in
                try await server.node.installEndlessModel(from: hub)
                let first = try await server.node.startJob("first").id
                let job = #"{"name":"load","spec":{"service":{"name":"","image":"work:1"},"after":["first"]}}"#
                let load = try await server.request("POST", "/v1/jobs", body: job).json(JobView.self).id
                for (query, ids) in [
                    ("", [first, load, "m.install"]), ("?status=pending", [load]),
                    ("?state=running", [first, "m.install"]),
                    ("?type=weight_install", ["m.install"]), ("?modelId=A/M", ["m.install"]), ("?name=load", [load]),
                    ("?name=m.install", ["m.install"]), ("?status=failed", []),
                ] {
                    let answer = try await server.request("GET", "/jobs\(query)")
                    let ours = try answer.json(ItemList<JobView>.self).items.map(\.id)
                    let jobs = try #require(try object(answer)["jobs"] as? [[String: Any]])
                    #expect(ours.sorted() == ids && jobs.compactMap { $0["id"] as? String }.sorted() == ids, "\(query)")
                }
                try await expectEqual(server.request("GET", "/jobs?status=lost").status, 400)
                try await expectEqual(server.request("GET", "/v1/jobs").json(ItemList<JobView>.self).items.count, 2)
            }
        }
    }

    @Test func `an installation is cancelled and begun again like a job, unless it is over`() async throws {
        try await withModelHub { hub in
            try await withServer { server async throws in
                try await server.node.installCompleteModel(from: hub)
                try await server.node.installEndlessModel(from: hub)
                try await expectEqual(server.request("POST", "/jobs/m.install/retry").status, 202)
                let cancelled = try await server.request("POST", "/jobs/m.install/cancel")
                try expectEqual(cancelled.json(JobView.self).state, .cancelled)
                let job = try #require(try object(cancelled)["job"] as? [String: Any])
                expectEqual(cancelled.status, 200)
                expectEqual(job["status"] as? String, "cancelled")
                try await expectEqual(server.request("POST", "/jobs/there.install/cancel").status, 409)
                try await expectEqual(server.request("POST", "/jobs/M.install/retry").status, 400)
            }
        }
    }

    @Test func `a model of a catalog is checked as the definition that it would be here`() async throws {
        try await withModelHub { hub in
            try await withServer { server async throws in
                try await server.node.installEndlessModel(from: hub)
                let model = """
                    {"id":"Chat.1","hfModelId":"a/m","runtime":"vllm-runtime","tolerations":[{"key":"gpu"}],
                    "env":[{"name":"HF_TOKEN","valueFrom":{"secretKeyRef":{"name":"hub","key":"token"}}}],
                    "vllm":{"maxModelLen":4096,"dtype":"float16"},"resources":{"limits":{"nvidia.com/gpu":"2"}}}
                    """
                let answer = try await server.request("POST", "/catalog/validate", body: model)
                let result = try object(answer)
                #expect(answer.status == 200 && result["valid"] as? Bool == true, "\(answer.text)")
                let weights = try await server.request("GET", "/v1/weights/m").json(WeightsView.self)
                let entry = try JSONDecoder().decode(ManagerCatalogModel.self, from: Data(model.utf8))
                try expectEqual(
                    entry.definition(installed: [weights]),
                    #"{"arguments":["--dtype","float16"],"context":4096,"env":{},"name":"chat-1","resources":{"gpus":2},"#
                        + #""runtime":"vllm","secrets":{"HF_TOKEN":"hub"},"weights":"m"}"#)
                let checks = try #require(result["checks"] as? [[String: String]])
                expectEqual(checks.map { $0["status"] }, ["pass", "warn", "warn", "warn"], "\(checks)")
                let unknown = try await server.request(
                    "POST", "/catalog/validate", body: #"{"id":"a","hfModelId":"a/m","runtime":"none"}"#)
                #expect(try unknown.status == 400 && object(unknown)["valid"] as? Bool == false, "\(unknown.text)")
                try await expectEqual(server.request("POST", "/catalog/validate", body: "{}").status, 400)
            }
        }
    }

    @Test func `a served model has its name on the hub beside ours, and each name once`() throws {
        let installed = WeightsView.sample("m", .fetching)
        let service = ServiceView(
            name: "chat", app: "chat", namespace: "default", version: 1, image: "vllm", imageDigest: "",
            replicas: ReplicaCounts(desired: 1, running: 1, ready: 1), vip: nil, endpointMode: .vip, endpoints: [],
            ports: [], reason: nil, spec: ServiceSpec(name: "chat", image: "vllm"))
        let label = ServedModelLabel(runtime: "vllm", port: 8000, volume: "model-m")
        let model = ServedModelView(AppView.sample("chat"), service, label)
        let theirs = ManagerModel(model, installed: [installed])
        expectEqual(theirs.hfModelId, "a/m")
        let text = String(decoding: try ManagerRoutes.joined(model, theirs), as: UTF8.self)
        #expect(text.contains(#","displayName":"chat","hfModelId":"a/m","id":"chat"}"#), "\(text)")
        let status = ManagerRuntimeStatus([model], at: .epoch)
        expectEqual(status.inferenceService?.ready, "True")
        expectEqual(status.deployments.map(\.readyReplicas), [1])
    }

    @Test func `a model that was rolled back twice has the version that last worked`() {
        func release(_ number: Int, _ state: RolloutView.State) -> ReleaseView {
            ReleaseView(
                release: number, current: number == 4, image: "vllm", changes: nil, state: state,
                createdAt: .epoch)
        }
        let failed: [ReleaseView] = [release(4, .rolledBack), release(3, .rolledBack)]
        let worked: [ReleaseView] = [release(2, .succeeded), release(1, .succeeded)]
        expectEqual(ModelRoutes.version(among: failed + worked), 2)
        expectEqual(ModelRoutes.version(among: failed), nil)
    }

    @Test func `a model of a catalog fails when none of its installed files has weights`() {
        let model = ManagerCatalogModel(id: "chat", hfModelId: "a/m")
        var installed = WeightsView.sample("there", .ready)
        let without: [ServedModelReport.Verdict] = model.remarks(installed: [installed]).map(\.verdict)
        expectEqual(without, [.fail])
        installed.files = [WeightsFile(path: "model.safetensors", sizeBytes: 5, digest: nil)]
        let with: [ServedModelReport.Verdict] = model.remarks(installed: [installed]).map(\.verdict)
        expectEqual(with, [.pass])
    }
}
