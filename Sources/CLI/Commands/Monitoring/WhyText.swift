// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Console
internal import Model

/// The output of `hivemind why`: the state, then each cause with its last log lines and its fix.
enum WhyText {
    /// Without a terminal.
    private static let defaultWidth = 80
    private static let widthMin = 20

    static func rendered(_ view: WhyView, _ style: Style) -> String {
        let width: Int = max(widthMin, style.width ?? defaultWidth)
        var lines: [String] = (view.summary ?? view.answer).wrapped(to: width)
        // Nodes before 0.3.0 send only the items.
        for cause in view.causes ?? WhyView.Cause.grouped(view.items) {
            lines.append("")
            let statement: [String] = "\(subject(of: cause)): \(cause.reason.message)".wrapped(to: width)
            lines += statement.map { Paint.strong.applied(to: $0, style.usesColor) }
            if let log = cause.log, !log.isEmpty {
                let title: String = cause.taskName.map { "Last log lines of \($0):" } ?? "Last log lines:"
                lines += title.wrapped(to: width - 2).map { "  \($0)" }
                lines += log.flatMap { withoutColors($0).broken(to: width - 4) }.map { "    \($0)" }
            }
            for (index, line) in (cause.reason.hint?.wrapped(to: width - 7, hasCommands: true) ?? []).enumerated() {
                lines.append(index == 0 ? "  Fix: \(line)" : "       \(line)")
            }
        }
        return lines.map { "\($0)\n" }.joined()
    }

    private static func subject(of cause: WhyView.Cause) -> String {
        var details: [String] = []
        if let count = cause.replicas { details.append(plural(count, "replica")) }
        if let at = cause.at { details.append("at \(at)") }
        return details.isEmpty ? cause.about : "\(cause.about) (\(details.joined(separator: ", ")))"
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
