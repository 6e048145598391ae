// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import Model
import Testing

@testable import Kubernetes
@testable import Projects

/// Features of Helm charts beyond plain Deployments.
@Suite struct KubernetesChartTests {
    private static func job(_ name: String, _ events: String, weight: Int = 0, kind: String = "Job") -> String {
        let pod = "{restartPolicy: Never, containers: [{name: c, image: a}]}"
        return """
            kind: \(kind)
            metadata: {name: \(name), annotations: {helm.sh/hook: "\(events)", helm.sh/hook-weight: "\(weight)"}}
            spec: \(kind == "Pod" ? pod : "{template: {spec: \(pod)}}")
            ---

            """
    }

    private static let web =
        "kind: Deployment\nmetadata: {name: web}\nspec: {template: {spec: {containers: [{name: c, image: a}]}}}\n"

    // MARK: - Hooks

    @Test(
        arguments: ["pre-delete", "post-delete", "pre-rollback,post-rollback", "test", "test-success", "pre-instal"],
        ["Job", "Pod"])
    func `delete, rollback and test hooks are left out, and named`(events: String, kind: String) throws {
        let plan = try KubernetesSample.plan(Self.job("x", events, kind: kind))
        #expect(plan.isEmpty && plan.refused.isEmpty && plan.hasSkippedHooks)
        #expect(plan.findings.map(\.verdict) == [.ignored] && plan.findings[0].message.contains("hook"))
    }

    @Test func `hooks are ordered by weight and name, and a hook Pod is a job that runs once`() throws {
        let plan = try KubernetesSample.plan(
            Self.job("c", "pre-install", weight: 10) + Self.job("b", "pre-install", weight: 9)
                + Self.job("a", "pre-install", weight: 10, kind: "Pod") + Self.job("z", "pre-install", weight: -1))
        #expect(plan.jobs.map(\.name) == ["z", "b", "a", "c"] && plan.apps.isEmpty && plan.jobs[2].spec.retries == 0)
    }

    /// The jobs and apps that an import creates, in order.
    private static func imported(
        isNew: Bool, wasInterrupted: Bool = false, jobsEnd state: JobState = .completed, _ flags: String...
    ) async throws
        -> (made: [String], result: RunResult)
    {
        let text =
            job("after", "post-install") + job("before", "pre-install,pre-upgrade") + job("later", "post-upgrade")
            + job("wipe", "pre-delete") + web
        let at = FakeTerminal.now
        let view = JobView(
            id: "j-1", name: "j", namespace: "default", state: state, exitCode: nil, reason: nil, cron: nil,
            scheduledAt: nil,
            createdAt: at, startedAt: at, endedAt: at, copies: .init(total: 1, running: 0, completed: 0, failed: 0),
            version: 1,
            spec: JobSpec(service: ServiceSpec(name: "j", image: "a")))
        var app = Sample.app()
        app.services[0].spec.labels[OriginLabel.kubernetes] = "kube"
        let missing = APIReply.problem(Problem(.notFound, "no app `web`"))
        let daemon = FakeDaemon().on("GET /v1/apps/web", isNew ? missing : .ok(app)).on("PUT /v1/apps/web", .ok(app))
            .on("POST /v1/jobs", .ok(view)).on("GET /v1/jobs/j-1", .ok(view))
        let mark = "/v1/configs/hivemind.installing.web"
        let config = APIReply.ok(ConfigView(name: "mark", namespace: "default", data: "", version: 1))
        daemon.on("GET \(mark)", wasInterrupted ? config : missing).on("PUT \(mark)", config).on(
            "DELETE \(mark)", .empty)
        let result = await hivemind(
            ["import", "kube", "-"] + flags, daemon: daemon, options: FakeTerminal.Options(input: text))
        let made = result.out.split(separator: "\n").compactMap { line -> String? in
            line.contains("runs as job") || line.hasPrefix("app ")
                ? line.split(separator: "`").dropFirst().first.map(String.init) : nil
        }
        expectEqual(daemon.log.count { $0 == "POST /v1/jobs" || $0 == "PUT /v1/apps/web" }, made.count, "\(result)")
        return (made, result)
    }

    @Test func `install hooks run at the first import and upgrade hooks at later ones`() async throws {
        try await expectEqual(Self.imported(isNew: true).made, ["before", "web", "after"])
        try await expectEqual(Self.imported(isNew: false).made, ["before", "web", "later"])
        try await expectEqual(Self.imported(isNew: false, "--hooks", "install").made, ["before", "web", "after"])
        try await expectEqual(Self.imported(isNew: false, wasInterrupted: true).made, ["before", "web", "after"])
        try await expectEqual(Self.imported(isNew: true, "--hooks", "none").made, ["web"])
    }

    @Test func `a failing pre hook stops the import before any app changes`() async throws {
        let (made, result) = try await Self.imported(isNew: true, jobsEnd: .failed)
        #expect(made == ["before"] && result.status == 9 && result.err.contains("job logs j-1"), "\(result)")
    }

    // MARK: - Probes

