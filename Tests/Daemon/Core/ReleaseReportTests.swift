// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Orchestrator
import Store
import TestSupport
import Testing

@testable import AppManagement
@testable import Backend
@testable import HTTPAPI
@testable import SimulatedEffects

@Suite struct ReleaseReportTests {
    @Test func `why lists each failing task in its items, and their common cause once`() async throws {
        try await withServer { server async throws in
            var service = ServiceSpec(name: "web", image: "nginx")
            service.replicas = 2
            let tasks: [TaskView] = try await server.node.deploy("web", [service])
            try await server.node.waitForRollout(of: "web")
            let view: WhyView = try await eventually("both tasks are listed") { () -> WhyView? in
                for container in try await server.node.runtime.containers() {
                    server.node.runtime.end(container.id, code: 3)
                }
                let text: String = try await server.request("GET", "/v1/why/app/web").text
                let answer: WhyView = try JSON.decode(WhyView.self, from: Data(text.utf8))
                let subjects: [String] = answer.items.map(\.about)
                for task in tasks {
                    let name: String = "task \(task.id)"
                    guard subjects.contains(name), subjects.contains(where: { $0.hasPrefix("\(name) at ") })
                    else { return nil }
                }
                let causes: [WhyView.Cause] = answer.causes ?? []
                return causes.contains(where: { $0.replicas == 2 }) ? answer : nil
            }
            #expect(view.items.allSatisfy { $0.reason != nil && $0.task == nil })
            expectEqual(view.findings?.contains { $0.subject.hasPrefix("task ") }, false)
        }
    }

    @Test(arguments: [
        ("shop", "team", false), ("other/shop", "team", false), ("team/shop", "team", true), ("shop", "default", true),
    ])
    func `a port conflict names only an app of the caller's namespace`(owner: String, namespace: String, isNamed: Bool)
    {
        let parts = owner.split(separator: "/")
        let key = ObjectKey(namespace: parts.count > 1 ? String(parts[0]) : "default", name: "shop")
        let conflict = Problem(.portConflict, "\(owner) has 5432/tcp", hint: "delete \(owner)")
            .about(Problem.Subject(kind: "port", name: "5432/tcp"), ownedBy: Problem.Subject(kind: "app", key))
        let problem = conflict.hidingNames(outside: namespace)
        expectEqual(problem.description.contains("shop"), isNamed)
        #expect(problem.detail.contains("5432/tcp"))
        #expect(isNamed ? problem == conflict : problem.owner == nil)
    }

    @Test func `a domain conflict does not name the other namespace or its domains`() {
        let conflict = Problem(.conflict, "rival has *.example", hint: "contact rival")
            .about(Problem.Subject(kind: "domain", name: "a.example"), ownedBy: .namespace("rival"))
        let problem = conflict.hidingNames(outside: "team")
        expectEqual(problem.detail, "domain `a.example` belongs to another namespace")
        expectEqual(problem.hint, "choose another domain, or contact an admin")
        expectEqual(problem.owner, nil)
    }

    @Test func `an app in a crash loop is degraded and not ready while its process is up`() throws {
        let state = try StateMachine(path: nil), key = ObjectKey(name: "web")
        let now = Timestamp(milliseconds: 1_700_000_000_000)
        var index: UInt64 = 0
        func apply(_ change: Change) throws {
            index += 1
            _ = try state.apply([StateMachine.Input(index: index, term: 1, command: Command(at: now, change: change))])
        }
        let subnet = try #require(IPv4Subnet("10.210.0.0/24"))
        try apply(
            .putNode(
                NodeRow(
                    id: "n1", name: "n1", member: 1, address: "10.0.0.1", subnet: subnet, cpuMillis: 1000,
                    memoryBytes: 1 << 30, version: "1")))
        try apply(.putApp(PutApp(spec: AppSpec(key: key, services: [ServiceSpec(name: "web", image: "web")]))))
        try apply(.endRollout(EndRollout(id: "deploy-2", outcome: .succeeded)))
        let task = NewTask(id: "t1", app: key, service: "web", generation: 1, node: "n1", address: subnet[2])
        try apply(.assignTasks(AssignTasks(tasks: [task])))
        let status = TaskStatus(state: .running, ready: true, pid: 7, restarts: 6, startedAt: now + 40_000)
        try apply(.recordTasks(RecordTasks(reports: [TaskReport(task: "t1", status: status)])))
        let picture = try #require(try state.read { try AppPicture($0, key) })
        let looping = Views.app(picture, placement: nil, now: now + 42_000)
        expectEqual(looping.status, .degraded)
        expectEqual(looping.reason?.code, .crashLoop)
        expectEqual(looping.replicas.ready, 0)
        let recovered = Views.app(picture, placement: nil, now: now + 51_000)
        expectEqual(recovered.status, .running)
        expectEqual(recovered.reason, nil)
        expectEqual(recovered.replicas.ready, 1)

        // While the app is being deleted, it shows why a container cannot be removed.
        try apply(.deleteApp(AppChange(app: key)))
        var stuck = TaskStatus(state: .stopping, ready: false, pid: 7, restarts: 6, startedAt: now + 40_000)
        stuck.reason = Reason(.stopped, "stopped; its container cannot be removed yet: busy", cause: .removalFailed)
        try apply(.recordTasks(RecordTasks(reports: [TaskReport(task: "t1", status: stuck)])))
        let deleted = try #require(try state.read { try AppPicture($0, key) })
        let deleting = Views.app(deleted, placement: nil, now: now + 60_000)
        expectEqual(deleting.status, .deleting)
        expectEqual(deleting.reason, stuck.reason)
    }

