// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// What consecutive config writes of one transaction share. Such writes change neither the feature level nor quotas, and
/// do not read the audit log, so they need not ask SQLite again for each write.
///
/// The rows must be the same with and without it, because members cut the log into different transactions.
struct ConfigRun {
    let level: FeatureLevel
    /// Whether a namespace has storage limits.
    var isLimited: [String: Bool] = [:]
    /// The newest audit record. It is not in the table yet.
    var heldRecord: AuditRecord?
}

extension Applier {
    /// Call it before each command of a transaction. A config write continues the run, and any other change ends it.
    func continueConfigRun(with change: Change, at level: FeatureLevel) throws {
        switch change {
        case .putConfig, .deleteConfig: if configRun == nil { configRun = ConfigRun(level: level) }
        default: try endConfigRun()
        }
    }

    /// Call it before anything else uses the tables, and before the transaction ends.
    func endConfigRun() throws {
        try storeHeldRecord()
        configRun = nil
    }

    func currentLevel() throws -> FeatureLevel { try configRun?.level ?? StateMachine.level(db) }
}
