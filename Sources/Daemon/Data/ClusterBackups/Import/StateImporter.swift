// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FoundationEssentials
internal import Model
internal import Replication
internal import Secrets
internal import Store

/// Imports the state of a lost cluster through this cluster's log (ADR 47). It runs on the leader.
struct StateImporter: Sendable {
    enum Scope: Hashable, Sendable {
        case everything
        case app(ObjectKey, into: String)
        /// It returns to its own namespace, as it was.
        case deletedApp(ObjectKey)
    }

    /// Returns the index of the entry.
    private typealias Write = @Sendable (ImportState.Step) async throws -> UInt64

    let backend: NodeBackend
    let old: OldState
    /// The old cluster's key; nil if it never had one.
    let key: ClusterKey?
    let scope: Scope
    let id: String
    /// The host directories that the backup has.
    var directories: [String] = []

    /// Runs the whole import on a copy of this cluster's state.
    /// - Throws: what `run` would throw.
    func check() async throws -> ImportReport {
        try await prepare()
        return try await withScratchDirectory { directory in
            let copy: StateMachine = try await offThread { try backend.state.copy(to: "\(directory)/live.sqlite") }
            defer { try? copy.close() }
            return try await perform(on: copy, in: directory, sealingWith: ClusterKey(), records: { _ in [] }) { step in
                let change: Change = .importState(ImportState(id: id, step: step))
                return try await offThread { try copy.rehearse(change, now: Clock.now()) }
            }
        }
    }

    /// Either all rows take effect or none does. It changes nothing if an import with this ID was committed before.
    /// - Parameter records: written in the same log entry as the rows.
    func run(with records: @escaping @Sendable (ImportReport) throws -> [ChangeRecords.Item] = { _ in [] })
        async throws -> ImportReport
    {
        try await prepare()
        // A standalone node creates its key with the first secret, and `cluster init` keeps it.
        _ = try await backend.seal.seal(Secret(id))
        guard let ownKey = try await backend.calls.clusterKey() else {
            throw Problem(.busy, "the leader does not have the cluster key yet", hint: "try again in a moment")
        }
        func attempt() async throws -> ImportReport {
            try await withScratchDirectory { directory in
                try await perform(on: backend.state, in: directory, sealingWith: ownKey, records: records) { step in
                    try await backend.writePrerequisite(.importState(ImportState(id: id, step: step)))
                }
            }
        }
        do {
            return try await attempt()
        } catch  where error.hasCode(.preconditionFailed) {
            // The secrets of a deleted database are removed shortly after its volumes, which may be after the plan.
            try await backend.readBarrier(.linearizable)
            return try await attempt()
        }
    }

    private func prepare() async throws {
        if case .app(_, let namespace) = scope { try Validation.name(namespace, kind: "namespace") }
        try await backend.core.require(.level9)
        try await backend.readBarrier(.linearizable)
    }

    private func withScratchDirectory(_ body: (String) async throws -> ImportReport) async throws -> ImportReport {
        let directory: String = "\(old.scratch)/import-\(UInt64.random(in: 0...UInt64.max))"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
        // The caller deletes what is left, with the old state.
        defer { removeIfPossible(directory) }
        return try await body(directory)
    }

    private func perform(
        on live: StateMachine, in directory: String, sealingWith ownKey: ClusterKey,
        records: @Sendable (ImportReport) throws -> [ChangeRecords.Item], write: Write
    ) async throws -> ImportReport {
        let plan: ImportPlan = try await offThread {
            try ImportPlan(
                old: old.state, live: live, scope: scope, id: id, home: backend.identity.id,
                path: "\(directory)/draft.sqlite", directories: directories, now: Clock.now())
        }
        defer { try? plan.draft.state.close() }
        if plan.isRepeated { return plan.report }
        let attempt: UInt64 = try await write(.begin(isWhole: scope == .everything))
        do {
            var reserved: [UInt64] = []
            for _ in 0..<(try await offThread { try plan.draft.indexesNeeded() }) {
                reserved.append(try await write(.reserve(attempt: attempt)))
            }
            var (commit, report): (ImportState.Commit, ImportReport) = try await offThread { [reserved] in
                try plan.pack(attempt: attempt, indexes: reserved, from: key, to: ownKey)
            }
            for part in 0..<commit.parts {
                let data: Data = try await offThread { try plan.draft.part(part) }
                _ = try await write(.stage(attempt: attempt, part: part, data: data))
            }
            let items: [ChangeRecords.Item] = try records(report)
            commit.records = items.isEmpty ? nil : ChangeRecords(items)
            _ = try await write(.commit(commit))
            return report
        } catch {
            // If this fails too, the next attempt or the expiry removes the staged rows.
            _ = try? await write(.abandon(attempt: attempt))
            throw error
        }
    }
}
