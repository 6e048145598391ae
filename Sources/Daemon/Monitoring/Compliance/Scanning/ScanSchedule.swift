// SPDX-License-Identifier: Apache-2.0
internal import Admission
package import Backend
package import Control
internal import DaemonSupport
package import Model
package import Replication
package import Store

/// Scans the images in use, one at a time, while a schedule is set.
package struct ScanSchedule: Controller {
    package static let name: String = "image_scans"

    private let backend: NodeBackend

    package init(backend: NodeBackend) { self.backend = backend }

    /// Each scan has its own deadline.
    package var limits: WorkLimits { WorkLimits(deadline: nil, backoff: .seconds(5) ... .seconds(5)) }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try state.version(ScannerSettings.record, NoKey()) == nil ? [] : [WholeCluster()]
    }

    package func keys(for touched: Touched, in state: StateView) -> [WholeCluster] {
        touched.keys(ScannerSettings.record).map { _ in WholeCluster() }
    }

    package func makeMemory() -> [String: Timestamp] { [:] }

    package static func alerts(_ backend: NodeBackend, now: Timestamp) async throws -> [Alert] {
        let store: ScanStore = ScanStore(backend: backend)
        return try await store.settings() == nil ? [] : try await store.plan().alerts(now: now)
    }

    /// - Parameter attempts: keeps an image whose failure leaves no record, such as a tag that cannot be resolved, from
    ///   blocking the others.
    package func reconcile(_: WholeCluster, _ attempts: inout [String: Timestamp], as leader: Authority) async throws
        -> NextRun
    {
        let scanner: Scanner = Scanner(backend: backend)
        guard let every: Int64 = try await scanner.store.settings()?.value.everyMilliseconds else { return .done }
        let (now, start): (Timestamp, ContinuousClock.Instant) = (Clock.now(), .now)
        attempts = attempts.filter { (0..<min(every, ScanPlan.retryMilliseconds)).contains(now - $0.value) }
        for use in try await scanner.store.plan().due(now: now) {
            let name: String = ScopedName(owner: use.owner, name: use.digest ?? use.image).description
            guard attempts[name] == nil else { continue }
            attempts[name] = now
            let subject: ScanSubject = try await backend.scanSubject(use.image, digest: use.digest, owner: use.owner)
            // No namespace has an empty name. The queue leaves a slot for the scans that users wait for.
            try await scanner.scan(subject, for: nil, queue: "")
            return .after(.milliseconds(100))
        }
        // Reading a large cluster takes long.
        return .after(max(.seconds(5), (ContinuousClock.now - start) * 50))
    }
}
