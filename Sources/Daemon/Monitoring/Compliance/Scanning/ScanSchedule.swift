// SPDX-License-Identifier: Apache-2.0
internal import Admission
package import Backend
internal import DaemonSupport
internal import Logging
package import Model
internal import Replication
internal import ServiceLifecycle
package import Store

/// Scans the images in use, one at a time, while this node is the leader and a schedule is set.
package struct ScanSchedule: Service {
    private let backend: NodeBackend

    package init(backend: NodeBackend) { self.backend = backend }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var attempts: [String: Timestamp] = [:]
            var pause: Duration = .seconds(5)
            while true {
                do { try await Task.sleep(for: pause) } catch { return }
                do { pause = try await step(&attempts) } catch {
                    pause = .seconds(5)
                    guard !Task.isCancelled else { return }
                    backend.log.warning("a scheduled scan failed", metadata: ["error": "\(failureText(error))"])
                }
            }
        }
    }

    package static func alerts(_ backend: NodeBackend, now: Timestamp) async throws -> [Alert] {
        let store: ScanStore = ScanStore(backend: backend)
        return try await store.settings() == nil ? [] : try await store.plan().alerts(now: now)
    }

    /// - Parameter attempts: keeps an image whose failure leaves no record, such as a tag that cannot be resolved, from
    ///   blocking the others.
    /// - Returns: the pause before the next step.
    private func step(_ attempts: inout [String: Timestamp]) async throws -> Duration {
        let scanner: Scanner = Scanner(backend: backend)
        guard backend.core.consensus.status.isReady,
            let every: Int64 = try await scanner.store.settings()?.value.everyMilliseconds
        else { return .seconds(5) }
        let (now, start): (Timestamp, ContinuousClock.Instant) = (Clock.now(), .now)
        attempts = attempts.filter { (0..<min(every, ScanPlan.retryMilliseconds)).contains(now - $0.value) }
        for use in try await scanner.store.plan().due(now: now) {
            let name: String = ScopedName(owner: use.owner, name: use.digest ?? use.image).description
            guard attempts[name] == nil else { continue }
            attempts[name] = now
            let subject: ScanSubject = try await backend.scanSubject(use.image, digest: use.digest, owner: use.owner)
            // No namespace has an empty name. The queue leaves a slot for the scans that users wait for.
            try await scanner.scan(subject, for: nil, queue: "")
            return .milliseconds(100)
        }
        // Reading a large cluster takes long.
        return max(.seconds(5), (ContinuousClock.now - start) * 50)
    }
}
