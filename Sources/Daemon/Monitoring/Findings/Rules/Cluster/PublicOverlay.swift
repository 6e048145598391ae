// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store

/// Reports container traffic that crosses a public network without encryption.
enum PublicOverlay {
    private static let evidenceMax: Int = 5

    static func find(_ facts: Facts) throws -> [Finding] {
        guard facts.visibleNamespace == nil, try !facts.state.settings().isEncrypted else { return [] }
        // The members of a static list have no CA in the state and no overlay. A standalone node has no peer address.
        guard try !facts.state.authorities().isEmpty else { return [] }
        let exposed: [NodeRow] = facts.nodes.filter {
            !$0.peerAddress.isEmpty && IPv4Address($0.address)?.needsEncryption == true
        }
        guard !exposed.isEmpty else { return [] }
        let message: String =
            "the overlay network is not encrypted and uses public addresses, so others on the path can read and forge "
            + "container traffic"
        let fix: Hint =
            "turn on encryption, or connect the nodes to a private network or VPN and give each its address there"
        let evidence: [String] = exposed.prefix(evidenceMax).map { "node `\($0.name)` uses \($0.address)" }
        return [
            Finding(
                "overlay_unencrypted", .cluster, message, severity: .warning, evidence: evidence, fix: fix,
                command: "hivemind cluster set --encrypt")
        ]
    }
}
