// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// Maps PostgreSQL's types and their text output to feature types.
enum PostgresTypes {
    /// The OIDs of built-in types, and of their array types, are the same in all versions.
    private static let builtIn: [(scalar: Int32, array: Int32, type: FeatureType)] = [
        (16, 1000, .boolean), (17, 0, .binary), (20, 1016, .bigint), (21, 1005, .smallint), (23, 1007, .int),
        (700, 1021, .float), (701, 1022, .double), (1700, 1231, .double), (1082, 1182, .date),
        (1114, 1115, .timestamp), (1184, 1185, .timestamp), (25, 1009, .string), (1042, 1014, .string),
        (1043, 1015, .string), (2950, 2951, .string),
    ]

    /// Any other type is read as text.
    static func type(oid: Int32, modifier: Int32) -> FeatureType {
        guard let entry = builtIn.first(where: { $0.scalar == oid || $0.array == oid }) else { return .string }
        var type = entry.type
        if entry.scalar == 1700, modifier >= 4 {
            let (precision, scale) = (Int(modifier - 4) >> 16, Int(modifier - 4) & 0xFFFF)
            if (1...38).contains(precision), scale <= precision { type = .decimal(precision: precision, scale: scale) }
        }
        return entry.scalar == oid ? type : .array(type)
    }

    static func cell(_ text: String, of type: FeatureType) -> String {
        switch type {
        case .boolean: text == "t" ? "true" : "false"
        case .binary: String(decoding: text.utf8.dropFirst(2), as: UTF8.self)
        case .array: list(text)?.json ?? text
        default: text
        }
    }

    /// Parses `{1,NULL,"a \"b\""}`. Returns nil for an array with several dimensions or with explicit bounds.
    private static func list(_ text: String) -> Value? {
        guard text.utf8.first == UInt8(ascii: "{") else { return nil }
        var (items, item) = ([Value](), [UInt8]())
        var (isQuoted, wasQuoted) = (false, false)
        var bytes = text.utf8.dropFirst().makeIterator()
        while let byte = bytes.next() {
            switch Unicode.Scalar(byte) {
            case "\\": if let next = bytes.next() { item.append(next) }
            case "\"": (isQuoted, wasQuoted) = (!isQuoted, true)
            case "{" where !isQuoted: return nil
            case "," where !isQuoted, "}" where !isQuoted:
                let word = String(decoding: item, as: UTF8.self)
                if wasQuoted || !word.isEmpty { items.append(!wasQuoted && word == "NULL" ? .null : .text(word)) }
                (item, wasQuoted) = ([], false)
            default: item.append(byte)
            }
        }
        return .list(items)
    }
}
