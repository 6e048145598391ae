// SPDX-License-Identifier: Apache-2.0

/// The answer of `POST /v1/query`: at most 10,000 rows, cells as text, numbers and null.
public struct QueryView: Hashable, Codable, Sendable {
    public var columns: [String]
    public var rows: [[QueryCell]]
    public var truncated: Bool

    public init(columns: [String], rows: [[QueryCell]], truncated: Bool) {
        self.columns = columns
        self.rows = rows
        self.truncated = truncated
    }
}

public enum QueryCell: Hashable, Codable, Sendable {
    case null
    case integer(Int64)
    case real(Double)
    case text(String)

    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if container.decodeNil() {
            self = .null
        } else if let value = try? container.decode(Int64.self) {
            self = .integer(value)
        } else if let value = try? container.decode(Double.self) {
            self = .real(value)
        } else {
            self = .text(try container.decode(String.self))
        }
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch self {
        case .null: try container.encodeNil()
        case .integer(let value): try container.encode(value)
        // JSON has no infinity; SQLite's own shell writes it so.
        case .real(let value) where !value.isFinite: try container.encode(value < 0 ? "-Inf" : "Inf")
        case .real(let value): try container.encode(value)
        case .text(let value): try container.encode(value)
        }
    }
}
