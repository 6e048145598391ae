// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
package import Backend
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

package enum DatabaseRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            .list(DatabaseAPI.list) { request in
                let namespace: String? = try request.namespaceFilter(), index: UInt64 = backend.appliedIndex
                let databases: [Database] = try await backend.state.read { try Database.all($0, namespace: namespace) }
                return ItemList(items: await views(of: databases, backend), index: index)
            },
            // Local, so that it also answers on a node that is cut off.
            Route(DatabaseAPI.get, reads: .local) { request in
                try .json(await view(of: try await database(request, backend), backend))
            },
            Route(DatabaseAPI.create, isImageWork: true, dryRun: .supported) { request in
                try .json(try await create(request, backend), .created)
            },
            Route(DatabaseAPI.switchover, dryRun: .supported) { request in
                let body: SwitchoverRequest = try request.json(for: DatabaseAPI.switchover)
                return try .json(
                    try await change(request, backend, usesData: body.force == true) { try $0.request(body, $1) },
                    .accepted)
            },
            Route(DatabaseAPI.backUp, dryRun: .supported) { request in
                var body: DatabaseBackupRequest = try request.json(for: DatabaseAPI.backUp)
                _ = try Problem.at("zone", ZoneFile.rule(named: body.zone))
                body.repository = try await completed(body.repository, request, backend)
                let grant: StoredGrant? = try await backend.currentGrant()
                return try .json(
                    try await change(request, backend, choosesBucket: body.repository != nil, bucket: body.repository) {
                        try $0.request(body, $1, by: grant)
                    }, .accepted)
            },
            Route(DatabaseAPI.endBackups, dryRun: .supported) { request in
                request.audit(action: "end-backups")
                let grant: StoredGrant? = try await backend.currentGrant()
                _ = try await change(request, backend) { try $0.endBackups($1, by: grant) }
                return APIReply(.noContent)
            },
            Route(DatabaseAPI.restore, dryRun: .supported) { request in
                try .json(try await restore(request, backend), .accepted)
            },
            Route(DatabaseAPI.verify, dryRun: .supported) { request in
                return try .json(
                    try await change(request, backend, usesData: false) {
                        try $0.requestVerification($1, now: Clock.now())
                    }, .accepted)
            },
            Route(DatabaseAPI.upgrade, isImageWork: true, dryRun: .supported) { request in
                try .json(try await upgrade(request, backend), .accepted)
            },
            Route(DatabaseAPI.deleteData, dryRun: .supported) { request in
                request.audit(action: "delete-data")
                return try .json(
                    try await DataRemoval(backend: backend).request(try key(request), by: request.caller), .accepted)
            },
        ]
    }

    private static func create(_ request: APIRequest, _ backend: NodeBackend) async throws -> DatabaseView {
        let key: ObjectKey = try request.key("database")
        let spec: DatabaseSpec = try request.json(for: DatabaseAPI.create)
        try await backend.readBarrier(.linearizable)
        guard try await backend.state.read({ try $0.app(key) }) == nil else {
            throw Problem(
                .conflict, "a database or app named `\(key)` already exists",
                hint: "choose another name, or change it with `hivemind app update`"
            ).at("name")
        }
        try await Deployer(backend).create(database: key, spec)
        return await view(of: try await database(request, backend), backend)
    }

    private static func restore(_ request: APIRequest, _ backend: NodeBackend) async throws -> DatabaseView {
        var body: DatabaseRestoreRequest = try request.json(for: DatabaseAPI.restore)
        let choosesBackup: Bool = body.toTime != nil || body.source != nil || body.dataId != nil
        let places: Int = [body.repository != nil, body.fromCluster == true].count { $0 }
        guard body.empty == true ? !choosesBackup && places == 0 : places < 2 else {
            throw Problem(
                .badRequest, "the request names several sources",
                hint: "use one of `repository`, `from_cluster` and `empty`; `empty` takes no other fields")
        }
        if body.empty == true { return try await change(request, backend) { try $0.startEmpty(id: newID(), $1) } }
        body.repository = try await completed(body.repository, request, backend)
        var source: DatabaseRepository?
        if body.fromCluster == true, let name = body.source {
            // No secret guards the cluster's target, so the caller needs access to the source's data.
            let key: ObjectKey = ObjectKey(namespace: try key(request).namespace, name: name)
            let other: Database = try await backend.state.read { try Database.named(key, $0) }
            try await backend.permit(request.caller, toUseContentOf: other.volume(of: 1))
            source = try other.stored?.state.repository(ofCluster: true, other.view)
        }
        return try await change(request, backend, bucket: body.repository) { state, view in
            guard let source else { return try state.request(body, view, now: Clock.now()) }
            try state.restore(from: source, microseconds: try body.microseconds(), view, now: Clock.now())
        }
    }

    private static func completed(_ given: DatabaseRepository?, _ request: APIRequest, _ backend: NodeBackend)
        async throws -> DatabaseRepository?
    {
        guard let given = try given?.validated() else { return nil }
        let (key, grant): (ObjectKey, StoredGrant?) = (try key(request), try await backend.currentGrant())
        return try await backend.state.read { view in
            try given.completed(for: try Database.named(key, view), by: grant, backend.grants, in: view)
        }
    }

    private static func upgrade(_ request: APIRequest, _ backend: NodeBackend) async throws -> DatabaseView {
        let body: DatabaseUpgradeRequest = try request.json(for: DatabaseAPI.upgrade)
        try await backend.readBarrier(.linearizable)
        let database: Database = try await database(request, backend)
        try await backend.state.read {
            try $0.permit(
                request.caller, dataOf: database.volume(of: 1), to: "upgrade database `\(database.view.name)`")
        }
        if database.stored?.state.isUpgrading != true {
            try await DatabaseUpgrades(backend: backend).admit(body, for: database)
        }
        let grant: StoredGrant? = try await backend.currentGrant()
        return try await change(request, backend) { state, view in
            guard view.image == database.view.image || state.isUpgrading else {
                throw Problem(.conflict, "the image of database `\(view.name)` has just changed", hint: "try again")
            }
            let earlier: Int? = state.upgrade?.progress.id
            try state.request(body, view, running: DatabaseImage(of: database.service.spec), now: Clock.now())
            if state.upgrade?.progress.id != earlier { state.upgradeGrant = grant }
        }
    }

    /// Changes the state with compare-and-set, because the keeper writes it too.
    private static func change(
        _ request: APIRequest, _ backend: NodeBackend, usesData: Bool = true, choosesBucket: Bool = false,
        bucket: DatabaseRepository? = nil,
        _ body: (inout DatabaseState, DatabaseView) throws -> Void
    ) async throws -> DatabaseView {
        var changed: [DryRunView.Item] = []
        func decide() async throws -> (change: ChangeRecords?, result: DatabaseView) {
            let database: Database = try await database(request, backend)
            if usesData { try await backend.permit(request.caller, toUseContentOf: database.volume(of: 1)) }
            var view: DatabaseView = await view(of: database, backend)
            guard let stored = database.stored, view.status != .unknown else { throw Keepers.noLeader }
            var state: DatabaseState = stored.state
            try body(&state, view)
            if let order = state.order, stored.state.order == nil {
                // A backup to the same bucket still gives the data to the caller that chose it.
                let keepsBucket: Bool = order.rule != nil && order.rule?.repository == state.backup?.repository
                let grant: StoredGrant? = try await backend.currentGrant()
                let renewed = try await backend.state.read { [state] view in
                    try state.grant(for: order.rule, by: grant, of: database.volume, backend.grants, in: view)
                }
                let keepsOwner = state.backupGrant == nil || !choosesBucket || state.protectsBackups(from: grant)
                state.orderGrant = keepsBucket && keepsOwner ? state.backupGrant : renewed
            }
            for name in state.bucketSecrets.subtracting(stored.state.bucketSecrets) {
                _ = try await SecretStore(backend).secret(database.key(name))
            }
            if let bucket, DryRun.current == nil,
                let exception = try await backend.state.read({
                    try BucketException.change(for: database.service, to: bucket, $0)
                })
            {
                try await backend.writePrerequisite(exception)
            }
            view.take(state)
            changed = [DryRunView.Item(kind: "database", namespace: view.namespace, name: view.name, change: "updated")]
            return (state == stored.state ? nil : ChangeRecords([try stored.replaced(by: state)]), view)
        }
        do { return try await backend.updateRecords(of: "the state of the database", decide).result } catch is DryRun
            .Ended
        {
            throw DryRun.Ended(changes: changed)
        }
    }

    private static func key(_ request: APIRequest) throws -> ObjectKey {
        ObjectKey(namespace: try request.namespace(), name: request.name)
    }

    private static func database(_ request: APIRequest, _ backend: NodeBackend) async throws -> Database {
        let key: ObjectKey = try Self.key(request)
        return try await backend.state.read { try Database.named(key, $0) }
    }

    static func views(of databases: [Database], _ backend: NodeBackend) async -> [DatabaseView] {
        var views: [DatabaseView] = []
        for database in databases {
            // Without a leader, each call would wait for its deadline.
            views.append(views.last?.status == .unknown ? unknown(database) : await view(of: database, backend))
        }
        return views
    }

    private static func view(of database: Database, _ backend: NodeBackend) async -> DatabaseView {
        let call: DatabaseCall = .describeDatabase(app: database.service.app, service: database.service.name)
        for _ in 0..<3 {
            do { return try await call.ask(backend, deadline: .seconds(4)).view ?? unknown(database) } catch {
                guard error.hasCode(.preconditionFailed) else { break }
            }
        }
        return unknown(database)
    }

    private static func unknown(_ database: Database) -> DatabaseView {
        var view: DatabaseView = database.view
        view.problems = [
            Reason(
                .waiting,
                "this node cannot reach the cluster's leader: it is isolated by a network partition, or the cluster has lost its "
                    + "quorum; a primary that is also cut off from a replica stops accepting writes",
                hint: "run `hivemind cluster status` on another node")
        ]
        return view
    }
}

extension Deployer {
    func create(database key: ObjectKey, _ spec: DatabaseSpec) async throws {
        var request: PutAppRequest = PutAppRequest(services: [try spec.service(named: key.name)])
        request.pull = [key.name: .missing]
        _ = try await apply(request, for: key, Options(condition: .absent))
    }
}
