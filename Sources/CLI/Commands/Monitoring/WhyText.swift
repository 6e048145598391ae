// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// The output of `hivemind why`: the state, then each finding with its evidence and its fix.
enum WhyText {
    /// Without a terminal.
    private static let defaultWidth = 80
    private static let widthMin = 20
    /// In a longer finding the fix comes before the evidence, so that it stands in the first ten lines.
    private static let shortLines = 7

    static func rendered(_ view: WhyView, _ style: Style, namespaceFlag: String = "") -> String {
        let width: Int = max(widthMin, style.width ?? defaultWidth)
        let findings: [Finding] = view.findings ?? []
        var text: [String] = (view.summary ?? view.answer).wrapped(to: width)
        for var finding in findings {
            let object: Finding.Object = finding.object
            if view.kind == "app", object.kind == "app", object.name != view.name, finding.about == nil {
                finding.about =
                    "app \(object.name)"
                    + (object.service.flatMap { $0 == object.name ? nil : ", service \($0)" } ?? "")
            }
            text += [""] + lines(of: finding, style)
        }
        var notes: [String] = []
        var unchecked: [String] = view.unchecked ?? []
        if let checked: [String] = view.checked, findings.allSatisfy({ $0.severity == .note }) {
            notes.append("\(findings.isEmpty ? "No problem found. " : "")Checked: \(checked.joined(separator: ", ")).")
            if checked.contains("ports") { unchecked.append("whether the app's responses are correct") }
        }
        if !unchecked.isEmpty { notes.append("Not checked: \(unchecked.joined(separator: "; ")).") }
        notes += (view.namesakes ?? []).map { (other: Finding.Object) -> String in
            let target: String = other.service.map { "\(other.name)/\($0)" } ?? "\(other.kind) \(other.name)"
            let kind: String = other.service == nil ? other.kind : "service"
            return "\(kind == "app" ? "An" : "A") \(kind) has the same name: `hivemind why \(target)\(namespaceFlag)`"
        }
        if !notes.isEmpty, !findings.isEmpty { text.append("") }
        return (text + notes.flatMap { $0.wrapped(to: width) }).map { "\($0)\n" }.joined()
    }

    static func lines(of finding: Finding, _ style: Style) -> [String] {
        let width: Int = max(widthMin, style.width ?? defaultWidth)
        var details: [String] = []
        if let count = finding.replicas { details.append(plural(count, "replica")) }
        if let at = finding.at { details.append("at \(at)") }
        if finding.guess { details.append("a guess") }
        let subject: String = finding.subject + (details.isEmpty ? "" : " (\(details.joined(separator: ", ")))")
        let statement: [String] = "\(subject): \(finding.message)".wrapped(to: width).map {
            Paint.strong.applied(to: $0, style.usesColor)
        }
        var evidence: [String] = finding.evidence.flatMap { $0.wrapped(to: width - 2) }.map { "  \($0)" }
        if !finding.log.isEmpty {
            let title: String = finding.taskName.map { "Last log lines of \($0):" } ?? "Last log lines:"
            evidence += title.wrapped(to: width - 2).map { "  \($0)" }
            evidence += finding.log.flatMap { withoutColors($0).broken(to: width - 4) }.map { "    \($0)" }
        }
        let advice: [String] = finding.fixLines.flatMap { line in
            line == finding.command ? [line.printable] : line.wrapped(to: width - 7, hasCommands: true)
        }
        let fix: [String] = advice.enumerated().map { $0 == 0 ? "  Fix: \($1)" : "       \($1)" }
        let isShort: Bool = statement.count + evidence.count + fix.count <= shortLines
        // Without a command, the log may be all that names the cause.
        let isLogFirst: Bool = finding.code == "task_failing" && finding.command == nil
        return statement + (isShort || isLogFirst ? evidence + fix : fix + evidence)
    }

    /// Many programs colour their logs. Any other control character becomes `?` when the line is printed.
    private static func withoutColors(_ line: String) -> String {
        var rest = line.unicodeScalars[...]
        var clean = String.UnicodeScalarView()
        while let scalar = rest.popFirst() {
            if scalar == "\u{1B}", rest.first == "[" {
                let end = rest.dropFirst().drop { $0 == ";" || (48...57).contains($0.value) }
                if end.first == "m" {
                    rest = end.dropFirst()
                    continue
                }
            }
            clean.append(scalar)
        }
        return String(clean)
    }
}
