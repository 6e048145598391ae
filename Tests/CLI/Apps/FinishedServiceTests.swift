// SPDX-License-Identifier: Apache-2.0
import APIModel
import Model
import Testing

struct FinishedServiceTests {
    @Test func `a service that has run to its end is not waited for when another one starts`() async {
        var app = Sample.app(
            of: ServiceSpec(name: "worker", image: "x"), ServiceSpec(name: "migrate", image: "x", restart: .no))
        app.replicas = ReplicaCounts(desired: 2, running: 1, ready: 1)
        app.services[1].replicas = ReplicaCounts(desired: 1, running: 0, ready: 0)
        app.services[1].reason = Reason(.completed, "finished with exit code 0")
        let daemon = FakeDaemon().on("POST /v1/apps/web/start?service=worker", .ok(app, status: 202))
            .on("GET /v1/apps/web", .ok(app))
        let result = await hivemind("start", "web/worker", daemon: daemon)
        #expect(result.status == 0 && result.err.contains("web: 1/1 ready"), "\(result)")
    }
}
