// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
internal import Model
package import Replication
package import Store
internal import Synchronization

/// Stores the audit records that no command carries: those of sessions, images and refusals.
package final class ActRecorder: NodeLoop {
    /// In one entry of the log.
    static let actsMax = 200
    /// From this many on, a second's refusals of one source become one record.
    static let refusalsMax = 20
    package static let interval = Duration.seconds(1)
    /// How long a reply waits for the cluster before its record goes to this node's disk.
    private static let deadline = Duration.seconds(2)

    private let core: CoreOwner
    private let pending: PendingActs
    private let log: Logger
    private let waiting = Mutex<[String: [Act]]>([:])
    private let hasLeft = Atomic<Bool>(false)

    package init(core: CoreOwner, state: StateMachine, log: Logger) {
        self.core = core
        self.log = log
        pending = PendingActs(path: state.path.map { "\($0).audit" }, log: log)
    }

    /// For refusals and the cluster's own actions, which are written a second's worth at a time.
    package func record(_ act: Act) {
        var act = act
        let source = act.source ?? Act.clusterSource
        act.source = source
        waiting.withLock { [act] in Self.add(act, to: &$0[source, default: []]) }
    }

    /// Returns once the record is in the replicated log or, while the cluster takes no writes, on this node's disk.
    func recordDurably(_ act: Act) async {
        guard !hasLeft.load(ordering: .relaxed) else { return }
        let entry = PendingActs.Entry(id: newID(), act: act)
        if core.consensus.leaderlessMilliseconds == nil, await store([act], id: entry.id) { return }
        await pending.append(entry)
    }

    /// The node has left its cluster: there is no log any more that its acts belong in.
    package func end() { hasLeft.store(true, ordering: .relaxed) }

    /// Adds a record to those of its source. Pure.
    package static func add(_ act: Act, to acts: inout [Act]) {
        let same = acts.firstIndex {
            ($0.actor, $0.what, $0.kind, $0.namespace, $0.name) == (
                act.actor, act.what, act.kind, act.namespace, act.name
            )
                && $0.refusal == act.refusal && $0.address == act.address
        }
        if let same { return acts[same].add(act) }
        guard act.refusal != nil, acts.count >= refusalsMax else { return acts.append(act) }
        if acts.count > refusalsMax { return acts[refusalsMax].add(act) }
        var rest = act
        (rest.what, rest.name, rest.app, rest.refusal) = ("more", "*", nil, "too many denied requests to list")
        rest.address = nil
        acts.append(rest)
    }

    package var pace: Pace { .tick(Self.interval) }

    package func round() async -> Wake {
        await flush()
        return .onTimer
    }

    package func finish() async {
        // A cancelled task cannot write the last records. Without a leader they would only delay the stop.
        if core.consensus.leaderlessMilliseconds == nil { await Task { await self.flush() }.value }
    }

    private func flush() async {
        let acts = waiting.withLock { acts in
            defer { acts = [:] }
            return acts.values.flatMap { $0 }.sorted(on: \.at)
        }
        guard !hasLeft.load(ordering: .relaxed) else { return }
        await pending.drain { await self.store([$0.act], id: $0.id) }
        for start in stride(from: 0, to: acts.count, by: Self.actsMax) {
            guard await store(Array(acts[start...].prefix(Self.actsMax)), id: nil) else { return }
        }
    }

    /// - Parameter id: makes a second attempt harmless.
    private func store(_ acts: [Act], id: String?) async -> Bool {
        do {
            try await core.propose(
                .recordActs(RecordActs(acts: acts)), as: .duty("audit"), request: id, deadline: Self.deadline)
            return true
        } catch {
            log.debug("cannot store audit records yet", metadata: ["records": "\(acts.count)", "error": "\(error)"])
            return false
        }
    }
}
