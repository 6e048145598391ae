// SPDX-License-Identifier: Apache-2.0
internal import Admission
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import Model
internal import Programs
internal import Replication
internal import Store
internal import Synchronization

/// Scans images from this node, which fetches them with the cluster's logins and hands them to a scanner job.
struct Scanner: Sendable {
    private struct Slot: Hashable, Sendable {
        var node: NodeID
        var number: Int
    }

    /// A node runs this many scans at a time. Each has its own database cache, because Trivy replaces it in place.
    private static let slotsMax: Int = 2
    private static let slots: Mutex<Set<Slot>> = Mutex([])
    private static let queues: Mutex<[NodeID: FairSlots]> = Mutex([:])

    let backend: NodeBackend

    var store: ScanStore { ScanStore(backend: backend) }

    /// Stores the result, or the failure.
    /// - Parameters:
    ///   - namespace: may read the result afterwards.
    ///   - queue: scans with the same value run one after the other.
    func scan(_ subject: ScanSubject, for namespace: String?, queue: String) async throws {
        var record: ScanRecord = ScanRecord(
            image: subject.image, digest: subject.digest, owner: subject.owner, attemptedAt: Clock.now())
        var findings: [ScanFinding]?
        var failure: Problem?
        do {
            let archive: ImageArchiveStream = try await ScanSubjects(backend).fetch(subject)
            // Only a caller who can get the image may read its results.
            record.namespaces = namespace.map { [$0] } ?? []
            let output: ScannerRun.Output = try await run(subject, archive, sbom: nil, queue: queue)
            let (result, found): (ScanResult, [ScanFinding]) = try TrivyOutput.scan(
                output.report, metadata: output.metadata, now: Clock.now())
            (record.result, findings) = (result, found)
        } catch {
            try Task.checkCancellation()
            // A mistyped digest is no failure of the scanner.
            if namespace != nil, record.namespaces.isEmpty { throw error }
            failure = error as? Problem ?? Problem(.runtimeUnavailable, failureText(error))
        }
        (record.attemptedAt, record.error) = (Clock.now(), failure.map { String($0.detail.prefix(500)) })
        try await store.save(record, findings: findings)
        guard let failure else { return }
        throw Problem(failure.code, "cannot scan `\(subject.image)`: \(failure.detail)", advice: failure.advice)
    }

    func sbom(_ subject: ScanSubject, _ format: SBOMRequest.Format, queue: String) async throws -> [UInt8] {
        let output: ScannerRun.Output = try await run(
            subject, try await ScanSubjects(backend).fetch(subject), sbom: format, queue: queue)
        try TrivyOutput.check(sbom: output.report, format)
        return output.report
    }

    private func run(_ subject: ScanSubject, _ archive: ImageArchiveStream, sbom: SBOMRequest.Format?, queue: String)
        async throws -> ScannerRun.Output
    {
        // Waits as long as the request does.
        let turn: FairSlots.Slot = try await Self.turns(on: backend.identity.id).take(for: queue, within: nil)
        defer { turn.release() }
        let slot: Slot = takeSlot()
        defer { Self.slots.withLock { _ = $0.remove(slot) } }
        guard let settings = try await store.settings() else { throw ScanStore.notSetUp }
        let volume: String? = try await volume(settings.value, slot, isRequired: sbom == nil)
        let job: TrivyJob = TrivyJob(settings: settings.value, settingsVersion: settings.version, volume: volume)
        return try await ScannerRun(backend: backend, job: job, image: subject.image, archive: archive, format: sbom)
            .run()
    }

    static func turns(on node: NodeID) -> FairSlots {
        queues.withLock { (all: inout [NodeID: FairSlots]) -> FairSlots in
            if let known = all[node] { return known }
            let created = FairSlots(of: "scans", slots: slotsMax, perShare: 1)
            all[node] = created
            return created
        }
    }

    /// The caller has its turn, so one of the first `slotsMax` numbers is free.
    private func takeSlot() -> Slot {
        let node: NodeID = backend.identity.id
        return Self.slots.withLock { (slots: inout Set<Slot>) -> Slot in
            var slot: Slot = Slot(node: node, number: 1)
            while !slots.insert(slot).inserted { slot.number += 1 }
            return slot
        }
    }

    private func volume(_ settings: ScannerSettings, _ slot: Slot, isRequired: Bool) async throws -> String? {
        if settings.isOffline, settings.databaseVolume == nil { return nil }
        let name: String = settings.databaseVolume ?? "cache-\(backend.identity.name)-\(slot.number)"
        let (volume, nodes): (VolumeRow?, [NodeRow]) = try await backend.state.read {
            (try $0.volume(ObjectKey(namespace: ScannerSettings.namespace, name: name)), try $0.nodes())
        }
        if settings.isOffline {
            guard volume == nil else { return name }
            if isRequired { throw ScannerRun.missingDatabase(settings) }
            return nil
        }
        // A cache on a node that takes no tasks would block the scan, so the job then downloads a copy of its own.
        guard let home: NodeID = volume?.node else { return name }
        return nodes.contains { $0.id == home && $0.liveness == .ready && $0.availability == .active } ? name : nil
    }
}
