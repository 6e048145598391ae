// SPDX-License-Identifier: Apache-2.0
import APIModel
import Model
import TestSupport

@testable import AppManagement
@testable import Backend
@testable import DaemonSupport
@testable import HTTPAPI
@testable import SimulatedEffects
@testable import Store
@testable import VolumeData

/// Prepares the state of a node with real commands. They bypass the API, so they leave no audit record.
extension SimulatedNode {
    /// - Returns: the index of the log entry.
    @discardableResult
    func write(_ change: Change) async throws -> UInt64 {
        let index = try await backend.write(change).index
        try await eventually("the status shows entry \(index)", every: .milliseconds(1)) {
            backend.appliedIndex >= index
        }
        return index
    }

    @discardableResult
    func putConfig(_ name: String, _ data: String = "now", namespace: String = "default") async throws -> UInt64 {
        let key = ObjectKey(namespace: namespace, name: name)
        return try await write(.putConfig(PutConfig(config: key, data: data, condition: .none)))
    }

    /// Deploys an app and waits until all its tasks are ready.
    /// - Parameter services: by default one replica of nginx, named like the app.
    @discardableResult
    func deploy(_ name: String, _ services: [ServiceSpec]? = nil, namespace: String = "default") async throws
        -> [TaskView]
    {
        let spec = AppSpec(
            key: ObjectKey(namespace: namespace, name: name),
            services: services ?? [ServiceSpec(name: name, image: "nginx")])
        _ = try await Deployer(backend).putApp(spec)
        let count = spec.services.reduce(0) { $0 + $1.replicas }
        return try await eventually("the tasks of \(name) are ready") { () -> [TaskView]? in
            let tasks = try await Tasks(backend).tasks(namespace: namespace, app: name, all: false).items.filter(
                \.ready)
            return tasks.count == count ? tasks : nil
        }
    }

    /// Deploys the app `web` with one replica.
    /// - Parameter volume: mounted into it, and so placed on this node.
    /// - Returns: its task.
    @discardableResult
    func deployWeb(volume: String? = nil) async throws -> TaskID {
        let mounts = volume.map { [MountSpec(source: .volume($0), target: "/data")] } ?? []
        return try await deploy("web", [ServiceSpec(name: "web", image: "nginx", mounts: mounts)])[0].id
    }

    /// Deploys `web` and lets it print `line 1` to `line 3`.
    func deployWebWithLines() async throws {
        let task = try await deployWeb()
        for number in 1...3 { runtime.write("line \(number)", by: task) }
    }

    func waitForRollout(of name: String) async throws {
        try await eventually("the rollout of \(name) has ended") {
            try await Apps(backend).app(ObjectKey(name: name)).rollout?.endedAt != nil
        }
    }

    /// Starts a job that runs until the test ends its container.
    func startJob(_ name: String, namespace: String = "default") async throws -> (
        id: String, container: ObservedContainer
    ) {
        let request = JobRequest(
            name: name, spec: JobSpec(service: ServiceSpec(name: name, image: "work:1", restart: .no)))
        let id = try await Jobs(backend).runJob(request, namespace: namespace, idempotencyKey: nil).value.id
        let container = try await eventually("job \(id) runs") { () -> ObservedContainer? in
            let task = try await Tasks(backend).tasks(namespace: namespace, app: id, all: false).items.first {
                $0.state == "running"
            }
            return try await runtime.containers().first { $0.task == task?.id }
        }
        return (id, container)
    }

    /// Creates a volume on this node, with daily backups into a directory that holds one backup.
    /// - Returns: that directory.
    @discardableResult
    func putVolumeWithBackup(_ key: ObjectKey) async throws -> TemporaryDirectory {
        try await write(.putVolume(PutVolume(volume: key, node: backend.identity.id)))
        let place = try directory.subdirectory("backups")
        try place.write("", to: "\(key.namespace).\(key.name).20260301T120000000Z.tar")
        _ = try await VolumeBackups(backend).putVolumeBackups(
            key, VolumeBackupRule(schedule: "@daily", directory: place.path), isFirstNow: false)
        return place
    }

    /// Raises one alert for each name.
    /// - Parameter alerts: the namespace is empty for an alert about the cluster.
    func raiseAlerts(_ alerts: [(name: String, namespace: String)]) async throws {
        let present = alerts.map {
            Alert(rule: "app_short", kind: "app", namespace: $0.namespace, name: $0.name, message: "")
        }
        try await write(.changeAlerts(ChangeAlerts(present: present)))
    }

    /// - Parameter lifeMilliseconds: negative for a token that has expired.
    func putToken(
        _ token: APIToken, name: String, role: APIRole, namespace: String? = nil, lifeMilliseconds: Int64 = 3_600_000
    ) async throws {
        let now = Clock.now()
        let row = APITokenRow(
            id: token.id, name: name, hash: Hexadecimal.text(Authentication.digest(of: token)), role: role,
            namespace: namespace, createdAt: now, expiresAt: now + lifeMilliseconds)
        try await write(.putAPIToken(row))
    }

    /// The events that the state keeps after an index.
    func storedEvents(after index: UInt64) async throws -> [StateEvent] {
        let page = try await backend.state.read { try $0.events(after: index, limit: 100_000) }
        guard case .events(let events, _) = page else { throw TestFailure("events after \(index) are compacted") }
        return events
    }

    /// Drops old events as the state machine does. It does so only after 50,000 more entries, which take too long to write.
    func compactEvents(through index: UInt64) throws {
        try backend.state.database.write { db in
            try db.execute(
                sql: "DELETE FROM events WHERE log_index <= \(index); UPDATE meta SET events_compacted = \(index)")
        }
    }
}

extension Deployer {
    /// Deploys a whole app without files.
    func putApp(_ spec: AppSpec, canary: String? = nil) async throws -> Written<AppView> {
        var request = PutAppRequest(services: spec.services, canary: canary)
        request.pull = [:]
        return try await apply(request, for: spec.key)
    }
}
