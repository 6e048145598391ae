// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
internal import Model
internal import Raft
internal import Replication
internal import Store

/// Calls to the Raft leader, which has the keepers.
enum DatabaseCall: NodeCall {
    case databaseHeartbeat(task: TaskID, beat: ReplicaHeartbeat)
    case describeDatabase(app: ObjectKey, service: String)

    struct Answer: Codable, Sendable {
        var reply: HeartbeatReply?
        var view: DatabaseView?
    }

    func ask(_ backend: NodeBackend, deadline: Duration) async throws -> Answer {
        let member: MemberID? = backend.core.consensus.status.leader
        guard let leader = try await backend.state.read({ try $0.nodes().first { $0.member == member } }) else {
            throw Keepers.noLeader
        }
        do {
            let answer = try await backend.core.consensus.whileLeads(leader.member) {
                try await backend.calls.ask(self, ofAny: leader, deadline: deadline)
            }
            guard let answer else { throw Keepers.noLeader }
            return answer
        } catch is PeerError {
            throw Keepers.noLeader
        }
    }
}

struct HeartbeatReply: Codable, Sendable {
    var accepted: Bool
    var renewed: Bool
    /// The applied index that the reply reflects.
    var index: UInt64
    var name: String
    var namespace: String
    var replica: Int
    /// The digest of the image of its task.
    var image: String?
    var state: DatabaseState
    var peers: [ReplicaHeartbeat.Peer]
    var secrets: DatabaseSecrets.Delivery
}

/// Runs the steps of each database's keeper one at a time, and commits their results.
actor Keepers {
    struct Outcome: Sendable {
        var database: Database
        var state: DatabaseState
        var plan: RolePlan
        var accepted: Bool
        var renewed: Bool
        var index: UInt64

        var view: DatabaseView {
            var view: DatabaseView = database.view
            view.take(state)
            plan.describe(in: &view)
            plan.describeUpgrade(in: &view)
            plan.describeData(in: &view)
            return view
        }
    }

    static let noLeader: Problem = Problem(
        .noLeader, "this node cannot reach the cluster's leader", hint: "run `hivemind cluster status`")

    private let backend: NodeBackend
    /// By `DatabaseState.id`.
    private var keepers: [String: DatabaseKeeper] = [:]
    private var waiting: [ObjectKey: [CheckedContinuation<Void, Never>]] = [:]

    init(_ backend: NodeBackend) { self.backend = backend }

    func drop(_ ids: Set<String>) { for id in ids { keepers[id] = nil } }
    func dropAll() { keepers = [:] }

    func answer(_ call: DatabaseCall, from member: MemberID) async throws -> DatabaseCall.Answer {
        // A deposed leader must neither renew a lease nor report a primary.
        try await backend.core.readBarrier()
        switch call {
        case .describeDatabase(let app, let service):
            return DatabaseCall.Answer(view: try await step(app, service).view)
        case .databaseHeartbeat(let id, let beat):
            let found: TaskRow? = try await backend.state.read { view in
                try view.task(id).flatMap { try view.node($0.node)?.member == member ? $0 : nil }
            }
            guard let task = found, let replica = task.replica else { throw Self.stranger(id) }
            let outcome: Outcome = try await step(task.app, task.service, hearing: (id, beat))
            return DatabaseCall.Answer(
                reply: HeartbeatReply(
                    accepted: outcome.accepted, renewed: outcome.renewed, index: outcome.index,
                    name: outcome.database.view.name,
                    namespace: task.app.namespace, replica: replica, image: task.spec.imageDigest,
                    state: outcome.state.withoutGrants,
                    peers: outcome.plan.peers,
                    secrets: try await DatabaseSecrets(backend: backend).delivery(to: outcome.database, outcome.state)))
        }
    }

    func step(_ app: ObjectKey, _ service: String, hearing heard: (task: TaskID, beat: ReplicaHeartbeat)? = nil)
        async throws
        -> Outcome
    {
        try await lock(app)
        defer { unlock(app) }
        guard backend.core.consensus.status.isReady else { throw Self.noLeader }
        let (found, applied): (Database?, UInt64) = try await backend.state.read {
            (try Database.find(app, service, $0), try $0.meta().appliedIndex)
        }
        guard let database = found, let stored = database.stored, stored.state.app == app.name,
            stored.state.service == service
        else {
            throw Problem(.notFound, "app `\(app)` has no database `\(service)`")
        }
        let message: (replica: Int, beat: ReplicaHeartbeat)? = try heard.map { heard in
            guard let sender = database.replicas.first(where: { $0.task == heard.task }) else {
                throw Self.stranger(heard.task)
            }
            return (sender.number, heard.beat)
        }
        var (state, index): (DatabaseState, UInt64) = (stored.state, applied)
        var keeper: DatabaseKeeper = keepers[state.id] ?? DatabaseKeeper(name: newID())
        let result: (accepted: Bool, renewed: Bool) = keeper.step(
            &state, database.replicas, hearing: message, now: Clock.monotonic())
        let plan: RolePlan = keeper.plan(state, database.replicas)
        let roles: ServiceRoles = plan.roles(after: database.roles)
        let isChanged: Bool = state != stored.state || roles != database.roles
        if isChanged, let sender = message?.replica, !keeper.admitWrite(of: sender) {
            throw Problem(.busy, "replica \(sender) changes the state of its database too often", hint: "try again")
        }
        keepers[state.id] = keeper
        if isChanged {
            let change: ChangeRecords = ChangeRecords([
                try stored.replaced(by: state),
                try ServiceRoles.records.put(ObjectPart(app, service), roles),
            ])
            let act: Act? = Self.act(from: stored.state, to: state, database.view)
            do {
                index = try await backend.core.propose(
                    .changeRecords(change), as: .duty("databases"), act: act, deadline: .seconds(3)
                ).index
            } catch {
                keepers[state.id]?.rename(newID())
                // Another voter may still be able to write.
                if error.hasCode(.noSpace) { _ = await backend.core.handOver() }
                throw error
            }
        }
        return Outcome(
            database: database, state: state, plan: plan, accepted: result.accepted, renewed: result.renewed,
            index: index)
    }

    /// Puts each change of the primary into the timeline.
    private static func act(from old: DatabaseState, to new: DatabaseState, _ view: DatabaseView) -> Act? {
        guard old.holder == nil, let holder = new.holder, holder != old.lastPrimary else { return nil }
        return Act(
            at: Clock.now(), actor: "database-operator", what: old.switchoverTo == holder ? "switchover" : "failover",
            kind: "app",
            namespace: view.namespace, name: view.app)
    }

    private static func stranger(_ task: TaskID) -> Problem {
        Problem(.forbidden, "task `\(task)` is not a current replica of a database")
    }

    private func lock(_ app: ObjectKey) async throws {
        guard let queue = waiting[app] else { return waiting[app] = [] }
        guard queue.count < 64 else {
            throw Problem(.busy, "too many requests are waiting for `\(app)`", hint: "try again")
        }
        await withCheckedContinuation { waiting[app, default: []].append($0) }
    }

    private func unlock(_ app: ObjectKey) {
        guard waiting[app]?.isEmpty == false else { return waiting[app] = nil }
        waiting[app]?.removeFirst().resume()
    }
}
