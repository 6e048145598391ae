// SPDX-License-Identifier: Apache-2.0

/// An IPv6 address, host byte order inside, text outside: `2001:db8::1`, as RFC 5952 writes it.
public struct IPv6Address: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
    // Not one UInt128: it has to lie at a multiple of 16 bytes, and unoptimized programs crash where they do not keep to that.
    /// The first 64 bits.
    public let high: UInt64
    /// The last 64 bits.
    public let low: UInt64

    public init(high: UInt64 = 0, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// Nil unless `text` is one address; a link behind it (`fe80::1%eth0`) makes it none.
    public init?(_ text: some StringProtocol) {
        // The longest has an IPv4 address at its end.
        guard text.utf8.count <= 45 else { return nil }
        let text = String(text)
        let groups: [UInt16]
        if let gap = text.firstRange(of: "::") {
            guard let before = Self.groups(text[..<gap.lowerBound], isEnd: false),
                let behind = Self.groups(text[gap.upperBound...], isEnd: true), before.count + behind.count < 8
            else { return nil }
            groups = before + Array(repeating: 0, count: 8 - before.count - behind.count) + behind
        } else {
            guard let all = Self.groups(text[...], isEnd: true), all.count == 8 else { return nil }
            groups = all
        }
        self.init(
            high: groups[..<4].reduce(0) { $0 << 16 | UInt64($1) },
            low: groups[4...].reduce(0) { $0 << 16 | UInt64($1) })
    }

    /// - Parameter isEnd: of the address, where its last two groups may be written as IPv4.
    private static func groups(_ text: Substring, isEnd: Bool) -> [UInt16]? {
        guard !text.isEmpty else { return [] }
        let words = text.split(separator: ":", omittingEmptySubsequences: false)
        guard words.count <= 8 else { return nil }
        var groups: [UInt16] = []
        for (index, word) in words.enumerated() {
            if isEnd, index == words.count - 1, let address = IPv4Address(word) {
                groups += [UInt16(address.value >> 16), UInt16(address.value & 0xffff)]
                continue
            }
            guard word.utf8.count <= 4, word.allSatisfy({ $0.isASCII && $0.isHexDigit }),
                let group = UInt16(word, radix: 16)
            else { return nil }
            groups.append(group)
        }
        return groups
    }

    public static func < (left: Self, right: Self) -> Bool {
        (left.high, left.low) < (right.high, right.low)
    }

    public var description: String {
        let groups = (0..<8).map { UInt16(truncatingIfNeeded: ($0 < 4 ? high : low) >> UInt64(48 - 16 * ($0 % 4))) }
        // The longest row of zeros, the first of several, is left out; one alone is written.
        var gap = 0..<0
        var start = 0
        for index in 0...8 where index == 8 || groups[index] != 0 {
            if index - start > max(1, gap.count) { gap = start..<index }
            start = index + 1
        }
        func words(_ part: ArraySlice<UInt16>) -> String {
            part.map { String($0, radix: 16) }.joined(separator: ":")
        }
        return gap.isEmpty
            ? words(groups[...]) : "\(words(groups[..<gap.lowerBound]))::\(words(groups[gap.upperBound...]))"
    }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let address = IPv6Address(text) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "`\(text)` is not an IPv6 address")
        }
        self = address
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

/// An IPv6 network, `2001:db8::/32`; host bits are zero.
public struct IPv6Subnet: Hashable, Sendable, CustomStringConvertible {
    public let network: IPv6Address
    /// 0...128
    public let prefix: Int

    /// Host bits of `address` are cleared.
    public init(_ address: IPv6Address, prefix: Int) {
        precondition((0...128).contains(prefix), "prefix \(prefix)")
        self.prefix = prefix
        network = Self.network(of: address, prefix)
    }

    public var description: String { "\(network)/\(prefix)" }
    public func contains(_ address: IPv6Address) -> Bool { Self.network(of: address, prefix) == network }

    private static func network(of address: IPv6Address, _ prefix: Int) -> IPv6Address {
        // A shift by 64 or more leaves nothing.
        IPv6Address(
            high: address.high & ~(~UInt64(0) >> UInt64(min(prefix, 64))),
            low: address.low & ~(~UInt64(0) >> UInt64(max(prefix - 64, 0))))
    }
}
