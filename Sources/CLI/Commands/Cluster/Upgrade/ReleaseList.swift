// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import FeatureAPI
internal import Model

/// The SHA256SUMS of a release. The names of its files state the version, so the signature covers that too. Pure.
struct ReleaseList: Sendable {
    private var checksums: [String: String] = [:]

    init(_ text: String) {
        for line in text.split(whereSeparator: \.isNewline) {
            let words: [Substring] = line.split(separator: " ")
            guard words.count == 2, Hexadecimal.bytes(String(words[0]))?.count == 32 else { continue }
            checksums[String(words[1])] = String(words[0])
        }
    }

    func checksum(of name: String) throws(CLIError) -> String {
        guard let checksum = checksums[name] else {
            throw CLIError(
                .general, "the signed SHA256SUMS does not list `\(name.printable)`",
                hint: "nothing was changed; for another package, pass --sha256 HEX")
        }
        return checksum
    }

    /// The files that the nodes need. Rejects an older release, whose signature stays valid when a server offers it again.
    func packages(for view: UpgradeView) throws(CLIError) -> [String] {
        var names: Set<String> = []
        for node in view.nodes {
            guard let report = node.report else { continue }
            guard let newest = newest(for: report.architecture, isDeb: report.needsDeb) else {
                throw CLIError(
                    .conflict, "the release has no package for node `\(node.name)`, which is \(report.architecture)",
                    hint: "pass a package for each architecture in the cluster")
            }
            if let ahead = view.nodes.first(where: { UpgradePlan.isDowngrade(from: $0.version, to: newest.version) }) {
                throw CLIError(
                    .conflict,
                    "the release has version \(newest.version), which is older than \(ahead.version) on node `\(ahead.name)`",
                    hint: "nothing was changed; check the address, or pass a package's file or URL to downgrade")
            }
            names.insert(newest.name)
        }
        return names.sorted()
    }

    /// The newest node package of that kind.
    func newest(for architecture: String, isDeb: Bool) -> (name: String, version: String)? {
        let offered: [(name: String, version: String)] = checksums.keys.compactMap { name in
            guard let label = Self.label(of: name, isDeb: isDeb), label.architecture == architecture else { return nil }
            return (name, label.version)
        }
        return offered.max { UpgradePlan.isDowngrade(from: $1.version, to: $0.version) }
    }

    /// The version and architecture in a node package's name; nil for any other file.
    static func label(of name: String, isDeb: Bool) -> (version: String, architecture: String)? {
        let parts: [Substring] = name.split(separator: isDeb ? "_" : "-linux-" as String)
        let (start, end): (String, String) = isDeb ? ("hivemind_", ".deb") : ("hivemind-", ".tar.gz")
        guard name.hasPrefix(start), let last = parts.last, last.hasSuffix(end), parts.count == (isDeb ? 3 : 2)
        else { return nil }
        let version: Substring = isDeb ? parts[1] : parts[0].dropFirst(start.count)
        guard version.first?.isNumber == true else { return nil }
        return (String(version), NodePlatform.architecture(named: String(last.dropLast(end.count))))
    }
}
