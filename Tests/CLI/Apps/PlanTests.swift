// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import CommandSupport
@testable import Console

/// What a deploy would do, on the command line.
@Suite struct PlanTests {
    private static let id = "5-00000000-00000000-00000000-00000000"

    private static func plan(_ services: ServicePlanView...) -> AppPlanView {
        AppPlanView(id: id, name: "web", namespace: "default", version: 5, services: services, warnings: nil)
    }

    private static var changed: ServicePlanView {
        var service = ServicePlanView(
            name: "web", action: .changed,
            changes: [SpecChange(service: "web", field: "image", from: "web:1", to: "web:2")])
        service.nodes = [
            PlacementPlanView(node: "a", starts: 2, stays: 0, image: .here),
            PlacementPlanView(node: "b", starts: 1, stays: 1, image: .registry),
        ]
        service.image = ImagePlanView(name: "web:2", digest: "sha256:0", nodes: ["a"], isInRegistry: true)
        return service
    }

    @Test func `a plan shows what changes, where, whence the image, and its id`() async throws {
        let daemon = FakeDaemon().on("POST /v1/apps/web/plan", .ok(Self.plan(Self.changed)))
        let result = await hivemind("app", "plan", "web", "--image", "web:2", daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
        for words in [
            "new on a x2, b; 1 unchanged", "web:2, already on the nodes, from the registry", "web:1",
            "plan \(Self.id)\n",
        ] {
            #expect(result.out.contains(words), "\(result.out)")
        }
        let name = await hivemind("app", "plan", "web", "--image", "web:2", "-o", "name", daemon: daemon)
        expectEqual(name.out, "\(Self.id)\n")
        let dry = await hivemind("app", "deploy", "web", "--image", "web:2", "--dry-run", daemon: daemon)
        expectEqual(dry.out, result.out)
        expectEqual(Set(daemon.log), ["POST /v1/apps/web/plan"])
    }

    @Test func `a plan starts with its grave losses`() {
        var plan = Self.plan(Self.changed)
        plan.losses = [
            DeployLoss(.service, service: "db", name: "db", "the app loses its service `db`"),
            DeployLoss(.setting, service: "web", name: "user", "`web` loses its user"),
        ]
        #expect(DeployPlan.text(plan, .plain).hasPrefix("warning: the app loses its service `db`\n\nSERVICE"))
    }

    @Test func `what stops first says why, and what finds no node or image is named`() {
        var stopped = Self.changed
        stopped.interruption = .stoppedFirst
        stopped.interruptionReason = "two must not write `/data` at the same time"
        stopped.unplaced = 1
        stopped.reason = Reason(.noNode, "no node has room")
        var lost = ServicePlanView(name: "db", action: .added, changes: [])
        lost.image = ImagePlanView(name: "db:1", reason: Reason(.imageNotFound, "nobody has `db:1`"))
        let gone = ServicePlanView(name: "old", action: .removed, changes: [])
        let text = DeployPlan.text(Self.plan(lost, gone, stopped), .plain)
        for words in [
            "service stops before its replacement starts: two must not write `/data`", "1 without a node",
            "web: no node has room",
            "db: nobody has `db:1`", "removed",
        ] {
            #expect(text.contains(words), "\(text)")
        }
        let idle = ServicePlanView(name: "web", action: .unchanged, changes: [])
        #expect(DeployPlan.text(Self.plan(idle), .plain).contains("nothing would change"))
    }

    @Test func `a deploy with a plan asks whether it holds, and carries its id`() async throws {
        let daemon = DeployTests.daemon(Sample.rollout(.succeeded), isNew: true)
            .on("POST /v1/apps/web/plan?plan=\(Self.id)", .ok(Self.plan(Self.changed)))
            .on(
                "PUT /v1/apps/web?plan=\(Self.id)",
                .ok(Sample.app(status: .deploying, ready: 0), status: 202, operation: "op1"))
        let result = await hivemind("app", "deploy", "web", "--image", "web:2", "--plan", Self.id, daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
        #expect(daemon.log.contains("PUT /v1/apps/web?plan=\(Self.id)") && !daemon.log.contains("PUT /v1/apps/web"))

        let stale = DeployTests.daemon(Sample.rollout(.succeeded), isNew: true).on(
            "POST /v1/apps/web/plan?plan=old",
            .problem(Problem(.preconditionFailed, "the plan does not hold any more: the app was changed")))
        let refused = await hivemind("app", "deploy", "web", "--image", "web:2", "--plan", "old", daemon: stale)
        expectEqual(refused.status, CLIExitStatus.conflict.rawValue)
        #expect(refused.err.contains("the app was changed"))
        #expect(!stale.log.contains { $0.hasPrefix("PUT") })
        let dry = await hivemind(
            "app", "deploy", "web", "--image", "web:2", "--plan", "old", "--dry-run", daemon: stale)
        expectEqual(dry.status, CLIExitStatus.conflict.rawValue, "\(dry)")
    }

    @Test func `without a name it is about the Compose file, which names its app itself`() async throws {
        let directory = try TemporaryDirectory("plan")
        defer { directory.remove() }
        let text = """
            name: web
            services:
              web: {image: "web:2", x-hivemind: {routes: [shop.example.com]}}
            """
        try Data(text.utf8).write(to: URL(filePath: directory.file("compose.yaml")))
        let daemon = FakeDaemon().on("POST /v1/apps/web/plan", .ok(Self.plan(Self.changed)))
            .on("GET /v1/nodes?consistency=local", .ok(Sample.list(Sample.node)))
            .on("GET /v1/apps/web", .problem(Problem(.notFound, "no")))
            .on("GET /v1/routes", .ok(ItemList<WebRouteView>(items: [], index: 1)))
        let file = directory.file("compose.yaml")
        let result = await hivemind("app", "plan", "-f", file, daemon: daemon)
        #expect(result.status == 0 && result.out.contains("plan \(Self.id)"), "\(result)")
        #expect(!daemon.log.contains { $0.hasPrefix("PUT") })
        for more in [["--replicas", "3"], ["--image", "nginx"], ["--env", "A=1"], ["--domain", "a.example.com"]] {
            let both = await hivemind(["app", "plan", "-f", file] + more, daemon: daemon)
            #expect(both.status == 2 && both.err.contains("cannot be combined with a Compose file"), "\(both)")
        }
    }
}
