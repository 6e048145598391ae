// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store

/// Reports container traffic that crosses a public network without encryption.
enum PublicOverlay {
    private static let evidenceMax: Int = 5

    /// The ranges for documentation are not listed, because they stand for public addresses.
    private static let privateRanges: [IPv4Subnet] = [
        "0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12", "192.0.0.0/24",
        "192.168.0.0/16", "198.18.0.0/15", "240.0.0.0/4",
    ].compactMap { (text: String) -> IPv4Subnet? in IPv4Subnet(text) }

    static func find(_ facts: Facts) throws -> [Finding] {
        guard facts.visibleNamespace == nil, try !facts.state.settings().isEncrypted else { return [] }
        // A standalone node has no peer address and no overlay.
        let exposed: [NodeRow] = facts.nodes.filter { !$0.peerAddress.isEmpty && isPublic($0.address) }
        guard !exposed.isEmpty else { return [] }
        let message: String =
            "the overlay network is not encrypted and uses public addresses, so others on the path can read and forge "
            + "container traffic"
        let fix: String =
            "turn on encryption, or connect the nodes to a private network or VPN and give each its address there"
        let evidence: [String] = exposed.prefix(evidenceMax).map { "node `\($0.name)` uses \($0.address)" }
        return [
            Finding(
                "overlay_unencrypted", .cluster, message, severity: .warning, evidence: evidence, fix: fix,
                command: "hivemind cluster set --encrypt")
        ]
    }

    static func isPublic(_ text: String) -> Bool {
        guard let address = IPv4Address(text) else { return false }
        return !privateRanges.contains { $0.contains(address) }
    }
}
