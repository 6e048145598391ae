// SPDX-License-Identifier: Apache-2.0
internal import DatabasePlan
internal import FeatureAPI
internal import Model
internal import Store

/// A database service with its tasks, volumes and state, read at one moment.
struct Database: Sendable {
    let service: ServiceRow
    /// The name has the placeholder for the replica.
    let volume: ObjectKey
    let stored: StoredState?
    let roles: ServiceRoles
    let replicas: [Replica]
    /// Without the facts that only the leader knows.
    let view: DatabaseView
    let isDeleted: Bool

    /// Nil for other services.
    init?(_ service: ServiceRow, _ state: StateView) throws {
        guard let pattern = DatabaseService.volume(of: service.spec) else { return nil }
        self.service = service
        volume = service.app.sibling(pattern)
        stored = try StoredState.find(volume, state)
        roles = try state.roles(of: [service])[service.app]?[service.name] ?? ServiceRoles()
        isDeleted = try service.removed || state.app(service.app)?.deleting != false
        let tasks: [TaskRow] = try state.tasks(app: service.app).filter {
            $0.service == service.name && !$0.status.state.isTerminal
        }
        let numbers: [Int] = Set(ReplicaVolumes.numbers(of: service.replicas)).union(tasks.compactMap(\.replica))
            .sorted()
        replicas = try numbers.map { number in
            try Self.replica(
                number, of: service, pattern, tasks.filter { $0.replica == number }.max { $0.sequence < $1.sequence },
                state)
        }
        var view: DatabaseView = DatabaseView(service.spec, of: service.app)
        for replica in replicas {
            var member: DatabaseView.Member = DatabaseView.Member(
                name: view.memberName(replica.number), replica: replica.number,
                volume: ReplicaVolumes.name(pattern, of: replica.number))
            (member.node, member.task, member.address) = (replica.node, replica.task, replica.address)
            view.members.append(member)
        }
        if let known = stored?.state { view.take(known) }
        let isStopped: Bool =
            try state.stopTime(of: service.app) ?? state.serviceStopTimes(of: service.app)[service.name] != nil
        if isStopped || isDeleted || service.replicas == 0 { view.status = .stopped }
        self.view = view
    }

    private static func replica(
        _ number: Int, of service: ServiceRow, _ pattern: String, _ task: TaskRow?, _ state: StateView
    ) throws -> Replica {
        var replica: Replica = Replica(number: number)
        let key: ObjectKey = service.app.sibling(ReplicaVolumes.name(pattern, of: number))
        let volume: VolumeRow? = try state.volume(key)
        if let home = volume?.node ?? task?.node {
            let node: NodeRow? = try state.node(home)
            replica.node = try node?.name ?? volume.flatMap(state.loss)?.nodeName ?? home.raw
            switch (node?.liveness, node?.availability) {
            case (.down?, _): replica.nodeState = .down
            case (_, .active?): replica.nodeState = .active
            case (_, .cordoned?): replica.nodeState = .cordoned
            case (_, .drained?): replica.nodeState = .drained
            case (_, nil): replica.nodeState = .removed
            }
        }
        (replica.task, replica.address, replica.isStopping) = (task?.id, task?.address, task?.goal == .stop)
        replica.isOutdated = replica.nodeState == .active && task.map { $0.generation != service.generation } ?? false
        (replica.image, replica.wantedImage) = (task?.spec.imageDigest, service.spec.imageDigest)
        replica.isSurplus = number > service.replicas
        replica.isMoving = try state.volumeMove(of: key).map { !$0.phase.isOver } ?? false
        return replica
    }

    func volume(of replica: Int) -> ObjectKey { key(ReplicaVolumes.name(volume.name, of: replica)) }
    func key(_ name: String) -> ObjectKey { volume.sibling(name) }

    static func find(_ app: ObjectKey, _ service: String, _ state: StateView) throws -> Database? {
        try state.services(of: app).first { $0.name == service }.flatMap { try Database($0, state) }
    }

    /// Starts from the records, because a cluster may have thousands of other services.
    static func all(_ state: StateView, namespace: String? = nil) throws -> [Database] {
        try StoredState.readable(state, namespace: namespace).compactMap { try $0.database(state) }.filter {
            !$0.isDeleted
        }
    }

    /// - Parameter key: its name, or else the name of its service or its app.
    static func named(_ key: ObjectKey, _ state: StateView) throws -> Database {
        let known: [Database] = try all(state, namespace: key.namespace)
        if let exact = known.first(where: { $0.view.name == key.name }) { return exact }
        let near: [Database] = known.filter { $0.view.service == key.name || $0.view.app == key.name }
        guard near.count == 1 else {
            throw Problem(
                .notFound, "no database \(Validation.shown(key.description))",
                hint: near.isEmpty
                    ? "run `hivemind database ls\(key.namespaceFlag)` to list the databases"
                    : "use one of \(near.map(\.view.name).joined(separator: ", "))")
        }
        return near[0]
    }
}

extension DatabaseView {
    mutating func take(_ state: DatabaseState) {
        (backup, backups, job) = (state.backup, state.backups, state.job)
        (dataId, lost, verification) = (state.id, state.lost != nil, state.verification)
        targets = state.targets
        (version, upgrade, oldData) = (state.version, state.upgrade?.progress, state.oldData?.last?.view)
        appSecret = state.ownsAppSecret == true ? DatabaseSecrets.appSecret(of: name) : nil
        switchoverTo = state.switchoverTo.map { memberName($0) }
    }
}

/// The feature record of a `DatabaseState`. Its sealed part is the password with which replicas connect to each other.
struct StoredState: Sendable {
    static let records: RecordType<ObjectKey, DatabaseState> = DatabaseState.records

    let record: StoredRecord<ObjectKey, DatabaseState>

    var volume: ObjectKey { record.key }
    var state: DatabaseState { record.value }

    static func find(_ volume: ObjectKey, _ view: StateView) throws -> StoredState? {
        try view.get(records, volume).map(StoredState.init)
    }

    /// For the checks that protect data.
    /// - Throws: for an unreadable record in the namespace.
    static func all(_ view: StateView, namespace: String) throws -> [StoredState] {
        try view.list(records, in: namespace).complete().map(StoredState.init)
    }

    static func readable(_ view: StateView, namespace: String? = nil) throws -> [StoredState] {
        try view.list(records, in: namespace).map(StoredState.init)
    }

    var databaseName: String { DatabaseService.name(app: state.app, service: state.service) }
    var databaseKey: ObjectKey { volume.sibling(databaseName) }

    func database(_ view: StateView) throws -> Database? {
        try Database.find(volume.sibling(state.app), state.service, view).flatMap {
            $0.volume == volume ? $0 : nil
        }
    }

    /// Whether both its service and its data are gone.
    func isAbandoned(_ view: StateView) throws -> Bool {
        try database(view) == nil && volumes(view).isEmpty
    }

    func volumes(_ view: StateView) throws -> [VolumeRow] {
        try view.volumes(namespace: volume.namespace).filter { ReplicaVolumes.stands(volume.name, for: $0.key.name) }
    }

    func discardedVolumes(_ view: StateView) throws -> [VolumeRow] {
        guard let times = state.discarded else { return [] }
        return try volumes(view).filter { times.contains($0.createdAt) }
    }

    func replaced(by next: DatabaseState) throws -> ChangeRecords.Item {
        try record.replaced(by: next)
    }
}
