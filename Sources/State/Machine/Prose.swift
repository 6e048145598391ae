// SPDX-License-Identifier: Apache-2.0

/// A column with text for people. The digest skips that text, so that any version may reword it.
///
/// The state machine may copy such text, but must not branch on text that it words itself, or count its bytes.
enum Prose: Hashable, Sendable {
    /// The digest skips the column.
    case text
    /// The digest has only whether it is NULL, which tells whether something failed.
    case presence
    /// JSON with text in it. The digest has the value of this SQL expression.
    case json(String)

    /// By table and column. `ProseTests` fails for a new text column until it is listed here or there.
    static let columns: [String: [String: Prose]] = [
        "requests": ["result": .json(code(in: "result", at: "$.problem.code"))],
        "rollouts": reason, "tasks": reason, "task_incidents": reason, "jobs": reason, "rollout_guides": reason,
        "volume_moves": reason, "weights_volumes": reason, "autoscaler_faults": reason,
        "timeline": ["detail": .text],
        "audit_records": ["detail": .text],
        "alerts": ["message": .text, "hint": .text, "actions": .text],
        "web_certificates": ["fault": .presence],
        "service_sizes": ["obstacle": .presence],
        "volume_backups": ["reason": .json(code(in: "reason", at: "$.code"))],
        "further_volume_backups": ["reason": .json(code(in: "reason", at: "$.code"))],
        "volume_proofs": ["proof": .json(dropping("reason", in: "proof"))],
        // The state machine stores all other records as the bytes that their command carries.
        "feature_records": [
            "value": .json("iif(kind = '\(ContainerExit.records.kind)', \(dropping("failure", in: "value")), value)")
        ],
    ]

    private static let reason: [String: Prose] = [
        "reason_message": .text, "reason_hint": .text, "reason_actions": .text,
    ]

    private static func code(in column: String, at path: String) -> String {
        "coalesce(iif(json_valid(\(column)), json_extract(\(column), '\(path)'), NULL), \(column))"
    }

    /// The JSON in `column` without the text and the actions of the reason in its field `field`.
    private static func dropping(_ field: String, in column: String) -> String {
        let paths: String = ["message", "hint", "actions"].map { "'$.\(field).\($0)'" }.joined(separator: ", ")
        return "iif(json_valid(\(column)), json_remove(\(column), \(paths)), \(column))"
    }

    /// The result columns of a `SELECT` that reads a table without its prose.
    static func selection(of names: [String], in table: String) -> String {
        names.compactMap { name -> String? in
            switch columns[table]?[name] {
            case nil: "\"\(name)\""
            case .text: nil
            case .presence: "\(name) IS NULL"
            case .json(let expression): expression
            }
        }.joined(separator: ", ")
    }
}
