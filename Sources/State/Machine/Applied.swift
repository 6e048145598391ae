// SPDX-License-Identifier: Apache-2.0
public import Model
public import Raft

/// What one command did.
public struct Applied: Hashable, Sendable {
    /// Of the entry.
    public var index: UInt64
    /// Of the entry that took effect: `index`, or for a repeated request that of the first with its id.
    public var version: UInt64
    public var outcome: Outcome

    public enum Outcome: Hashable, Sendable {
        case done(Effect)
        /// Nothing was changed. It is `indirect` because a node keeps thousands of recent outcomes, and few are rejections.
        indirect case refused(Problem)
    }

    /// What the proposer wants to know besides "done".
    public enum Effect: Hashable, Sendable {
        case changed
        case created
        /// The state was already as asked.
        case unchanged
        /// A rollout with this id is under way.
        case rollout(id: String, created: Bool)
    }

    public init(index: UInt64, version: UInt64? = nil, outcome: Outcome) {
        self.index = index
        self.version = version ?? index
        self.outcome = outcome
    }
}

/// Which objects a batch of commands touched: what to look at again.
public struct Touched: Sendable {
    public var apps: Set<ObjectKey> = []
    /// Those of `apps` whose tasks must all be read again. The other apps only had tasks assigned, stopped or reported,
    /// and each such row has a new version.
    public var rewrittenApps: Set<ObjectKey> = []
    public var tasks: Set<TaskID> = []
    public var volumes: Set<ObjectKey> = []
    /// The feature records that were written or deleted. `keys(_:)` selects those of one type.
    public var records: Set<RecordID> = []
    public var nodes = false
    /// Jobs or schedules did: whose turn it is may have changed.
    public var jobs = false
    /// Who may call whom did, or names that lead out of the cluster.
    public var policies = false
    /// Who takes part in the log changed: the newest membership.
    public var configuration: ConfigurationPoint?
    /// Everything that happened, in order, as the `events` table now holds it: for those who follow live.
    public var events: [StateEvent] = []
    /// The changes that were not refused, in order. They show writes to rows that the other fields do not cover.
    public var changes: [Change] = []
    /// Where members compare their state.
    public var pictures: [StatePicture] = []

    public init() {}

    public mutating func formUnion(_ other: Touched) {
        apps.formUnion(other.apps)
        rewrittenApps.formUnion(other.rewrittenApps)
        tasks.formUnion(other.tasks)
        volumes.formUnion(other.volumes)
        records.formUnion(other.records)
        nodes = nodes || other.nodes
        jobs = jobs || other.jobs
        policies = policies || other.policies
        configuration = other.configuration ?? configuration
        events += other.events
        changes += other.changes
        pictures += other.pictures
    }
    /// No object needs another look; events may still have happened.
    public var isEmpty: Bool { records.isEmpty && !hasCoreObjects }

    /// Something other than feature records needs another look.
    public var hasCoreObjects: Bool {
        !apps.isEmpty || !tasks.isEmpty || !volumes.isEmpty || nodes || jobs || policies
    }
}
