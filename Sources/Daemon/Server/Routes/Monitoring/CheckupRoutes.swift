// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import AppManagement
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import Model
internal import Replication

/// The findings of the whole cluster, for `doctor` and the web UI.
package enum CheckupRoutes {
    /// A feature's check that concerns no single app. It respects the caller's rights.
    package typealias Check = @Sendable (APIRequest) async throws -> [Finding]

    /// - Parameter checks: by the name of what they check.
    package static func routes(_ backend: NodeBackend, checkup: ClusterCheckup, checks: [(name: String, run: Check)])
        -> [Route]
    {
        [
            Route(SystemAPI.findings, reads: .local) { request in
                let (index, namespace): (UInt64, String?) = (
                    backend.appliedIndex, try request.namespaceFilter()
                )
                async let core: FindingReport = checkup.checkup(
                    namespace: namespace, visibleNamespace: request.caller.namespace)
                var features = FindingReport(findings: [])
                for check in checks {
                    do { features.findings += try await check.run(request) } catch {
                        features.unchecked.append("\(check.name): \(failureText(error))")
                    }
                }
                var report: FindingReport = try await core
                report.findings += features.findings
                report.unchecked += features.unchecked
                return try .json(report, index: index)
            }
        ]
    }
}
