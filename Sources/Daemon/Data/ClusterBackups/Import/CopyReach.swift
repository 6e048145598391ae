// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Finds the addresses through which the copy of an app could change what belongs to the original. Pure.
struct CopyReach: Sendable {
    /// A variable, command, config or secret of an app.
    struct Text: Sendable {
        var title: String
        var content: String
    }

    /// The names `APP.NAMESPACE` of the apps that run in the original's namespace. The import rewrites only full names.
    var originals: Set<String> = []
    /// The domains that the cluster serves for that namespace. Those of the copied apps come first.
    var domains: [String] = []

    /// The longest list that a spec may have.
    private static let hostsMax: Int = 200

    /// Points `domains` at the container itself, because no egress policy blocks the proxy of its own node.
    func hideDomains(from spec: inout ServiceSpec) {
        guard !domains.isEmpty, spec.isInCluster, spec.operatorName == nil else { return }
        var options: ContainerOptions = spec.options ?? ContainerOptions()
        let own: [ExtraHost] = (options.extraHosts ?? []).filter { !domains.contains($0.name) }
        let hidden: [ExtraHost] = domains.map { ExtraHost(name: $0, address: "127.0.0.1") }
        options.extraHosts = Array((own + hidden).prefix(Self.hostsMax))
        spec.options = options
    }

    /// The first text that leads to one of `originals`.
    func leadToOriginal(in texts: [Text]) -> String? {
        for text in texts {
            for word in text.content.utf8.split(whereSeparator: { !Self.isOfName($0) }) {
                let name: String = word.split(separator: UInt8(ascii: ".")).suffix(2)
                    .map { String(decoding: $0, as: UTF8.self) }.joined(separator: ".")
                if originals.contains(name) { return "\(text.title) names the original `\(name)`" }
            }
        }
        return nil
    }

    private static func isOfName(_ byte: UInt8) -> Bool {
        let character: Character = Character(Unicode.Scalar(byte))
        return character.isASCII && (character.isLetter || character.isNumber || "-._".contains(character))
    }
}
