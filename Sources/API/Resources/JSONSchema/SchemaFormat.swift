// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
internal import Model

/// The values of `format` that are checked.
enum SchemaFormat: String, Sendable {
    case dateTime = "date-time"
    case date, ipv4, ipv6, uuid, int32, int64, float, double

    /// A format says nothing about values of another type.
    func accepts(_ value: JSONValue) -> Bool {
        guard let text = value.text else {
            guard value.number != nil, self == .int32 || self == .int64 else { return true }
            return value.integer.map { self == .int64 || Int32(exactly: $0) != nil } ?? false
        }
        switch self {
        case .dateTime: return Timestamp(text.uppercased()) != nil
        case .date: return text.utf8.count == 10 && Timestamp(text + "T00:00:00Z") != nil
        case .ipv4: return IPv4Address(text) != nil
        case .ipv6: return IPv6Address(text) != nil
        case .uuid:
            let groups: [Substring] = text.parts(between: "-")
            return groups.map(\.utf8.count) == [8, 4, 4, 4, 12]
                && text.allSatisfy { $0 == "-" || $0.isASCII && $0.isHexDigit }
        case .int32, .int64, .float, .double: return true
        }
    }
}
