// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

/// A plan as text for the hub. The hub stores it, so it names changed fields but not their values, which may be secrets.
enum PlanLines {
    /// The answer to the dry run of a rollback.
    struct Rollback: Decodable, Sendable {
        var losses: [DeployLoss]?
        var changes: [DryRunView.Item]
    }

    static func of(_ rollback: Rollback) -> [String] {
        let steps: [String] = rollback.changes.map { "\($0.kind) `\($0.name)` is \($0.change)" }
        return of(rollback.losses) + (steps.isEmpty ? ["no service would change"] : steps)
    }

    static func of(_ plan: AppPlanView) -> [String] {
        let changed: [String] = plan.services.filter { $0.action != .unchanged }.map { service in
            let fields: [String] = service.changes.map { change in
                guard ["image", "replicas"].contains(change.field), let from = change.from, let to = change.to else {
                    return change.field
                }
                return "\(change.field) \(from) -> \(to)"
            }
            let details: String = service.action == .changed ? ": \(fields.joined(separator: ", "))" : ""
            return "service `\(service.name)` is \(service.action.rawValue)\(details)"
        }
        let steps: [String] = changed + (plan.builds ?? []).map { "image \($0) is built" }
        let findings: [String] = (plan.findings ?? []).filter { $0.verdict == .changed }.map { finding in
            "warning: \(finding.service.map { "\($0): " } ?? "")\(finding.key): \(finding.message)"
        }
        return of(plan.losses) + (steps.isEmpty ? ["no service would change"] : steps) + of(plan.warnings) + findings
    }

    static func of(_ losses: [DeployLoss]?) -> [String] { (losses ?? []).map { "loss: \($0.message)" } }
    static func of(_ warnings: [Reason]?) -> [String] { (warnings ?? []).map { "warning: \($0.message)" } }
}
