// SPDX-License-Identifier: Apache-2.0
internal import Model

/// 127.0.0.11, where a container of Docker has its name server. Settings of nginx and HAProxy name it instead of reading
/// `/etc/resolv.conf`, so what is sent there is led to ours, by a table in the container's own namespace.
enum DockerNameServer {
    static let address = IPv4Address(value: 127 << 24 | 11)

    private static let table = "ip hivemind-names"
    /// Lets packets of the loopback's addresses use the interface. Only answers may come in so: `arrive` drops all else.
    private static let passage = "ipv4/conf/\(Attachment.interface)/route_localnet"

    private static let rules = """
        table \(table) {
            chain ask {
                type nat hook output priority -100
                ip daddr \(address) meta l4proto { tcp, udp } th dport 53 dnat to \(AddressRanges.nameServer)
            }
            chain leave {
                type nat hook postrouting priority 100
                ip saddr 127.0.0.0/8 ip daddr \(AddressRanges.nameServer) masquerade
            }
            chain arrive {
                type filter hook prerouting priority -300
                iifname "\(Attachment.interface)" ip daddr 127.0.0.0/8 drop
                iifname "\(Attachment.interface)" ip saddr 127.0.0.0/8 drop
            }
        }

        """

    /// On a thread in the container's namespace, which has its interface.
    static func ensure() throws(NetworkError) {
        let context = try RuleContext()
        if !(try context.tables(["ip"])).contains(table) { try context.run(rules) }
        try Sysctl.set(passage, "1")
    }
}
