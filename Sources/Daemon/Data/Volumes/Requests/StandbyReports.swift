// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
package import Model
internal import Store
internal import Synchronization

/// Lets volume views, `why` and metrics show standby copies without importing the module that keeps them.
package final class StandbyReports: Sendable {
    package typealias Source = @Sendable () async throws -> [ObjectKey: StandbyStatus]

    /// A closure that is directly in a `Mutex` is wrapped once more on every access.
    private struct State: Sendable { var source: Source? }

    private let state: Mutex<State> = Mutex(State())

    package init() {}

    package func connect(_ source: Source?) { state.withLock { $0.source = source } }

    package func all() async throws -> [ObjectKey: StandbyStatus] {
        guard let read = state.withLock({ $0.source }) else { return [:] }
        return try await read()
    }
}

extension StandbyReports {
    package var findings: FindingFeature {
        FindingFeature("standby copies", report: { [self] _, backend in try await report(backend) })
    }

    private func report(_ backend: NodeBackend) async throws -> FindingFeature.Report {
        var report = FindingFeature.Report()
        for (key, status) in try await all().sorted(by: { $0.key < $1.key }) {
            let object = Finding.Object("volume", key)
            if let node: String = status.node, let age: Int64 = status.ageSeconds {
                let text: String = DurationText.text(milliseconds: age * 1_000)
                report.states[object] = ["its standby copy on `\(node)` is \(text) old"]
            }
            guard status.reason != nil || status.state == .stale,
                let volume = try await backend.state.read({ try $0.volume(key) })
            else { continue }
            let home: String? = try await backend.state.read { try volume.node.flatMap($0.node)?.name }
            let down: NodeRow? = try await backend.state.read {
                try $0.nodes().first { $0.liveness == .down && [home, status.node].contains($0.name) }
            }
            var finding = Finding(
                status.reason ?? Reason(.waiting, "the copy is overdue"), object,
                code: AlertRule.standbyStale.rawValue, about: "standby of volume \(key.name)",
                severity: status.state == .failingOver ? .note : .warning,
                affects: volume.users.map { .app(key.sibling($0)) }
                    + [home, status.node].compactMap { $0.map(Finding.Object.node) })
            finding.causedBy = down.map { Finding.Reference(code: AlertRule.nodeDown.rawValue, object: .node($0.name)) }
            report.findings.append(finding)
        }
        return report
    }
}
