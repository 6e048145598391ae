// SPDX-License-Identifier: Apache-2.0
internal import CNftables
internal import Glibc
internal import Model

/// libnftables, for the namespace of the thread that makes it. One user at a time.
struct RuleContext: ~Copyable {
    private let raw: OpaquePointer
    private let family: RuleFamily

    /// - Parameters:
    ///   - family: of our table.
    ///   - isJSON: lists are given in the form of libnftables-json(5), without the elements of named sets.
    init(_ family: RuleFamily = .v4, isJSON: Bool = false) throws(NetworkError) {
        guard let raw = nft_ctx_new(UInt32(NFT_CTX_DEFAULT)) else { throw .noMemory(for: "nftables") }
        self.raw = raw
        self.family = family
        nft_ctx_buffer_error(raw)
        nft_ctx_buffer_output(raw)
        if isJSON { nft_ctx_output_set_flags(raw, Self.json | Self.terse) }
    }

    private static let json = UInt32(NFT_CTX_OUTPUT_JSON)
    private static let terse = UInt32(NFT_CTX_OUTPUT_TERSE)

    deinit { nft_ctx_free(raw) }

    /// All of `text` takes effect, or none of it.
    func run(_ text: String) throws(NetworkError) {
        guard nft_run_cmd_from_buffer(raw, text) != 0 else { return }
        let said = nft_ctx_get_error_buffer(raw).map { String(cString: $0) } ?? ""
        let line = said.split(separator: "\n").first.map(String.init) ?? "no reason given"
        // libnftables gives no code, only text; this one decides idempotence.
        let missing = line.contains(String(cString: strerror(ENOENT)))
        throw NetworkError(
            missing ? .notFound : .kernel,
            "nftables rejected the rules of table `\(family.table)`: \(line.prefix(300))",
            hint: "run `nft list table \(family.table)` to see the current rules",
            errno: missing ? ENOENT : 0
        )
    }

    func hasTable() -> Bool { output(of: "list tables \(family.name)").contains("table \(family.table)") }
    func hasChain(_ name: String) -> Bool { output(of: "list chain \(family.table) \(name)").contains(name) }

    /// Names of the chains of our table.
    func chains() -> [Substring] {
        // Every table of the family, as `table inet NAME {`, its chains indented, and `}`.
        let tables = output(of: "list chains \(family.name)").split(separator: "\n").drop {
            $0 != "table \(family.table) {"
        }
        return tables.dropFirst().prefix { $0 != "}" }.compactMap { line in
            let words = line.split(whereSeparator: \.isWhitespace)
            return words.count == 3 && words[0] == "chain" ? words[1] : nil
        }
    }

    /// Our table without its elements, which are many. For a context that writes plain text.
    func outline() -> String {
        nft_ctx_output_set_flags(raw, Self.terse)
        defer { nft_ctx_output_set_flags(raw, 0) }
        return output(of: "list table \(family.table)")
    }

    /// Tables that packets meet, by family and name.
    func tables(_ families: [String] = ["ip", "ip6", "inet"]) throws(NetworkError) -> [String] {
        let flags = nft_ctx_output_get_flags(raw)
        nft_ctx_output_set_flags(raw, 0)
        defer { nft_ctx_output_set_flags(raw, flags) }
        return output(of: "list tables").split(separator: "\n").compactMap { line in
            let words = line.split(separator: " ")
            return words.count == 3 && families.contains(String(words[1])) ? "\(words[1]) \(words[2])" : nil
        }
    }

    /// What the elements of one of our sets have counted.
    func packets(_ set: RuleElements.Collection) -> [HostPort: Int64] {
        PortCounts.packets(output(of: "list set \(family.table) \(set.rawValue)"))
    }

    func refusing() -> [IPv4Address] { Refusals.addresses(output(of: "list set \(family.table) \(Refusals.name)")) }

    func refusedCalls() -> [ContainerCalls] {
        RefusedCalls.calls(output(of: "list set \(family.table) \(RefusedCalls.name)"))
    }

    /// Nil when it went away meanwhile.
    func list(_ table: String) -> String? {
        let text = output(of: "list table \(table)")
        return text.isEmpty ? nil : text
    }

    /// Empty when the kernel refused `command`: what it would list is not there.
    private func output(of command: String) -> String {
        guard nft_run_cmd_from_buffer(raw, command) == 0, let output = nft_ctx_get_output_buffer(raw) else { return "" }
        return String(cString: output)
    }
}
