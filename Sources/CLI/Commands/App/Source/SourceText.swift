// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import FeatureAPI
internal import Model

enum SourceText {
    static func table(_ sources: [SourceView]) -> Table {
        var table = Table([
            "APP", .namespace(sources.map(\.namespace)), "STATE", "BRANCH", "COMMIT", "PREVIEWS", "REPOSITORY",
        ])
        table.rows = sources.map { (source: SourceView) -> [Cell] in
            let previews: Int = source.previews.count { $0.state != .expired }
            return [
                Cell(source.app), Cell(source.namespace), Cell.state(source.state.rawValue), Cell(source.branch),
                Cell(short(source.commit)), Cell(previews), Cell(source.settings.git),
            ]
        }
        return table
    }

    static func details(_ source: SourceView, _ style: Style) -> String {
        var block = Block()
        block.add("app", source.app)
        block.add("state", source.state.rawValue, .state(source.state.rawValue))
        let settings: SourceSettings = source.settings
        let fields: [(String, String?)] = [
            ("repository", settings.git), ("branch", source.branch), ("path", settings.path), ("commit", source.commit),
            ("environment", settings.environment), ("domains", settings.domains?.joined(separator: ", ")),
            ("subject", source.subject),
            ("release", source.release?.description),
            ("deployed", source.deployedAt?.description),
            ("deploying", source.deployingCommit), ("interval", settings.interval),
            ("webhook", source.webhookUrl ?? source.webhookPath),
            ("credentials", settings.credentials), ("preview domain", settings.previewDomain), ("set by", source.owner),
            ("variables", list(source.variables)), ("preview variables", list(source.previewVariables)),
        ]
        for case (let label, let text?) in fields { block.add(label, text) }
        // The warnings start with what the deploy has removed.
        for line in source.warnings + source.notes { block.add("note", line) }
        for line in source.drift { block.add("drift", line) }
        let rows: [[Cell]] = source.previews.map { (preview: SourceView.Preview) -> [Cell] in
            [
                Cell(preview.branch), Cell.state(preview.state.rawValue), Cell(short(preview.commit)),
                Cell(preview.domain),
                Cell(preview.app), Cell(preview.namespace), Cell(preview.expiresAt?.description),
            ]
        }
        if !rows.isEmpty {
            block.add("previews", Table(["BRANCH", "STATE", "COMMIT", "DOMAIN", "APP", "NAMESPACE", "EXPIRES"], rows))
        }
        let previews: [String] = source.previews.map { report($0.error, "error in the preview of \($0.branch ?? "")") }
        return block.rendered(style) + report(source.error, "error") + previews.joined()
    }

    static func message(_ error: SourceFailure) -> String {
        (short(error.commit).map { "commit \($0) failed: " } ?? "") + error.message
    }

    private static func report(_ error: SourceFailure?, _ title: String) -> String {
        guard let error else { return "" }
        var lines: [String] = ["", "\(title): \(message(error))"] + (error.log ?? []).map { "  | \($0)" }
        if let hint = error.hint { lines.append("hint: \(hint)") }
        return lines.map { "\($0.printable)\n" }.joined()
    }

    private static func list(_ names: [String]?) -> String? {
        names.flatMap { $0.isEmpty ? nil : $0.joined(separator: ", ") }
    }

    private static func short(_ commit: String?) -> String? { commit.map { String($0.prefix(12)) } }
}
