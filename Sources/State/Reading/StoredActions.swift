// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// The JSON columns that keep the actions of stored hints. They exist from feature level 9 on.
///
/// Actions are `Prose`. The state machine must not decide by them, because a node of the previous release drops them.
enum StoredActions {
    /// The tables that have the columns of a `Reason`.
    static let reasonTables: [String] = [
        "rollouts", "tasks", "task_incidents", "jobs", "rollout_guides", "volume_moves", "weights_volumes",
        "autoscaler_faults",
    ]

    static let columns: String = (reasonTables + ["alerts"])
        .map { "ALTER TABLE \($0) ADD COLUMN \(column(of: $0)) TEXT;\n" }.joined()

    fileprivate static func column(of table: String) -> String { table == "alerts" ? "actions" : "reason_actions" }
}

extension Applier {
    /// Completes a hint that was just written or cleared. Otherwise the row keeps the actions of its former hint.
    func store(
        _ actions: [FixAction]?, in table: String, where condition: String, _ arguments: StatementArguments
    ) throws {
        guard try StateMachine.level(db) >= .level9 else { return }
        let json: StatementArguments = [try actions.map(encodeText)]
        try db.run("UPDATE \(table) SET \(StoredActions.column(of: table)) = ? WHERE \(condition)", json + arguments)
    }
}

extension Row {
    /// Nil also if the column is missing or cannot be read: the hint is still there.
    func actions(_ column: String) -> [FixAction]? {
        optionalText(column).flatMap { try? JSON.decode([FixAction].self, from: Data($0.utf8)) }
    }
}

extension Reason {
    /// The fields of a reason that every table stores at every feature level.
    var plain: Reason { Reason(code, message, hint: hint) }

    /// Whether a row without the columns of a cause already has this reason.
    public func isRecorded(as stored: Reason?) -> Bool { plain == stored?.plain }
}
