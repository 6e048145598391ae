// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// Routing rules that send our address ranges to the main table.
///
/// A more specific route wins only within one table. A VPN may add a table that the kernel reads before the main one.
extension NetlinkSocket {
    /// Before the rules of NetBird (100), strongSwan (220) and Tailscale (5210).
    static let rulePriority: UInt32 = 99

    /// Leaves exactly one rule of ours for each range.
    func setRules(for ranges: [IPv4Subnet]) throws(NetworkError) {
        guard let present = try ruledRanges() else { return }
        for range in ranges where !present.contains(range) {
            try changeRule(range, "add", tolerating: [EEXIST]) { rtnl_rule_add($0, $1, NLM_F_EXCL) }
        }
        for range in present where !ranges.contains(range) {
            try changeRule(range, "delete", tolerating: [ENOENT]) { rtnl_rule_delete($0, $1, 0) }
        }
    }

    /// Describes each rule that is missing.
    func missingRules(for ranges: [IPv4Subnet]) throws(NetworkError) -> [String] {
        guard let present = try ruledRanges() else { return [] }
        return ranges.filter { !present.contains($0) }.map { range in
            "the routing rule for \(twins.map { "\($0[range])" } ?? "\(range)")"
        }
    }

    /// Nil if the kernel has no policy routing. It always has a rule for the local table otherwise.
    private func ruledRanges() throws(NetworkError) -> [IPv4Subnet]? {
        let twins: IPv6Twins? = twins
        var hasRules: Bool = false
        let ranges: [IPv4Subnet]
        do throws(NetworkError) {
            ranges = try dump("routing rules", { rtnl_rule_alloc_cache($0, twins == nil ? AF_INET : AF_INET6, $1) }) {
                hasRules = true
                var owner: UInt8 = 0
                guard rtnl_rule_get_protocol($0, &owner) == 0, owner == Route.protocolNumber else { return nil }
                return NetlinkAddress.subnet(rtnl_rule_get_dst($0), twins)
            }
        } catch {
            guard error.errno == EAFNOSUPPORT || error.errno == EOPNOTSUPP else { throw error }
            return nil
        }
        return hasRules ? ranges : nil
    }

    private func changeRule(
        _ range: IPv4Subnet, _ verb: String, tolerating: [Int32], _ change: (OpaquePointer, OpaquePointer) -> Int32
    ) throws(NetworkError) {
        guard let rule = rtnl_rule_alloc() else { throw .noMemory(for: "a routing rule") }
        defer { rtnl_rule_put(rule) }
        let destination = try NetlinkAddress(range, twins)
        rtnl_rule_set_dst(rule, destination.raw)
        rtnl_rule_set_prio(rule, Self.rulePriority)
        rtnl_rule_set_table(rule, UInt32(RT_TABLE_MAIN.rawValue))
        rtnl_rule_set_action(rule, UInt8(FR_ACT_TO_TBL))
        rtnl_rule_set_protocol(rule, Route.protocolNumber)
        try request("cannot \(verb) the routing rule for \(range)", tolerating: tolerating) { change($0, rule) }
    }
}
