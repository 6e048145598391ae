// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import AppManagement
@testable import Backend
@testable import Logs
@testable import ModelWeights

/// Jobs, schedules and the record of who did what, as the API takes them.
@Suite struct JobRouteTests {
    private static let work = #""spec":{"service":{"name":"","image":"work:1","replicas":2},"retries":1}"#
    /// Stays queued as long as the job `first` runs.
    private static let waiting =
        #""spec":{"service":{"name":"","image":"work:1","replicas":2},"retries":1,"after":["first"]}"#

    @Test func `a job is made from a name and a spec, and found by both its names`() async throws {
        try await withServer { server async throws in
            func post(_ body: String) async throws -> RawConnection.Answer {
                try await server.request(
                    "POST", "/v1/jobs?namespace=shop", headers: ["Idempotency-Key": "k"], body: body)
            }
            _ = try await server.node.startJob("first", namespace: "shop")
            let made = try await post(#"{"name":"load",\#(Self.waiting)}"#)
            expectEqual(made.status, 201, "\(made.text)")
            let job = try made.json(JobView.self)
            expectEqual(job.id, "load-\(made.headers["hivemind-index"] ?? "")")
            expectEqual(job.state, .queued)
            expectEqual(job.spec.service.restart, .no)
            expectEqual(job.spec.service.name, "load")
            expectEqual(job.spec.retryPauseMilliseconds, 10_000)
            let repeated = try await post(#"{"name":"load",\#(Self.waiting)}"#)
            try expectEqual(repeated.json(JobView.self).id, job.id, "the idempotency key is the same")
            for name in ["load", job.id] {
                try await expectEqual(
                    server.request("GET", "/v1/jobs/\(name)?namespace=shop").json(JobView.self).id, job.id)
            }
            for (query, count) in [
                ("state=queued", 1), ("state=running&name=load", 0), ("name=load", 1), ("", 2), ("limit=1", 1),
            ] {
                let list = try await server.request("GET", "/v1/jobs?\(query)").json(ItemList<JobView>.self)
                expectEqual(list.items.count, count, "\(query)")
            }
            try await server.expect([
                ("GET", "/v1/jobs/none", "", 404), ("GET", "/v1/jobs?state=lost", "", 400),
                ("GET", "/v1/jobs?limit=0", "", 400),
                ("POST", "/v1/jobs/load/cancel?namespace=shop", "", 200),
                ("GET", "/v1/jobs/load/results?namespace=shop", "", 200),
                ("GET", "/v1/jobs/none/results", "", 404), ("POST", "/v1/jobs/load/retry?namespace=shop", "", 201),
                ("DELETE", "/v1/jobs/\(job.id)?namespace=shop", "", 204),
            ])
            let long = String(repeating: "a", count: 29)
            for body in [
                #"{"name":"\#(long)",\#(Self.work)}"#, #"{"name":"a","spec":{"service":{"name":"","image":""}}}"#,
                #"{"name":"a","spec":{"service":{"name":"","image":"a"},"retries":101}}"#, "{}",
            ] {
                #expect([400, 422].contains(try await post(body).status), "\(body)")
            }
        }
    }

    @Test func `a retry and a trigger change the parameters they name, and keep the others`() async throws {
        try await withServer { server async throws in
            let service =
                #"{"name":"","image":"work:1","command":["exit","0"],"environment":{"A":"1","B":"2"},"labels":{"hivemind.parameters":"A B"}}"#
            let spec = #""spec":{"service":\#(service)}"#
            _ = try await server.request("POST", "/v1/jobs", body: #"{"name":"load",\#(spec)}"#)
            _ = try await server.request("PUT", "/v1/crons/night", body: #"{"schedule":"0 3 * * *",\#(spec)}"#)
            /// Only a job that has ended can be retried.
            func post(_ path: String, body: String) async throws -> RawConnection.Answer {
                try await eventually("all jobs have ended") {
                    try await server.request("GET", "/v1/jobs").json(ItemList<JobView>.self).items.allSatisfy(
                        \.state.isEnded)
                }
                return try await server.request("POST", path, body: body)
            }
            for path in ["/v1/jobs/load/retry", "/jobs/load/retry", "/v1/crons/night/trigger"] {
                let answer = try await post(path, body: #"{"parameters":{"B":"3","new_one":""}}"#)
                let made = try answer.json(JobView.self).spec.service
                expectEqual(made.environment, ["A": "1", "B": "3", "new_one": ""], "\(path)")
                expectEqual(made.labels, ["hivemind.parameters": "A B new_one"], "\(path)")
                for body in [#"{"parameters":{"a b":"1"}}"#, #"{"parameters":{"A":1}}"#] {
                    let status = try await post(path, body: body).status
                    #expect([400, 422].contains(status), "\(path) \(body)")
                }
            }
        }
    }

    @Test func `the last result of a copy's last try counts, and a long one is cut between characters`() {
        let at = Timestamp(milliseconds: 0)
        func line(_ task: String, _ text: String) -> AppLogLine {
            AppLogLine(task: TaskID(task), service: "work", at: at, stream: .stdout, text: text)
        }
        let copies: [JobResults.Copy] = (1...3).map { JobResults.Copy(copy: $0, task: "t\($0)") }
        var results = JobResults(job: "work-5", state: .completed, copies: 3, items: copies)
        let long = "a" + String(repeating: "é", count: JobResults.bytesMax)
        results.take([
            line("t1", "::result first"), line("t1", "::result  last"), line("t1", "::results no"),
            line("t2", "::result \(long)"), line("earlier", "::result no"), AppLogLine(notice: "b is silent", at: at),
        ])
        let wanted: [String?] = [" last", String(long.prefix(JobResults.bytesMax / 2)), nil]
        expectEqual(results.items.map(\.result), wanted)
        expectEqual(results.items.map(\.truncated), [false, true, false])
        expectEqual(results.notices, ["b is silent"])
    }

    @Test func `the installation of a model is a job, and is listed for those who ask`() async throws {
        try await withModelHub { hub in
            try await withServer { server async throws in
                try await server.node.installCompleteModel(from: hub)
                try await server.node.installEndlessModel(from: hub)
                let load = try await server.node.startJob("load").id
                for (query, ids) in [
                    ("", [load, "m.install", "there.install"]), ("&state=running", [load, "m.install"]),
                    ("&state=completed", ["there.install"]), ("&name=load", [load]), ("&name=m.install", ["m.install"]),
                ] {
                    let answer = try await server.request("GET", "/v1/jobs?installations=true\(query)")
                    let found = try answer.json(ItemList<JobView>.self).items.map(\.id).sorted()
                    expectEqual(found, ids, "\(query)")
                }
                let job = try await server.request("GET", "/v1/jobs/m.install").json(JobView.self)
                expectEqual(job.state, .running)
                expectEqual(job.spec.service.command, ["hivemind", "model", "install", "a/m"])
                try await server.expect([
                    ("POST", "/v1/jobs/there.install/cancel", "", 409), ("DELETE", "/v1/jobs/m.install", "", 409),
                    ("POST", "/v1/jobs/m.install/retry", "", 202),
                    ("POST", "/v1/jobs/m.install/retry?dry_run=true", "", 400),
                    ("GET", "/v1/jobs/m.install/results", "", 404), ("POST", "/v1/jobs/m.install/cancel", "", 200),
                ])
            }
        }
    }

    @Test func `an installation says what its volumes wait for, and is followed once it has completed`() throws {
        func model(_ second: WeightsVolumeView.Phase, _ reason: Reason? = nil) -> WeightsView {
            WeightsView(
                name: "m", namespace: "default", model: "a/m", endpoint: HubAddress.standard, revision: "main",
                commit: "c0", sizeBytes: 5, fileCount: 1, files: nil,
                volumes: [
                    WeightsVolumeView(volume: "model-m-1", node: "n1", phase: .ready),
                    WeightsVolumeView(volume: "model-m-2", node: "n2", phase: second, reason: reason),
                ], createdAt: Timestamp(milliseconds: 0))
        }
        let copying = Installations.why(model(.copying))
        expectEqual(copying.answer, "job `m.install` is running")
        expectEqual(copying.items.map(\.about), ["volume model-m-2"])
        let failed = model(.failed, Reason(.noSpace, "the disk is full"))
        expectEqual(Installations.why(failed).answer, "job `m.install` is failed: the disk is full")

        try Installations.checkFollowable(model(.ready))
        let early = #expect(throws: Problem.self) { try Installations.checkFollowable(model(.copying)) }
        expectEqual(early?.hint, "hivemind job wait m.install, then run this job")
        #expect(throws: Problem.self) { try Installations.checkFollowable(failed) }
    }

    @Test func `a schedule is put, paused and run by hand`() async throws {
        try await withServer { server async throws in
            let body = #"{"schedule":"0 3 * * *","zone":"UTC",\#(Self.work)}"#
            try await expectEqual(server.request("PUT", "/v1/crons/night", body: body).status, 201)
            for (method, path, status) in [
                ("GET", "/v1/crons", 200), ("GET", "/v1/crons/night", 200), ("POST", "/v1/crons/night/pause", 200),
                ("POST", "/v1/crons/night/resume", 200), ("POST", "/v1/crons/night/trigger", 201),
                ("DELETE", "/v1/crons/night", 204), ("GET", "/v1/crons/day", 404),
            ] {
                try await expectEqual(server.request(method, path).status, status, "\(path)")
            }
        }
    }

    @Test func `a skipped run changes neither the time nor the job of a schedule's last run`() async throws {
        try await withServer { server async throws in
            try await server.expect([
                ("PUT", "/v1/crons/night", #"{"schedule":"@yearly",\#(Self.work)}"#, 201),
                ("POST", "/v1/crons/night/trigger", "", 201),
            ])
            let key = ObjectKey(namespace: "default", name: "night")
            let before: CronView = try await Crons(server.node.backend).cron(key)
            let due: Timestamp = try #require(before.nextAt)
            _ = try await server.node.write(.fireCron(FireCron(cron: key, due: due, at: due, next: nil, isLate: true)))
            let after: CronView = try await Crons(server.node.backend).cron(key)
            expectEqual(after.nextAt, nil, "the run came due")
            expectEqual(after.lastAt, before.lastAt)
            expectEqual(after.lastJob, before.lastJob)
        }
    }

    @Test func `a scheduled job counts as a second writer of a volume only for other apps`() async throws {
        try await withServer { server async throws in
            let service: String =
                #"{"name":"","image":"work:1","replicas":1,"labels":{"hivemind.run-of":"shop/web"},"#
                + #""mounts":[{"type":"volume","source":"data","target":"/data"}]}"#
            try await server.expect([
                ("PUT", "/v1/crons/night", #"{"schedule":"@yearly","spec":{"service":\#(service)}}"#, 201),
                ("POST", "/v1/crons/night/trigger", "", 201),
            ])
            let backend: NodeBackend = server.node.backend
            let cron: CronView = try await Crons(backend).cron(ObjectKey(namespace: "default", name: "night"))
            try await eventually("another app is warned") {
                try await Deployer(backend).sharedVolumes(ObjectKey(name: "blog"), [cron.spec.service]).count == 1
            }
            let own: [Reason] = try await Deployer(backend).sharedVolumes(ObjectKey(name: "shop"), [cron.spec.service])
            #expect(own.isEmpty, "\(own)")
        }
    }

    @Test func `a policy names an app and its callers, and what cannot be read is said`() async throws {
        try await withServer { server async throws in
            func put(_ path: String, _ body: String) async throws -> Int {
                try await server.request("PUT", path, body: body).status
            }
            let good = #"{"to":"shop/db:5432","from":["web","namespace:ops","10.0.0.0/8"]}"#
            try await expectEqual(put("/v1/network-policies/guard", good), 201)
            for body in [
                #"{"to":"shop/db:x","from":["web"]}"#, #"{"to":"shop","from":[]}"#, #"{"to":"a/b/c","from":["web"]}"#,
                #"{"to":"shop","from":["namespace:"]}"#, #"{"to":"shop"}"#,
            ] {
                #expect([400, 422].contains(try await put("/v1/network-policies/guard", body)), "\(body)")
            }
            let calls = #"{"from":"shop/api","to":["db:5432","namespace:ops","10.0.0.0/8:443"]}"#
            try await expectEqual(put("/v1/egress-policies/out", calls), 201)
            for body in [#"{"from":"shop:80","to":["db"]}"#, #"{"from":"shop","to":[]}"#, #"{"from":"shop"}"#] {
                #expect([400, 422].contains(try await put("/v1/egress-policies/out", body)), "\(body)")
            }
            try await expectEqual(put("/v1/external-services/pay", #"{"external":"pay.example.org:443"}"#), 201)
            for place in ["localhost:80", "https://pay.example.org", ""] {
                let status = try await put("/v1/external-services/pay", #"{"external":"\#(place)"}"#)
                #expect([400, 422].contains(status), "\(place)")
            }
            try await expectEqual(put("/v1/route-fronts", #"{"trusted_ips":["10.0.0.0/8"]}"#), 200)
            #expect([400, 422].contains(try await put("/v1/route-fronts", #"{"trusted_ips":[]}"#)))
            try await expectEqual(put("/v1/network-default", #"{"default":"deny"}"#), 200)
            try await expectEqual(put("/v1/network-default", #"{"default":"deny","egress":true}"#), 200)
            #expect([400, 422].contains(try await put("/v1/network-default", #"{"default":"maybe"}"#)))
        }
    }

    @Test func `zones come from this machine's database, and no other file does`() throws {
        let berlin = try ZoneFile.rule(of: "Europe/Berlin").description
        expectEqual(berlin, "CET-1CEST,M3.5.0,M10.5.0/3")
        try expectEqual(ZoneFile.rule(of: "UTC"), .utc)
        for name in ["Europe/Nowhere", "../../../etc/passwd", "", "/etc/passwd", "Europe", "Europe//Berlin"] {
            #expect(throws: Problem.self, "\(name)") { try ZoneFile.rule(of: name) }
        }
        #expect(throws: Problem.self) { try ZoneFile.rule(of: "Europe/Berlin", in: "/nowhere") }
    }

    @Test(
        arguments: [
            ("::progress 42 half way there", 42, "half way there"), ("::progress 99.6%", 99, nil),
            ("::progress 400 x", 100, "x"),
            ("::progress soon done", nil, "soon done"),
        ] as [(String, Int?, String?)])
    func `a line of the output says how far a job is`(line: String, percent: Int?, text: String?) {
        let progress = JobProgress(line)
        expectEqual(progress?.percent, percent)
        expectEqual(progress?.text, text)
        expectEqual(JobProgress("::progress"), nil)
        expectEqual(JobProgress("progress 42"), nil)
    }
}
