// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import Orchestrator

/// A volume, database or image with all of its copies. It computes what the loss of nodes would cost. Pure.
struct HeldData: Sendable {
    struct Copy: Sendable {
        enum Place: Hashable, Sendable {
            case node(String)
            /// A path on a node, which may be a share.
            case directory(String, node: String)
            case remote
        }

        var place: Place
        /// 0 if it has every write; nil if it lags by an unknown short time.
        var seconds: Int64?
        /// Such as "standby on `beta`".
        var label: String
        var recovery: Hint?

        var node: String? {
            switch place {
            case .node(let name), .directory(_, let name): name
            case .remote: nil
            }
        }
    }

    var kind: DataRisk.Kind
    var key: ObjectKey
    /// The copy in use comes first.
    var copies: [Copy] = []
    var volumes: [String] = []
    /// Whether `doctor` expects a backup of it.
    var needsBackup: Bool = false
    /// Why the user or the cluster leaves it out of the backups.
    var exclusion: String?
    var warning: Reason?
    /// The commands that add a copy outside the cluster, and a recent one on another node.
    var backupCommand: Hint = ""
    var copyCommand: Hint?
    /// What to do because the copy in use is gone already.
    var rescue: Hint?
    var apps: [String] = []
    /// The longest time between two of its backups; nil without a schedule.
    var backupSeconds: Int64?

    /// - Parameters:
    ///   - dying: the nodes that die together; if it is empty, the one whose loss costs most.
    ///   - down: the nodes that are down or removed. Their copies do not count.
    /// - Returns: nil if none of `dying` has a copy.
    func risk(of dying: Set<String>, down: Set<String>) -> DataRisk? {
        var holders: [String] = copies.compactMap(\.node).filter { dying.isEmpty || dying.contains($0) }
        // A node that is down cannot die again.
        if dying.isEmpty, !holders.allSatisfy(down.contains) { holders.removeAll(where: down.contains) }
        guard dying.isEmpty || !holders.isEmpty else { return nil }
        var worst: (node: String?, loss: DataRisk.Loss)?
        for candidate in holders {
            let cost: DataRisk.Loss = loss { $0 == candidate || dying.contains($0) || down.contains($0) }
            if worst.map({ $0.loss.rank < cost.rank }) ?? true { worst = (candidate, cost) }
        }
        let all: DataRisk.Loss = loss { _ in true }
        var risk: DataRisk = DataRisk(kind, key, ifNodeDies: worst?.loss ?? all, ifAllDie: all)
        (risk.node, risk.volumes, risk.warning) = (worst?.node, volumes, warning?.message ?? exclusion)
        risk.unprotected = needsBackup && exclusion == nil && rescue == nil && all.amount == .everything
        let several: String? =
            dying.count > 1 ? "nodes \(dying.sorted().map { "`\($0)`" }.joined(separator: " and ")) die" : nil
        let first: String? = risk.node.map { "if \(several ?? "node `\($0)` dies"), you lose \(risk.ifNodeDies.text)" }
        (risk.apps, risk.worstSeconds) = (apps, backupSeconds.map { max($0, all.seconds ?? 0) })
        if kind == .image, key.name.hasPrefix("hive.internal/") { risk.internal = true }
        let limit: String? = risk.worstSeconds.map { "its schedule allows a loss of \(VolumeRecovery.age($0 * 1_000))" }
        risk.risk = [first, "if all nodes die, you lose \(all.text)", limit, exclusion, warning?.message].compactMap(
            \.self
        )
        .joined(separator: "; ")
        if let hint = rescue ?? warning?.advice {
            risk.advice = hint
        } else if all.amount == .everything || all.amount == .uncertain {
            risk.advice = backupCommand
        } else if risk.ifNodeDies.amount != .nothing {
            risk.advice = copyCommand ?? ""
        }
        return risk
    }

    private func loss(where isDead: (String) -> Bool) -> DataRisk.Loss {
        func best(_ list: [Copy]) -> Copy? {
            list.min { ($0.seconds.map { $0 * 2 } ?? 1) < ($1.seconds.map { $0 * 2 } ?? 1) }
        }
        if let copy = best(copies.filter { $0.node.map(isDead) != true }) {
            return DataRisk.Loss(
                copy.seconds == 0 ? .nothing : .recent, seconds: copy.seconds, text: "\(amount(copy)) (\(copy.label))",
                recovery: copy.recovery?.text)
        }
        let shared: [Copy] = copies.filter { if case .directory = $0.place { true } else { false } }
        guard let copy = best(shared), case .directory(let path, let node) = copy.place else {
            return DataRisk.Loss(.everything, text: "everything")
        }
        return DataRisk.Loss(
            .uncertain, seconds: copy.seconds,
            text: "\(amount(copy)) if `\(path)` outlives node `\(node)`, else everything", recovery: copy.recovery?.text
        )
    }

    private func amount(_ copy: Copy) -> String {
        guard let seconds = copy.seconds else { return "the latest commits" }
        guard seconds > 0 else { return "nothing" }
        return "the \(kind == .cluster ? "changes" : "writes") of the last \(VolumeRecovery.age(seconds * 1_000))"
    }
}