    @Test func `each probe keeps its handler, times and thresholds`() throws {
        let plan = try KubernetesSample.app(
            """
            ports: [{name: web, containerPort: 8443}], env: [{name: PORT, value: "6379"}],
            readinessProbe: {httpGet: {path: "a b", port: web, scheme: HTTPS, httpHeaders: [{name: Host, value: h}]},
            initialDelaySeconds: 3, periodSeconds: 2, successThreshold: 2, failureThreshold: 1},
            livenessProbe: {exec: {command: [ping, "$(PORT)"]}, initialDelaySeconds: 300, periodSeconds: 60, timeoutSeconds: 7},
            startupProbe: {grpc: {port: 9, service: cart}, failureThreshold: 30}
            """)
        let expected = HealthCheck(
            .http(path: "/a%20b", port: 8443, https: true, headers: [.init(name: "Host", value: "h")]),
            intervalMilliseconds: 2000, timeoutMilliseconds: 1000, retries: 1, startPeriodMilliseconds: 600_000,
            separate: SeparateProbes(
                initialDelayMilliseconds: 3000, successes: 2,
                liveness: RestartProbe(
                    .command(["ping", "6379"]), initialDelayMilliseconds: 300_000, intervalMilliseconds: 60_000,
                    timeoutMilliseconds: 7000),
                startup: RestartProbe(.grpc(port: 9, service: "cart"), timeoutMilliseconds: 1000, retries: 30)))
        expectEqual(plan.apps.first?.services.first?.health, expected)
        #expect(plan.findings.allSatisfy { $0.verdict == .honoured }, "\(plan.ranked.prefix(3))")
        try expectEqual(KubernetesSample.app().apps.first?.services.first?.health, HealthCheck(.disabled))
    }

    // MARK: - Names

    @Test func `a StatefulSet has ordinals, and its headless Service does not take the other's address`() throws {
        let plan = try KubernetesSample.plan(
            """
            kind: StatefulSet
            metadata: {name: db}
            spec: {serviceName: peers, ordinals: {start: 5}, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: a,
              env: [{name: N, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}]}]}}}
            ---
            kind: Service
            metadata: {name: sql}
            spec: {selector: {app: db}, ports: [{port: 80, targetPort: 5432}]}
            ---
            kind: Service
            metadata: {name: peers}
            spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: db}}
            """)
        let db = try #require(plan.apps.first?.services.first)
        expectEqual(db.replica(2).hostname, "db-6")
        expectEqual(db.replica(2).environment["N"], "6")
        expectEqual(db.options?.domainName, "peers.default.svc.cluster.local")
        expectEqual(db.update?.order, .stopFirst)
        expectEqual(db.endpointMode, .vip)
        expectEqual(db.discovery?.unready?.first, "peers")
        expectEqual(db.discovery?.forwarded, [.init(port: 80, containerPort: 5432)])
    }

    @Test(arguments: [80, 8080])
    func `a ClusterIP Service publishes replicas that are not ready, or warns`(target: Int) throws {
        let plan = try KubernetesSample.app(
            spec: """
                replicas: 1
                ---
                kind: Service
                metadata: {name: front}
                spec: {selector: {app: a}, publishNotReadyAddresses: true, ports: [{port: 80, targetPort: \(target)}]}
                """)
        expectEqual(plan.apps.first?.services.first?.discovery?.unready?.first, (target == 80 ? "front" : nil))
        expectEqual(plan.ranked.first.map(plan.impact), (target == 80 ? .routine : .breaking))
    }

    // MARK: - Numbers

    @Test func `every amount of millicores is exact`() throws {
        let wrong = (1...4000).filter { KubeQuantity.roundedUp((KubeQuantity.value("\($0)m") ?? 0) * 1000) != $0 }
        expectEqual(wrong, [])
        expectEqual(KubeQuantity.roundedUp(0.1), 1)
        let plan = try KubernetesSample.app("resources: {limits: {cpu: 700m, memory: 1.1G}}")
        let resources = plan.apps.first?.services.first?.resources
        expectEqual(resources?.cpuMillis, 700)
        expectEqual(resources?.memoryBytes, 1_100_000_000)
    }

    @Test(
        arguments: [
            ("0 3 */2 * 1", "0 3 1-31/2 * 1"), ("0 3 1 * */2", "0 3 1 * 0-6/2"), ("0 3 */2 * *", "0 3 */2 * *"),
            ("0 3 * * 1/2", "0 3 * * 1-6/2"), ("@every 1h", "0 */1 * * *"), ("@every 15m", "*/15 * * * *"),
            ("CRON_TZ=UTC @daily", "@daily"), ("@every 7m", nil),
        ] as [(String, String?)])
    func `schedules mean what they mean in Kubernetes`(given: String, expected: String?) throws {
        let plan = try KubernetesSample.plan(
            """
            kind: CronJob
            metadata: {name: a}
            spec: {schedule: "\(given)", jobTemplate: {spec: {template: {spec: {containers: [{name: a, image: a}]}}}}}
            """)
        expectEqual(plan.crons.first?.request.schedule, expected)
        expectEqual(plan.refused.isEmpty, (expected != nil))
    }

    // MARK: - Findings

    @Test func `findings that can break an app come first, and routine ones are one line`() async throws {
        let accounts = (1...30).map { "kind: ServiceAccount\nmetadata: {name: a\($0)}\n---\n" }.joined()
        let text =
            accounts + """
                kind: Pod
                metadata: {name: web}
                spec: {containers: [{name: c, image: a, tty: true}],
                  serviceAccountName: a1}
                ---
                kind: RoleBinding
                metadata: {name: b}
                roleRef: {kind: ClusterRole, name: view}
                subjects: [{kind: ServiceAccount, name: a1}]
                """
        func run(_ flags: String...) async -> String {
            await hivemind(
                ["import", "kube", "-", "--dry-run"] + flags, daemon: FakeDaemon(),
                options: FakeTerminal.Options(input: text)
            ).out
        }
        let lines = await run().split(separator: "\n").drop { !$0.hasPrefix("OBJECT") }.dropFirst()
        #expect(lines.count == 3 && lines.first?.contains("Kubernetes API") == true, "\(lines)")
        expectEqual(lines.last, "32 routine differences need no action; --all lists them")
        #expect(await run("--all").contains("ServiceAccount/a30"))
        #expect(await run("-o", "json").contains("ServiceAccount/a30"))
    }
}
