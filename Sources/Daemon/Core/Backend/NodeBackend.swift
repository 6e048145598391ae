// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import ClusterMembership
internal import ContainerRuntime
package import Control
package import DaemonSupport
internal import FoundationEssentials
package import HTTPAPI
package import Images
package import Logging
package import Model
package import NodeAgent
internal import Orchestrator
internal import Raft
package import Replication
package import Secrets
package import Store
internal import Synchronization

/// The write path with its guards, the reads, and the parts of a node that any feature needs. A feature is a type of its own
/// that holds the backend.
///
/// Every refusal is thrown as a `Problem`; any other error becomes `internal` and is logged.
package final class NodeBackend: Sendable {
    package let state: StateMachine
    package let core: CoreOwner
    package let controllers: ControllerRunner
    package let effects: Effects
    package let networkRepair: NetworkRepair
    package let identity: NodeIdentity
    package let members: Members
    package let membership: NodeMembership
    /// Where this node's web proxy listens.
    package let webPorts: WebPorts
    let registries: RegistrySettings
    package let calls: NodeCalls
    package let images: NodeImages
    package let seal: ClusterSeal
    package let acts: ActRecorder
    package let page = PageSessions()
    package let callerInput: CallerInput = CallerInput()
    let sharedReads = SharedReads()
    package let releaseChecks = ReleaseChecks()
    let operators = Mutex<[any ServiceOperator]>([])
    private let isInitialized: Atomic<Bool> = Atomic(false)
    private let deployHooks = Mutex<[any DeployHook]>([])
    let listDirectory: DirectoryListing
    package let grants: Grants
    package let log: Logger
    /// For reads of a few rows.
    package let reader: StateReader

    /// A write that is not agreed by then is answered with "in doubt".
    package static let writeDeadline = Duration.seconds(15)
    /// The idempotency key for a call inside the process. Set it only around a request that writes once.
    @TaskLocal package static var writeKey: String?
    /// Exempts the jobs of the scanner and the builder from admission policies. The cluster chooses their images and
    /// privileges, and a policy could otherwise demand a scan of the scanner.
    @TaskLocal package static var isStartingOwnJob: Bool = false

    package init(
        state: StateMachine, core: CoreOwner, effects: Effects, networkRepair: NetworkRepair,
        identity: NodeIdentity, members: Members, membership: NodeMembership,
        webPorts: WebPorts, calls: NodeCalls, images: NodeImages, seal: ClusterSeal, acts: ActRecorder,
        grants: Grants, listDirectory: @escaping DirectoryListing,
        registries: RegistrySettings = RegistrySettings(), log: Logger
    ) {
        self.grants = grants
        self.state = state
        reader = StateReader(state)
        self.core = core
        controllers = ControllerRunner(core: core, log: log)
        self.effects = effects
        self.networkRepair = networkRepair
        self.identity = identity
        self.members = members
        self.membership = membership
        self.webPorts = webPorts
        self.registries = registries
        self.calls = calls
        self.images = images
        self.seal = seal
        self.acts = acts
        self.listDirectory = listDirectory
        self.log = log
    }

    package func register(_ hook: any DeployHook) { deployHooks.withLock { $0.append(hook) } }

    package var hooks: [any DeployHook] { deployHooks.withLock { $0 } }

    // MARK: - Reading and writing

    package func list<Item: Codable & Hashable & Sendable>(
        _ read: @escaping @Sendable (StateView) throws -> [Item]
    ) async throws -> ItemList<Item> {
        try await state.read { state in ItemList(items: try read(state), index: try state.meta().appliedIndex) }
    }

    package func nodeRows() async throws -> [NodeRow] { try await state.read { try $0.nodes() } }

    package func nodeRow(_ nameOrID: String) async throws -> NodeRow {
        guard let node = try await nodeRows().first(where: { $0.name == nameOrID || $0.id.raw == nameOrID }) else {
            throw Problem(.notFound, "no node `\(nameOrID)`", hint: "run `hivemind node ls` to list the nodes")
                .about(Problem.Subject(kind: "node", name: nameOrID))
        }
        return node
    }

    /// Checks a change and writes it, with the authority of the running task.
    ///
    /// - Parameter idempotencyKey: a change with the same key takes effect once.
    /// - Returns: the entry that took effect, and what it did.
    /// - Throws: `Problem`, also what the state says when it refuses the change.
    @discardableResult
    package func write(
        _ change: Change, idempotencyKey: String? = nil
    ) async throws -> (index: UInt64, effect: Applied.Effect) {
        try await write(change, key: idempotencyKey ?? Self.writeKey, auditing: try RequestContext.required())
    }

    /// Like `write`, for a change that only prepares the request's own. The request keeps its audit record and its
    /// idempotency key for that one.
    /// - Returns: the index of the entry.
    @discardableResult
    package func writePrerequisite(_ change: Change) async throws -> UInt64 {
        try await write(change, key: nil, auditing: nil).index
    }

    /// The checks of every write. A plan calls them too, so that it rejects what the write rejects.
    /// - Parameter judgesScans: false before the digests of the images are known.
    /// - Returns: the grants to store before the change.
    package func admit(_ change: Change, judgesScans: Bool = true) async throws -> [ChangeRecords.Item] {
        try await permit(change)
        if RequestContext.current != nil { try change.refusePlaceholders() }
        try await enforcePolicies(on: change, judgesScans: judgesScans)
        if let operation = change.impact.operation {
            for serviceOperator in serviceOperators { try await serviceOperator.admit(operation, self) }
        }
        try await guardSharedWrites(change)
        return try await grantRecords(for: change)
    }

    private func write(
        _ change: Change, key: String?, auditing context: RequestContext?
    ) async throws -> (index: UInt64, effect: Applied.Effect) {
        let authority = try Authority.required()
        let admittedAt = appliedIndex
        let grants: [ChangeRecords.Item] = try await admit(change)
        if let run = DryRun.current { throw try await tried(change, run) }
        // Work without a grant has all permissions, so grants come first. `GrantSweeper` deletes those of a rejected change.
        if !grants.isEmpty { try await writePrerequisite(.records(grants)) }
        for serviceOperator in serviceOperators { try await serviceOperator.provide(for: change, self) }
        let act = context?.carried
        let edit: ObjectEdit? = context?.edit
        let isLimited = try RequestContext.required()?.caller.namespace != nil
        // Without a leader, the write fails soon and with that reason.
        let slot = isLimited && leaderlessMilliseconds == nil ? try await CPUShare.current?.takeWriteSlot() : nil
        defer { slot?.release() }
        // The writes before this one may have changed what the caller may do.
        if slot != nil, appliedIndex != admittedAt { try await permit(change) }
        do {
            let result = try await core.propose(
                guarded: change, as: authority, request: key, act: act, edit: edit, deadline: Self.writeDeadline)
            if act != nil { context?.markRecorded() }
            if edit != nil { context?.continueEdit(after: result.index) }
            return result
        } catch let problem as Problem where problem.cause == .editedMeanwhile {
            throw context?.loseEdit() ?? problem
        }
    }

    package var leaderlessMilliseconds: Int64? { core.consensus.leaderlessMilliseconds }

    /// The node publishes it before a write returns.
    package var appliedIndex: UInt64 { core.proposals.appliedIndex }

    /// Waits until this node has applied more than `index`, at most as long as `limit`.
    package func waitForIndex(beyond index: UInt64, limit: Duration) async throws {
        let end = Clock.monotonic() + max(0, Int64(limit / .milliseconds(1)))
        try await core.proposals.watch(for: index + 1, deadline: end)
    }

    /// The first command of a log, or a snapshot, sets the level together with the cluster's ID.
    package func waitForFeatureLevel() async throws {
        let end: ContinuousClock.Instant = .now + .seconds(3)
        while !isInitialized.load(ordering: .relaxed), ContinuousClock.now < end {
            let index: UInt64 = appliedIndex
            if try await state.read({ try $0.meta().clusterID.isEmpty }) {
                try await waitForIndex(beyond: index, limit: end - .now)
            } else {
                isInitialized.store(true, ordering: .relaxed)
            }
        }
    }

    package func isReady() async -> Bool {
        guard core.status.isCaughtUp, core.status.isAdopted else { return false }
        // Until a new node has registered itself, it rejects `cluster init`.
        return (try? await state.read { try $0.nodes().isEmpty }) == false
    }

    /// Waits until what is read here afterwards is as current as asked. Nothing to wait for with `.local`.
    /// - Returns: the entry through which a state is as current as asked; 0 when any is.
    /// - Throws: `noLeader` when nobody confirmed it in bounded time; `busy`.
    @discardableResult
    package func readBarrier(_ consistency: ReadConsistency) async throws -> UInt64 {
        switch consistency {
        case .local: return 0
        case .leader where core.status.consensus.isReady:
            // What this leader knows to be committed, applied here.
            let index = core.status.commitIndex
            let end = Clock.monotonic() + CoreOwner.noLeaderMilliseconds
            guard await core.proposals.applied(through: index, deadline: end) else {
                throw Problem(.timeout, "this node has not applied Raft log entry \(index) yet", hint: "try again")
            }
            return index
        case .leader, .linearizable:
            guard !membership.isRemoved() else {
                throw Problem(
                    .noLeader,
                    "this node was removed from its cluster, so no leader can confirm that its state is "
                        + "current",
                    hint: "run `hivemind cluster leave`; `hivemind volume ls` then lists its volumes as old copies")
            }
            return try await core.readBarrier()
        }
    }

    /// Called before a change that depends on what the state says: the state of this node may be behind.
    package func catchUp() async throws {
        // The read's own error advises to read an old state, which is of no use to a write.
        do { _ = try await readBarrier(.linearizable) } catch let problem as Problem where problem.code == .noLeader {
            throw membership.isRemoved() ? problem : CoreOwner.noLeader
        }
    }

    /// - Throws: `conflict` on a node that lets nobody in.
    package func duties() throws(Problem) -> LeaderDuties {
        guard let duties = membership.duties else {
            throw Problem(
                .conflict, "this node does not accept join requests",
                hint: membership.cluster == nil
                    ? "create a cluster first: hivemind cluster init"
                    : "this cluster uses a static peer list: add the machine to that list")
        }
        return duties
    }

    /// With registry and tag; an invalid reference stays as it is.
    package static func fullName(_ reference: String) -> String {
        (try? ImageReference(reference))?.description ?? reference
    }

    /// What an effect room threw, as the API says it.
    package func problem(for error: any Error, absent: Problem.Code = .imageNotFound) -> any Error {
        if error is CancellationError || error is Problem { return error }
        return Problem(classifying: error, absent: absent)
    }
}