    @Test func `a completed replica is counted, and the watch starts when every other one is ready`() throws {
        let state = try StateMachine(path: nil), key = ObjectKey(name: "shop")
        let now = Timestamp(milliseconds: 1_700_000_000_000)
        var index: UInt64 = 0
        func apply(_ change: Change) throws {
            index += 1
            _ = try state.apply([StateMachine.Input(index: index, term: 1, command: Command(at: now, change: change))])
        }
        func picture() throws -> AppPicture { try #require(try state.read { try AppPicture($0, key) }) }
        let subnet = try #require(IPv4Subnet("10.210.0.0/24"))
        try apply(
            .putNode(
                NodeRow(
                    id: "n1", name: "n1", member: 1, address: "10.0.0.1", subnet: subnet, cpuMillis: 1000,
                    memoryBytes: 1 << 30, version: "1")))
        let services = [ServiceSpec(name: "web", image: "web"), ServiceSpec(name: "setup", image: "web", restart: .no)]
        try apply(.putApp(PutApp(spec: AppSpec(key: key, services: services))))
        let web = NewTask(id: "t1", app: key, service: "web", generation: 1, node: "n1", address: subnet[2])
        let setup = NewTask(id: "t2", app: key, service: "setup", generation: 1, node: "n1", address: subnet[3])
        try apply(.assignTasks(AssignTasks(tasks: [web, setup])))
        try apply(.recordTasks(RecordTasks(reports: [TaskReport(task: "t2", status: TaskStatus(state: .stopped))])))
        expectEqual(Rollout.remainingWatch(try picture(), now: now), nil)

        let status = TaskStatus(state: .running, ready: true, pid: 7, restarts: 0, startedAt: now)
        try apply(.recordTasks(RecordTasks(reports: [TaskReport(task: "t1", status: status)])))
        var serving = try picture()
        expectEqual(Rollout.remainingWatch(serving, now: now + 3_000), 7_000)
        serving.minHealthyMilliseconds = 60_000
        expectEqual(Rollout.remainingWatch(serving, now: now + 3_000), 57_000)
        let counts = Views.app(serving, placement: nil, now: now).replicas
        expectEqual(counts, ReplicaCounts(desired: 2, running: 1, ready: 1, completed: 1))
        expectEqual(counts.summary, "1 of 1 ready, 1 completed")
    }

    @Test func `a rollback names the secrets, host paths and routes that it did not restore`() throws {
        var wanted = ServiceSpec(name: "web", image: "web")
        wanted.secrets = ["db", "shop.key", "shop.same"].map { FileSpec(name: $0, target: "/\($0)", version: 1) }
        var got = wanted
        #expect(RollbackGaps.reasons(in: "staging", wanted: [wanted], got: [got], own: [], routes: []).isEmpty)
        got.setVersions { file, version in file.name == "shop.same" ? version : 2 }
        got.mounts = [MountSpec(source: .bind("/srv/nginx.conf"), target: "/conf")]
        let messages = RollbackGaps.reasons(
            in: "staging", wanted: [wanted], got: [got], own: [FileKey(.secret, "shop.key")],
            routes: [try WebAddress("shop.example.com")]
        ).map(\.message)
        expectEqual(messages.count, 4)
        let restored: [Reason] = RollbackGaps.restoredSecrets(from: [got], to: [wanted], in: "staging")
        // Without the namespace, the fix would overwrite the secret of another app.
        expectEqual(
            restored.map { $0.actions?.first?.command },
            ["db", "shop.key"].map { "hivemind secret set \($0) --namespace staging" })
        for (message, text) in zip(
            messages, ["`db`", "old content was deleted", "/srv/nginx.conf", "shop.example.com"])
        {
            #expect(message.contains(text))
        }
    }
}
