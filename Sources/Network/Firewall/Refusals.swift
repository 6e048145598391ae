// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Containers of this node that have refused a connection by IPv4 within the last seconds, whoever asked and from whichever node.
enum Refusals {
    static let name = "refused"
    static let set = "set \(name) { type ipv4_addr; size 65535; flags dynamic,timeout; timeout 2s; }"
    /// Behind the rule that drops what has another's address. The answer to a first packet has no number of its own yet.
    static let rule =
        "tcp flags & (syn | rst | ack) == rst | ack tcp sequence 0 iifname \"\(LinkName.prefix)*\" "
        + "update @\(name) { ip saddr }"

    /// - Parameter text: the set as nftables lists it, with elements like `10.210.0.5 expires 1s988ms`.
    static func addresses(_ text: String) -> [IPv4Address] {
        text.split(whereSeparator: { $0.isWhitespace || $0 == "," }).compactMap { IPv4Address($0) }.sorted()
    }
}
