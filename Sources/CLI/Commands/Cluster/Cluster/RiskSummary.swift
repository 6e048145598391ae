// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import FeatureAPI
internal import Model

/// The report of `cluster risks` with one line for each app.
struct RiskSummary {
    private static let linesMax: Int = 5

    let report: RiskReport
    /// The nodes of --node.
    let dying: String?

    static func time(_ seconds: Int64) -> String { Format.duration(seconds: max(0, seconds)) }

    var warnings: String {
        (report.warnings ?? []).map { "warning: \($0.message.printable)\n  \($0.hint.printable)\n" }.joined()
    }

    func rendered(_ style: Style) -> String {
        let apps: [AppRisk] = report.apps ?? AppRisk.all(report.items)
        let state: AppRisk? = report.state.flatMap { AppRisk(ObjectKey(namespace: "", name: "(cluster state)"), [$0]) }
        let all: [AppRisk] = apps + [state].compactMap(\.self)
        let subject: String = dying.map { "\($0.printable) \($0.contains(",") ? "DIE" : "DIES")" } ?? "ONE NODE DIES"
        // With --node the report has only the data on that node, so it cannot tell what an app loses with all nodes.
        let ofAll: [Table.Column] = ["IF ALL DIE", "AT WORST"].map { Table.Column($0, wide: dying != nil) }
        let table = Table(
            ["APP", .namespace(apps.map(\.namespace)), .init("LOSS IF \(subject)")] + ofAll, all.map(row))
        // The state's own warning repeats those of the cluster.
        let repeated: Set<String> = Set((report.warnings ?? []).map(\.message))
        let own: [String] = (report.state?.warning ?? "").split(separator: "; ").map(String.init)
            .filter { !repeated.contains($0) }
        let notes: [String] = (own.isEmpty ? [] : [own.joined(separator: "; ")]) + apps.compactMap(\.warning)
        let rest: String = warnings + Self.lines("note", notes) + Self.lines("fix", all.map(\.hint))
        return table.rendered(style) + (rest.isEmpty ? "" : "\n" + rest)
    }

    private func row(_ app: AppRisk) -> [Cell] {
        let place: String = dying == nil ? app.node.map { " on \($0)" } ?? "" : ""
        let hasOnlyImages: Bool = report.items.allSatisfy { $0.kind == .image || !app.data.contains($0.subject) }
        let unscheduled: String? = hasOnlyImages && !app.namespace.isEmpty ? nil : "no schedule"
        let isState: Bool = app.namespace.isEmpty
        return [
            Cell(app.name.isEmpty ? "(no app)" : app.name), Cell(isState ? nil : app.namespace),
            Self.cell(app.ifNodeDies, of: isState ? nil : app.ifNodeDiesData + place),
            Self.cell(app.ifAllDie, of: isState ? nil : app.ifAllDieData),
            Cell(app.worstSeconds.map(Self.time) ?? unscheduled),
        ]
    }

    private static func cell(_ loss: DataRisk.Loss, of data: String?) -> Cell {
        let recent: String = loss.seconds.map { $0 == 0 ? "nothing" : "last \(time($0))" } ?? "latest commits"
        let place: String = data.map { " (\($0.replacing("`", with: "")))" } ?? ""
        switch loss.amount {
        case .nothing: return Cell("nothing")
        case .recent: return Cell(recent + place)
        case .uncertain: return Cell("\(recent) if its backup folder survives\(place)")
        case .everything: return Cell("everything\(place)", .bad)
        }
    }

    /// Each text once, because one command often protects all apps.
    private static func lines(_ label: String, _ texts: [String]) -> String {
        var seen: Set<String> = [""]
        let unique: [String] = texts.filter { seen.insert($0).inserted }
        let more: [String] = unique.count > linesMax ? ["-o wide shows \(unique.count - linesMax) more"] : []
        return (unique.prefix(linesMax) + more).map { "\(label): \($0.printable)\n" }.joined()
    }
}
