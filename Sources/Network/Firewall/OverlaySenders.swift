// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The machines that may send to this node's VXLAN device. VXLAN has no authentication, so the firewall checks the sender.
///
/// The port is a set element too: without our device, its port and network ID may belong to another program, such as Swarm.
/// Encryption changes only elements, because replacing the table can refuse a connection.
struct OverlaySenders: Equatable, Sendable {
    static let chain: String = "overlay_senders"
    static let encryptedPortSet: String = "encrypted_port"
    private static let portSet: String = "overlay_port"
    private static let addressSet: String = "overlay_nodes"

    /// For the input hook, which also sees broadcasts and every local address. Other network IDs on the port are not ours.
    static let rule: String = "udp dport @\(portSet) @th,96,24 \(OverlayDevice.identifier) goto \(chain)"

    /// Nil if the node has no device.
    var port: UInt16?
    /// WireGuard's port; nil without encryption. WireGuard checks its senders itself.
    var encryptedPort: UInt16?
    /// The nodes that may send without encryption. A device always sends from the address at which it receives, even on a machine with several addresses.
    var addresses: Set<IPv4Address> = []

    static let declarations: String = """
        set \(portSet) { type inet_service; }
        set \(encryptedPortSet) { type inet_service; }
        set \(addressSet) { type ipv4_addr; }
        chain \(chain) {
            iifname != "\(LinkName.prefix)*" ip saddr @\(addressSet) accept
            iifname "\(EncryptedLink.name)" accept
            drop
        }
        """

    /// The elements of each set that has any.
    var elements: [(set: String, values: [String])] {
        let ports: [String] = port.map { ["\($0)"] } ?? []
        let nodes: [String] = addresses.sorted().map(\.description)
        let encrypted: [String] = encryptedPort.map { ["\($0)"] } ?? []
        return [(Self.portSet, ports), (Self.encryptedPortSet, encrypted), (Self.addressSet, nodes)].filter {
            !$0.values.isEmpty
        }
    }

    /// Commands that fill the empty sets of a new table.
    var additions: String {
        elements.map { "add element \(Ruleset.table) \($0.set) { \($0.values.joined(separator: ", ")) }\n" }.joined()
    }

    /// One transaction, so that a node that stays is accepted throughout.
    var replacement: String {
        [Self.portSet, Self.encryptedPortSet, Self.addressSet].map { "flush set \(Ruleset.table) \($0)\n" }.joined()
            + additions
    }
}
