// SPDX-License-Identifier: Apache-2.0
internal import Admission
package import Backend
package import Control
internal import DaemonSupport
internal import HTTPClient
package import Model
package import Replication
package import Store

/// Scans the images in use, one at a time for each namespace, while a schedule is set.
package struct ScanSchedule: Controller {
    package static let name: String = "image_scans"
    /// These pull their images at the same time, and then wait for the scanner.
    private static let namespacesMax: Int = 8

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
        var busy: Set<String> = []
        var failure: (any Error)?
        var hasTimer: Bool = false
        // A task returns nil if it was the timer, which ends the wait for a slow scan to look for due ones.
        let next: NextRun = try await withThrowingTaskGroup(of: (namespace: String, error: (any Error)?)?.self) {
            group in
            defer { group.cancelAll() }
            while let every: Int64 = try await scanner.store.settings()?.value.everyMilliseconds {
                let (now, start): (Timestamp, ContinuousClock.Instant) = (Clock.now(), .now)
                attempts = attempts.filter { (0..<min(every, ScanPlan.retryMilliseconds)).contains(now - $0.value) }
                for use in try await scanner.store.plan().due(now: now) where busy.count < Self.namespacesMax {
                    let name: String = ScopedName(owner: use.owner, name: use.digest ?? use.image).description
                    guard attempts[name] == nil, busy.insert(use.key.namespace).inserted else { continue }
                    attempts[name] = now
                    group.addTask { (use.key.namespace, await scan(use, scanner)) }
                }
                // Reading a large cluster takes long.
                let pause: Duration = max(.seconds(5), (ContinuousClock.now - start) * 50)
                if busy.isEmpty { return NextRun.after(pause) }
                if !hasTimer {
                    group.addTask {
                        try await Task.sleep(for: pause)
                        return nil
                    }
                }
                let ended = try await group.next() ?? nil
                hasTimer = ended != nil
                guard let ended else { continue }
                busy.remove(ended.namespace)
                failure = failure ?? ended.error
            }
            return NextRun.done
        }
        if let failure { throw failure }
        return next
    }

    /// - Returns: the failure, which must not end the scans of other namespaces.
    private func scan(_ use: ImageUse, _ scanner: Scanner) async -> (any Error)? {
        do {
            try await HTTPClient.$share.withValue(use.key.namespace) {
                let subject: ScanSubject = try await ScanSubjects(backend).scanSubject(
                    use.image, digest: use.digest, owner: use.owner)
                // No namespace has an empty name. The queue leaves a slot for the scans that users wait for.
                try await scanner.scan(subject, for: nil, queue: "")
            }
            return nil
        } catch { return error }
    }
}
