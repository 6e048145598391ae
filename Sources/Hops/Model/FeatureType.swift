// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// A named, typed column, or a member of a struct.
public struct Field: Codable, Hashable, Sendable {
    public var name: String
    public var type: FeatureType

    public init(_ name: String, _ type: FeatureType) {
        self.name = name
        self.type = type
    }
}

/// The type of a feature. In JSON it is its text, such as `array<float>`.
public indirect enum FeatureType: Hashable, Sendable {
    case tinyint, smallint, int, bigint, float, double, boolean, string, binary, date, timestamp
    case decimal(precision: Int, scale: Int)
    case array(FeatureType)
    case structure([Field])

    private static let scalars: [(type: FeatureType, name: String, sql: String)] = [
        (.tinyint, "tinyint", "TINYINT"), (.smallint, "smallint", "SMALLINT"), (.int, "int", "INTEGER"),
        (.bigint, "bigint", "BIGINT"), (.float, "float", "FLOAT"), (.double, "double", "DOUBLE"),
        (.boolean, "boolean", "BOOLEAN"), (.string, "string", "VARCHAR"), (.binary, "binary", "BLOB"),
        (.date, "date", "DATE"), (.timestamp, "timestamp", "TIMESTAMP"),
    ]
    private static let aliases: [String: FeatureType] = ["integer": .int, "long": .bigint, "bool": .boolean]
    private static let widerTypes: [String: FeatureType] = [
        "UTINYINT": .smallint, "USMALLINT": .int, "UINTEGER": .bigint, "UBIGINT": .decimal(precision: 20, scale: 0),
        "HUGEINT": .decimal(precision: 38, scale: 0),
    ]

    public init(parsing text: String) throws(HopsError) {
        guard let type = Self.parse(text.trimmed.lowercased(), depth: 0) else {
            throw HopsError(
                .invalid, "invalid type `\(text)`",
                hint: "use " + Self.scalars.map(\.name).joined(separator: ", ")
                    + ", decimal(P,S) with P up to 38, array<TYPE> or struct<NAME:TYPE,...>")
        }
        self = type
    }

    /// The type for a DuckDB type name, as `DESCRIBE` prints it. Nil if no feature type holds its values.
    public init?(sql: String) {
        if let type = Self.scalars.first(where: { $0.sql == sql })?.type ?? Self.widerTypes[sql] {
            self = type
        } else if sql.hasByteSuffix("]"), let bracket = sql.utf8.lastIndex(of: 91) {
            guard let element = FeatureType(sql: String(sql[..<bracket])) else { return nil }
            self = .array(element)
        } else if sql.hasBytePrefix("TIMESTAMP") {
            self = .timestamp
        } else if let members = Self.inside(sql, "STRUCT(", ")") {
            var fields: [Field] = []
            for member in members.splitOutsideBrackets(at: ",") {
                let words = member.splitOutsideBrackets(at: " ")
                guard let type = FeatureType(sql: words.dropFirst().joined(separator: " ")) else { return nil }
                fields.append(
                    Field(Self.inside(words[0], "\"", "\"")?.replacingBytes("\"\"", with: "\"") ?? words[0], type))
            }
            self = .structure(fields)
        } else {
            guard sql.hasBytePrefix("DECIMAL"), let type = Self.parse(sql.lowercased(), depth: 0) else { return nil }
            self = type
        }
    }

    /// The DuckDB type name.
    public var sql: String {
        switch self {
        case .decimal(let precision, let scale): "DECIMAL(\(precision),\(scale))"
        case .array(let element): element.sql + "[]"
        case .structure(let fields):
            "STRUCT(" + fields.map { "\($0.name.sqlName) \($0.type.sql)" }.joined(separator: ", ") + ")"
        default: Self.scalars.first { $0.type == self }?.sql ?? ""
        }
    }

    public var isInteger: Bool {
        switch self {
        case .tinyint, .smallint, .int, .bigint: true
        default: false
        }
    }

    public var isNumeric: Bool {
        switch self {
        case .float, .double, .decimal: true
        default: isInteger
        }
    }

    public var isNested: Bool {
        switch self {
        case .array, .structure: true
        default: false
        }
    }

    private static func parse(_ text: String, depth: Int) -> FeatureType? {
        guard depth < 16 else { return nil }
        if let type = scalars.first(where: { $0.name == text })?.type ?? aliases[text] { return type }
        if let element = inside(text, "array<", ">") { return parse(element.trimmed, depth: depth + 1).map(array) }
        if let digits = inside(text, "decimal(", ")")?.splitOutsideBrackets(at: ",") {
            guard digits.count <= 2, let precision = Int(digits[0]), let scale = digits.count == 2 ? Int(digits[1]) : 0,
                (1...38).contains(precision), (0...precision).contains(scale)
            else { return nil }
            return .decimal(precision: precision, scale: scale)
        }
        guard let members = inside(text, "struct<", ">") else { return nil }
        var fields: [Field] = []
        var seen: Set<String> = []
        for parts in members.splitOutsideBrackets(at: ",").map({ $0.splitOutsideBrackets(at: ":") }) {
            guard parts.count == 2, let name = try? Name.normalized(parts[0], of: "field"),
                seen.insert(name).inserted, let type = parse(parts[1], depth: depth + 1)
            else { return nil }
            fields.append(Field(name, type))
        }
        return .structure(fields)
    }

    private static func inside(_ text: String, _ start: String, _ end: String) -> String? {
        guard text.utf8.count > start.utf8.count, text.hasBytePrefix(start), text.hasByteSuffix(end) else { return nil }
        return String(decoding: text.utf8.dropFirst(start.utf8.count).dropLast(), as: UTF8.self)
    }
}

extension FeatureType: CustomStringConvertible, Codable {
    public var description: String {
        switch self {
        case .decimal(let precision, let scale): "decimal(\(precision),\(scale))"
        case .array(let element): "array<\(element)>"
        case .structure(let fields): "struct<" + fields.map { "\($0.name):\($0.type)" }.joined(separator: ",") + ">"
        default: Self.scalars.first { $0.type == self }?.name ?? ""
        }
    }

    public init(from decoder: any Decoder) throws { try self.init(parsing: String(from: decoder)) }
    public func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}
