// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The rules for `NetworkZones`. Their number is fixed, so a new project or namespace adds only elements.
///
/// nftables cannot use the result of one lookup as the key of the next, so the zone waits in the packet's priority. Other
/// programs route by the mark, whereas forwarding overwrites the priority anyway.
enum ZoneRules {
    /// Ends the chain `guarded`. Clients outside come only through published ports.
    /// The table for IPv4 sees IPv6 packets too, and must leave them to the other table.
    static let entry: String = "iifname \"\(LinkName.prefix)*\" oifname \"\(LinkName.prefix)*\" goto zoned"

    /// - Parameter published: matches a connection to a published port.
    static func declarations(_ family: RuleFamily, published: String? = nil) -> String {
        let (source, port): (String, String) = ("\(family.header) saddr", "meta l4proto . th dport")
        let doors: [String] = (0..<NetworkZones.slots).map {
            "meta priority set \(family.header) daddr . numgen inc mod 1 offset \($0) map @doors"
        }
        let checks: [String] =
            doors.map { "\($0) meta priority . \(source) @members goto admit" }
            + doors.map { "\($0) meta priority . \(source) . \(port) @port_members goto admit" }
        // An unknown container of another node may be new, and that node judges the call.
        return """
            map doors { typeof \(family.header) daddr . numgen inc mod 1024 : meta priority; }
            set members { typeof meta priority . \(source); }
            set port_members { typeof meta priority . \(source) . \(port); }
            set zoning { typeof numgen inc mod 1024; }
            chain admit {
                meta priority set none accept
            }
            chain shut {
                \(published.map { "\($0) \(source) != @confined goto admit" } ?? "")
                \(BalanceChain.refusal.joined(separator: "\n"))
            }
            chain zoned {
                \(checks.joined(separator: "\n"))
                \(doors[0]) meta priority none accept
                \(doors[0]) goto shut
                oifname != "\(OverlayDevice.name)" numgen inc mod 1 @zoning goto shut
            }
            """
    }

    /// A zone as nftables writes a priority.
    static func text(_ zone: UInt32) -> String {
        "\(String(zone >> 16, radix: 16)):\(String(zone & 0xffff, radix: 16))"
    }
}
