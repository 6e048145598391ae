// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Idioms
package import Model
internal import Orchestrator
package import Store

/// Groups the open alerts under their causes. It follows from the state alone, so every node shows the same groups.
package struct Incidents: Sendable {
    /// An alert that begins this long before another one is not its consequence. A notification waits as long for a suspect node.
    private static let leadMilliseconds: Int64 = 120_000
    /// A consequence that begins later than this after its cause is news, and is sent on its own.
    private static let newsMilliseconds: Int64 = 300_000
    /// After a node or a volume is back, its apps get this long to recover before their alerts are sent.
    private static let recoveryMilliseconds: Int64 = 60_000
    /// Each alert costs reads of its app, so further ones stay on their own.
    private static let examinedMax: Int = 300
    private static let sentConsequencesMax: Int = 50
    /// These describe the present, so they may begin long before any cause but a node's failure.
    private static let timeless: Set<AlertRule> = [.quorumAtRisk, .volumeLost, .appShort, .databaseDegraded]

    private var rows: [AlertRow] = []
    /// The first cause of each consequence, by the IDs of their alerts.
    private var causes: [String: String] = [:]
    private var affected: [String: [Finding.Object]] = [:]
    /// Until when the notification of an alert waits for a cause that is not open.
    private var heldUntil: [String: Timestamp] = [:]

    package init() {}

    /// - Parameter rows: the alerts that the reader may see. Only they can be causes.
    package init(_ rows: [AlertRow], _ state: StateView) throws {
        self.rows = rows
        let open: [AlertRow] = rows.filter { $0.endedAt == nil }
        guard !open.isEmpty else { return }
        let known: [String: AlertRow] = Dictionary(keepingFirst: rows.map { ($0.alert.id, $0) })
        var suspects = try AlertSuspects(state)
        for row in open.prefix(Self.examinedMax) {
            let id: String = row.alert.id
            for suspect in try suspects.of(row.alert) where suspect != id {
                let cause: AlertRow? = known[suspect]
                if let cause, cause.endedAt == nil {
                    guard Self.follows(row, cause), root(of: suspect) != id else { continue }
                    causes[id] = suspect
                    break
                }
                if suspects.silentNodes.contains(suspect) {
                    heldUntil[id] = row.since + Self.leadMilliseconds
                } else if let end = cause?.endedAt, row.since <= end, cause?.alert.kind != "app" {
                    heldUntil[id] = max(heldUntil[id] ?? end, end + Self.recoveryMilliseconds)
                }
            }
        }
        causes = causes.mapValues(root)
        for row in open {
            guard let cause: String = causes[row.alert.id] else { continue }
            if let first: AlertRow = known[cause], first.alert.kind == "node", !Self.follows(row, first) {
                causes[row.alert.id] = nil
                continue
            }
            let objects: [Finding.Object] = try suspects.downServices(behind: row.alert) + [row.alert.object]
            let fresh = objects.filter { $0 != .cluster && $0 != known[cause]?.alert.object }
            affected[cause, default: []] += fresh
        }
        for row in open.prefix(Self.examinedMax) where causes[row.alert.id] == nil {
            affected[row.alert.id, default: []] += try suspects.downServices(behind: row.alert)
        }
    }

    /// All alerts: nodes that are down first, and each cause before its consequences.
    package var views: [AlertView] {
        let roots: [AlertRow] = rows.filter { causes[$0.alert.id] == nil }
        let isNodeDown: (AlertRow) -> Bool = { $0.alert.rule == AlertRule.nodeDown.rawValue && $0.endedAt == nil }
        let groups: [String?: [AlertRow]] = Dictionary(grouping: rows) { causes[$0.alert.id] }
        let ordered: [AlertRow] = roots.filter(isNodeDown) + roots.filter { !isNodeDown($0) }
        return ordered.flatMap { [$0] + (groups[$0.alert.id] ?? []) }.map(view)
    }

    /// The alert with its consequences, for a notification.
    package func message(about row: AlertRow) -> AlertView {
        var message: AlertView = view(row)
        let consequences: [AlertRow] = rows.filter { causes[$0.alert.id] == row.alert.id }
        if !consequences.isEmpty { message.consequences = consequences.prefix(Self.sentConsequencesMax).map(view) }
        return message
    }

    /// Whether the notification of its cause stands for this alert. If the alert outlasts the cause, it is sent then.
    package func holdsBack(_ row: AlertRow, now: Timestamp) -> Bool {
        guard row.endedAt == nil else { return false }
        guard let id: String = causes[row.alert.id], let cause = rows.first(where: { $0.alert.id == id }) else {
            return heldUntil[row.alert.id].map { now < $0 } ?? false
        }
        return row.since - cause.since < Self.newsMilliseconds
    }

    private func view(_ row: AlertRow) -> AlertView {
        var view = AlertView(row)
        var seen: Set<Finding.Object> = []
        let objects: [Finding.Object] = (affected[view.id] ?? []).filter { seen.insert($0).inserted }
        // An app is named by its services, if these are known.
        let apps: [Finding.Object] = objects.filter { app in
            app.kind == "app" && (app.service != nil || !objects.contains { $0.service != nil && $0.overlaps(app) })
        }
        view.causedBy = causes[view.id]
        view.affects = objects.isEmpty ? nil : apps + objects.filter { $0.kind != "app" }
        return view
    }

    private func root(of id: String) -> String { causes[id].map(root) ?? id }

    private static func follows(_ row: AlertRow, _ cause: AlertRow) -> Bool {
        cause.alert.kind != "node" && AlertRule(rawValue: row.alert.rule).map(timeless.contains) == true
            || cause.since - row.since <= leadMilliseconds
    }
}

extension AlertView {
    package init(_ row: AlertRow) {
        self.init(
            id: row.alert.id, rule: row.alert.rule, kind: row.alert.kind,
            namespace: row.alert.namespace.nilIfEmpty, name: row.alert.name,
            message: row.alert.message, advice: row.alert.advice, since: row.since, endedAt: row.endedAt,
            ackedBy: row.ackedBy, silencedUntil: row.silencedUntil)
    }
}
