// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import Control
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
internal import Model
internal import Replication
internal import Store

/// Keeps the tools image available, and deploys a database again if it has other tools. Like any deploy, that restarts one
/// replica at a time, and the primary after a switchover.
///
/// It is apart from `DatabaseOperator`, whose steps time the leases and must not wait for an image.
struct ToolsUpdate: Controller {
    /// The last deploy. Tools that were rolled back are tried again only after an hour.
    typealias Memory = (digest: String, until: Int64)?

    static let name: String = "database_tools"

    let backend: NodeBackend
    let tools: ToolsImage

    var limits: WorkLimits {
        WorkLimits(workers: 2, workersPerNamespace: 1, deadline: .seconds(600), pause: .seconds(5))
    }

    func allKeys(in state: StateView) throws -> [ObjectKey] { try StoredState.readable(state).map(\.databaseKey) }
    func keys(for touched: Touched, in state: StateView) throws -> [ObjectKey] {
        try DatabaseSummary.keys(touchedBy: touched, in: state)
    }
    func subject(of key: ObjectKey) -> ControllerSubject { ControllerSubject(kind: "database", key) }
    func makeMemory() -> Memory { nil }

    func reconcile(_ key: ObjectKey, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        let (hasState, found): (Bool, Database?) = try await backend.state.read { view in
            let states = try StoredState.readable(view, namespace: key.namespace).filter { $0.databaseKey == key }
            return (!states.isEmpty, try states.compactMap { try $0.database(view) }.first { !$0.isDeleted })
        }
        guard hasState else { return .done }
        guard let database = found, database.view.status != .stopped else { return .after(.seconds(20)) }
        guard let wanted = try await tools.ensure(backend) else { return .done }
        guard let index = database.service.spec.otherContainers.firstIndex(where: Self.isTools),
            let pinned = database.service.spec.otherContainers[index].spec.imageDigest, pinned != wanted
        else { return .after(.seconds(60)) }
        if let memory, memory.digest == wanted, Clock.monotonic() < memory.until { return .after(.seconds(60)) }
        if try await isDue(database, pinned: pinned), try await deploy(database, container: index) {
            memory = (wanted, Clock.monotonic() + 3_600_000)
        }
        return .after(.seconds(10))
    }

    private static func isTools(_ container: PodContainer) -> Bool {
        container.spec.name == DatabaseService.toolsContainer
    }

    /// An update waits until it can do no harm. Replicas that cannot start without an image have nothing to wait for.
    private func isDue(_ database: Database, pinned: String) async throws -> Bool {
        guard let view = await DatabaseRoutes.views(of: [database], backend).first, view.status != .unknown else {
            return false
        }
        let idle: [Int] = view.members.filter { !["running", "streaming"].contains($0.state) }.map(\.replica)
        guard idle.isEmpty else {
            guard database.replicas.contains(where: { $0.nodeState == .active && idle.contains($0.number) }) else {
                return false
            }
            let image: String = "\(DatabaseService.toolsRepository)@\(pinned)"
            return try await backend.effects.runtime.resolve(stored: image) == nil
        }
        guard view.job?.running != true, view.switchoverTo == nil, view.upgrade?.isRunning != true else { return false }
        return try await backend.state.read { state in
            try ToolsImage.mayUpdate(state) && state.rollout(app: database.service.app)?.state != .running
        }
    }

    /// - Returns: false if the service has changed meanwhile.
    private func deploy(_ database: Database, container: Int) async throws -> Bool {
        let app: ObjectKey = database.service.app
        let (row, present, stopped): (AppRow?, [ServiceSpec], [String]) = try await backend.state.read { view in
            (
                try view.app(app), try view.services(of: app).filter { !$0.removed }.map(\.spec),
                try view.serviceStopTimes(of: app).keys.sorted()
            )
        }
        guard let row, try await backend.state.read({ try $0.stopTime(of: app) }) == nil,
            let index = present.firstIndex(of: database.service.spec)
        else { return false }
        // A deploy starts all services of the app.
        if let service = stopped.first {
            throw Problem(
                .conflict, "database `\(database.view.name)` needs other tools, but service `\(service)` is stopped",
                advice: "run `\(FixAction(.appStart, app))`; the replicas then restart one at a time")
        }
        var services: [ServiceSpec] = present
        services[index].pod?.containers?[container].spec.imageDigest = nil
        var request: PutAppRequest = PutAppRequest(services: services)
        request.pull = [database.service.name: .never]
        _ = try await Deployer(backend).apply(request, for: app, Deployer.Options(condition: .version(row.version)))
        return true
    }
}
