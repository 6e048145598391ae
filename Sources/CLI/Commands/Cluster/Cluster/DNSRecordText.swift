// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Console
internal import Model

/// Shows the records that lead the cluster domain to the nodes.
enum DNSRecordText {
    static func table(_ records: [DNSRecordView]) -> Table {
        Table(["NAME", "TYPE", "VALUE"], records.map { [Cell($0.name), Cell($0.type), Cell($0.value)] })
    }

    static func instructions(_ records: [DNSRecordView]) -> String {
        guard !records.isEmpty else { return "" }
        return "\nadd these records at your DNS provider (at Cloudflare, choose DNS only):\n"
            + table(records).rendered(.plain)
    }

    static func warning(_ records: [DNSRecordView]) -> Reason? {
        let addresses = records.compactMap { IPAddress($0.value) }
        guard !addresses.isEmpty, !addresses.contains(where: \.isPublic) else { return nil }
        return Reason(
            .waiting, "no node has a public address, so these records work only in your own network",
            hint: "behind NAT, run: hivemind node set-public-address NODE ADDRESS")
    }
}
