// SPDX-License-Identifier: Apache-2.0
package import APIModel

/// The endpoints for the compliance report and the export of the audit log. All of them require an admin.
package enum ComplianceAPI {
    package static let report = Endpoint<NoBody, ComplianceReport>(
        .get, "/v1/compliance", access: .read(.token), group: .access, summary: "Create a compliance report")
    package static let html = Endpoint<NoBody, RawBody>(
        .get, "/v1/compliance/html", access: .read(.token), group: .access,
        summary: "Create a compliance report as an HTML file", replyType: "text/html")
    package static let exportAudit = Endpoint<NoBody, RawBody>(
        .get, "/v1/audit/export", access: .read(.token), group: .events, summary: "Export the audit log",
        query: ["format", "since", "until"], replyType: "application/x-ndjson")
    package static let auditRetention = Endpoint<NoBody, AuditRetention>(
        .get, "/v1/audit/retention", access: .read(.token), group: .events,
        summary: "Show whether old audit log entries were pruned")
}
