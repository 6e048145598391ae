// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import FeatureAPI
internal import Model

/// A release, for people and programs.
enum HelmText {
    static func show(_ release: HelmRelease, notes: Secret?, _ output: Output) throws {
        try output.show(encoding: release, names: [release.name]) { style in
            var block: Block = Block()
            block.add("name", release.name)
            block.add("namespace", release.namespace)
            block.add("chart", release.chart)
            block.add("app version", release.appVersion)
            block.add("revision", release.revision)
            block.add("status", release.status.rawValue, paint(release.status))
            block.add("description", release.history.last.flatMap(description))
            block.add(
                "objects", Table(["KIND", "NAME"], release.objects.map { [Cell($0.kind.rawValue), Cell($0.name)] }))
            let text: String = lines(notes?.text ?? "")
            return block.rendered(style) + (text.isEmpty ? "" : "\nNOTES:\n\(text)")
        }
    }

    static func paint(_ status: HelmRelease.Status) -> Paint {
        status == .deployed ? .good : status == .failed ? .bad : .plain
    }

    /// A pending revision already has the description of its success.
    static func description(_ revision: HelmRelease.Revision) -> String? {
        revision.status.rawValue.hasPrefix("pending") ? "In progress" : revision.description
    }

    /// A chart's text without control characters, and without blank lines around it.
    static func lines(_ text: String) -> String {
        var lines: [Substring] = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        while lines.last?.allSatisfy(\.isWhitespace) == true { lines.removeLast() }
        return lines.drop { $0.allSatisfy(\.isWhitespace) }.map { String($0).printable + "\n" }.joined()
    }
}
