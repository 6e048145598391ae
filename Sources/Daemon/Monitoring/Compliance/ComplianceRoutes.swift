// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import NIOCore
internal import Store
package import Telemetry

/// The routes for the compliance report and the export of the audit log.
package enum ComplianceRoutes {
    package static func routes(_ backend: NodeBackend, logTargets: LogTargets) -> [Route] {
        [
            Route(ComplianceAPI.report, reads: .linearizable) { request in
                let report: ComplianceReport = try await ComplianceFacts.gather(backend, logTargets, request).report()
                return try .json(report, index: report.index)
            },
            Route(ComplianceAPI.html, reads: .linearizable) { request in
                let report: ComplianceReport = try await ComplianceFacts.gather(backend, logTargets, request).report()
                var reply: APIReply = APIReply.text(report.html, type: "text/html; charset=utf-8")
                reply.headers[.contentDisposition] = "attachment; filename=compliance.html"
                return reply
            },
            Route(ComplianceAPI.exportAudit, reads: .linearizable) { request in
                let index: UInt64 = try await backend.state.read { try $0.meta().appliedIndex }
                var reply: APIReply = APIReply(.ok, index: index)
                reply.body = .stream(try AuditExport(request, state: backend.state, through: index))
                return reply
            },
            .get(ComplianceAPI.auditRetention, reads: .local) { _ in
                try await backend.state.read { try $0.auditRetention() }
            },
        ]
    }
}

extension StateView {
    func auditRetention() throws -> AuditRetention {
        let pruning: AuditPruning? = try auditPruning()
        return AuditRetention(
            prunedThrough: pruning?.through, prunedEntries: pruning?.count == 0 ? nil : pruning?.count)
    }
}
